#include "tests/sim/run/sessions.h"

#include <algorithm>

#include "replication/version/purgeable.h"
#include "tests/sim/run/option_draw.h"
#include "tests/sim/world/range_draw.h"

namespace parley::sim {
namespace {

constexpr int kSessionKeys = 8;
constexpr Duration kVanishTimeout = 180s;

}  // namespace

Sessions::Sessions(Scene& scene)
    : scene_(scene), host_(scene.world.node("127.0.10.1")), random_(scene.draw("sessions")) {
  for (int i = 0; i < kSessionKeys; ++i) {
    const std::string key = full_key(
        1 + static_cast<std::uint32_t>(i) % scene.layouts->keyspaces(),
        scene.key_name("session" + std::to_string(i) + "-" + std::to_string(random_.below(1000))));
    const auto dc = scene.dcs && random_.below(2) == 0 ? scene.draw_dc(random_) : std::nullopt;
    Session& session =
        sessions_.emplace_back(Session{key, SessionModel(scene.history, key, scope_at(dc)), dc});
    scene.listings.may_appear(key);
    after(1s, [this, &session] { read(session); });
  }
  scene.history.excuses.expect("sessions");
  scene.ledger.on_session = alive_.guard([this](const std::string& key, const auto& set) {
    const auto session = std::ranges::find(sessions_, key, &Session::key);
    if (session == sessions_.end()) return;
    look_at_clocks();
    session->model.stored(set, scene_.world.now());
  });
  watch_clocks();
  if (scene.draw("constant purges").below(3) == 0) ask_for_purge();
}

WallTime Sessions::true_time() const { return host_.loop().wall(); }

void Sessions::after(Duration max_pause, const std::function<void()>& task) {
  const Duration pause(
      static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(max_pause.count()))));
  host_.loop().start_timer(host_.loop().now() + pause, alive_.guard([this, task] {
    if (!is_stopped_) task();
  }));
}

void Sessions::watch_clocks() {
  look_at_clocks();
  after(100ms, [this] { watch_clocks(); });
}

void Sessions::look_at_clocks() {
  clocks_.look();
  for (Session& session : sessions_) {
    const bool is_only_copy = scene_.history.replicas_of(session.key).min_in_dc() == 1;
    const ClockDoubt doubt = clocks_.doubt(is_only_copy);
    session.model.set_clocks(to_millis(doubt.slack),
                             doubt.during(Period::at(scene_.world.now())) > doubt.slack);
  }
}

// As `parley purge` in a loop does, so one purge follows the other without a pause.
void Sessions::ask_for_purge() {
  auto ask = client::admin_ask(&client::AdminClient::purgeRequest, client::kNoParams,
                               client::kReadNothing);
  auto again = [this](const auto&) { after(200ms, [this] { ask_for_purge(); }); };
  scene_.door(scene_.witness())
      .core()
      .run(client::admin_call(std::move(ask), Door::kTimeout, false, alive_.guard(again)));
}

// A machine that has just stood still comes first.
client::ClientCore& Sessions::any_node(const Session& session, bool prefers_thawed) {
  const auto nodes = scene_.nodes_in(session.dc);
  const SimProcess* node = nodes[random_.below(nodes.size())];
  for (const auto& one : scene_.nodes) {
    if (std::ranges::count(nodes, one.get()) == 0) continue;
    if (prefers_thawed && !one->host().frozen() &&
        one->host().frozen_since(scene_.world.now() - 1s))
      node = one.get();
  }
  return core_at(*node);
}

client::ClientCore& Sessions::core_at(const SimProcess& node) {
  auto& core = cores_[node.client_key()];
  if (!core)
    core = std::make_unique<client::ClientCore>(std::vector{node.client_endpoint()}, false,
                                                host_.loop(), host_.network(), random_.fork("core"),
                                                scene_.login());
  return *core;
}

void Sessions::read(Session& session) {
  client::ReadOptions options;
  options.keyspace = keyspace_name(session.key);
  options.level = session.level();
  const ReadCall call = draw_read_call(scene_.history, session.key, random_);
  auto then = [this, &session, call, begun = scene_.world.now()](const client::ReadResult& result) {
    after(200ms, [this, &session] {
      scene_.has(Fault::Freeze) && random_.below(2) == 0 ? change_after_thaw(session)
                                                         : change(session);
    });
    if (result.error) return;
    if (result.found || call != row_call)
      session.contexts.push_back(session.model.context_of(result));
    look_at_clocks();
    session.model.judge(result, {begun, scene_.world.now()},
                        scene_.ledger.purges.is_kept(session.key));
  };
  any_node(session).run(call(bare_key(session.key), options, Door::kTimeout, alive_.guard(then)));
}

void Sessions::change_after_thaw(Session& session) {
  if (std::ranges::none_of(scene_.nodes, [](const auto& one) { return one->host().frozen(); }))
    return change(session);
  after(50ms, [this, &session] { change_after_thaw(session); });
}

bool Sessions::is_cut_off(const SimProcess& node) const {
  return std::ranges::all_of(scene_.nodes, [&](const auto& other) {
    const auto loses = [&](fake::Traffic what) {
      return scene_.world.is_cut(other->address(), node.address(), what);
    };
    return other.get() == &node ||
           (loses(fake::Traffic::Streams) && loses(fake::Traffic::Datagrams));
  });
}

