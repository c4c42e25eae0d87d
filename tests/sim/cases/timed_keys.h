// A directed cluster with the calls that tests of expiry need.
#pragma once

#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {

class TimedKeys : public DirectedCluster {
 public:
  using Settings = std::map<std::string, std::string>;

  TimedKeys(
      Names members, std::uint32_t factor, bool is_lww, const Settings& settings = {},
      const std::function<void(node::NodeConfig&)>& configure = [](auto&) {})
      : DirectedCluster(members, factor, [&](SimProcess& node) {
          if (is_lww) node.config().conflict_rule = membership::ConflictRule::LastWriterWins;
          for (const auto& [name, value] : settings)
            REQUIRE(node.config().set_option(name, value).ok());
          configure(node.config());
        }) {}

  std::string write_level = "quorum";  // of puts and touches
  client::WriteResult last_write;      // of a put, touch or batch

  OpId own_op;  // of puts; nil: each draws one, as the library does

  client::Outcome put_with(char at, const std::string& key, const Bytes& value,
                           const client::WriteOptions& options) {
    return outcome_of([&](auto done) {
      door(at).core().run(client::write_call({key, value, {}}, options, kTimeout, done));
    });
  }
  // These four say whether they were acknowledged.
  bool put(char at, const std::string& key, const Bytes& value, Expiry expiry = {}) {
    return put_with(at, key, value, with(at, expiry)) == client::Outcome::Ok;
  }
  // As a caller with an op-id of its own does, who repeats an unknown put once.
  bool put_or_repeat(char at, const std::string& key, const Bytes& value, Expiry expiry) {
    client::WriteOptions options = with(at, expiry);
    options.is_op_drawn = false;
    client::Outcome outcome = put_with(at, key, value, options);
    if (outcome == client::Outcome::Unknown) outcome = put_with(at, key, value, options);
    return outcome == client::Outcome::Ok;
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
    return {.level = write_level,
            .op = own_op.is_nil() ? door(at).mint_op() : own_op,
            .expiry = expiry,
            .is_op_drawn = own_op.is_nil()};
  }
  template <typename Call>
  bool is_ok(const Call& call) {
    return outcome_of(call) == client::Outcome::Ok;
  }
  template <typename Call>
  client::Outcome outcome_of(const Call& call) {
    const auto results = std::make_shared<std::vector<client::WriteResult>>();
    call([results](const client::WriteResult& result) { results->push_back(result); });
    REQUIRE(comes_true([&] { return !results->empty(); }));
    last_write = results->front();
    if (last_write.error) UNSCOPED_INFO(last_write.error->message);
    return last_write.outcome;
  }

  std::string position_ = "start";
  std::map<Bytes, Bytes> mirror_;
};

}  // namespace parley::sim
