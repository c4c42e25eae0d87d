#include "replication/coordination.h"

#include "base/collection.h"
#include "membership/placement.h"
#include "replication/dc_levels.h"
#include "replication/version/expiry.h"
#include "replication/version/mint.h"
#include "replication/version/purgeable.h"
#include "replication/version/replaces_all.h"

namespace parley::replication {
namespace {

// Returns by how many milliseconds the attempt is dated back.
std::int64_t backdate(const ReplicationWorld& world, const AttemptDates& dates, MintRequest& mint) {
  mint.first_sent = dates.first_sent();
  if (!mint.first_sent) return 0;
  const Instant now = world.loop.now();
  mint.backdated_to = dates.backdated_to(now);
  if (!mint.backdated_to) return 0;
  const std::int64_t age = std::max<std::int64_t>(to_millis(now - *mint.backdated_to), 0);
  const runtime::PurgeNumbers& purge = world.rpc.fence().numbers();
  mint.may_be_purged = dates.may_be_purged(
      age, world.time.now().now(),
      {purge.mark, purge.horizon, world.time.has_purged_since(*mint.first_sent)});
  return age;
}

}  // namespace

const char* to_text(Outcome outcome) {
  switch (outcome) {
    case Outcome::Ok: return "ok";
    case Outcome::NotWritten: return "not_written";
    case Outcome::Unknown: return "unknown";
  }
  return "unknown";
}

const char* to_text(ReplicaState state) {
  switch (state) {
    case ReplicaState::Durable: return "durable";
    case ReplicaState::Memory: return "memory";
    case ReplicaState::Hinted: return "hinted";
    case ReplicaState::Failed: return "failed";
    case ReplicaState::NoAnswer: return "no_answer";
    case ReplicaState::Pending: return "pending";
  }
  return "failed";
}

CoordinationMetrics::CoordinationMetrics(MetricRegistry& registry)
    : requests(registry),
      hints_dropped(registry, "hints_dropped_total", "Hints that could not be kept."),
      read_repairs(registry, "read_repairs_total", "Stale replicas that reads found.", {"kind"}),
      sibling_reads(registry, "sibling_reads_total", "Reads that returned more than one value."),
      slow_passes(registry, "slow_disk_passes_total",
                  "Writes forwarded to another replica because this node's disk is much slower."),
      discarded(registry, "read_discarded_total",
                "Writes that a read found, and lost to a later one that had not seen them (lww)."),
      session_family_(registry, "session_reads_total",
                      "Reads with at-least. result is first if the replicas of the level were "
                      "fresh enough, more if further ones were needed, degraded if the answer was "
                      "marked, or refused.",
                      {"result"}) {
  for (const char* result : {"first", "more", "degraded", "refused"})
    session_reads_.push_back(&session_family_.with({result}));
  // Shown from the start: a rate needs its zero.
  read_repairs.with({"blocking"});
  read_repairs.with({"background"});
}

void Coordination::hint_dropped(const NodeId& target, const storage::RecordKey& key) {
  metrics.hints_dropped.add();
  if (observer != nullptr) observer->hint_dropped(target, key);
}

std::optional<Error> refusal_of_local_write(const ReplicationWorld& world,
                                            const WriteRequest& request) {
  const auto view = world.view();
  const auto* keyspace = view && view->has_dcs() ? view->keyspace(request.keyspace) : nullptr;
  if (keyspace == nullptr || is_sole_home(*view, *keyspace, view->self_dc) ||
      needs_other_dc(*view, *keyspace, request.level))
    return std::nullopt;
  return Error{ErrorCode::Refused, "the key is serial, and level " + to_text(request.level) +
                                       " cannot order its writes in " +
                                       view->dc_name(view->self_dc) +
                                       ", which is not the sole home of the keyspace " +
                                       keyspace->name + ": write it at quorum"};
}

bool needs_confirmation(const ReplicaPlan& plan, const WriteRequest& request) {
  return request.retry_age && plan.required > 1 &&
         plan.conflict_rule == membership::ConflictRule::LastWriterWins;
}

WallTime earliest_date(const ReplicationWorld& world, const AdmittedWrite& write) {
  const Duration trip = write.request.from_dc ? kMaxWanRoundTrip / 2 : Duration{};
  return write.dates.earliest_stamp(world.loop.now(), world.time.unchecked(), trip);
}

MintRequest mint_request(const ReplicationWorld& world, const ReplicaPlan& plan,
                         const AdmittedWrite& write, storage::Durability durability,
                         WriteTime time) {
  const WriteRequest& request = write.request;
  MintRequest mint{plan.key, request.value, write.seen.vector, request.op, durability};
  const WallTime mark = time.mark();
  const std::int64_t age = backdate(world, write.dates, mint);
  mint.horizon = world.rpc.fence().numbers().horizon;
  mint.now = time.now();
  if (request.retry_age) {
    mint.now = after_mark(world.time.now().now(), mark);
    mint.retry = Retry{!needs_confirmation(plan, request), earliest_date(world, write)};
  }
  if (plan.conflict_rule == membership::ConflictRule::LastWriterWins) {
    mint.last_writer = LastWriter{after_mark({time.now().millis - age}, mark), write.seen.stamp};
  } else if (!request.value || !request.expiry.is_never()) {
    mint.written = next_stamp(after_mark(world.time.now().now(), mark), 0);
  }
  // A touch is minted only as the delete of a value whose new time has passed.
  if ((request.replaces_all || request.touch != Touch::No) && !mint.last_writer &&
      plan.implies_quorum())
    mint.replaces_until = {world.time.now().now().millis + kReplacesAllMs};
  mint.own_dots = write.seen.own_dots;
  if (write.seen.cleared && !mint.last_writer) {
    mint.cleared = write.seen.cleared;
    mint.cleared_at = after_mark(world.time.now().now(), mark);
  }
  mint.replaces_all = request.replaces_all;
  mint.is_op_drawn = request.is_op_drawn;
  mint.type = request.type;
  mint.update = write.update;
  mint.work = world.rpc.fence().token();
  if (request.value && !request.expiry.is_never()) {
    mint.expires = expiry_time(request.expiry, time.now());
    mint.min_expires = expiry_from_first_sending(request.expiry, time.now(), request.retry_age);
  }
  mint.deadline = request.deadline;
  mint.given_up = [&clock = world.loop, deadline = request.deadline] {
    return clock.now() >= deadline;
  };
  return mint;
}

std::optional<Error> key_trouble(const ReplicationOptions& options, ByteView key) {
  if (key.empty()) return invalid("the key is empty");
  if (key.size() <= options.max_key_bytes()) return std::nullopt;
  return Error{ErrorCode::TooLarge,
               "the key is longer than " + std::to_string(options.max_key_bytes()) + " bytes"};
}

std::optional<Error> write_trouble(const ReplicationOptions& options, const WriteRequest& request) {
  if (auto error = key_trouble(options, request.key)) return error;
  const ByteView value = request.value ? ByteView(*request.value) : "";
  if (value.size() > options.max_value_bytes()) {
    return Error{ErrorCode::TooLarge, "the value is larger than " +
                                          std::to_string(options.max_value_bytes()) + " bytes"};
  }
  if (request.type == ValueType::String) return std::nullopt;
  if (!request.value) return invalid("only a value has a type");
  const auto strings = decode_collection(request.type, value);
  return strings ? std::nullopt : std::optional(strings.error());
}

std::optional<Error> partition_trouble(const membership::View& view, const KeyspaceId& keyspace,
                                       ByteView key) {
  if (key.size() <= kMaxPartitionNameBytes) return std::nullopt;
  const auto* record = view.keyspace(keyspace);
  if (record == nullptr || !record->partitioner.is_in_one_partition(key)) return std::nullopt;
  const std::size_t bytes = record->partitioner.partition_of(key).size();
  if (bytes <= kMaxPartitionNameBytes) return std::nullopt;
  return Error{ErrorCode::TooLarge,
               "the key has " + std::to_string(bytes) +
                   " bytes before its separator, and the name of a partition has at most " +
                   std::to_string(kMaxPartitionNameBytes)};
}

Error not_ready() { return {ErrorCode::NotReady, "this node is not serving yet", 500}; }

std::vector<ReplicaReceipt> blank_receipt(const ReplicaPlan& plan, ReplicaState state) {
  std::vector<ReplicaReceipt> receipt;
  for (const PlannedOwner& owner : plan.owners) {
    receipt.push_back({owner.node, owner.peer.address, state, {}});
  }
  return receipt;
}

}  // namespace parley::replication
