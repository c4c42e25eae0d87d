#include "api/server/admin/snapshot_service.h"

#include <capnp/message.h>

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

#include "api/schema/client_codec.h"
#include "api/server/admin/snapshot_rules.h"
#include "base/alternative.h"
#include "base/codec.h"
#include "membership/placement.h"
#include "repair/purge/purge_state.h"
#include "runtime/kj/flat_message.h"

namespace parley::api {
namespace {

using SnapshotMessage = schema::Admin::SnapshotsResults;
using SnapshotRows = std::vector<client::SnapshotRow>;

Error no_cluster_yet() { return {ErrorCode::NotReady, "not a member of a cluster yet", 500}; }

Result<SnapshotRows> decode_snapshot_rows(ByteView bytes) {
  const auto read = [](SnapshotMessage::Reader in) -> Result<SnapshotRows> {
    return client::read_rows<client::SnapshotRow>(in.getRows());
  };
  return runtime::read_flat<SnapshotMessage>(
      bytes, read, [](const char*) { return invalid("malformed list of snapshots"); });
}

Result<SnapshotMarks> decode_snapshot_marks(ByteView bytes) {
  ByteReader in(bytes);
  const SnapshotMarks marks{in.number<std::uint64_t>(), in.number<std::uint64_t>(),
                            in.number<std::uint64_t>()};
  return in.ok() ? Result<SnapshotMarks>(marks) : invalid("malformed report of a snapshot");
}

// A member before 0.5 has no snapshots.
SnapshotService::Rows snapshot_rows(const membership::View& view,
                                    const PeerAnswers<Bytes>& answers) {
  SnapshotService::Rows out;
  for (const auto& [node, answer] : answers) {
    const std::string at = node_address(view.find(node)->record);
    auto rows = answer ? decode_snapshot_rows(*answer) : answer.error();
    if (!rows && rows.error().code != ErrorCode::Unsupported) out.no_answer.push_back(at);
    for (std::size_t i = 0; rows && i < rows->size(); ++i)
      out.rows.emplace_back(std::move((*rows)[i])).node = at;
  }
  std::ranges::sort(out.rows, {}, [](const auto& row) { return std::tie(row.name, row.node); });
  std::ranges::sort(out.no_answer);
  return out;
}

Error not_taken(const Error& why) {
  Error error{why.code, "no snapshot was taken: " + why.message};
  if (may_lack_majority(error)) error.message += "; this needs all members, not only a majority";
  return with_alternative(std::move(error), Alternative::Backup);
}

}  // namespace

SnapshotService::SnapshotService(World world, Random random)
    : world_(std::move(world)), random_(std::move(random)), rounds_(world_.loop, world_.rpc) {
  const auto handle = [this](const runtime::RpcRequest& call, const runtime::Responder& respond) {
    ByteReader in(call.body);
    Request request{static_cast<Action>(in.number<std::uint8_t>())};
    request.id.token = in.number<std::uint32_t>();
    request.id.name = in.sized();
    if (!in.ok() || request.action > Action::Remove)
      return respond(invalid("malformed request about snapshots"));
    serve(request, respond);
  };
  world_.rpc.serve(runtime::Verb::PeerSnapshot, runtime::Admission::Members, handle);
}

SnapshotService::~SnapshotService() {
  world_.rpc.serve(runtime::Verb::PeerSnapshot, runtime::Admission::Members, nullptr);
}

// --- for the cluster ---

void SnapshotService::ask_all(const membership::ViewPtr& view, const Request& request,
                              Duration timeout,
                              std::function<void(const PeerAnswers<Bytes>&)> done) {
  struct Round {
    PeerAnswers<Bytes> answers = {};
    int waiting = 2;  // the peers, and this node
  };
  const auto add = [view, done = std::move(done),
                    round = std::make_shared<Round>()](PeerAnswers<Bytes> answers) {
    round->answers.merge(answers);
    if (--round->waiting > 0) return;
    for (const membership::Member& member : view->members)
      round->answers.try_emplace(member.record.node, Error{ErrorCode::Unreachable, "it is down"});
    done(round->answers);
  };
  ByteWriter body;
  body.number(static_cast<std::uint8_t>(request.action));
  body.number(request.id.token);
  body.sized(request.id.name);
  rounds_.ask<Bytes>(
      *view, runtime::Verb::PeerSnapshot, body.take(), timeout,
      [](ByteView bytes) { return Result<Bytes>(Bytes(bytes)); }, add);
  serve(request, [add, view](Result<Bytes> own) { add({{view->self, std::move(own)}}); });
}

void SnapshotService::gather(const Request& request, Duration timeout, const Done& done) {
  const auto view = world_.view();
  if (view == nullptr) return done(no_cluster_yet());
  ask_all(view, request, timeout - timeout / 4,
          [view, done](const auto& answers) { done(snapshot_rows(*view, answers)); });
}

void SnapshotService::list(Duration timeout, const Done& done) { gather({}, timeout, done); }

void SnapshotService::remove(const std::string& name, Duration timeout, const Done& done) {
  if (const Status valid = storage::check_snapshot_name(name); !valid) return done(valid.error());
  gather({Action::Remove, {name}}, timeout, done);
}

void SnapshotService::take(const std::string& name, Duration timeout, const Done& done) {
  const auto view = world_.view();
  Status may = storage::check_snapshot_name(name);
  if (may) may = view == nullptr ? no_cluster_yet() : check_snapshot_view(*view);
  if (!may) return done(not_taken(may.error()));
  const storage::SnapshotId id{name, static_cast<std::uint32_t>(1 + random_.below(999'999'999))};
  const auto judge = [this, view, id, timeout, done](const PeerAnswers<Bytes>& answers) {
    PeerAnswers<SnapshotMarks> marks;
    for (const auto& [node, answer] : answers)
      marks.emplace(node, answer ? decode_snapshot_marks(*answer) : answer.error());
    const Status fit = check_snapshot_marks(*view, marks);
    fit ? finish(view, id, timeout / 8, done) : give_up(view, id, timeout / 8, fit.error(), done);
  };
  ask_all(view, {Action::Take, id}, timeout / 8 * 5, judge);
}

void SnapshotService::finish(const membership::ViewPtr& view, const storage::SnapshotId& id,
                             Duration timeout, const Done& done) {
  ask_all(view, {Action::Finish, id}, timeout, [=, this](const PeerAnswers<Bytes>& answers) {
    for (const auto& [node, answer] : answers) {
      if (answer) continue;
      const Error why{ErrorCode::Unavailable,
                      node_address(view->find(node)->record) + ": " + answer.error().message};
      return give_up(view, id, timeout, why, done);
    }
    world_.log.info("snapshot.taken", {{"name", id.name}});
    done(snapshot_rows(*view, answers));
  });
}

void SnapshotService::give_up(const membership::ViewPtr& view, const storage::SnapshotId& id,
                              Duration timeout, const Error& why, const Done& done) {
  ask_all(view, {Action::Remove, id}, timeout, [view, id, why, done](const auto& answers) {
    Error error = why;
    if (const auto missed = snapshot_rows(*view, answers).no_answer; !missed.empty())
      error.message += "; " + missed.front() + " may keep a part, which parley snapshot list shows";
    done(not_taken(error));
  });
}

// --- for this node ---

void SnapshotService::serve(const Request& request, const Reply& reply) {
  storage::StoreAdmin& files = *world_.store.admin();
  const std::string& name = request.id.name;
  const auto reply_with_rows = lifetime_.guard([this, name, reply](const auto& result) {
    reply(result ? Result<Bytes>(own_rows(name)) : result.error());
  });
  if (request.action == Action::List) return files.list_folders(reply_with_rows);
  if (const Status valid = storage::check_snapshot_name(name); !valid) return reply(valid.error());
  if (request.action == Action::Take) return take_own(request.id, reply);
  if (request.action == Action::Finish) return files.finish_snapshot(request.id, reply_with_rows);
  files.list_folders(lifetime_.guard([this, &files, id = request.id, reply](const auto&) {
    files.remove_snapshot(id, [reply, rows = own_rows(id.name)](const Result<bool>& removed) {
      reply(removed ? Result<Bytes>(rows) : removed.error());
    });
  }));
}

Result<std::uint64_t> SnapshotService::quiet_ring() const {
  const auto view = world_.view();
  if (const auto why = world_.not_ready(); why || view == nullptr)
    return Error{ErrorCode::NotReady, why.value_or("it is starting")};
  if (const Status quiet = check_snapshot_view(*view); !quiet) return quiet.error();
  return stage_of(*view);
}

void SnapshotService::take_own(const storage::SnapshotId& id, const Reply& reply) {
  const auto ring = quiet_ring();
  const auto purge = ring ? repair::PurgeState::of(world_.store) : ring.error();
  if (!purge) return reply(purge.error());
  const auto then = [this, before = *ring, stage = purge->numbers.stage,
                     reply](const Status& taken) {
    const auto after = taken ? quiet_ring() : taken.error();
    if (!after) return reply(after.error());
    ByteWriter marks;
    marks.number(*after == before ? before : 0);
    marks.number(stage);
    marks.number(world_.rpc.fence().numbers().fence);
    reply(marks.take());
  };
  world_.store.admin()->take_snapshot(id, lifetime_.guard(then));
}

Bytes SnapshotService::own_rows(const std::string& name) const {
  SnapshotRows rows;
  for (const storage::SideFolder& folder : world_.store.admin()->folders()) {
    if (folder.name.empty() || (!name.empty() && folder.name != name)) continue;
    rows.push_back({folder.name,
                    {},
                    folder.path,
                    folder.kind == storage::SideFolder::Kind::Snapshot,
                    folder.made.millis,
                    folder.bytes,
                    folder.held_bytes});
  }
  capnp::MallocMessageBuilder message;
  client::write_rows(rows,
                     message.initRoot<SnapshotMessage>().initRows(client::count(rows.size())));
  return runtime::flat_bytes(message);
}

}  // namespace parley::api
