#include "replication/read/own_reads.h"

#include <optional>
#include <utility>

#include "membership/placement.h"
#include "replication/read/read_reply.h"
#include "replication/read/satisfies.h"
#include "ring/ring.h"

namespace parley::replication {
namespace {

// nullopt: this node does not hold the key, or something is to be said about the request.
std::optional<storage::RecordKey> own_key(const membership::View& view, const ReadRequest& request,
                                          std::size_t max_key_bytes) {
  const auto* keyspace = view.keyspace(request.keyspace);
  if (keyspace == nullptr) return std::nullopt;
  if (request.key.empty() || request.key.size() > max_key_bytes) return std::nullopt;
  const Token token = keyspace->partitioner.token_of(request.key);
  if (!is_owner(view, *keyspace, view.self, slot_of(token))) return std::nullopt;
  if (hands_over(view) || lacks_slot(view, view.self, slot_of(token))) return std::nullopt;
  return storage::RecordKey{keyspace->number, token, request.key};
}

// A ReadOperation tells what is wrong with a token.
bool is_fresh_enough(const membership::View& view, const ReadRequest& request,
                     const VersionSet& set) {
  const auto tokens =
      open_at_least(view.cluster_key, request.keyspace, request.key, request.at_least->tokens);
  return tokens && satisfies(set, *tokens);
}

}  // namespace

OwnReads::OwnReads(Coordination& parts, PassOn pass_on, std::function<void()> answered)
    : parts_(parts),
      pass_on_(std::move(pass_on)),
      answered_(std::move(answered)),
      late_timer_(parts.world.loop) {}

std::optional<OwnReads::Own> OwnReads::take(const ReadRequest& request, Instant now) const {
  if (request.level.kind != Level::Kind::One || request.trace || request.scope != ReadScope::Level)
    return std::nullopt;
  // The only timer here is that of the hedge.
  if (request.deadline <= now + parts_.world.options.read_hedge()) return std::nullopt;
  if (parts_.slow_owners.is_behind_here(now)) return std::nullopt;
  auto view = parts_.world.view();
  if (view == nullptr) return std::nullopt;
  auto key = own_key(*view, request, parts_.world.options.max_key_bytes());
  if (!key) return std::nullopt;
  parts_.replica.expect(key->token);
  return Own{std::move(*key), std::move(view), now};
}

void OwnReads::begin(ReadRequest request, Own own, Done done) {
  const auto read =
      std::make_shared<Read>(Read{std::move(request), std::move(done), std::move(own)});
  ++under_way_;
  parts_.replica.read(read->own.key, alive_.guard([this, read](const Result<LocalCopy>& copy) {
    if (std::exchange(read->over, true)) return;
    --under_way_;
    drop_finished();
    finish(*read, copy);
  }));
  waiting_.push_back(read);
  if (!late_timer_.pending()) {
    late_timer_.after(parts_.world.options.read_hedge(), [this] { look_at_late(); });
  }
}

std::optional<ReadReply> OwnReads::reply_from(const ReadRequest& request, const Own& own,
                                              const Result<LocalCopy>& copy) {
  if (!copy) return std::nullopt;
  const Instant now = parts_.world.loop.now();
  parts_.latencies.served(LatencyBook::Own::Read, now - own.begun, now);
  if (request.at_least && !is_fresh_enough(*own.view, request, copy->set)) return std::nullopt;
  auto reply =
      read_reply(*own.view, request, copy->set, time_to_read(parts_.world, copy->set, own.begun),
                 parts_.world.rpc.fence().numbers().horizon);
  if (!reply) return std::nullopt;
  if (reply->values.size() > 1) parts_.metrics.sibling_reads.add();
  if (request.at_least) parts_.metrics.count(CoordinationMetrics::SessionRead::First);
  reply->level = request.level;
  reply->required = reply->asked = reply->answered = reply->agreed = 1;
  return std::move(*reply);
}

void OwnReads::finish(Read& read, const Result<LocalCopy>& copy) {
  auto reply = reply_from(read.request, read.own, copy);
  if (!reply) return pass_on(read, false);
  answered_();
  if (const Duration took = parts_.world.loop.now() - read.own.begun; took >= Stall::kMin)
    reply->stall = {took, {read.own.view->self}};
  std::exchange(read.done, nullptr)(std::move(*reply), read.request.key);
}

void OwnReads::pass_on(Read& read, bool is_late) {
  auto then = [done = std::move(read.done), key = read.request.key](ReadReply&& reply) {
    done(std::move(reply), key);
  };
  pass_on_(std::move(read.request), std::move(then), is_late);
}

void OwnReads::look_at_late() {
  const Instant now = parts_.world.loop.now();
  const Duration patience = parts_.world.options.read_hedge();
  for (drop_finished(); !waiting_.empty(); drop_finished()) {
    const std::shared_ptr<Read> read = waiting_.front();
    if (now < read->own.begun + patience) {
      return late_timer_.at(read->own.begun + patience, [this] { look_at_late(); });
    }
    read->over = true;
    --under_way_;
    pass_on(*read, true);
  }
}

void OwnReads::drop_finished() {
  while (!waiting_.empty() && waiting_.front()->over) waiting_.pop_front();
}

}  // namespace parley::replication
