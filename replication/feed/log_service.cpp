#include "replication/feed/log_service.h"

#include <utility>

#include "membership/layout/layout.h"
#include "replication/peer_calls.h"
#include "replication/version/fingerprint.h"

namespace parley::replication {
namespace {

constexpr Duration kLongPoll = 2s, kListTimeout = 1s;
constexpr Duration kLogDeletePause = 20ms, kConfigureRetry = 1s;
constexpr std::size_t kMaxPolls = 8192;

}  // namespace

LogService::LogService(World world)
    : world_(std::move(world)),
      wanted_{{}, world_.seed},
      configure_timer_(world_.loop),
      poll_timer_(world_.loop) {
  if (world_.logs == nullptr) return;
  // The writers of that commit are answered first.
  world_.logs->attach(record_fingerprint, alive_.guard([this] {
    if (!polls_.empty()) world_.loop.post(alive_.guard([this] { answer_polls(); }));
  }));
  handlers_.serve(kListChanges, std::bind_front(&LogService::serve, this));
}

void LogService::view_changed(const membership::View& view) {
  if (world_.logs == nullptr) return;
  std::map<storage::KeyspaceNumber, std::uint64_t> max_bytes;
  for (const membership::KeyspaceRecord& one : view.keyspaces) {
    // A centre without replicas misses changes. Should it get some again, no old cursor may fit.
    if (one.before().factors.of(view.self_dc) + one.after().factors.of(view.self_dc) == 0) continue;
    if (one.feed_bytes > 0 && !one.is_dropped()) max_bytes[one.number] = one.feed_bytes;
  }
  if (max_bytes == wanted_.max_bytes && (is_configured_ || !world_.logs->was_ever_used())) return;
  const membership::LayoutMember* self = view.layout->find(view.self);
  wanted_.is_new_member = !world_.is_rebuilding || self == nullptr || !self->has_joined;
  wanted_.max_bytes = std::move(max_bytes);
  is_configured_ = true;
  configure();
}

void LogService::configure() {
  configure_timer_.cancel();
  ++wanted_.seed;
  world_.logs->configure(wanted_, alive_.guard([this](const Result<bool>& has_more) {
    if (has_more && !*has_more) return;
    configure_timer_.after(has_more ? kLogDeletePause : kConfigureRetry, [this] { configure(); });
  }));
}

runtime::CallHandle LogService::ask(const membership::View& view, const NodeId& node,
                                    ChangesRequest request, Listed done) {
  if (node == view.self) {
    serve(std::move(request),
          [&loop = world_.loop, done = std::move(done)](Result<ChangesReply> reply) {
            loop.post([done, reply = std::move(reply)]() mutable { done(std::move(reply)); });
          });
    return nullptr;
  }
  const Duration timeout = request.waits ? kLongPoll + kListTimeout : kListTimeout;
  return kListChanges.send(world_.rpc, {view.find(node)->record.peer(), node, timeout}, request,
                           std::move(done));
}

void LogService::serve(ChangesRequest request, Listed done) {
  if (polls_.size() + listings_ >= kMaxPolls)
    return done(Error{ErrorCode::Overloaded, "too many followers ask this node", 1000});
  Poll poll{std::move(request), std::move(done), world_.loop.now() + kLongPoll};
  if (answer(poll)) return;
  if (polls_.empty()) poll_timer_.at(poll.until, [this] { answer_polls(); });
  polls_.push_back(std::move(poll));
}

// False: it has to wait.
bool LogService::answer(Poll& poll) {
  const ChangesRequest& request = poll.request;
  const auto view = world_.view();
  const auto* keyspace = view && world_.logs ? view->keyspace(request.keyspace) : nullptr;
  const auto end = keyspace != nullptr ? world_.logs->end(keyspace->number) : std::nullopt;
  const WallTime horizon = world_.rpc.fence().numbers().horizon;
  if (!end) {
    poll.done(Error{ErrorCode::NotReady, "this node does not serve that feed yet", 100});
  } else if (request.from && request.from != end) {
    ++listings_;
    world_.logs->list(
        keyspace->number, *request.from, request.prefix,
        alive_.guard([this, horizon, done = std::move(poll.done)](Result<storage::LogPage> page) {
          --listings_;
          page ? done(ChangesReply{std::move(*page), horizon}) : done(page.error());
        }));
  } else if (request.waits && world_.loop.now() < poll.until) {
    return false;
  } else {
    poll.done(ChangesReply{{.next = *end, .is_last = true}, horizon});
  }
  return true;
}

void LogService::answer_polls() {
  for (auto at = polls_.begin(); at != polls_.end();)
    at = answer(*at) ? polls_.erase(at) : std::next(at);
  if (!polls_.empty()) poll_timer_.at(polls_.front().until, [this] { answer_polls(); });
}

}  // namespace parley::replication
