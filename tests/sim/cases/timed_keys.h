// A directed cluster with the calls that tests of expiry need.
#pragma once

#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {

class TimedKeys : public DirectedCluster {
 public:
  using Settings = std::map<std::string, std::string>;

  TimedKeys(Names members, std::uint32_t factor, bool is_lww, const Settings& settings = {})
      : DirectedCluster(members, factor, [&](SimProcess& node) {
          if (is_lww) node.config().conflict_rule = membership::ConflictRule::LastWriterWins;
          for (const auto& [name, value] : settings)
            REQUIRE(node.config().set_option(name, value).ok());
        }) {}

  std::string write_level = "quorum";  // of puts and touches

  // These three say whether they were acknowledged.
  bool put(char at, const std::string& key, const Bytes& value, Expiry expiry = {}) {
    return is_ok([&](auto done) {
      door(at).core().run(client::write_call({key, value, {}}, with(at, expiry), kTimeout, done));
    });
  }
  bool touch(char at, const std::string& key, Expiry expiry) {
    return is_ok([&](auto done) {
      door(at).core().run(client::expire_call({key, {}, {}}, with(at, expiry), kTimeout, done));
    });
  }
  bool batch(char at, const std::vector<client::BatchWrite>& writes) {
    return is_ok(
        [&](auto done) { client::run_batch(door(at).core(), writes, {}, kTimeout, done); });
  }

  // What a watch that began with the first call takes the keys for.
  std::map<Bytes, Bytes> watched(char at) {
    const auto page = door(at).follow(position_);
    if (!page) FAIL(page.error().message);
    position_ = page->position;
    for (const auto& event : page->events) {
      if (event.kind == client::FeedEvent::Kind::Reset) mirror_.clear();
      mirror_.erase(event.key);
      if (!event.values.empty()) mirror_[event.key] = event.values[0].value;
    }
    return mirror_;
  }

  void set_clocks(Names names, Duration skew) {
    for (const char name : names) (*this)[name].host().loop().set_wall_skew(skew);
  }
  double total(Names names, const char* metric) {
    double sum = 0;
    for (const char name : names) sum += (*this)[name].metrics().total(metric).value_or(0);
    return sum;
  }
  void leave(char name) {
    const auto has_left = std::make_shared<bool>(false);
    (*this)[name].leave([has_left] { *has_left = true; });
    REQUIRE(comes_true([&] { return *has_left; }));
  }

 private:
  static constexpr Duration kTimeout = Door::kTimeout;

  client::WriteOptions with(char at, Expiry expiry) {
    return {write_level, {}, false, door(at).mint_op(), "default", {}, false, expiry};
  }
  template <typename Call>
  bool is_ok(const Call& call) {
    const auto results = std::make_shared<std::vector<client::WriteResult>>();
    call([results](const client::WriteResult& result) { results->push_back(result); });
    REQUIRE(comes_true([&] { return !results->empty(); }));
    if (const auto& error = results->front().error) UNSCOPED_INFO(error->message);
    return results->front().outcome == client::Outcome::Ok;
  }

  std::string position_ = "start";
  std::map<Bytes, Bytes> mirror_;
};

}  // namespace parley::sim
