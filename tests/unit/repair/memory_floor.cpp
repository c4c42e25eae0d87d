#include "tests/unit/repair/memory_floor.h"

namespace parley::repair::test {

Bytes letters_union(const Bytes& a, const Bytes& b) {
  Bytes out;
  std::set_union(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(out));
  return out;
}

bool is_letters(const Bytes& set) { return !set.empty() && std::is_sorted(set.begin(), set.end()); }

storage::RecordKey record_key(const Bytes& key) {
  return {storage::kDefaultKeyspace, kWholeKeys.token_of(key), key};
}

MemoryStore::MemoryStore(runtime::Loop& loop) : loop_(loop) {}

void MemoryStore::put(const Bytes& key, const Bytes& value) { set(record_key(key), value, false); }

void MemoryStore::damage(const Bytes& key) { set(record_key(key), {}, true); }

void MemoryStore::rot(const Bytes& key) { records_.at(record_key(key)).damaged = true; }

std::optional<Bytes> MemoryStore::value(const Bytes& key) const {
  const auto found = records_.find(record_key(key));
  if (found == records_.end() || found->second.damaged) return std::nullopt;
  return found->second.value;
}

void MemoryStore::remove(const Bytes& key) {
  const auto at = records_.find(record_key(key));
  const auto before = digest_of(at->first, at->second);
  records_.erase(at);
  tell(record_key(key), before, 0);
}

storage::Found MemoryStore::find(const storage::RecordKey& key) const {
  storage::Found found;
  const auto at = records_.find(key);
  if (at != records_.end()) {
    found.condition = at->second.damaged ? storage::Condition::Damaged : storage::Condition::Sound;
    if (!at->second.damaged) found.value = at->second.value;
    found.digest = digest_of(key, at->second);
  }
  return found;
}

void MemoryStore::get(storage::RecordKey key, storage::Completion<storage::Found> done) {
  loop_.post([this, key, done] { done(find(key)); });
}

void MemoryStore::update(storage::RecordKey key, storage::Decide decide, storage::Durability,
                         storage::Completion<storage::Updated> done) {
  loop_.post([this, key, decide, done] {
    if (disk_full) return done(Error{ErrorCode::DiskFull, "full"});
    const storage::Found found = find(key);
    const auto next = decide(found);
    if (next && next->empty()) {
      remove(key.key);
      return done(storage::Updated{found.condition, true, 0});
    }
    const bool changed =
        next && (found.condition != storage::Condition::Sound || *next != found.value);
    if (changed) set(key, *next, false);
    done(storage::Updated{found.condition, changed,
                          next ? storage::record_digest(key.key, *next) : found.digest});
  });
}

std::vector<storage::ListedRecord> MemoryStore::list(const storage::KeyInterval& interval,
                                                     std::size_t limit) const {
  std::vector<storage::ListedRecord> out;
  for (auto at = records_.upper_bound(interval.after); at != records_.end(); ++at) {
    if (out.size() == limit || (interval.last && at->first > *interval.last)) break;
    out.push_back({at->first, find(at->first)});
  }
  return out;
}

void MemoryStore::scan(storage::RecordScan request,
                       storage::Completion<std::vector<storage::ListedRecord>> done) {
  PARLEY_CHECK(request.mode != storage::RecordScan::Mode::Backward);
  loop_.post([this, request, done] { done(list(request.interval, request.max_records)); });
}

void MemoryStore::sum_intervals(std::vector<storage::KeyInterval> intervals,
                                storage::Completion<std::vector<storage::IntervalSum>> done) {
  loop_.post([this, intervals, done] {
    std::vector<storage::IntervalSum> sums(intervals.size());
    for (std::size_t i = 0; i < sums.size(); ++i) {
      for (const auto& [key, found] : list(intervals[i])) {
        sums[i].sum += storage::slot_term(key.token, key.key, found.digest);
        if (found.digest != 0) ++sums[i].records;
      }
    }
    done(std::move(sums));
  });
}

void MemoryStore::split_interval(const storage::KeyInterval& interval, std::size_t parts,
                                 storage::Completion<std::vector<storage::RecordKey>> done) {
  loop_.post([this, interval, parts, done] {
    const auto all = list(interval);
    const std::size_t count = std::min(parts, all.size());
    std::vector<storage::RecordKey> cuts;
    for (std::size_t i = 1; i < count; ++i) cuts.push_back(all[i * all.size() / count - 1].key);
    done(std::move(cuts));
  });
}

std::optional<Bytes> MemoryStore::named(ByteView name) const {
  const auto found = named_.find(name);
  return found == named_.end() ? std::nullopt : std::optional(found->second);
}

void MemoryStore::put_named(Bytes name, Bytes value, storage::Completion<Done> done) {
  loop_.post([this, name = std::move(name), value = std::move(value), done = std::move(done)] {
    if (disk_full) return done(Error{ErrorCode::DiskFull, "full"});
    named_[name] = value;
    done(Done{});
  });
}

std::vector<storage::SlotDigest> MemoryStore::take_slot_digests(storage::KeyspaceNumber) {
  std::map<Slot, std::uint64_t> sums;
  for (const auto& [key, record] : records_) {
    sums[slot_of(key.token)] += storage::slot_term(key.token, key.key, digest_of(key, record));
  }
  std::vector<storage::SlotDigest> out;
  out.reserve(sums.size());
  for (const auto& [slot, sum] : sums) out.push_back({slot, sum});
  return out;
}

void MemoryStore::update_hint(storage::HintKey, bool, WallTime, storage::Decide,
                              storage::Completion<storage::Updated>) {
  PARLEY_UNREACHABLE();
}

void MemoryStore::erase_hint(storage::HintKey, std::uint64_t, storage::Completion<bool>) {
  PARLEY_UNREACHABLE();
}

void MemoryStore::list_hints(NodeId, std::optional<storage::HintKey>, std::size_t, std::size_t,
                             storage::Completion<std::vector<storage::HintRow>>) {
  PARLEY_UNREACHABLE();
}

void MemoryStore::find_hints(storage::RecordKey,
                             storage::Completion<std::vector<storage::HintRow>>) {
  PARLEY_UNREACHABLE();
}

void MemoryStore::drop_hints(std::optional<NodeId>, storage::Completion<std::uint64_t>) {
  PARLEY_UNREACHABLE();
}

std::uint64_t MemoryStore::digest_of(const storage::RecordKey& key, const Record& record) {
  return record.damaged ? 0 : storage::record_digest(key.key, record.value);
}

void MemoryStore::tell(const storage::RecordKey& key, std::uint64_t before, std::uint64_t after) {
  if (observer_ != nullptr) {
    observer_->record_changed(key.keyspace, key.token, key.key, before, after);
  }
}

void MemoryStore::set(const storage::RecordKey& key, const Bytes& value, bool damaged) {
  const auto at = records_.find(key);
  const std::uint64_t before = at == records_.end() ? 0 : digest_of(key, at->second);
  Record& record = records_[key];
  record = {value, damaged};
  tell(key, before, digest_of(key, record));
}

MemoryReplica::MemoryReplica(MemoryStore& store) : store_(store) {}

void MemoryReplica::read(const storage::RecordKey&,
                         std::function<void(Result<replication::LocalCopy>)>) {
  PARLEY_UNREACHABLE();
}

void MemoryReplica::merge(const storage::RecordKey& key, Bytes set, storage::Durability durability,
                          std::function<void(Result<storage::Updated>)> done, std::function<bool()>,
                          std::uint64_t) {
  PARLEY_CHECK(durability == storage::Durability::Fsync);
  if (!is_letters(set)) return done(Error{ErrorCode::InvalidArgument, "no letters"});
  if (stands_still) {
    waiting_bytes += set.size();
    held_.push_back([=, this] { merge(key, set, durability, done); });
    return;
  }
  ++merges;
  auto refused = std::make_shared<bool>(false);
  store_.update(
      key,
      [set, refused](const storage::Found& found) {
        *refused = found.condition == storage::Condition::Damaged;
        if (*refused) return std::optional<Bytes>();
        return std::optional<Bytes>(letters_union(found.value, set));
      },
      durability,
      [this, key, refused, done](Result<storage::Updated> updated) {
        if (!*refused) return done(std::move(updated));
        if (met_damage) met_damage(key.key);
        done(Error{ErrorCode::Damaged, "damaged"});
      });
}

void MemoryReplica::go_on() {
  stands_still = false;
  waiting_bytes = 0;
  for (const auto& merge_now : std::exchange(held_, {})) merge_now();
}

void MemoryReplica::mend(const storage::RecordKey&, Bytes,
                         std::function<void(Result<storage::Updated>)>) {
  PARLEY_UNREACHABLE();
}

void MemoryReplica::mint(replication::MintRequest, std::function<void(replication::Minted)>,
                         std::function<void(Status)>) {
  PARLEY_UNREACHABLE();
}

MemoryHints::MemoryHints(runtime::Loop& loop) : loop_(loop) {}

void MemoryHints::keep(const NodeId& target, const Bytes& key, const Bytes& set, bool damaged,
                       bool sole) {
  storage::HintRow row;
  row.key = {target, record_key(key)};
  row.value = damaged ? Bytes{} : set;
  row.digest = storage::record_digest(key, set);
  row.damaged = damaged;
  row.sole = sole;
  if (!rows_.insert_or_assign(row.key, row).second) return;
  ++totals_[target].hints;
  if (sole) ++totals_[target].sole_hints;
}

void MemoryHints::add(const NodeId&, const storage::RecordKey&, Bytes, bool,
                      std::function<void(Status)>) {
  PARLEY_UNREACHABLE();
}

void MemoryHints::find(const storage::RecordKey&, Instant,
                       std::function<void(Result<std::vector<storage::HintRow>>)>) {
  PARLEY_UNREACHABLE();
}

void MemoryHints::list(const NodeId& target, std::optional<storage::HintKey> after,
                       std::size_t limit, std::size_t bytes_limit,
                       std::function<void(Result<std::vector<storage::HintRow>>)> done) {
  loop_.post([this, target, after, limit, bytes_limit, done] {
    std::vector<storage::HintRow> out;
    std::size_t bytes = 0;
    auto at = after ? rows_.upper_bound(*after) : rows_.lower_bound({target, {0, 0, {}}});
    for (; at != rows_.end() && at->first.target == target && out.size() < limit; ++at) {
      bytes += at->second.value.size();
      if (!out.empty() && bytes > bytes_limit) break;
      out.push_back(at->second);
    }
    done(std::move(out));
  });
}

void MemoryHints::erase(const storage::HintKey& key, std::uint64_t digest,
                        std::function<void(Result<bool>)> done) {
  loop_.post([this, key, digest, done] {
    const auto at = rows_.find(key);
    const bool same = at != rows_.end() && at->second.digest == digest;
    if (same) {
      if (at->second.sole) --totals_.at(key.target).sole_hints;
      rows_.erase(at);
      --totals_.at(key.target).hints;
    }
    done(same);
  });
}

void MemoryHints::drop(std::optional<NodeId>, std::function<void(Result<std::uint64_t>)>) {
  PARLEY_UNREACHABLE();
}

void Switchboard::forget() {
  calls.clear();
  bytes = 0;
}

MemoryRpc::MemoryRpc(Switchboard& board, runtime::Loop& loop, NodeId node, Endpoint at)
    : board_(board), loop_(loop), node_(node), at_(std::move(at)) {
  board_.nodes[at_] = this;
}

MemoryRpc::~MemoryRpc() { board_.nodes.erase(at_); }

runtime::CallHandle MemoryRpc::call(const Endpoint& to, runtime::Verb verb, Bytes body,
                                    const runtime::CallOptions& options,
                                    std::function<void(Result<Bytes>)> done) {
  ++board_.calls[verb];
  board_.bytes += body.size();
  auto handle = std::make_unique<Handle>();
  auto once = [alive = std::weak_ptr<bool>(handle->open), done](Result<Bytes> reply) {
    const auto open = alive.lock();
    if (open && std::exchange(*open, false)) done(std::move(reply));
  };
  loop_.start_timer(loop_.now() + options.timeout, [once] {
    once(Error{ErrorCode::NoAnswer, "no answer in time"});
  });
  loop_.start_timer(loop_.now() + 1ms, [this, to, verb, body, options, once] {
    deliver(to, verb, body, options, once);
  });
  return handle;
}

void MemoryRpc::serve(runtime::Verb verb, runtime::Admission, runtime::RpcHandler handler) {
  handlers_[verb] = std::move(handler);
}

void MemoryRpc::admit_members(Admits) {}

void MemoryRpc::exchange_commits(std::function<std::uint64_t()>, HeardCommits) {}

void MemoryRpc::on_peer_broken(std::function<void(NodeId, const Endpoint&)>) {}

void MemoryRpc::deliver(const Endpoint& to, runtime::Verb verb, const Bytes& body,
                        const runtime::CallOptions& options,
                        std::function<void(Result<Bytes>)> once) {
  const auto peer = board_.nodes.find(to);
  if (peer == board_.nodes.end() || board_.down.contains(to)) {
    return once(Error{ErrorCode::Unreachable, "nobody there"});
  }
  const auto& handler = peer->second->handlers_[verb];
  if (!handler) return once(Error{ErrorCode::Unsupported, "no handler"});
  runtime::RpcRequest request{node_, at_, body, loop_.now() + options.timeout, options.ring_digest,
                              {}};
  handler(request, [this, once = std::move(once)](Result<Bytes> reply) {
    if (reply) board_.bytes += reply->size();
    loop_.start_timer(loop_.now() + 1ms, [once, reply] { once(reply); });
  });
}

}  // namespace parley::repair::test
