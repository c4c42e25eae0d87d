#include "api/admin/snapshot_service.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "api/admin/peer_calls.h"
#include "base/alternative.h"
#include "membership/node_address.h"
#include "membership/records/record_codec.h"

namespace parley::api {
namespace {

using SnapshotRows = std::vector<client::SnapshotRow>;

Error no_cluster_yet() { return {ErrorCode::NotReady, "not a member of a cluster yet", 500}; }

// A snapshot needs every member, so those that are down are reported too.
membership::AskOptions of_every_member(Duration timeout) {
  return {timeout, Local::WithPeers, IfAbsent::Report};
}

SnapshotService::Rows snapshot_rows(const membership::View& view,
                                    const membership::Answers<SnapshotRows>& answers) {
  SnapshotService::Rows out{{}, unanswered(view, answers)};
  for (const auto& [node, rows] : answers) {
    for (std::size_t i = 0; rows && i < rows->size(); ++i)
      out.rows.emplace_back((*rows)[i]).node = node_address(view.find(node)->record);
  }
  std::ranges::sort(out.rows, {}, [](const auto& row) { return std::tie(row.name, row.node); });
  return out;
}

Error not_taken(const Error& why) {
  Error error{why.code, "no snapshot was taken: " + why.message};
  if (may_lack_majority(error)) error.message += "; this needs all members, not only a majority";
  return with_alternative(std::move(error), Alternative::Backup);
}

}  // namespace

SnapshotService::SnapshotService(World world, Logger log, Random random)
    : world_(std::move(world)),
      log_(log),
      random_(std::move(random)),
      peers_(world_.loop, world_.rpc) {
  peers_.handlers().serve_bytes(kPeerSnapshot.verb, kPeerSnapshot.admission,
                                std::bind_front(&SnapshotService::serve, this));
}

// --- for the cluster ---

void SnapshotService::gather(const SnapshotRequest& request, Duration timeout, const Done& done) {
  const auto view = world_.view();
  if (view == nullptr) return done(no_cluster_yet());
  peers_.ask_all(*view, kPeerSnapshot, request, of_every_member(timeout - timeout / 4),
                 [view, done](const auto& answers) { done(snapshot_rows(*view, answers)); });
}

void SnapshotService::list(Duration timeout, const Done& done) { gather({}, timeout, done); }

void SnapshotService::remove(const std::string& name, Duration timeout, const Done& done) {
  if (const Status valid = storage::check_snapshot_name(name); !valid) return done(valid.error());
  gather({SnapshotAction::Remove, {name}}, timeout, done);
}

void SnapshotService::take(const std::string& name, Duration timeout, const Done& done) {
  const auto view = world_.view();
  Status may = storage::check_snapshot_name(name);
  if (may) may = view == nullptr ? no_cluster_yet() : check_snapshot_view(*view);
  if (!may) return done(not_taken(may.error()));
  const storage::SnapshotId id{name, static_cast<std::uint32_t>(1 + random_.below(999'999'999))};
  const CommitCounts commits = commit_counts(
      world_.store.named(membership::kStateName).value_or(""), view->self, world_.store.commits());
  ask_step({view,
            {SnapshotAction::Pause, id, commits},
            world_.loop.now() + timeout / 8 * 5,
            timeout / 8,
            done});
}

void SnapshotService::ask_step(Taking taking) {
  using enum SnapshotAction;
  const auto options =
      of_every_member(std::max<Duration>(taking.deadline - world_.loop.now(), 1ms));
  if (taking.request.action == Complete) {
    return peers_.ask_all(*taking.view, kPeerCompleteSnapshot, taking.request, options,
                          [this, taking](const auto& marks) {
                            const auto& [view, request, deadline, timeout, done] = taking;
                            const Status fit = check_snapshot_marks(*view, marks);
                            fit ? finish(view, request.id, timeout, done)
                                : give_up(view, request.id, timeout, fit.error(), done);
                          });
  }
  peers_.ask_all(*taking.view, kPeerSnapshotStep, taking.request, options,
                 [this, taking](const auto& answers) mutable {
                   for (const auto& [node, answer] : answers) {
                     if (answer) continue;
                     const Error why = snapshot_failure(*taking.view->find(node), answer.error());
                     return give_up(taking.view, taking.request.id, taking.last_timeout, why,
                                    taking.done);
                   }
                   taking.request.action = taking.request.action == Pause ? Begin : Complete;
                   ask_step(std::move(taking));
                 });
}

void SnapshotService::finish(const membership::ViewPtr& view, const storage::SnapshotId& id,
                             Duration timeout, const Done& done) {
  const auto judge = [this, view, id, timeout, done](const auto& answers) {
    for (const auto& [node, answer] : answers) {
      if (answer) continue;
      const Error why{ErrorCode::Unavailable,
                      node_address(view->find(node)->record) + ": " + answer.error().message};
      return give_up(view, id, timeout, why, done);
    }
    log_.info("snapshot.taken", {{"name", id.name}});
    done(snapshot_rows(*view, answers));
  };
  peers_.ask_all(*view, kPeerSnapshot, {SnapshotAction::Finish, id}, of_every_member(timeout),
                 judge);
}

void SnapshotService::give_up(const membership::ViewPtr& view, const storage::SnapshotId& id,
                              Duration timeout, const Error& why, const Done& done) {
  const auto report = [view, id, why, done](const auto& answers) {
    Error error = why;
    if (const auto missed = unanswered(*view, answers); !missed.empty())
      error.message += "; " + missed.front() + " may keep a part, which parley snapshot list shows";
    done(not_taken(error));
  };
  peers_.ask_all(*view, kPeerSnapshot, {SnapshotAction::Remove, id}, of_every_member(timeout),
                 report);
}

// --- for this node ---

void SnapshotService::serve(const runtime::RpcRequest& in, const runtime::Responder& respond) {
  const auto request = kPeerSnapshot.request.decode(in.body);
  if (!request) return respond(request.error());
  storage::StoreAdmin& files = *world_.store.admin();
  const storage::SnapshotId& id = request->id;
  const auto reply = kPeerSnapshot.encoding(respond);
  const auto reply_with_rows = lifetime_.guard([this, id, reply](const auto& result) {
    reply(result ? Result(local_rows(id.name)) : result.error());
  });
  if (request->action == SnapshotAction::List) return files.list_folders(reply_with_rows);
  if (const Status valid = storage::check_snapshot_name(id.name); !valid)
    return reply(valid.error());
  switch (request->action) {
    using enum SnapshotAction;
    case Pause: return kPeerSnapshotStep.encoding(respond)(taker_.pause(id, in.from, in.deadline));
    case Begin: return taker_.begin(*request, kPeerSnapshotStep.encoding(respond));
    case Complete: return taker_.complete(id, kPeerCompleteSnapshot.encoding(respond));
    case Finish: return files.finish_snapshot(id, reply_with_rows);
    default: taker_.abandon(id);
  }
  files.list_folders(lifetime_.guard([this, &files, id, reply](const auto&) {
    files.remove_snapshot(id, [reply, rows = local_rows(id.name)](const Result<bool>& removed) {
      reply(removed ? Result(rows) : removed.error());
    });
  }));
}

SnapshotRows SnapshotService::local_rows(const std::string& name) const {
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
  return rows;
}

}  // namespace parley::api
