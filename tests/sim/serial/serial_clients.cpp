#include "tests/sim/serial/serial_clients.h"

#include <algorithm>

#include "tests/sim/serial/replace_put.h"
#include "tests/sim/world/range_draw.h"

namespace parley::sim {
namespace {

constexpr std::uint32_t kSerialKeys = 96, kVisitors = 10;

client::ApplyResult result_of_read(const client::ReadResult& read) {
  client::ApplyResult result;
  result.outcome = read.outcome;
  result.error = read.error;
  result.context = read.context;
  result.values = read.values;
  return result;
}

// The latest write whose reply has a context; null: there is none. The history cannot tell whether
// an own dot has reached the next origin, so a context with such dots is passed over. So is that of
// a plain write below a majority, which need not cover a version that the leader has given it too.
const KeyCall* last_reply(const KeyHistory& history) {
  for (auto at = history.calls().rbegin(); at != history.calls().rend(); ++at) {
    if (at->op.call < history.first_after_loss().value_or(0)) break;
    if (at->is_plain_write() && !at->implies_quorum()) continue;
    const Bytes& context = at->result.context;
    if (at->op.kind != KeyOp::Kind::Read && at->op.answer == KeyOp::Answer::Ok &&
        !context.empty() && own_dots_of(context).empty())
      return &*at;
  }
  return nullptr;
}

}  // namespace

SerialClients::SerialClients(Scene& scene)
    : scene_(scene), host_(scene.world.node("127.0.12.1")), random_(scene.draw("serial clients")) {
  scene.history.excuses.expect("serial");
  keys_.reserve(kSerialKeys);
  for (std::uint32_t i = 0; i < kSerialKeys; ++i) {
    const std::string name = full_key(
        1 + i % scene.layouts->keyspaces(),
        scene.key_name("serial" + std::to_string(i) + "-" + std::to_string(random_.below(1000))));
    keys_.push_back({name, KeyUse::draw(random_), KeyHistory(scene.history.is_lww(name))});
    scene.listings.may_appear(name);
  }
  scene.ledger.on_serial_key = alive_.guard([this](const std::string& name, const auto& set) {
    Key& key = *std::ranges::find(keys_, name, &Key::name);
    key.history.stored(set, scene_.world.now());
    if (std::exchange(key.is_replaced_now, false)) race_with_replace(key);
  });
  scene.ledger.on_commit =
      alive_.guard([this, tell_others = scene.ledger.on_commit](const auto& node, const auto& name,
                                                                const auto& context) {
        if (!is_serial_key(name)) return tell_others(node, name, context);
        std::ranges::find(keys_, name, &Key::name)->history.committed(context);
      });
  scene.layouts->on_epoch = alive_.guard([this, tell_others = scene.layouts->on_epoch] {
    tell_others();
    // Most hand-overs are shorter than the pause between two bursts.
    for (const Duration pause : {5ms, 100ms}) after(pause, [this] { burst(draw_key(), 1, [] {}); });
  });
  for (std::uint32_t i = 0; i < kVisitors; ++i) after(1s, [this] { visit(); });
  // These faults hardly ever give a clock that is slow enough to matter, and yet allowed.
  for (const auto& node : scene.nodes) {
    if (scene.has(Fault::Skew) || scene.has(Fault::Drift))
      node->host().loop().set_wall_skew(-std::chrono::milliseconds(random_.below(200)));
  }
  if (scene.has(Fault::ClientCut)) cut_a_link();
  watch_clocks();
}

SerialClients::~SerialClients() { alive_.reset(); }

void SerialClients::after(Duration max_pause, const std::function<void()>& task) {
  const auto pause = std::chrono::duration_cast<Duration>(max_pause * random_.unit());
  host_.loop().start_timer(host_.loop().now() + pause, alive_.guard([this, task] {
    if (!is_stopped_) task();
  }));
}

void SerialClients::watch_clocks() {
  clocks_.look();
  host_.loop().start_timer(host_.loop().now() + 50ms, alive_.guard([this] { watch_clocks(); }));
}

// Replies get lost, or an attempt arrives long after its retry.
void SerialClients::cut_a_link() {
  std::string from = host_.address();
  std::string to = scene_.nodes[random_.below(scene_.nodes.size())]->address();
  if (random_.below(2) == 0) std::swap(from, to);
  scene_.world.cut_one_way(from, to);
  host_.loop().start_timer(host_.loop().now() + std::chrono::milliseconds(random_.below(4000)),
                           alive_.guard([this, from, to] { scene_.world.heal(from, to); }));
  after(20s, [this] { cut_a_link(); });
}

void SerialClients::stall(const SimProcess& one, const SimProcess& other) {
  scene_.world.cut(one.address(), other.address(), fake::Traffic::Streams);
  host_.loop().start_timer(host_.loop().now() + std::chrono::milliseconds(random_.below(60)),
                           [&world = scene_.world, a = one.address(), b = other.address()] {
                             world.mend(a, b, fake::Traffic::Streams);
                           });
}

std::vector<const SimProcess*> SerialClients::owners_of(const Key& key) const {
  if (!scene_.layouts->ledger().newest()) return {};
  std::vector<const SimProcess*> owners;
  for (const NodeId& owner : scene_.layouts->ledger().owners(key.name)) {
    const auto node =
        std::ranges::find(scene_.nodes, scene_.ledger.address_of(owner), &SimProcess::name);
    if (node != scene_.nodes.end()) owners.push_back(node->get());
  }
  return owners;
}

// On even links a put is everywhere before a leader has made its two rounds. So for a moment the
// last owner hears nothing of the first one, and perhaps of others. Returns that owner, or null.
const SimProcess* SerialClients::leave_unaware(const Key& key, bool is_alone) {
  // truth/standing.h would take it for a cut.
  if (scene_.copies || scene_.has(Fault::OldCopy)) return nullptr;
  if (is_stopped_) return nullptr;
  const auto owners = owners_of(key);
  for (std::size_t i = 0; i + 1 < owners.size() && (i == 0 || is_alone); ++i)
    stall(*owners[i], *owners.back());
  return owners.empty() ? nullptr : owners.back();
}

SerialClients::Key& SerialClients::draw_key() {
  const auto purged =
      std::ranges::find_if(keys_, [](auto& key) { return key.history.is_purged(); });
  if (purged != keys_.end() && random_.below(4) != 0) return *purged;
  if (used_keys_ == 0 || (used_keys_ < keys_.size() && random_.below(2) == 0))
    return keys_[used_keys_++];
  return keys_[random_.below(used_keys_)];
}

void SerialClients::visit() {
  Key& key = draw_key();
  const bool is_new = key.history.calls().empty() || key.history.is_purged();
  if (is_new && key.use.kind == KeyUse::Kind::Value && !key.use.is_hash && random_.below(2) == 0)
    return write_unaware(key, [this, &key] { go_on(key, 1, 1); });
  const int first_step = -static_cast<int>(random_.below(3));
  go_on(key, first_step, 1 + static_cast<int>(random_.below(random_.below(8) == 0 ? 16 : 4)));
}

void SerialClients::go_on(Key& key, int step, int last_step) {
  if (step > last_step) {
    if (random_.below(3) == 0) return visit();
    return start_call(key, KeyOp::Kind::Clear, draw_node(), [this] { visit(); });
  }
  burst(key, step, [this, &key, step, last_step] {
    after(random_.below(2) == 0 ? 10ms : 1500ms,
          [this, &key, step, last_step] { go_on(key, step + 1, last_step); });
  });
}

// Steps below 0 are plain, step 0 is the race, and later ones are mostly commands.
void SerialClients::burst(Key& key, int step, const std::function<void()>& done) {
  const std::uint64_t calls = (step == 0 ? 2 : 1) + random_.below(3);
  const Duration spread = random_.below(2) == 0 ? 1ms : 12ms;
  const SimProcess* unaware =
      step == 0 && random_.below(3) != 0 ? leave_unaware(key, random_.below(2) == 0) : nullptr;
  const auto left = std::make_shared<std::uint64_t>(calls);
  for (std::uint64_t i = 0; i < calls; ++i) {
    const bool is_plain = step < 0 || (step == 0 ? i % 2 == 0 : random_.below(3) == 0);
    after(spread, [this, &key, is_plain, unaware, left, done] {
      const SimProcess* node = is_plain && unaware != nullptr ? unaware : draw_node();
      start_call(key, draw_kind(key.use, is_plain, random_), node, [left, done] {
        if (--*left == 0) done();
      });
    });
  }
}

// A put enters at an owner that has missed a whole put of the leader, or races with a condition.
void SerialClients::write_unaware(Key& key, const std::function<void()>& done) {
  using enum KeyOp::Kind;
  if (!scene_.history.is_lww(key.name)) {
    const auto owners = owners_of(key);
    key.is_replaced_now = true;
    return start_call(key, Replace, owners.empty() ? nullptr : owners.back(), done);
  }
  const SimProcess* unaware = leave_unaware(key, false);
  // Without the pauses, the checker would take the calls for concurrent.
  const auto read = [this, &key, done] {
    after(1ms, [this, &key, done] { start_call(key, Read, nullptr, done); });
  };
  KeyCall& led = new_call(key, Put, key.use);
  led.level = "serial";
  attempt(key, led, nullptr, Door::kTimeout, [this, &key, unaware, read](const auto&) {
    after(1ms, [this, &key, unaware, read] { start_call(key, Put, unaware, read); });
  });
}

// The put has read the key and has got its version, which no other owner knows yet.
void SerialClients::race_with_replace(Key& key) {
  leave_unaware(key, true);
  after(1ms, [this, &key] { start_call(key, KeyOp::Kind::PutIfAbsent, nullptr, [] {}); });
  for (int i = 0; i < 4; ++i)
    after(60ms, [this, &key] { start_call(key, KeyOp::Kind::Read, nullptr, [] {}); });
}

KeyCall& SerialClients::new_call(Key& key, KeyOp::Kind kind, const KeyUse& use) {
  if (kind == KeyOp::Kind::Replace && scene_.has(Feature::Secured)) kind = KeyOp::Kind::Put;
  KeyCall call = draw_call(kind, use, key.history, scene_.world.now(), random_);
  const bool takes_context = kind == KeyOp::Kind::Put || kind == KeyOp::Kind::Delete;
  if (scene_.has(Feature::Chains) && takes_context && random_.below(2) == 0)
    call.read = last_reply(key.history);
  if (scene_.dcs && random_.below(2) == 0) {
    if (call.level == "all") call.level = "each_quorum";
    if (call.level == "one") call.level = "local_quorum";
  }
  return key.history.add(std::move(call));
}

// A call with an op-id is repeated if its outcome is unknown, and at times for no reason.
void SerialClients::start_call(Key& key, KeyOp::Kind kind, const SimProcess* node,
                               const std::function<void()>& done) {
  KeyCall& call = new_call(key, kind, key.use);
  const auto repeat = [this, &key, &call] {
    if (!call.id.is_nil() && call.op.kind != KeyOp::Kind::Touch &&
        call.op.kind != KeyOp::Kind::Replace)
      attempt(key, call, draw_node(), Door::kTimeout, [](const auto&) {});
  };
  if (random_.below(call.is_plain_write() ? 12 : 4) == 0)
    after(random_.below(2) == 0 ? 2ms : 5000ms, repeat);
  const Duration timeout = random_.below(8) == 0 ? Duration(50ms) : Door::kTimeout;
  attempt(key, call, node, timeout, [this, repeat, done](const auto& result) {
    if (result.outcome == client::Outcome::Unknown) after(1s, repeat);
    done();
  });
}

const SimProcess* SerialClients::draw_node() {
  return random_.below(2) == 0 ? nullptr : scene_.nodes[random_.below(scene_.nodes.size())].get();
}

client::ClientCore& SerialClients::core_for(const SimProcess* node) {
  std::vector<Endpoint> endpoints;
  for (const SimProcess* one :
       scene_.nodes_in(node == nullptr ? scene_.draw_dc(random_) : std::nullopt)) {
    // A lost node serves another cluster, at another port.
    if (node == nullptr || node == one)
      endpoints.push_back((scene_.is_lost(*one) ? scene_.witness() : *one).client_endpoint());
  }
  auto& core = cores_[endpoints];
  if (!core) {
    core = std::make_unique<client::ClientCore>(endpoints, node == nullptr, host_.loop(),
                                                host_.network(), Random(random_.next()),
                                                scene_.login());
  }
  return *core;
}

void SerialClients::attempt(Key& key, KeyCall& call, const SimProcess* node, Duration timeout,
                            const Then& done) {
  const Call terms{scene_.world.now(), timeout};
  losses_.note_use(key.name);
  key.history.attempt_began(call, node != nullptr ? node->name() : "any node", terms.begun);
  const Then ended = alive_.guard([this, &key, &call, terms, done](const auto& result) {
    scene_.history.check_deadline(key.name, call.text.c_str(), terms, scene_.world.now());
    clocks_.look();  // they may have jumped since the last look
    key.history.note_expired_id(
        call, clocks_.doubt(scene_.history.replicas_of(key.name).min_in_dc() == 1));
    const bool is_lost = losses_.has(key.name);
    if (is_lost) key.history.lose();
    if (!key.history.attempt_ended(call, result, scene_.world.now()) &&
        !scene_.history.excuses.use_if("lost_key", is_lost) &&
        !scene_.history.excuses.use_if("expired_op_id", call.has_expired_id))
      scene_.fail("twice", key.name, call.text + " gets two answers under one op-id");
    done(result);
  });
  client::ClientCore& core = core_for(node);
  const KeyOp& op = call.op;
  if (op.kind == KeyOp::Kind::Read) {
    // A range answers `serial` as `quorum`.
    const ReadCall make_call = call.level == "serial"
                                   ? client::read_call
                                   : draw_read_call(scene_.history, key.name, random_);
    return core.run(make_call(bare_key(key.name), {call.level, keyspace_name(key.name), {}},
                              timeout, [ended](const auto& read) { ended(result_of_read(read)); }));
  }
  if (op.kind == KeyOp::Kind::Replace) {
    const SimProcess& at = node == nullptr || scene_.is_lost(*node) ? scene_.witness() : *node;
    return replace_put(host_, at.address(), key.name, std::to_string(op.argument), timeout,
                       [ended](const client::WriteResult& result) { ended({result}); });
  }
  client::WriteOptions options;
  options.keyspace = keyspace_name(key.name);
  options.level = call.level;
  options.op = call.id;
  if (op.kind > KeyOp::Kind::Touch)
    return client::run_apply(core, bare_key(key.name), call.commands, options, timeout, ended);
  client::PutItem item{bare_key(key.name), std::nullopt, std::nullopt};
  if (op.kind == KeyOp::Kind::Put) item.value = std::to_string(op.argument);
  if (call.read != nullptr && !call.read->result.context.empty())
    item.context = call.read->result.context;
  if (op.expires != kNeverExpires) options.expiry = Expiry::at({op.expires});
  const auto make_call = op.kind == KeyOp::Kind::Touch ? client::expire_call : client::write_call;
  core.run(make_call(std::move(item), options, timeout,
                     [ended](const client::WriteResult& result) { ended({result}); }));
}

}  // namespace parley::sim
