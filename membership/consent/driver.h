// ConsentDriver: how the ring and the levels of `default` change while a member runs a version that
// knows no layouts. All members consent to a change, and its steps spread as gossiped records.
//
// This folder and node/consent/ stay, and are frozen. The first layout of an upgraded cluster
// is made by consent, and until then a cluster of mixed versions has to serve and to change its
// ring. Mend bugs here, but add nothing: a new feature needs a layout.
#pragma once

#include <memory>

#include "base/lifetime.h"
#include "membership/consent/consent_join.h"
#include "membership/consent/keyspace_plan.h"
#include "membership/consent/steps.h"
#include "membership/consent/world.h"

namespace parley::membership {

class ConsentDriver final : public ConsentSteps {
 public:
  ConsentDriver(ConsentHost& host, const ConsentWorld& world)
      : host_(host), world_(world), upgrade_timer_(world.loop) {}

  // The hooks of the gossiper, in the order of a node's life.
  void take_up_ring(const ring::RingRecord& last);  // from the disk
  void serve_all();
  void carry_out(ConsentJoin& join, const JoinOutbox& out);
  // A joiner stands where a lost disk stood, or in a new place on the ring of these records.
  void resume_slots();
  void allocate_slots(const std::vector<NodeRecord>& shown);
  void become_member();
  // What another member knows of this node. False: it is no member any more.
  bool hear(const MemberSync& message);
  // Its join may have been taken back, and that be on its way to the disk.
  bool is_join_aborted() const { return world_.self.ring.comes() && ends_for_good(); }
  // This node has its data now, which ends its join if there is one.
  void end_join();
  ring::RingStatus status_to_save(const ring::RingRecord& own) const;
  void change_keyspace(const KeyspaceId& id, const KeyspaceChange& change, Duration timeout,
                       std::function<void(Result<KeyspaceRecord>)> done);

 private:
  using Told = std::function<void(const Status&)>;

  bool has_layout() const { return world_.records.layout() != nullptr; }
  bool takes_part() const { return world_.member && !world_.leaving; }
  bool ends_for_good() const { return ends_for_good_ && !has_layout(); }

  // driver.cpp
  struct Asking;
  Result<std::vector<Endpoint>> members_to_ask(const std::vector<NodeId>& lost) const;
  void ask_consents(const std::vector<NodeId>& lost, const std::vector<Endpoint>& members,
                    std::function<Status(const Status&)> begin, Told done);
  void end_asking(const Asking& asking);
  void make_first_layout();

  // driver_join.cpp
  void ask_grants(ConsentJoin& join, const std::vector<JoinOutbox::Grant>& granters);
  void tell_done(ConsentJoin& join, const JoinOutbox::Grant& granter, bool gave_up);
  void enter_ring() override;

  // driver_leave.cpp
  void leave_ring(Told done) override;
  void shift_on_ring(const ring::ShiftWish& wish, Told done) override;
  void change_with_consent(std::function<void()> begin, Told done);
  // Tells this record of itself, if it is another one.
  void take_step(const ring::RingRecord& next);
  void hand_over() override;
  void step_back() override;
  void end_change() override;
  void stay_on_ring() override;
  bool may_stay() const override;
  void when_saved(std::function<void()> done) override { host_.save_if(false, done); }
  bool may_step_back() const override { return !ends_for_good(); }
  void change_own_ring(ring::RingStatus status);
  void tell_own_ring();
  void recall_ring(const MemberSync& message);

  // driver_remove.cpp
  void remove_members(const std::vector<NodeId>& lost, bool vouched, Told done) override;
  void go_on_removing(const NodeId& node, ring::RingStatus status) override;
  Status begin_removal(const std::vector<NodeId>& lost, const Status& consent);
  void write_ring_of(const NodeId& node, ring::RingStatus status);
  void object_to_removal(const MemberSync& message);
  bool is_dismissed(const MemberSync& message);

  // driver_levels.cpp
  struct KeyspaceSetting;
  void try_keyspace(const std::shared_ptr<KeyspaceSetting>& setting);
  void ask_keyspace(const std::shared_ptr<KeyspaceSetting>& setting, const Endpoint& other,
                    const HeldKeyspace& record);
  void keyspace_next(const std::shared_ptr<KeyspaceSetting>& setting, KeyspacePlan::Next next);
  void end_keyspace(const std::shared_ptr<KeyspaceSetting>& setting, ErrorCode code,
                    std::string why);

  // driver_serve.cpp
  void serve_join_grant(const runtime::RpcRequest& request, const runtime::Responder& respond);
  void serve_join_done(const runtime::RpcRequest& request, const runtime::Responder& respond);
  void serve_keyspace(const runtime::RpcRequest& request, const runtime::Responder& respond);

  ConsentHost& host_;
  const ConsentWorld world_;
  bool ends_for_good_ = false;  // the disk says, or is about to, that a step is over
  runtime::Timer upgrade_timer_;
  Lifetime lifetime_;  // last: dies first
};

}  // namespace parley::membership
