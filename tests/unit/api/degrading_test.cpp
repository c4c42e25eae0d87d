// Reads that fall back to a lower level, and requests that give way. All times are virtual.
#include "api/kv/access.h"
#include "api/kv/background_queue.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/view_with_layout.h"

namespace parley::api::kv {
namespace {

// Two listeners before a coordinator that serves ten writes a millisecond, in order.
struct BusyNode {
  static constexpr std::size_t kCapacity = fake::KvParts::kCapacity;
  struct Clients {
    Access& access;
    bool is_background = false, have_stopped = false;
    std::size_t ok = 0, refused = 0;
    Duration slowest = {};
  };

  BusyNode() {
    view->keyspaces.emplace_back().name = "default";
    view->keyspaces[0].replication_factor = 3;
    coordinator.on_write = [this](const auto&, const auto& done) {
      if (coordinator.running >= kCapacity)
        return done(refused_write({ErrorCode::Overloaded, "full"}, {}));
      ++coordinator.running;
      free_at = std::max(free_at, loop.now()) + 100us;
      loop.start_timer(free_at, [this, done] {
        --coordinator.running;
        done({});
      });
    };
  }
  // Each client writes again as soon as it has its answer, or soon after a refusal.
  void start(Clients& all, int count) {
    const auto then = [this, &all, begun = loop.now()](const replication::WriteReply& reply) {
      ++(reply.error ? all.refused : all.ok);
      all.slowest = std::max(all.slowest, loop.now() - begun);
      if (all.have_stopped) return;
      if (!reply.error) return start(all, 1);
      loop.start_timer(loop.now() + 250ms, [this, &all] { start(all, 1); });
    };
    for (int i = 0; i < count; ++i) {
      const auto plan =
          all.access.plan(*caller, "", Operation::Write, {.is_background = all.is_background});
      plan ? all.access.admit_and_run(caller, *plan, Write{"k", "v"}, then)
           : then(refused_write(plan.error(), {}));
    }
  }
  Result<Plan> plan_or(const char* level, const char* fallback,
                       Operation operation = Operation::Read) const {
    return first.plan(*caller, "", operation,
                      {.level = *replication::parse_level(level),
                       .or_level = *replication::parse_level(fallback)});
  }

