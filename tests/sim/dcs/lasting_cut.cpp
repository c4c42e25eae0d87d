#include "tests/sim/dcs/lasting_cut.h"

#include <algorithm>

#include "api/client/client_requests.h"
#include "membership/layout/keyspace_edits.h"
#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/option_draw.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {
namespace {

class LastingCut {
 public:
  explicit LastingCut(Scene& scene)
      : scene_(scene),
        random_(scene.draw("lasting cut")),
        sides_(scene.dcs->count()),
        parted_(random_.below(sides_.size())) {
    if (sides_.size() < kMaxDcs || random_.below(2) == 0) home_ = random_.below(sides_.size());
  }

  void run(const std::function<void(std::uint32_t)>& on_prepared) {
    if (!prepare()) return;
    if (on_prepared) on_prepared(keyspace_);
    must_cross_once();
    // Only now, since the comparisons of a purge also fetch the writes that are on their way.
    for (const auto& node : scene_.nodes) turn_purges(node->config(), scene_.has(Feature::Purges));
    must_serve("over a slow WAN");
    increment(0);
    if (!is_well()) return;
    cut();
    must_serve("just after a cut");
    scene_.pass(20s);
    must_serve("in a cut");
    must_keep_order();
    if (!is_well()) return;
    restart(random_.below(sides_.size()));
    must_serve("after a restart in a cut");
    must_keep_order();
    scene_.world.heal_all();
    must_heal();
    scene_.report.counts.count("centres", "lasting cuts");
  }

 private:
  static constexpr const char* kLocal = "local_quorum";
  static constexpr const char *kCounter = "c:counter", *kSerial = "c:serial", *kUnsettled = "p:!";
  using Rows = std::map<Bytes, Bytes>;  // of the partition "p", but for kUnsettled
  struct Side {
    Rows watched;
    std::string position = "start";
    Bytes last_row;
  };

  bool is_well() const { return scene_.report.violations.empty(); }
  void expect(bool holds, const char* rule, const std::string& what) {
    if (!holds && is_well()) scene_.fail(rule, "", stage_ + ", " + asked_ + " " + what);
  }
  std::string key(const Bytes& name) const { return full_key(keyspace_, name); }
  Door& door(std::size_t dc) {
    const auto nodes = scene_.nodes_in(dc);
    const SimProcess& node = *nodes[random_.below(nodes.size())];
    asked_ = node.name() + " in " + kDcNames[dc];
    asked_at_ = scene_.world.now();
    return scene_.door(node);
  }
  void expect_quick(const std::string& what) {
    const Duration took = scene_.world.now() - asked_at_;
    expect(took < 2 * Dcs::kMaxDelay, "waits",
           "takes " + std::to_string(to_millis(took)) + " ms for " + what);
  }
  // These take the answer of the last door().
  template <typename Answer>
  Answer served(const char* rule, const std::string& what, Answer answer) {
    if (answer.error) expect(false, rule, "refuses " + what + ": " + answer.error->message);
    return answer;
  }
  template <typename Answer>
  Answer local(const std::string& what, Answer answer) {
    served("local", what, answer);
    expect_quick(what);
    return answer;
  }
  client::WriteResult put(std::size_t dc, const Bytes& name, const std::optional<Bytes>& value,
                          const std::optional<Bytes>& context = {}, Expiry expiry = {}) {
    return door(dc).write({key(name), value, context}, kLocal, random_.id<OpId>(), expiry);
  }

  bool prepare() {
    membership::KeyspaceSettings settings{.conflict_rule = membership::ConflictRule::Siblings,
                                          .feed_bytes = 1_MiB,
                                          .separator = kSeparator};
    for (std::size_t dc = 0; dc < sides_.size(); ++dc) {
      settings.factors.push_back({kDcNames[dc], kReplicas});
      if (!home_ || dc == home_) settings.homes.emplace_back(kDcNames[dc]);
      for (std::size_t other = 0; other < dc; ++other)
        scene_.world.sites().set_delay(dc, other, Dcs::kMaxDelay - 1ms);
    }
    scene_.world.sites().clear_link_delays();  // They would blur the times of local calls.
    keyspace_ = scene_.layouts->ledger().newest()->next_keyspace_number;
    scene_.ledger.ignore_keyspaces_from(keyspace_);
    const auto create = [name = keyspace_name(keyspace_), id = random_.id<KeyspaceId>(), settings](
                            auto& layout) { return create_keyspace(layout, name, id, settings); };
    if (!scene_.layouts->must_choose(create)) return false;
    for (const auto& node : scene_.nodes) {
      // Some seeds allow two requests at a time, and one waits at the cut while a range reads a
      // key.
      CountOption& in_flight = node->config().replication.max_in_flight;
      PARLEY_CHECK(in_flight.set(std::max<std::uint64_t>(in_flight(), 16)).ok());
      // Nodes still reckon with the earlier delay, which only the default makes up for.
      DurationOption& timeout = node->config().replication.replica_timeout;
      PARLEY_CHECK(
          timeout.set(std::max(timeout(), node::NodeConfig().replication.replica_timeout())).ok());
    }
    scene_.pass(5s);
    for (std::size_t dc = 0; dc < sides_.size(); ++dc) increment(dc);
    served("home", "a read at all", door(0).read(key(kSerial), "all"));
    return is_well();
  }

