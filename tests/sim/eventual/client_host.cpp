#include "tests/sim/eventual/client_host.h"

#include "replication/version/deleted.h"
#include "tests/sim/truth/converge.h"
#include "tests/sim/world/range_draw.h"

namespace parley::sim {

ClientHost::ClientHost(Scene& run, const std::string& concern, const std::string& address)
    : scene(run), random(run.draw(concern)), node_(run.world.node(address)) {
  scene.ledger.on_record_of_copy =
      alive.guard([this, others = scene.ledger.on_record_of_copy](const std::string& key) {
        if (others) others(key);
        losses.note_use(key);
      });
  if (scene.has(Fault::ClientCut)) cut_a_link();
  watch_clocks();
}

const ClockWatch& ClientHost::clocks() {
  clocks_.look();
  return clocks_;
}

void ClientHost::watch_clocks() {
  clocks_.look();
  after(100ms, [this] { watch_clocks(); });
}

void ClientHost::after(Duration max_pause, const std::function<void()>& task) {
  const auto pause = std::chrono::duration_cast<Duration>(max_pause * random.unit());
  node_.loop().start_timer(node_.loop().now() + pause, alive.guard(task));
}

void ClientHost::work_after(Duration max_pause, const std::function<void()>& task) {
  after(max_pause, [this, task] {
    if (!is_stopped) task();
  });
}

// A short one ends a call at any of its steps.
Duration ClientHost::draw_timeout() {
  return one_in(5) ? std::chrono::milliseconds(3 + random.below(50)) : Door::kTimeout;
}

std::string ClientHost::make_key(const std::string& name, std::uint32_t keyspace) {
  std::string key =
      full_key(keyspace, scene.key_name(name + "-" + std::to_string(random.below(1000))));
  scene.listings.may_appear(key);
  return key;
}

// Replies get lost, or an attempt arrives long after its retry.
void ClientHost::cut_a_link() {
  std::string from = node_.address();
  std::string to = scene.nodes[random.below(scene.nodes.size())]->address();
  if (one_in(2)) std::swap(from, to);
  scene.world.cut_one_way(from, to);
  after(4s, [this, from, to] { scene.world.heal(from, to); });
  work_after(15s, [this] { cut_a_link(); });
}

client::ClientCore& ClientHost::any_core(Dc dc) {
  const auto nodes = scene.nodes_in(dc ? dc : scene.draw_dc(random));
  std::vector<Endpoint> endpoints;
  for (const SimProcess* node : nodes) {
    if (!scene.is_lost(*node)) endpoints.push_back(node->client_endpoint());
  }
  // The only node of this centre is gone, and nothing listens at its port.
  if (endpoints.empty())
    endpoints = {{nodes.front()->address(), scene.witness().config().client_port}};
  if (!one_in(3)) endpoints = {endpoints[random.below(endpoints.size())]};
  auto& core = cores_[endpoints];
  if (!core) {
    core = std::make_unique<client::ClientCore>(endpoints, endpoints.size() > 1, node_.loop(),
                                                network_, Random(random.next()), scene.login());
  }
  return *core;
}

void ClientHost::read(const std::string& key, const std::string& level,
                      const client::Then<client::ReadResult>& done, Dc dc) {
  const ReadCall make_call = draw_read_call(scene.history, key, random);
  any_core(dc).run(
      make_call(bare_key(key), {level, keyspace_name(key), {}}, Door::kTimeout, alive.guard(done)));
}

void ClientHost::write(const client::PutItem& item, const client::Then<client::WriteResult>& done,
                       Dc dc) {
  const client::WriteOptions options{dc ? "local_quorum" : "quorum", {}, false, random.id<OpId>(),
                                     keyspace_name(item.key),        {}};
  any_core(dc).run(client::write_call({bare_key(item.key), item.value, item.context}, options,
                                      Door::kTimeout, alive.guard(done)));
}

void ClientHost::apply(const std::string& key, const Command& command, const std::string& level,
                       const client::Then<client::ApplyResult>& done, Dc dc,
                       const SimProcess* node) {
  const Call call{now(), draw_timeout()};
  client::ClientCore& core = node != nullptr ? scene.door(*node).core() : any_core(dc);
  client::run_apply(core, bare_key(key), {command}, {level, {}, false, {}, keyspace_name(key), {}},
                    call.timeout,
                    alive.guard([this, key, call, done](const client::ApplyResult& result) {
                      scene.history.check_deadline(key, "a command", call, now());
                      done(result);
                    }));
}

std::vector<const SimProcess*> ClientHost::owners(const std::string& key) const {
  std::vector<const SimProcess*> out;
  for (const NodeId& owner : scene.layouts->ledger().owners(key)) {
    const auto node =
        std::ranges::find(scene.nodes, scene.ledger.address_of(owner), &SimProcess::name);
    if (node != scene.nodes.end() && !scene.is_lost(**node)) out.push_back(node->get());
  }
  return out;
}

void ClientHost::stall_last(const std::vector<const SimProcess*>& owners) {
  // truth/standing.h would take it for a cut.
  if (scene.copies || scene.has(Fault::OldCopy)) return;
  fake::World& world = scene.world;
  const std::string to = owners.back()->address();
  std::vector<std::string> others;
  for (std::size_t i = 0; i + 1 < owners.size(); ++i) others.push_back(owners[i]->address());
  for (const std::string& from : others) world.cut_one_way(from, to, fake::Traffic::Streams);
  after(kMaxStall, [&world, others, to] {
    for (const std::string& from : others) world.mend_one_way(from, to, fake::Traffic::Streams);
  });
}

bool ClientHost::has_majority(const std::string& key) const {
  const auto left = owners(key);
  return scene.layouts->ledger().has_quorum(key, [&](const NodeId& owner) {
    return std::ranges::count(left, scene.ledger.address_of(owner), &SimProcess::name) > 0;
  });
}

bool ClientHost::is_readable(const std::string& key) {
  return has_majority(key) && !has_only_damaged_copies(scene, key);
}

// It asks all owners that are left, so afterwards they have the same.
std::optional<client::ReadResult> ClientHost::must_read(const std::string& key) {
  const std::size_t left = owners(key).size();
  std::string level = std::to_string(left);
  // A number counts in one centre only.
  if (scene.dcs) level = left == scene.layouts->ledger().owners(key).size() ? "all" : "quorum";
  for (const Instant limit = now() + kSettleTimeout; has_majority(key); scene.pass(1s)) {
    auto result = scene.door(scene.witness()).read(key, level);
    if (!result.error) return result;
    if (!is_readable(key) || !scene.report.violations.empty()) break;
    if (now() >= limit)
      scene.fail("available", key, "a read is refused after healing: " + result.error->message);
  }
  excuses.use_if("unreadable_key", !is_readable(key));
  return std::nullopt;
}

bool ClientHost::is_deleted_at_rest(const std::string& key) const {
  const auto record = losses.record_at_rest(key);
  return record && is_deleted(*record);
}

void ClientHost::end_losses(const std::vector<std::string>& keys) {
  if (keys.empty()) return;
  const auto deleted = std::make_shared<std::set<std::string>>();
  for (const std::string& key : keys) {
    const auto note = [deleted, key](const auto& result) {
      if (!result.error) deleted->insert(key);
    };
    const auto then = [this, key, note](const client::ReadResult& result) {
      if (result.error || result.context.empty()) return note(result);
      write({key, std::nullopt, result.context}, note);
    };
    // A range would give no context for a value that has expired.
    after(500ms, [this, key, then] {
      any_core().run(client::read_call(bare_key(key), {"quorum", keyspace_name(key), {}},
                                       Door::kTimeout, alive.guard(then)));
    });
  }
  scene.world.run_until([&] { return deleted->size() == keys.size(); }, 3 * Door::kTimeout);
  scene.pass(1s);  // for the last replicas
  for (const std::string& key : *deleted) {
    if (is_deleted_at_rest(key)) losses.end(key);
  }
}

void ClientHost::judge(const std::string& client, const char* loss,
                       const std::optional<Violation>& violation) {
  excuses.count(client, loss == nullptr);
  if (!violation) return;
  const std::string& rule = violation->rule;
  const bool is_invented = rule == "ghost" || rule == "phantom";
  if (loss == nullptr || !excuses.use_if(loss, !is_invented)) report(*violation);
}

void ClientHost::report(const Violation& violation) {
  const auto& [rule, key, what] = violation;
  if ((rule == "resurrected" || rule == "older") &&
      excuses.use_if("kept_old_disk", losses.is_on_old_disk(key)))
    return;
  tell(key, rule + ": " + what);
  if (failed_keys_.insert(key).second) scene.fail(rule, key, what);
}

void ClientHost::tell(const std::string& key, const std::string& line) {
  if (scene.options.watch == key) scene.changes.push_back({now(), line});
}

std::string text_of(const client::WriteResult& result) {
  return text_of(result.outcome) + (result.error ? ": " + result.error->message : "");
}

std::string text_of(const std::vector<client::Value>& values) {
  std::string out = "{";
  for (const client::Value& one : values) {
    out += " " + one.value.substr(0, 20);
    if (one.expires.millis != 0) out += " until " + std::to_string(one.expires.millis);
  }
  std::erase_if(out, [](char c) { return c < ' '; });
  return out + " }";
}

}  // namespace parley::sim