  fake::World world{1};
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  Instant free_at = loop.now();
  ServeOptions options;
  fake::Coordinator coordinator{loop};
  std::shared_ptr<membership::View> view = fake::empty_view();
  fake::KvParts parts{loop, coordinator, [this] { return view; }};
  Access first{parts.world(options), {16384, 16384}}, second{parts.world(options), {16384, 200}};
  CallerPtr caller = std::make_shared<Caller>();
};

TEST_CASE_METHOD(BusyNode, "fallback: it is refused above the level, and outside a get", "[api]") {
  using Pairs = std::vector<std::pair<const char*, const char*>>;
  for (const auto& [high, low] : Pairs{{"all", "quorum"},
                                       {"serial", "quorum"},
                                       {"serial", "2"},
                                       {"3", "quorum"},
                                       {"quorum", "one"},
                                       {"1", "any"}}) {
    CAPTURE(high, low);
    CHECK(plan_or(high, low).ok());
    CHECK(plan_or(low, high).error().code == ErrorCode::InvalidArgument);
  }
  CHECK_FALSE(plan_or("one", "one")->options.or_level);
  for (const Operation other : {Operation::Write, Operation::Scan})
    CHECK(plan_or("all", "one", other).error().code == ErrorCode::InvalidArgument);
}

TEST_CASE_METHOD(BusyNode, "fallback: it begins after a failure or half of the time", "[api]") {
  struct Attempt {
    Duration takes;
    std::optional<ErrorCode> error = {};
  };
  struct Case {
    Attempt quorum, one;
    std::string answer;
    int reads;
  };
  constexpr ErrorCode kDown = ErrorCode::Unavailable;
  const Case it = GENERATE_COPY(Catch::Generators::values<Case>(
      {{{900ms}, {1ms}, "quorum at 900", 1},
       {{1ms, kDown}, {1ms}, "degraded one at 2", 2},
       {{2s, kDown}, {30ms}, "degraded one at 1030", 2},
       {{1500ms}, {1ms}, "degraded one at 1001", 2},
       {{1500ms}, {900ms}, "quorum at 1500", 2},
       {{1500ms}, {1ms, kDown}, "quorum at 1500", 2},
       {{2s, kDown}, {1ms, kDown}, "failed quorum at 2000", 2},
       {{1ms, kDown}, {1ms, kDown}, "failed quorum at 2", 2},
       {{1ms, ErrorCode::TooLarge}, {1ms}, "failed quorum at 1", 1}}));
  const Instant begun = loop.now();
  coordinator.on_read = [&](const replication::ReadRequest& request, const auto& done) {
    CHECK(request.deadline == begun + 2s);
    const Attempt& attempt = to_text(request.level) == "one" ? it.one : it.quorum;
    replication::ReadReply reply;
    reply.level = request.level;
    if (attempt.error) reply.error = Error{*attempt.error, "no"};
    loop.start_timer(loop.now() + attempt.takes, [done, reply] { done(reply); });
  };
  std::string answer;
  first.read(*plan_or("quorum", "one"), "k", [&](const replication::ReadReply& reply) {
    answer += reply.is_degraded ? "degraded " : reply.error ? "failed " : "";
    if (reply.level) answer += to_text(*reply.level);
    answer += " at " + std::to_string(to_millis(loop.now() - begun));
  });
  world.run_for(3s);
  CHECK(answer == it.answer);
  CHECK(coordinator.reads == it.reads);
  CHECK(parts.degraded_reads.value() == (answer.starts_with("degraded") ? 1U : 0U));
}

TEST_CASE_METHOD(BusyNode, "background: imports give way to another listener, and go on", "[api]") {
  Clients imports{first, GENERATE(true, false)}, users{second};
  start(imports, 3000);
  world.run_for(100ms);
  start(users, 32);
  world.run_for(100ms);  // for what was in flight already
  imports.ok = users.ok = 0;
  users.slowest = {};
  world.run_for(2s);
  if (!imports.is_background) {
    CHECK(users.refused > 0);
    CHECK(users.ok < 1000);
    return;
  }
  CHECK(users.refused == 0);
  CHECK(users.slowest <= 4ms);  // 3.2 ms without an import
  CHECK(users.ok >= 15'000);
  CHECK(imports.ok >= 3000);
  CHECK(imports.refused > 0);
  users.have_stopped = true;
  world.run_for(1100ms);
  CHECK(coordinator.running == BackgroundWindow::kAlone);
}

TEST_CASE_METHOD(BusyNode, "background: a lone import neither waits nor is refused", "[api]") {
  Clients imports{first, true};
  start(imports, 768);
  world.run_for(1s);
  CHECK(coordinator.running == 768);
  CHECK(imports.refused == 0);
}

TEST_CASE_METHOD(BusyNode, "background: it leaves half of its listener to others", "[api]") {
  Clients imports{second, true}, users{second};
  start(imports, 200);
  start(users, 100);
  CHECK(imports.refused == 100);
  CHECK(users.refused == 0);
}

TEST_CASE_METHOD(BusyNode, "background: what is refused was never begun (a stalled node)",
                 "[api]") {
  coordinator.be_silent();
  Clients imports{first, true, true};
  start(imports, 5000);
  world.run_for(1ms);
  CHECK(imports.refused == 5000 - 768 - BackgroundQueue::kMaxWaitingCost);
  world.run_for(1100ms);
  CHECK(imports.refused == 5000 - 768);
  CHECK(coordinator.writes == 768);
}

TEST_CASE("background: a scan pauses for reads that are never in flight", "[api]") {
  const auto [reads, pause] = GENERATE(table<int, Duration>({{0, 0ms}, {40, 0ms}, {2000, 140ms}}));
  const Instant now = Instant{} + 20ms;
  BackgroundWindow window(Instant{});
  for (int i = 0; i < reads; ++i) window.note_foreground();
  const std::size_t size = window.size(now, 0, 8192);
  CHECK(window.pause_after(now, 20ms, BackgroundQueue::kScanCost, size) == pause);
}

}  // namespace
}  // namespace parley::api::kv
