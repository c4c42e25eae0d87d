#include "replication/operation_set.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/at_least_rules.h"
#include "base/final_error.h"
#include "replication/dc_levels.h"
#include "replication/expiry/sweeper.h"
#include "ring/ring.h"

namespace parley::replication {
namespace {

// A client that is refused here and asks elsewhere has one request, which another node counts.
template <typename Reply>
bool goes_on(const Reply& reply, bool others_left) {
  return others_left && reply.outcome == Outcome::NotWritten &&
         !(reply.error && is_final(reply.error->code));
}

// A condition that fails is an answer, and no sign of trouble.
Outcome counted_outcome(const auto& reply) {
  return reply.error && reply.error->code == ErrorCode::ConditionFailed ? Outcome::Ok
                                                                        : reply.outcome;
}

std::size_t value_bytes(const WriteRequest& request) {
  return request.value ? request.value->size() : 0;
}

// For checked commands that need the key's leader. The first one that has a counterpart decides.
Alternative alternative_to(const std::vector<Command>& commands) {
  for (const Command& command : commands) {
    const values::Row& row = *values::find_row(command.front());
    if (row.name.starts_with("INCR") || row.name.starts_with("DECR"))
      return Alternative::CrdtCounter;
    if (row.group == "set") return Alternative::CrdtSet;
    if (row.group == "hash") return Alternative::RowsOrMap;
    if (row.group == "lock") return Alternative::NoLock;
    if (row.group == "id") return Alternative::RandomIds;
  }
  return Alternative::PlainWrites;
}

// The cluster finishes a logged batch by itself, so its client needs nothing else.
bool needs_alternative(const auto& reply) {
  if constexpr (requires { reply.will_finish; }) return reply.error && !reply.will_finish;
  return reply.error.has_value();
}

}  // namespace

template <typename Request, typename Reply>
OperationSet::Asker<Reply> OperationSet::client(RequestCounts::Op op, const char* name,
                                                Request& request, Instant now,
                                                std::function<void(Reply)>&& done) const {
  return {std::move(done),
          Counted{{name, request.level, now, request.keyspace, std::move(request.origin)},
                  op,
                  request.others_left},
          0, has_dcs_ && waits_for_wan(request.keyspace, request.level)};
}

bool OperationSet::waits_for_wan(const KeyspaceId& keyspace, const Level& level,
                                 bool is_ordered) const {
  const auto view = parts_.world.view();
  const auto* record = view != nullptr && view->has_dcs() ? view->keyspace(keyspace) : nullptr;
  return record != nullptr && (needs_other_dc(*view, *record, level) ||
                               (is_ordered && needs_other_dc(*view, *record, Level{})));
}

// Operations that only finish their hints after the reply count too, at half weight: they hold
// memory, and end within twice the patience.
bool OperationSet::is_full() const {
  const std::size_t most = parts_.world.options.max_in_flight();
  return in_flight() >= most || operations_ >= 2 * most || !pace_.allows(paced());
}

bool OperationSet::is_crowded() const {
  const ReplicationOptions& options = parts_.world.options;
  return in_flight() >= options.max_in_flight() / 2 || operations_ >= options.max_in_flight() ||
         bytes_ + parts_.set_bytes >= options.max_write_bytes() / 2 || pace_.is_crowded(paced());
}

// Those that wait in a throttle delay no other request, and must not keep small ones out.
std::size_t OperationSet::paced() const {
  const std::size_t all = local_in_flight();
  if (all < Pace::kAlways) return all;
  const Throttles& at = parts_.throttles;
  const std::size_t waiting = at.reads.waiting() + at.rounds.waiting() + at.script_reads.waiting() +
                              at.script_rounds.waiting() + at.scripts.waiting();
  return all - std::min(all, waiting);
}

template <typename Kind, typename Reply, typename... Arguments>
void OperationSet::run(Asker<Reply>&& asker, const Level& level, Arguments&&... arguments) {
  if (is_full()) return refuse(std::move(asker), level, "too many requests are under way");
  if (std::is_base_of_v<WriteReply, Reply> &&
      bytes_ + parts_.set_bytes >= parts_.world.options.max_write_bytes()) {
    return refuse(std::move(asker), level, "unfinished writes fill replication.max_write_bytes");
  }
  if (asker.crosses_wan && !wan_.admit(parts_.world.options, asker.bytes))
    return refuse(std::move(asker), level, "too many requests wait for another data centre");
  start(make<Kind>(std::move(asker), std::forward<Arguments>(arguments)...));
}

template <typename Kind, typename Reply, typename... Arguments>
Kind& OperationSet::make(Asker<Reply>&& asker, Arguments&&... arguments) {
  bytes_ += asker.bytes;
  ++unanswered_;
  ++operations_;
  if constexpr (std::is_base_of_v<WriteReply, Reply>) ++writes_;
  auto& pool = std::get<Shelf<Kind, Reply>>(shelves_).running;
  const std::uint32_t place = pool.add(std::move(asker));
  Running<Kind, Reply>& running = pool[place];
  running.work = parts_.world.rpc.fence().token();
  const auto on_reply = [this, &running](Reply&& reply) {
    const Instant now = parts_.world.loop.now();
    if constexpr (!std::is_same_v<Reply, InspectReply>) {
      if (running.asker.counted)
        log_.ended(*running.asker.counted, running.operation->key(), reply, now);
    }
    if (!starting_) return answer(std::move(running.asker), std::move(reply), now);
    parts_.world.loop.post(
        alive_.guard([this, who = std::move(running.asker), reply = std::move(reply)]() mutable {
          answer(std::move(who), std::move(reply), parts_.world.loop.now());
        }));
  };
  return running.operation.emplace(parts_, std::forward<Arguments>(arguments)..., on_reply,
                                   [this, place] { bury<Kind, Reply>(place); });
}

void OperationSet::start(auto& operation) {
  const bool outer = std::exchange(starting_, true);
  operation.start();
  starting_ = outer;
}

template <typename Reply>
void OperationSet::refuse(Asker<Reply>&& asker, const Level& level, const char* why) {
  Reply refusal;
  refusal.error = Error{ErrorCode::Overloaded, why, to_millis(pace_.wait(in_flight()))};
  if constexpr (!std::is_same_v<Reply, InspectReply>) refusal.level = level;
  parts_.world.loop.post(
      alive_.guard([this, who = std::move(asker), reply = std::move(refusal)]() mutable {
        tell(who, std::move(reply), parts_.world.loop.now());
      }));
}

// The asker is no part of its operation any more: whoever gets a reply may destroy the node.
template <typename Reply>
void OperationSet::answer(Asker<Reply> asker, Reply&& reply, Instant now) {
  --unanswered_;
  if constexpr (std::is_base_of_v<WriteReply, Reply>) {
    --writes_;
    for (const auto& replica : reply.replicas) parts_.metrics.requests.replica(replica.state);
  }
  asker.crosses_wan ? wan_.answered(now) : pace_.answered(now, local_in_flight());
  tell(asker, std::forward<Reply>(reply), now);
}

template <typename Reply>
void OperationSet::tell(const Asker<Reply>& asker, Reply&& reply, Instant now) {
  if constexpr (!std::is_same_v<Reply, InspectReply>) {
    if (const auto& counted = asker.counted) {
      if (reply.error) log_.failed(*counted, *reply.error);
      if (needs_alternative(reply))
        explain(*counted, reply.level.value_or(counted->level), *reply.error);
      const bool elsewhere = goes_on(reply, counted->others_left);
      const Duration took = now - counted->begun;
      parts_.metrics.requests.ended(counted->op, counted->level, counted_outcome(reply), elsewhere,
                                    took);
      if (!elsewhere)
        keyspace_counts_.ended(counted->keyspace, counted->op, counted_outcome(reply), took);
    }
  }
  if constexpr (std::is_base_of_v<WriteReply, Reply> || std::is_same_v<Reply, ReadReply>) {
    if (has_dcs_) reply.view = parts_.world.view();
  }
  asker.done(std::forward<Reply>(reply));
}

// `level` is that of the reply, which is `serial` if a write has met a serial key.
void OperationSet::explain(const Counted& request, const Level& level, Error& error) const {
  using Kind = Level::Kind;
  using Op = RequestCounts::Op;
  // A lower level would not help a session whose replicas are behind.
  if (is_behind_session(error)) return;
  if (request.alternative) return name_alternative(error, *request.alternative);
  if (level.kind == Kind::Serial && request.op == Op::Write)
    return name_alternative(error, Alternative::PlainWrites);
  const bool counts_dcs =
      level.kind == Kind::Quorum || level.kind == Kind::Serial || level.kind == Kind::EachQuorum;
  if (!counts_dcs && level.kind != Kind::LocalQuorum) return;
  if (counts_dcs && has_dcs_) return name_alternative(error, Alternative::LocalLevel);
  const bool lists = request.op == Op::Scan || request.op == Op::Range;
  name_alternative(error, lists ? Alternative::ListAtOne : Alternative::LevelOne);
}

void OperationSet::tell_read(const Asker<ReadReply>& asker, ReadReply&& reply, ByteView key) {
  const Instant now = parts_.world.loop.now();
  if (asker.counted) log_.ended(*asker.counted, key, reply, now);
  tell(asker, std::move(reply), now);
}

// It may be at work still.
template <typename Kind, typename Reply>
void OperationSet::bury(std::uint32_t place) {
  auto& shelf = std::get<Shelf<Kind, Reply>>(shelves_);
  if (std::exchange(shelf.running[place].has_ended, true)) return;
  shelf.ended.push_back(place);
  if (std::exchange(buries_, true)) return;
  parts_.world.loop.post(alive_.guard([this] {
    buries_ = false;
    const auto clear = [this](auto& one) {
      for (const std::uint32_t ended : std::exchange(one.ended, {})) {
        bytes_ -= one.running[ended].bytes;
        if (one.running[ended].crosses_wan) wan_.ended(one.running[ended].bytes);
        one.running.erase(ended);
        --operations_;
      }
    };
    std::apply([&clear](auto&... all) { (clear(all), ...); }, shelves_);
  }));
}

OperationSet::OperationSet(Coordination& parts)
    : parts_(parts),
      scans_(parts.world),
      own_reads_(
          parts,
          [this](ReadRequest request, std::function<void(ReadReply)> done, bool late) {
            const Level level = request.level;
            run<ReadOperation>(Asker<ReadReply>{std::move(done)}, level, std::move(request), late);
          },
          [this] { pace_.answered(parts_.world.loop.now(), local_in_flight()); }),
      grouped_reads_(
          parts,
          [this](ReadRequest request, std::function<void(ReadReply)> done, bool is_late,
                 OpenQuestion* question) {
            auto& read =
                make<ReadOperation>(Asker<ReadReply>{std::move(done)}, std::move(request), is_late);
            if (question != nullptr) read.take_over(*question);
            start(read);
          },
          [this] { pace_.answered(parts_.world.loop.now(), local_in_flight()); }),
      in_flight_gauge_(parts.world.metrics, "in_flight", "Client requests under way.",
                       [this] { return static_cast<double>(in_flight()); }),
      hot_key_gauge_(
          parts.world.metrics, "hot_key_rate",
          "Requests a second that this node coordinates for its hottest key or partition.", [this] {
            const auto hottest = hot_partitions_.hottest(1, parts_.world.loop.now());
            return static_cast<double>(hottest.empty() ? 0 : hottest[0].total()) /
                   HotPartitions::kWindow.count();
          }) {}

void OperationSet::note_key(RequestCounts::Op op, const KeyspaceId& keyspace, ByteView key,
                            Instant now) {
  const auto view = parts_.world.view();
  const auto* record = view != nullptr ? view->keyspace(keyspace) : nullptr;
  if (record == nullptr) return;
  has_dcs_ = view->has_dcs();
  const Partitioner& partitioner = record->partitioner;
  if (op == RequestCounts::Op::Scan && !partitioner.is_in_one_partition(key)) return;
  const Token token = partitioner.token_of(key);
  parts_.replica.expect(token);
  hot_partitions_.add(record->number, token, partitioner.partition_of(key),
                      op == RequestCounts::Op::Write, now);
}

bool OperationSet::is_sweeper_outrun() const {
  return parts_.sweeper != nullptr && parts_.sweeper->is_outrun();
}

// Holding the write itself would let later ones overtake it.
void OperationSet::hold_answer(WriteReply reply, Instant deadline,
                               std::function<void(WriteReply)> done) {
  if (reply.error || !held_answers_.must_wait()) return done(std::move(reply));
  delayed_writes_.add();
  const Instant now = parts_.world.loop.now();
  auto tell = alive_.guard([reply = std::move(reply), done = std::move(done)] { done(reply); });
  held_answers_.add(now + std::min<Duration>((deadline - now) / 2, 1s),
                    [this, tell = std::move(tell)] { parts_.world.loop.post(tell); });
}

void OperationSet::write(WriteRequest request, std::function<void(WriteReply)> done) {
  if (!request.expiry.is_never() && held_answers_.must_wait()) {
    done = [this, deadline = request.deadline, then = std::move(done)](WriteReply reply) {
      hold_answer(std::move(reply), deadline, then);
    };
  }
  const Instant now = parts_.world.loop.now();
  note_key(RequestCounts::Op::Write, request.keyspace, request.key, now);
  const char* name = request.value ? "put" : request.is_delete() ? "delete" : "touch";
  auto asker = client(RequestCounts::Op::Write, name, request, now, std::move(done));
  asker.bytes = value_bytes(request);
  const Level level = request.level;
  run<WriteOperation>(std::move(asker), level, std::move(request), PassOn::Yes);
}

void OperationSet::coordinate_here(WriteRequest request, std::function<void(WriteReply)> done) {
  const Level level = request.level;
  Asker<WriteReply> asker{std::move(done), std::nullopt, value_bytes(request),
                          waits_for_wan(request.keyspace, level)};
  run<WriteOperation>(std::move(asker), level, std::move(request), PassOn::No);
}

void OperationSet::read(ReadRequest request, std::function<void(ReadReply)> done) {
  const Instant now = parts_.world.loop.now();
  note_key(RequestCounts::Op::Read, request.keyspace, request.key, now);
  auto asker = client(RequestCounts::Op::Read, "get", request, now, std::move(done));
  const Level level = request.level;
  const auto teller = [&]() -> OwnReads::Done {
    return [this, who = std::move(asker)](ReadReply&& reply, ByteView key) {
      tell_read(who, std::move(reply), key);
    };
  };
  const bool has_room = !is_full();
  if (auto member = has_room ? grouped_reads_.take(request, now) : std::nullopt)
    return grouped_reads_.add(std::move(request), std::move(*member), teller(), now);
  auto own = request.at_once && has_room ? own_reads_.take(request, now) : std::nullopt;
  if (own) {
    const auto copy = parts_.replica.known(own->key, runtime::Throttle::kSmallBytes);
    // A large one takes its turn, for which it needs an operation.
    if (!copy && parts_.replica.known_bytes(own->key))
      return run<ReadOperation>(std::move(asker), level, std::move(request), false);
    if (!copy) return own_reads_.begin(std::move(request), std::move(*own), teller());
    if (auto reply = own_reads_.reply_from(request, *own, *copy)) {
      return tell_read(asker, std::move(*reply), request.key);
    }
  }
  run<ReadOperation>(std::move(asker), level, std::move(request), false);
}

void OperationSet::apply(ApplyRequest request, std::function<void(ApplyReply)> done) {
  auto effect = values::check(request.commands);
  const bool reads = effect && *effect == values::Effect::Reads;
  const auto op = reads ? RequestCounts::Op::Read : RequestCounts::Op::Write;
  const Instant now = parts_.world.loop.now();
  note_key(op, request.keyspace, request.key, now);
  auto asker = client(op, "apply", request, now, std::move(done));
  asker.bytes = values::size_of(request.commands);
  if (effect && !reads && *effect != values::Effect::Merges) {
    asker.counted->alternative = alternative_to(request.commands);
    asker.crosses_wan = has_dcs_ && waits_for_wan(request.keyspace, request.level, true);
  }
  const Level level = request.level;
  run<ApplyOperation>(std::move(asker), level, std::move(request), std::move(effect));
}

void OperationSet::lead_here(SerialRequest request, std::function<void(SerialReply)> done) {
  const Level level = request.write.level;
  const bool merges = request.kind == SerialRequest::Kind::Crdt;
  const bool crosses_wan = waits_for_wan(request.write.keyspace, level, !merges) ||
                           (request.write.from_dc && is_local_level(level));
  Asker<SerialReply> asker{std::move(done), std::nullopt, request.bytes(), crosses_wan};
  if (merges) return run<CrdtOperation>(std::move(asker), level, std::move(request), PassOn::No);
  run<LeaderCall>(std::move(asker), level, std::move(request), PassOn::No);
}

// In the metrics it is one write, in the keyspace of its first key.
void OperationSet::batch(BatchRequest request, std::function<void(BatchReply)> done) {
  const Instant now = parts_.world.loop.now();
  for (const WriteRequest& write : request.writes)
    note_key(RequestCounts::Op::Write, write.keyspace, write.key, now);
  WriteRequest& first = request.writes.at(0);
  first.others_left = request.others_left;
  auto asker = client(RequestCounts::Op::Write, "batch", first, now, std::move(done));
  asker.counted->alternative = Alternative::SingleWrites;
  // It holds each value twice: in its record, and in the request that logs that.
  for (const WriteRequest& write : request.writes) asker.bytes += 2 * value_bytes(write);
  asker.crosses_wan = has_dcs_ && std::ranges::any_of(request.writes, [this](const auto& write) {
                        return waits_for_wan(write.keyspace, write.level, true);
                      });
  const Level level = first.level;
  run<BatchOperation>(std::move(asker), level, std::move(request));
}

void OperationSet::scan(ScanRequest request, std::function<void(ScanReply)> done) {
  const Instant now = parts_.world.loop.now();
  note_key(RequestCounts::Op::Scan, request.keyspace, request.filter.prefix, now);
  if (request.level.kind == Level::Kind::Any) request.level = {Level::Kind::One, 0};
  if (request.range && request.level.kind == Level::Kind::Serial)
    request.level = {Level::Kind::Quorum, 0};
  request.rows_most = std::max<std::size_t>(request.rows_most, 1);
  auto read_one = [this](ReadRequest one, std::function<void(ReadReply)> then) {
    const Level its_level = one.level;
    run<ReadOperation>(Asker<ReadReply>{std::move(then)}, its_level, std::move(one), false);
  };
  auto asker = client(request.range ? RequestCounts::Op::Range : RequestCounts::Op::Scan,
                      request.range ? "range" : "scan", request, now, std::move(done));
  const Level level = request.level;
  run<ScanOperation>(std::move(asker), level, scans_, std::move(read_one), std::move(request));
}

void OperationSet::inspect(InspectRequest request, std::function<void(InspectReply)> done) {
  run<InspectOperation>(Asker<InspectReply>{std::move(done)}, Level{}, std::move(request));
}

}  // namespace parley::replication