// It names a point in time, since a TTL would count from a clock that nobody has confirmed.
void Sessions::touch_at_one(Session& session) {
  const SimProcess* node = scene_.nodes[random_.below(scene_.nodes.size())].get();
  for (const auto& one : scene_.nodes) {
    if (is_cut_off(*one)) node = one.get();
  }
  client::WriteOptions options;
  options.keyspace = keyspace_name(session.key);
  options.level = "one";
  options.op = random_.id<OpId>();
  const auto ttl_ms = static_cast<std::int64_t>(random_.below(20'000));
  if (random_.below(4) != 0) options.expiry = Expiry::at({true_time().millis + ttl_ms});
  session.model.begin(SessionModel::Kind::Touch, options.op, {}, options.expiry,
                      scene_.world.now());
  session.model.set_at_one();
  // Of an only copy, `one` is a majority.
  const bool must_yield = scene_.history.replicas_of(session.key).min_in_dc() > 1;
  auto then = [this, &session, node,
               was_cut_off = must_yield && is_cut_off(*node)](const client::WriteResult& result) {
    if (was_cut_off && is_cut_off(*node)) session.model.set_cut_off();
    session.model.end(result.outcome, scene_.world.now());
    after(2s, [this, &session] { random_.below(2) == 0 ? read(session) : change(session); });
  };
  core_at(*node).run(client::expire_call({bare_key(session.key), std::nullopt, std::nullopt},
                                         options, Door::kTimeout, alive_.guard(then)));
}

void Sessions::change(Session& session) {
  using Kind = SessionModel::Kind;
  if (touches_at_one_ && random_.below(3) == 0) return touch_at_one(session);
  const std::uint64_t what = random_.below(10);
  const Kind kind = what < 3 ? Kind::Touch : what < 7 ? Kind::Put : Kind::Delete;
  const bool expires = random_.below(3) != 0;
  const std::chrono::milliseconds ttl(expires ? random_.below(6000) : 1);
  const auto& all = session.contexts;
  const SessionModel::Context context =
      random_.below(4) == 0 ? all[random_.below(all.size())] : all.back();
  client::WriteOptions options;
  options.keyspace = keyspace_name(session.key);
  options.level = session.level();
  options.op = random_.id<OpId>();
  options.is_op_drawn = true;
  const bool is_ttl = ttl > 0ms && random_.below(scene_.has(Fault::Freeze) ? 4 : 12) < 3;
  if (expires)
    options.expiry = is_ttl ? Expiry::after(ttl) : Expiry::at({true_time().millis + ttl.count()});
  client::PutItem item{bare_key(session.key), std::nullopt, context.token};
  if (kind == Kind::Put) item.value = session.model.next_value();
  session.model.begin(kind, options.op, context, options.expiry, scene_.world.now());
  auto then = [this, kind, &session](const client::WriteResult& result) {
    session.model.end(result.outcome, scene_.world.now());
    after(random_.below(kind == Kind::Delete ? 2 : 6) == 0 ? 20s : 2s,
          [this, &session] { read(session); });
  };
  const auto call = kind == Kind::Touch ? client::expire_call : client::write_call;
  any_node(session, true).run(call(std::move(item), options, Door::kTimeout, alive_.guard(then)));
}

// Deletes all keys. The result has the keys that are on a disk, with the latest time in their rows.
std::map<std::string, WallTime> Sessions::rows_left() {
  std::map<std::string, WallTime> left;
  for (const Session& session : sessions_) {
    Door& door = scene_.door(scene_.witness());
    const auto seen = door.read(session.key, "quorum");
    if (seen.found) door.write({session.key, std::nullopt, seen.context}, "quorum", door.mint_op());
    for (const auto& node : scene_.nodes) {
      if (scene_.is_lost(*node)) continue;
      const auto copy = scene_.truth.look(node->name(), session.key);
      if (!copy || copy->condition != storage::Condition::Sound) continue;
      WallTime& latest = left[session.key];
      const WallTime time = replication::purge_time(copy->record);
      if (time != replication::kNeverPurged) latest = std::max(latest, time);
    }
  }
  return left;
}

void Sessions::must_vanish() {
  const bool lacks_member =
      std::ranges::any_of(scene_.nodes, [this](const auto& node) { return scene_.is_lost(*node); });
  const Instant begun = scene_.world.now();
  const auto excuse_for = [&](const auto& row) -> const char* {
    if (lacks_member) return "lost_member";
    const bool is_ahead = row.second > fake::wall_at(begun + kVanishTimeout / 2);
    return is_ahead && clocks_.far_off() > 0 ? "dated_ahead" : nullptr;
  };
  std::map<std::string, WallTime> left;
  Duration timeout{};
  do {
    scene_.pass(5s);
    left = rows_left();
    timeout = std::ranges::all_of(left, excuse_for) ? Duration(20s) : kVanishTimeout;
  } while (!left.empty() && scene_.world.now() < begun + timeout);
  for (const auto& row : left)
    scene_.history.report(row.first,
                          {"unpurged", "a row stays long after its delete", excuse_for(row)});
  if (scene_.ledger.purges.has_kept_old_disk && scene_.history.losses().none()) {
    scene_.fail("usurped", "", "a disk is taken for old, and none was put back");
  }
  for (const auto& node : scene_.nodes) turn_purges(node->config(), false);
  scene_.pass(3s);
}

}  // namespace parley::sim
