// A member's view of the cluster that does not change by itself.
#pragma once

#include "membership/driver/gossiper.h"
#include "membership/layout/proposer.h"

namespace parley::api {

class FixedGossiper : public membership::Gossiper, public membership::LayoutProposer {
 public:
  membership::LayoutProposer& layouts() override { return *this; }
  void propose(membership::Proposal, Chosen done) override { done(chosen); }
  void spread(std::function<void(bool)> done) override { done(false); }
  void begin_serving() override {}
  void set_items(const Bytes&) override {}
  ring::RingStatus ring_status() const override { return ring::RingStatus::Normal; }
  void start(std::function<void(const membership::Refusal&)>) override {}
  membership::ViewPtr view() const override { return shown; }
  std::string waiting_for() const override { return "its seeds"; }
  bool accepts_writes() const override { return true; }
  void observe(membership::MembershipObserver*) override {}
  std::vector<membership::GossipRow> gossip() const override { return {{shown->members[1], 12}}; }
  std::vector<membership::WaitingJoiner> waiting_joiners() const override { return waiting; }
  std::optional<Endpoint> previous_address() const override { return std::nullopt; }
  std::optional<NodeId> forked_with() const override { return std::nullopt; }
  bool may_run_twice() const override { return false; }
  bool views_agree() const override { return true; }
  membership::ClusterTime cluster_time() override { return {}; }
  bool compare_clocks(membership::ClockComparison) override { return false; }
  void refresh_clocks(Instant) override {}
  std::optional<membership::DcSkew> dc_skew() const override { return std::nullopt; }
  std::optional<Duration> clock_off() const override { return std::nullopt; }
  void set_broken_links(const membership::BrokenLinks&) override {}
  void suspect_evidence(const NodeId&) override {}
  void change_keyspace(const KeyspaceId& id, const membership::KeyspaceChange& change, Duration,
                       std::function<void(Result<membership::KeyspaceRecord>)> done) override {
    if (refuse_keyspace) return done(Error{ErrorCode::Unavailable, "no majority"});
    stored = *shown->keyspace(id);
    stored->read_level = change.read_level.value_or(stored->read_level);
    stored->write_level = change.write_level.value_or(stored->write_level);
    done(*stored);
  }
  void leave(Duration, std::function<void()> done) override { done(); }

  membership::ViewPtr shown;
  Result<membership::LayoutPtr> chosen =
      Error{ErrorCode::Unsupported, "the test has chosen no layout"};
  std::vector<membership::WaitingJoiner> waiting;
  std::optional<membership::KeyspaceRecord> stored;
  bool refuse_keyspace = false;
};

}  // namespace parley::api