  // Repair may race with a write and send it again, so the median counts.
  void must_cross_once() {
    constexpr std::size_t kBytes = 64_KiB;  // far more than the sums that repair sends meanwhile
    std::array<std::uint64_t, 5> sent{};
    for (std::size_t i = 0; i < sent.size(); ++i) {
      Bytes value(kBytes, 0);
      for (char& byte : value) byte = static_cast<char>(random_.next());
      const std::uint64_t before = scene_.world.sites().bytes_across();
      local("a large put", put(i % sides_.size(), "large" + std::to_string(i), value));
      scene_.pass(3 * Dcs::kMaxDelay);
      sent[i] = scene_.world.sites().bytes_across() - before;
    }
    std::ranges::sort(sent);
    expect(sent[2] / kBytes == sides_.size() - 1, "wan-bytes",
           "and others send " + std::to_string(sent[2]) + " bytes across for a put of 64 KiB");
  }

  // It comes amid the rounds of a serial key, which ranges and watches have to pass.
  void cut() {
    scene_.pass(1s);
    client::WriteOptions options;
    options.keyspace = keyspace_name(keyspace_);
    options.level = "each_quorum";
    client::run_apply(door(home_.value_or(0)).core(), kUnsettled, {{"INCR"}}, options,
                      Door::kTimeout, [](const auto&) {});
    scene_.pass(std::chrono::milliseconds(100 + random_.below(250)));
    for (const SimProcess* inside : scene_.nodes_in(parted_)) {
      for (const auto& outside : scene_.nodes) {
        if (scene_.dc_of(*outside) != parted_)
          scene_.world.cut(inside->address(), outside->address());
      }
    }
  }

  // After a start, a single clock has to hear others.
  bool can_tell_time(std::size_t dc) const {
    const bool is_alone = first_nodes(scene_.nodes_in(dc)).size() == 1;
    return !scene_.history.excuses.use_if("lone_clock", dc == restarted_ && is_alone);
  }

  void restart(std::size_t dc) {
    restarted_ = dc;
    for (const auto& node : scene_.nodes) {
      if (scene_.dc_of(*node) == dc) node->die(Death::PowerCut);
    }
    for (const auto& node : scene_.nodes) {
      if (!node->running()) node->start();
    }
    scene_.pass(20s);
    // A door notices only now that its connection has ended.
    for (const SimProcess* node : scene_.nodes_in(dc))
      scene_.door(*node).read(key(kCounter), "one");
  }

  Rows range(std::size_t dc) {
    const client::Range all{.prefix = "p:", .limit = 100};
    Rows rows;
    for (const auto& row :
         local("a range", door(dc).range(all, {kLocal, keyspace_name(keyspace_), {}})).rows) {
      if (row.key != kUnsettled) rows[row.key] = row.values.at(0).value;
    }
    return rows;
  }

  const Rows& watch(std::size_t dc) {
    Side& side = sides_[dc];
    const auto page = door(dc).follow(side.position, keyspace_name(keyspace_));
    if (!page) {
      expect(false, "local", "refuses a watch: " + page.error().message);
      return side.watched;
    }
    side.position = page->position;
    for (const client::FeedEvent& event : page->events) {
      if (event.kind == client::FeedEvent::Kind::Reset) side.watched.clear();
      if (!event.key.starts_with("p:") || event.key == kUnsettled) continue;
      side.watched.erase(event.key);
      if (!event.values.empty()) side.watched[event.key] = event.values.front().value;
    }
    return side.watched;
  }

