#include "tests/sim/eventual/crdt_clients.h"

namespace parley::sim {
namespace {

// The keys in use move on, so that some are fresh after a disk was lost.
constexpr std::size_t kCrdtKeys = 32, kCrdtKeysInUse = 6, kBurstsOfKey = 8;

}  // namespace

// Where the last writer wins, all updates are refused. Only a few keys are there.
CrdtClients::CrdtClients(ClientHost& host) : host_(host) {
  for (std::uint32_t i = 0; keys_.size() < kCrdtKeys; ++i) {
    const std::uint32_t keyspace = 1 + i % host.scene.layouts->keyspaces();
    if (host.scene.history.is_lww(full_key(keyspace, "")) && !host.one_in(16)) continue;
    keys_.push_back({host.make_key("crdt" + std::to_string(keys_.size()), keyspace), host.one_in(2),
                     host.one_in(4), host.one_in(6), host.one_in(3)});
    keys_.back().expires = !keys_.back().is_deleted && host.one_in(2);
    if (host.scene.dcs && !keys_.back().is_serial && host.one_in(2))
      keys_.back().dc = host.scene.draw_dc(host.random);
  }
}

// The slack is less than that of other clients, since touches come half a second before an expiry.
ClockDoubt CrdtClients::doubt(const Key& key) {
  ClockDoubt clocks =
      key.has_only_majorities ? host_.doubt(key.name) : host_.clocks().doubt_of_any();
  clocks.slack -= 300ms;
  return clocks;
}

// A leader's lost proposal may return until the loss ends, and replace what came after it.
LostSince CrdtClients::losses(const Key& key) const {
  return [this, &key](Instant since) {
    return host_.losses.has(key.name, only(scope_at(key.dc)), key.is_serial ? Instant{} : since);
  };
}

void CrdtClients::start() {
  host_.work_after(600ms, [this] {
    rush();
    start();
  });
}

CrdtClients::Key& CrdtClients::draw_key() {
  return keys_[(bursts_++ / kBurstsOfKey + host_.random.below(kCrdtKeysInUse)) % kCrdtKeys];
}

void CrdtClients::rush() {
  Key& key = draw_key();
  if (key.is_deleted && host_.one_in(3)) {
    read(key, true);
    if (!host_.one_in(4)) return;
  }
  if (host_.one_in(3)) ++key.member;
  for (std::uint64_t i = host_.random.below(3); i < 3; ++i)
    host_.work_after(host_.one_in(2) ? 1ms : 15ms, [this, &key] { update(key); });
  host_.work_after(100ms, [this, &key] { read(key, false); });
  if (key.expires && host_.now() > key.last_expiry && host_.one_in(2)) change_expiry(key);
}

// A replica that misses the second touch takes the value for expired at the last updates.
void CrdtClients::change_expiry(Key& key) {
  const Duration ttl = std::chrono::milliseconds(1500 + host_.random.below(4000));
  const Instant expires = key.last_expiry = host_.now() + ttl;
  const auto after = [this](Duration pause, const std::function<void()>& task) {
    runtime::Loop& loop = host_.scene.world.node(Door::kAddress).loop();
    loop.start_timer(loop.now() + pause,
                     host_.alive.guard([this, task] { host_.work_after(1ms, task); }));
  };
  host_.work_after(host_.one_in(2) ? 5ms : 100ms, [=, this, &key] { touch(key, expires); });
  if (host_.one_in(4)) return;
  after(ttl - (host_.one_in(6) ? 5ms : 500ms), [=, this, &key] {
    if (host_.one_in(2)) update(key);
    touch(key, host_.one_in(2) ? Instant::max() : expires + 1h);
  });
  for (const Duration late : {20ms, 50ms, 100ms, 200ms})
    after(ttl + late, [this, &key] { update(key, true); });
}

void CrdtClients::touch(Key& key, Instant expires) {
  client::WriteOptions options;
  options.keyspace = keyspace_name(key.name);
  options.level = key.majority();
  if (expires != Instant::max()) options.expiry = Expiry::at(fake::wall_at(expires));
  CrdtTouch& op = key.history.touch({host_.now(), expires});
  const std::string text = "a touch until " + std::to_string(options.expiry.millis);
  host_.tell(key.name, text);
  const auto then = [this, &key, &op, text](const client::WriteResult& result) {
    host_.tell(key.name, text + " is " + text_of(result) + (result.found ? ", found" : ""));
    host_.count("CRDTs", std::string("touches ") + text_of(result.outcome));
    if (!result.error && result.found) op.stored = host_.now();
    // One whose time has passed is a delete, even if it finds no value.
    const bool is_idle = !result.error && !result.found &&
                         op.expires > host_.now() + doubt(key).during({op.begun, host_.now()});
    op.has_effect = result.outcome != client::Outcome::NotWritten && !is_idle;
  };
  host_.any_core(key.dc).run(client::expire_call({bare_key(key.name), std::nullopt, std::nullopt},
                                                 options, Door::kTimeout, host_.alive.guard(then)));
}

std::string CrdtClients::draw_level(const Key& key) {
  if (key.has_only_majorities || host_.one_in(3)) return host_.one_in(6) ? "all" : key.majority();
  return host_.one_in(6) ? "any" : "one";
}

void CrdtClients::update(Key& key, bool prefers_one) {
  update(key, prefers_one, nullptr, [](const auto&, const auto&) {});
}

void CrdtClients::update(Key& key, bool prefers_one, const SimProcess* node,
                         const AfterUpdate& then) {
  const std::size_t element = key.is_counter ? key.history.ops().size() : key.member;
  if (element >= CrdtHistory::kMaxCounterUpdates) return;
  const bool adds = key.is_counter || host_.random.below(5) < 3;
  std::string level = key.is_serial && host_.one_in(6) ? "serial" : draw_level(key);
  if (prefers_one && !key.has_only_majorities) level = "one";
  CrdtOp& op = key.history.add({adds ? CrdtOp::Kind::Add : CrdtOp::Kind::Remove, element,
                                host_.now(), level != "one" && level != "any"});
  // Another centre's majority promises no more than `one`.
  if (host_.scene.dcs && level == "one" && host_.one_in(2)) level = "local_quorum";
  const Command command =
      key.is_counter ? Command{"ADD", std::to_string(CrdtHistory::amount_of(element))}
                     : Command{adds ? "ADDMEMBER" : "REMOVEMEMBER", std::to_string(element)};
  const std::string text = command[0] + " of element " + std::to_string(element) + " at " + level;
  host_.tell(key.name, text);
  const auto done = [this, &key, &op, text, then](const auto& result) {
    host_.tell(key.name, text + " is " + text_of(result) + " " + result.version);
    host_.count("CRDTs", std::string("updates ") + text_of(result.outcome));
    ended(key, op, result);
    then(op, result);
    if (result.error) return;
    if (const auto violation = judge_crdt_replies(key.name, result.replies))
      return host_.judge("crdts", nullptr, violation);
    if (op.kind == CrdtOp::Kind::Remove) op.has_effect = result.has_changed;
    if (!key.is_counter) return;
    judge(key, {{std::to_string(result.replies[0].integer), {}, {}, 0, ValueType::Counter}},
          op.is_majority ? op.begun : Instant::min());
  };
  host_.apply(key.name, command, level, done, op.is_majority ? key.dc : std::nullopt, node);
}

void CrdtClients::ended(Key& key, CrdtOp& op, const client::WriteResult& result) {
  op.has_effect = result.outcome != client::Outcome::NotWritten;
  if (result.error) return;
  op.acked = host_.now();
  if (op.is_majority) op.stored = op.acked;
  if (!op.is_majority) key.receipts.emplace_back(&op, result.replicas);
  op.dot = parse_dot(result.version);
  if (op.dot && !op.seen && key.contexts.contains(*op.dot)) op.seen = key.contexts[*op.dot];
}

void CrdtClients::stored(const std::string& key, const replication::VersionSet& set) {
  auto& contexts = std::ranges::find(keys_, key, &Key::name)->contexts;
  for (const auto& sibling : set.siblings()) contexts.try_emplace(sibling.dot, set.context());
}

void CrdtClients::read(Key& key, bool then_deletes) {
  const bool is_majority = then_deletes || !host_.one_in(4);
  const Instant begun = is_majority ? host_.now() : Instant::min();
  const auto done = [=, this, &key](const auto& result) {
    if (result.error) return;
    judge(key, result.values, begun);
    if (!then_deletes || !result.found) return;
    CrdtOp& op = key.history.add({CrdtOp::Kind::Delete, 0, begun});
    op.seen = vector_of(result.context);
    const auto then = [this, &key, &op](const auto& deleted) {
      host_.tell(key.name, "a delete is " + text_of(deleted));
      ended(key, op, deleted);
    };
    host_.write({key.name, std::nullopt, result.context}, then, key.dc);
  };
  host_.read(key.name, is_majority ? key.majority() : "one", done, key.dc);
}

void CrdtClients::judge(Key& key, const std::vector<client::Value>& values, Instant begun) {
  host_.tell(key.name, "a read shows " + text_of(values));
  host_.excuses.count("crdts", !host_.losses.has(key.name, only(scope_at(key.dc))));
  if (const auto found =
          key.history.read(values, {begun, host_.now()}, doubt(key), host_.excuses, losses(key)))
    host_.report({found->rule, key.name, found->what});
}

void CrdtClients::must_count(Key& key) {
  for (const auto& [op, receipts] : key.receipts) {
    const bool is_kept = is_on_kept_disk(*op, receipts, host_.scene.history);
    if (!host_.excuses.use_if("lost_update", !is_kept)) op->stored = host_.now();
  }
  // An earlier owner may still have to hand over what it alone has.
  const Instant limit = host_.now() + ClientHost::kSettleTimeout;
  for (;; host_.scene.pass(2s)) {
    host_.scene.pass(1ms);  // so that the read begins after all that is stored
    const Instant begun = host_.now();
    const auto result = host_.must_read(key.name);
    if (!result) break;
    const bool is_behind =
        key.history.read(result->values, {begun, host_.now()}, doubt(key), {}, losses(key))
            .has_value();
    if (is_behind && host_.now() < limit) continue;
    judge(key, result->values, begun);
    // The checks that follow need records that no longer change by themselves.
    if (key.expires && !result->context.empty())
      host_.write({key.name, std::nullopt, result->context}, [](const auto&) {});
    break;
  }
  host_.count("CRDTs", "adds that had to win", key.history.winning_adds());
}

void CrdtClients::must_count() {
  for (Key& key : keys_) {
    if (host_.scene.report.violations.empty()) must_count(key);
  }
}

std::vector<std::string> CrdtClients::lost_keys() const {
  std::vector<std::string> names;
  for (const Key& key : keys_) {
    if (host_.losses.has_any(key.name)) names.push_back(key.name);
  }
  return names;
}

void CrdtClients::reuse_keys() {
  for (Key& key : keys_) {
    if (!host_.losses.has_ended(key.name)) continue;
    key.receipts.clear();
    key.contexts.clear();
    key.history = {};
    key.member = 0;
    key.expires = false;
    for (int i = 0; i < 3; ++i) host_.after(1s, [this, &key] { update(key); });
  }
}

void CrdtClients::must_count_reused() {
  for (Key& key : keys_) {
    if (host_.losses.has_ended(key.name) && host_.scene.report.violations.empty()) must_count(key);
  }
}

}  // namespace parley::sim
