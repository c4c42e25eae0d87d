#include "tests/sim/eventual/batch_clients.h"

#include "base/batch.h"
#include "replication/version/deleted.h"

namespace parley::sim {
namespace {

constexpr std::size_t kBatchGroups = 32, kBatchVisitors = 3;

}  // namespace

BatchClients::BatchClients(ClientHost& host) : host_(host), groups_(kBatchGroups) {
  for (std::size_t i = 0; i < kBatchGroups; ++i) {
    for (const char letter : std::string("abcde", 2 + host.random.below(4))) {
      const auto keyspace = 1 + host.random.below(host.scene.layouts->keyspaces());
      groups_[i].push_back(
          host.make_key((i % 4 == 3 ? "batch-ttl" : "batch") + std::to_string(i) + letter,
                        static_cast<std::uint32_t>(keyspace)));
    }
  }
}

// Commands give the value new versions and change nothing, so they excuse no write that is lost.
// Where siblings are kept, they would outlive the plain deletes that race with them.
void BatchClients::rewrite(const std::string& key, int times) {
  if (times == 0 || !host_.scene.history.is_lww(key)) return;
  host_.work_after(1s, [this, &key, times] {
    host_.tell(key, "a script writes the value again");
    const Command script{
        "EVAL", "return redis.call('EXISTS', KEYS[1]) == 1 and redis.call('INCRBY', KEYS[1], 0)"};
    host_.apply(key, script, "quorum",
                [this, &key, times](const auto&) { rewrite(key, times - 1); });
  });
}

void BatchClients::start() {
  for (std::size_t i = 0; i < kBatchVisitors; ++i) visit({}, 0);
}

void BatchClients::rush() {
  if (used_groups_ > 0) send(draw_group(), [] {});
}

const BatchClients::Group& BatchClients::draw_group() {
  if (used_groups_ == 0 || (used_groups_ < groups_.size() && !host_.one_in(3)))
    return groups_[used_groups_++];
  return groups_[host_.random.below(used_groups_)];
}

void BatchClients::visit(const Group& group, std::uint64_t steps) {
  using enum BatchOp::Kind;
  if (steps == 0) {
    return host_.work_after(2s, [this] {
      const Group& next = draw_group();
      visit(next, 1 + host_.random.below(4));
    });
  }
  for (const std::string& key : group) {
    if (host_.one_in(10)) write(key, host_.one_in(4) ? Delete : Put, host_.now(), std::nullopt);
    if (host_.one_in(6)) host_.work_after(30ms, [this, &key] { read(key, Put); });
  }
  if (host_.one_in(6)) host_.work_after(20ms, [this, &group] { send(group, [] {}); });
  send(group, [this, &group, steps] {
    for (const std::string& key : group) {
      host_.work_after(
          1ms, [this, &key] { read(key, host_.one_in(3) ? std::optional(Delete) : std::nullopt); });
    }
    host_.work_after(2s, [this, &group, steps] { visit(group, steps - 1); });
  });
}

void BatchClients::send(const Group& group, const std::function<void()>& done) {
  using enum BatchOp::Kind;
  std::map<std::string, BatchOp::Write> writes;
  for (const std::string& key : group) {
    if (writes.size() >= 2 && host_.one_in(4)) continue;
    writes[key].kind = host_.one_in(5) ? Delete : host_.one_in(6) ? Touch : Put;
    // The last checks of a run need records that no longer change by themselves.
    const bool may_expire = key.starts_with("batch-ttl") && !host_.is_stopped;
    if (writes[key].kind == Put && may_expire && host_.one_in(2))
      writes[key].expires =
          fake::wall_at(host_.now() + std::chrono::milliseconds(host_.random.below(6000)));
  }
  Batch& batch = batches_.emplace_back(Batch{history_.add(std::move(writes), host_.now())});
  if (host_.one_in(3)) {  // the caller's own id, with a time or without
    batch.id = host_.random.id<OpId>();
    if (host_.one_in(2)) batch.id = make_batch_id(fake::wall_at(host_.now()), batch.id);
    if (host_.one_in(2)) host_.work_after(10ms, [this, &batch] { attempt(batch, [] {}); });
  }
  attempt(batch, done);
}

void BatchClients::attempt(Batch& batch, const std::function<void()>& done) {
  static constexpr const char* kKinds[] = {" puts", " deletes", " touches"};
  std::vector<client::BatchWrite> writes;
  for (const auto& [key, write] : batch.op.writes) {
    auto& one = writes.emplace_back(client::BatchWrite{keyspace_name(key), bare_key(key)});
    if (write.kind == BatchOp::Kind::Put) one.value = batch.op.value();
    if (write.expires.millis != 0) one.expiry = Expiry::at(write.expires);
    one.is_touch = write.kind == BatchOp::Kind::Touch;
    if (one.is_touch) one.expiry = Expiry::at(batch.op.expiry());
    host_.tell(key, batch.op.name() + kKinds[static_cast<int>(write.kind)]);
  }
  client::WriteOptions options;
  options.level = host_.one_in(8) ? "all" : host_.one_in(3) ? "one" : "quorum";
  options.op = batch.id;
  ++batch.unrefused;
  batch.op.has_effect = true;
  const Call call{host_.now(), host_.draw_timeout()};
  const auto ended = [this, &batch, call, done](const client::BatchResult& result) {
    host_.scene.history.check_deadline("", "a batch", call, host_.now());
    answered(batch, result);
    done();
  };
  client::run_batch(host_.any_core(), std::move(writes), options, call.timeout,
                    host_.alive.guard(ended));
}

void BatchClients::answered(Batch& batch, const client::BatchResult& result) {
  BatchOp& op = batch.op;
  for (const auto& [key, write] : op.writes) host_.tell(key, op.name() + " is " + text_of(result));
  if (batch.outcome.empty()) {
    batch.outcome = result.will_finish ? "will_finish" : text_of(result.outcome);
    batch.id = result.op;
    for (const auto& [key, write] : op.writes)
      rewrite(key, result.outcome == client::Outcome::Unknown && host_.one_in(2) ? 10 : 0);
  } else {
    host_.count("batches", "retries");
  }
  if (!result.error) op.finished = std::min(op.finished, host_.now());
  if (!result.error || result.will_finish) op.is_committed = true;
  if (result.outcome == client::Outcome::NotWritten) op.has_effect = --batch.unrefused > 0;
  if (!op.has_effect || !host_.one_in(result.error ? 2 : 5)) return;
  host_.work_after(host_.one_in(2) ? 500ms : 30'000ms, [this, &batch] { attempt(batch, [] {}); });
}

void BatchClients::read(const std::string& key, std::optional<BatchOp::Kind> then) {
  host_.read(key, "quorum", [this, key, then, begun = host_.now()](const auto& result) {
    if (result.error) return;
    judge(key, result, begun);
    if (then && result.found) write(key, *then, begun, result.context);
  });
}

// Without a context it is a command, which makes the key serial.
void BatchClients::write(const std::string& key, BatchOp::Kind kind, Instant begun,
                         const std::optional<Bytes>& context) {
  BatchOp& op = history_.add({{key, {kind}}}, begun);
  op.is_batch = false;
  const bool is_put = kind == BatchOp::Kind::Put;
  host_.tell(key, op.name() + (is_put ? " puts" : " deletes") + (context ? "" : " by a command"));
  const auto done = [this, key, &op](const auto& result) {
    host_.tell(key, op.name() + " is " + text_of(result));
    op.has_effect = result.outcome != client::Outcome::NotWritten;
    if (!result.error) op.finished = host_.now();
  };
  if (context)
    return host_.write({key, is_put ? std::optional(op.value()) : std::nullopt, context}, done);
  host_.apply(key, is_put ? Command{"PUT", op.value()} : Command{"DELETE"}, "quorum", done);
}

void BatchClients::judge(const std::string& key, const client::ReadResult& result, Instant begun) {
  host_.tell(key, "a read of " + std::to_string(to_millis(host_.now() - begun)) + " ms shows " +
                      text_of(result.values));
  const auto violation =
      history_.read(key, result.values, {begun, host_.now()}, host_.doubt(key), host_.excuses);
  host_.judge("batches", host_.losses.has(key) ? "lost_key" : loss_of_log(key), violation);
}

void BatchClients::stored(const std::string& key, const replication::VersionSet& set) {
  if (set.empty()) host_.count("batches", "rows purged");
  for (const replication::Sibling& sibling : set.siblings()) {
    committed_.insert(sibling.op);
    if (const auto violation = history_.stored(key, sibling))
      host_.judge("batches", loss_of_log(key), violation);
  }
}

void BatchClients::logged(const std::string& key, const replication::VersionSet& set) {
  log_keyspace_ = keyspace_of(key);
  const OpId id = OpId::from_bytes(bare_key(key)).value_or(OpId{});
  if (!set.siblings().empty() && is_deleted(set)) committed_.insert(id);
  const auto batch = std::ranges::find(batches_, id, &Batch::id);
  if (batch == batches_.end() || time_of_batch_id(id)) return;
  if (set.empty()) batch->op.log_purged(host_.now(), host_.clocks().doubt(false));
  if (!set.siblings().empty() && !is_deleted(set)) batch->op.log_opened(host_.excuses);
}

std::string BatchClients::log_key(const Batch& batch) const {
  return full_key(log_keyspace_, Bytes(batch.id.view()));
}

// Then a retry may have logged a batch of this key once more.
const char* BatchClients::loss_of_log(const std::string& key) const {
  if (host_.losses.has_ended(key)) return nullptr;
  const auto has_lost = [&](const Batch& batch) {
    return batch.unrefused > 1 && batch.op.writes.contains(key) && host_.losses.has(log_key(batch));
  };
  return std::ranges::any_of(batches_, has_lost) ? "lost_batch_log" : nullptr;
}

bool BatchClients::is_open(const Batch& batch) {
  return std::ranges::any_of(host_.owners(log_key(batch)), [&](const SimProcess* node) {
    const auto copy = host_.scene.truth.look(node->name(), log_key(batch));
    return copy && !is_deleted(copy->record);
  });
}

void BatchClients::must_close(Batch& batch, Instant limit) {
  BatchOp& op = batch.op;
  for (const auto& [key, write] : op.writes) {
    if (host_.excuses.use_if("unreadable_key", !host_.is_readable(key))) return;
  }
  const std::string& key = op.writes.begin()->first;
  for (; is_open(batch); host_.scene.pass(1s)) {
    if (host_.now() >= limit)
      return host_.scene.fail("open", key, op.name() + " is in the log long after healing");
  }
  op.is_committed = op.is_committed || committed_.contains(batch.id);
  if (const auto ghost = op.close(host_.now(), host_.losses.has(log_key(batch)), host_.excuses))
    host_.scene.fail(ghost->rule, key, ghost->what);
}

void BatchClients::must_finish() { must_finish(0, std::span(groups_).first(used_groups_)); }

void BatchClients::must_finish(std::size_t first_batch, std::span<const Group> groups) {
  committed_.erase(OpId{});
  const Instant limit = host_.now() + ClientHost::kSettleTimeout;
  for (std::size_t i = first_batch; i < batches_.size(); ++i) must_close(batches_[i], limit);
  host_.scene.pass(1ms);
  for (const Group& group : groups) {
    for (const std::string& key : group) {
      const Instant begun = host_.now();
      if (const auto result = host_.must_read(key)) judge(key, *result, begun);
    }
  }
}

void BatchClients::delete_some() {
  for (const Group& group : std::span(groups_).first(used_groups_))
    host_.after(1s, [this, &group] { read(group.front(), BatchOp::Kind::Delete); });
}

void BatchClients::retry_some() {
  for (Batch& batch : batches_) {
    if (batch.op.has_effect && host_.one_in(4))
      host_.after(1s, [this, &batch] { attempt(batch, [] {}); });
  }
}

std::vector<std::string> BatchClients::lost_keys() {
  std::set<std::string> keys;
  for (const Group& group : std::span(groups_).first(used_groups_)) {
    for (const std::string& key : group) {
      if (host_.losses.has_any(key) || loss_of_log(key) != nullptr) keys.insert(key);
    }
  }
  const auto is_lost = [&keys](const auto& write) { return keys.contains(write.first); };
  for (const Batch& batch : batches_) {
    if (!batch.op.has_effect || std::ranges::none_of(batch.op.writes, is_lost) ||
        host_.is_deleted_at_rest(log_key(batch)))
      continue;
    for (const auto& [key, write] : batch.op.writes) keys.erase(key);
  }
  return {keys.begin(), keys.end()};
}

void BatchClients::reuse_keys() {
  first_reusing_batch_ = batches_.size();
  for (Group group : std::span(groups_).first(used_groups_)) {
    std::erase_if(group, [this](const std::string& key) { return !host_.losses.has_ended(key); });
    for (const std::string& key : group) history_.forget(key);
    if (!group.empty()) reused_.push_back(std::move(group));
  }
  for (const Group& group : reused_) {
    for (int i = 0; i < 2; ++i) host_.after(1s, [this, &group] { send(group, [] {}); });
  }
}

void BatchClients::must_finish_reused() {
  if (!reused_.empty()) must_finish(first_reusing_batch_, reused_);
}

void BatchClients::count() {
  for (const Batch& batch : batches_) {
    const BatchOp& op = batch.op;
    const char* end = op.is_committed ? " and written" : " and not written";
    host_.count("batches", batch.outcome + (batch.outcome == "unknown" ? end : ""));
    for (const auto& [key, write] : op.writes) {
      if (!op.is_committed || write.kind != BatchOp::Kind::Put) continue;
      host_.count("batches", write.seen == Instant::max() ? "puts replaced unseen" : "puts seen");
    }
  }
}

}  // namespace parley::sim
