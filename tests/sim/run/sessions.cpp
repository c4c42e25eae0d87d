#include "tests/sim/run/sessions.h"

#include <algorithm>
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
    const std::uint32_t keyspaces = scene.layouts ? scene.layouts->keyspaces() : 1;
    const std::string key = full_key(
        1 + static_cast<std::uint32_t>(i) % keyspaces,
        scene.key_name("session" + std::to_string(i) + "-" + std::to_string(random_.below(1000))));
    Session& session = sessions_.emplace_back(
        Session{key, SessionModel(scene.history.is_lww(key), scene.history.logs_retries)});
    if (scene.dcs && random_.below(2) == 0) session.dc = scene.draw_dc(random_);
    scene.listings.may_appear(key);
    after(1s, [this, &session] { read(session); });
  }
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
  clocks_.look();
  for (Session& session : sessions_) {
    if (is_time_unknown(session)) session.model.forget_expiry_times();
  }
  after(100ms, [this] { watch_clocks(); });
}

// The node of an only copy serves alone, by the time that most members had when it last heard them.
bool Sessions::is_time_unknown(const Session& session) const {
  return clocks_.two_are_far_off() ||
         (scene_.history.replicas_of(session.key).min_in_dc() == 1 && clocks_.far_off() > 1);
}

SessionModel::Time Sessions::time_since(const Session& session, WallTime begun) const {
  if (is_time_unknown(session)) return {{}, SessionModel::kForEver};
  const std::int64_t slack =
      clocks_.slack_ms(scene_.history.replicas_of(session.key).min_in_dc() == 1);
  return {{begun.millis - slack}, {true_time().millis + slack}};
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
  auto& core = cores_[node->client_key()];
  if (!core)
    core = std::make_unique<client::ClientCore>(std::vector{node->client_endpoint()}, false,
                                                host_.loop(), host_.network(), random_.fork("core"),
                                                scene_.login());
  return *core;
}

void Sessions::read(Session& session) {
  client::ReadOptions options;
  options.keyspace = keyspace_name(session.key);
  options.level = session.level();
  const ReadCall call = draw_read_call(scene_.history, session.key, random_);
  auto then = [this, &session, call, begun = true_time()](const client::ReadResult& result) {
    after(200ms, [this, &session] {
      scene_.has(Fault::Freeze) && random_.below(2) == 0 ? change_after_thaw(session)
                                                         : change(session);
    });
    if (result.error) return;
    if (result.found || call != row_call)
      session.contexts.push_back(session.model.context_of(result));
    // Where disks lose data, the PurgeLedger judges alone.
    if (!scene_.history.losses().none() ||
        scene_.history.has_lost_quorum(session.key, only(scope_at(session.dc))))
      return;
    if (const auto wrong = session.model.judge(result, time_since(session, begun)))
      scene_.fail(wrong->first, session.key, wrong->second);
  };
  any_node(session).run(call(bare_key(session.key), options, Door::kTimeout, alive_.guard(then)));
}

void Sessions::change_after_thaw(Session& session) {
  if (std::ranges::none_of(scene_.nodes, [](const auto& one) { return one->host().frozen(); }))
    return change(session);
  after(50ms, [this, &session] { change_after_thaw(session); });
}

void Sessions::change(Session& session) {
  const std::uint64_t what = random_.below(10);
  const bool touches = what < 3, deletes = what >= 7;
  const WallTime begun = true_time();
  const WallTime expires =
      random_.below(3) == 0
          ? SessionModel::kForEver
          : WallTime{begun.millis + static_cast<std::int64_t>(random_.below(6000))};
  const auto& all = session.contexts;
  const SessionModel::Context context =
      random_.below(4) == 0 ? all[random_.below(all.size())] : all.back();
  client::WriteOptions options;
  options.keyspace = keyspace_name(session.key);
  options.level = session.level();
  options.op = random_.id<OpId>();
  // A TTL counts from when a replica takes the write, which nothing bounds if it has waited at
  // a node that stood still.
  const bool is_ttl = expires > begun && random_.below(scene_.has(Fault::Freeze) ? 4 : 12) < 3;
  if (expires != SessionModel::kForEver) {
    options.expiry = is_ttl
                         ? Expiry::after(std::chrono::milliseconds(expires.millis - begun.millis))
                         : Expiry::at(expires);
  }
  client::PutItem item{bare_key(session.key), std::nullopt, context.token};
  if (!touches && !deletes) item.value = session.model.next_value();
  auto then = [=, this, &session](const client::WriteResult& result) {
    const auto latest = is_ttl ? SessionModel::kForEver : expires;
    if (touches) {
      session.model.touched({expires, latest}, result.outcome, time_since(session, begun));
    } else {
      session.model.wrote(
          context, deletes ? std::nullopt : std::optional(SessionModel::Time{expires, latest}),
          result.outcome);
    }
    after(random_.below(deletes ? 2 : 6) == 0 ? 20s : 2s, [this, &session] { read(session); });
  };
  const auto call = touches ? client::expire_call : client::write_call;
  any_node(session, true).run(call(std::move(item), options, Door::kTimeout, alive_.guard(then)));
}

std::string Sessions::row_left() {
  std::string left;
  for (const Session& session : sessions_) {
    Door& door = scene_.door(scene_.witness());
    const auto seen = door.read(session.key, "quorum");
    if (seen.found) door.write({session.key, std::nullopt, seen.context}, "quorum", door.mint_op());
    for (const auto& node : scene_.nodes) {
      if (!left.empty() || scene_.nemesis->is_lost(*node)) continue;
      const auto copy = scene_.truth.look(node->name(), session.key);
      if (copy && copy->condition == storage::Condition::Sound) left = session.key;
    }
  }
  return left;
}

void Sessions::must_vanish() {
  const bool lacks_member = std::ranges::any_of(
      scene_.nodes, [this](const auto& node) { return scene_.nemesis->is_lost(*node); });
  // A wrong clock may have given a tombstone a time that is far ahead.
  const bool must = !lacks_member && clocks_.far_off() == 0;
  const Instant end = scene_.world.now() + (must ? kVanishTimeout : Duration(20s));
  std::string left;
  do {
    scene_.pass(5s);
    left = row_left();
  } while (!left.empty() && scene_.world.now() < end);
  if (must && !left.empty()) scene_.fail("unpurged", left, "a row stays long after its delete");
  if (scene_.ledger.purges.has_kept_old_disk && scene_.history.losses().none()) {
    scene_.fail("usurped", "", "a disk is taken for old, and none was put back");
  }
  for (const auto& node : scene_.nodes) turn_purges(node->config(), false);
  scene_.pass(3s);
}

}  // namespace parley::sim