  // Each centre puts a new row, and deletes its last one, which the others may have.
  void must_serve(const std::string& stage) {
    stage_ = stage;
    std::vector<Bytes> deleted(sides_.size());
    const auto is_current = [&](std::size_t dc, const Rows& rows) {
      return rows.contains(sides_[dc].last_row) && !rows.contains(deleted[dc]);
    };
    for (std::size_t dc = 0; dc < sides_.size() && is_well(); ++dc) {
      const Bytes row = "p:" + std::to_string(++rounds_), session = "t" + row;
      local("a put", put(dc, row, row));
      deleted[dc] = std::exchange(sides_[dc].last_row, row);
      if (!deleted[dc].empty()) {
        const auto read = local("a get", door(dc).read(key(deleted[dc]), kLocal));
        expect(read.found, "local", "lacks " + deleted[dc]);
        local("a delete", put(dc, deleted[dc], std::nullopt, read.context));
      }
      local("a get at one", door(dc).read(key(row), "one"));
      local("a get of a serial key", door(dc).read(key(kUnsettled), kLocal));
      if (can_tell_time(dc)) {
        local("a put with a TTL", put(dc, session, row, {}, Expiry::after(1500ms)));
        expect(local("a get with a TTL", door(dc).read(key(session), kLocal)).found, "local",
               "lets a value expire early");
      }
      local("an update of a counter", door(dc).apply(key(kCounter), {{"ADD", "1"}}, {}, kLocal));
      expect(is_current(dc, range(dc)), "local", "has a range without the last changes");
    }
    scene_.pass(1s);
    for (std::size_t dc = 0; dc < sides_.size() && is_well(); ++dc) {
      if (!can_tell_time(dc)) continue;  // its watch waits at the values with a TTL
      expect(is_current(dc, watch(dc)), "local", "has a watch without the last changes");
      expect(
          !local("a get after a TTL", door(dc).read(key("t" + sides_[dc].last_row), kLocal)).found,
          "local", "shows a value that has expired");
    }
  }

  void increment(std::size_t dc) {
    const auto result = served("home", "an increment", door(dc).apply(key(kSerial), {{"INCR"}}));
    if (dc == home_) expect_quick("an increment");
    if (result.error) return;
    ++serial_;
    expect(result.replies.at(0).integer == serial_, "home",
           "does not count on to " + std::to_string(serial_));
  }

  void must_keep_order() {
    for (std::size_t dc = 0; dc < sides_.size() && is_well(); ++dc) {
      const auto read = local("a get of a serial key", door(dc).read(key(kSerial), kLocal));
      const auto written = put(dc, kSerial, std::to_string(serial_ + 100), read.context);
      expect_quick("a local put of a serial key");
      if (dc == home_) {
        served("home", "a local put of a serial key", written);
        serial_ += 100;
      } else {
        expect(written.outcome == client::Outcome::NotWritten, "home",
               "does not refuse a local put of a serial key");
      }
      if ((dc == parted_) == (home_ == parted_)) {
        increment(dc);
      } else {
        expect(door(dc).apply(key(kUnsettled), {{"INCR"}}).error.has_value(), "home",
               "orders a serial key without its home");
      }
    }
  }

  // Empty: nothing.
  std::string what_is_behind(std::size_t dc) {
    const auto has = [&](const Bytes& name, std::int64_t number) {
      const auto values = door(dc).read(key(name), kLocal).values;
      return values.size() == 1 && values.front().value == std::to_string(number);
    };
    Rows rows;
    for (const Side& side : sides_) rows[side.last_row] = side.last_row;
    if (!has(kCounter, rounds_)) return "counter";
    if (!has(kSerial, serial_)) return "serial key";
    if (range(dc) != rows) return "range";
    return watch(dc) != rows ? "watch" : "";
  }

  void must_heal() {
    stage_ = "after a cut has healed";
    const Instant limit = scene_.world.now() + 120s;
    for (std::size_t dc = 0; dc < sides_.size(); ++dc) {
      for (std::string what; is_well() && !(what = what_is_behind(dc)).empty(); scene_.pass(2s)) {
        if (scene_.world.now() >= limit) return expect(false, "healed", "keeps a wrong " + what);
      }
    }
  }

  Scene& scene_;
  Random random_;
  std::vector<Side> sides_;
  const std::size_t parted_;
  std::optional<std::size_t> home_;  // nullopt: all three are homes
  std::optional<std::size_t> restarted_;
  std::uint32_t keyspace_ = 0;
  std::int64_t rounds_ = 0, serial_ = 0;
  std::string stage_ = "over a slow WAN", asked_;
  Instant asked_at_{};
};

}  // namespace

// It takes as long as the faults of a run, so only half of the runs with faults have it.
void must_bear_lasting_cut(Scene& scene, const std::function<void(std::uint32_t)>& on_prepared) {
  const auto is_lost = [&scene](const auto& node) { return scene.is_lost(*node); };
  if (scene.dcs->count() == 1 || std::ranges::any_of(scene.nodes, is_lost)) return;
  if (scene.faults.empty() || scene.draw("has a lasting cut").below(2) == 0)
    LastingCut(scene).run(on_prepared);
}

}  // namespace parley::sim
