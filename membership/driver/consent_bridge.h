// ConsentBridge: gives the frozen code for clusters without a layout (consent/) what it asks of the
// gossiper, each from the part that does it.
#pragma once

#include <functional>
#include <utility>

#include "membership/consent/world.h"
#include "membership/driver/dismissal.h"
#include "membership/driver/join_service.h"
#include "membership/driver/record_sync.h"

namespace parley::membership {

class ConsentBridge final : public ConsentHost {
 public:
  // `to_joiner` carries out a step of this node's own join.
  ConsentBridge(const GossipWorld& world, FormerClusterCheck& former, ViewPublisher& views,
                LayoutFollower& layouts, JoinService& joins, RecordSync& sync,
                std::function<void(const JoinOutbox&)> to_joiner)
      : world_(world),
        former_(former),
        views_(views),
        layouts_(layouts),
        joins_(joins),
        sync_(sync),
        to_joiner_(std::move(to_joiner)) {}

  void serve(runtime::Verb verb, runtime::Admission admission, Handler handler) override {
    world_.rpc.serve(verb, admission, std::move(handler));
  }
  void call(const Endpoint& to, runtime::Verb verb, Bytes body, Duration timeout,
            Answer done) override {
    world_.rpc.call(to, verb, std::move(body), timeout, std::move(done));
  }
  void save(std::function<void()> done) override { world_.saver.save(std::move(done)); }
  void save_if(bool changed, const std::function<void()>& done) override {
    world_.saver.save_if(changed, done);
  }
  void carry_out(SwimOutbox out) override { world_.carry_out(std::move(out)); }
  void carry_out(JoinOutbox out) override { to_joiner_(out); }

  void publish(const std::vector<NodeId>& returned) override { views_.publish(returned); }
  void announce() override { sync_.announce(); }
  void announce_ring() override { sync_.announce_ring(); }
  void keep_rack() override { world_.local.keep_rack(); }
  void begin_layout(const LayoutPtr& first) override { layouts_.begin_with(first); }

  void grant_when_quiet(const NodeId& joiner, Instant until,
                        const runtime::Responder& respond) override {
    joins_.grant_when_quiet(joiner, until, respond);
  }
  bool take_joiner(const NodeRecord& record, SwimOutbox& out) override {
    return sync_.take_joiner(record, out);
  }
  void ask_former(const NodeId& caller, const Endpoint& at) override {
    former_.on_called_by(caller, at);
  }
  Error holds_data() const override { return too_old_to_copy(world_.start.cluster_name); }

  void join_anew() override { rejoin_under_new_id(world_); }
  void dismiss(ring::RingStatus status, bool has_joined) override {
    world_.refuse(dismissal(status, has_joined));
  }

 private:
  const GossipWorld& world_;
  FormerClusterCheck& former_;
  ViewPublisher& views_;
  LayoutFollower& layouts_;
  JoinService& joins_;
  RecordSync& sync_;
  const std::function<void(const JoinOutbox&)> to_joiner_;
};

}  // namespace parley::membership
