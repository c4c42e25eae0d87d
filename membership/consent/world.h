// What ConsentDriver needs of the gossiper around it.
#pragma once

#include <functional>
#include <vector>

#include "membership/driver/gossiper.h"
#include "membership/records/records.h"
#include "membership/swim/swim.h"
#include "membership/topology/join.h"

namespace parley::membership {

// No callback is called after the host's end.
class ConsentHost {
 public:
  using Answer = std::function<void(Result<Bytes>)>;
  using Handler = std::function<void(const runtime::RpcRequest&, const runtime::Responder&)>;

  virtual ~ConsentHost() = default;

  // For as long as this node takes part.
  virtual void serve(runtime::Verb verb, runtime::Admission admission, Handler handler) = 0;
  virtual void call(const Endpoint& to, runtime::Verb verb, Bytes body, Duration timeout,
                    Answer done) = 0;
  virtual void save(std::function<void()> done) = 0;
  virtual void save_if(bool changed, const std::function<void()>& done) = 0;
  virtual void carry_out(SwimOutbox out) = 0;
  virtual void carry_out(JoinOutbox out) = 0;

  // The records have changed: publish() tells the other floors, the next two tell the members.
  virtual void publish(const std::vector<NodeId>& returned) = 0;
  virtual void announce() = 0;
  virtual void announce_ring() = 0;
  virtual void keep_rack() = 0;
  virtual void begin_layout(const LayoutPtr& first) = 0;

  // Of another node that joins. take_joiner() is true if anything must be saved.
  virtual void grant_when_quiet(const NodeId& joiner, Instant until,
                                const runtime::Responder& respond) = 0;
  virtual bool take_joiner(const NodeRecord& record, SwimOutbox& out) = 0;
  virtual void ask_former(const NodeId& caller, const Endpoint& at) = 0;
  virtual Error holds_data() const = 0;

  // This node is no member any more.
  virtual void join_anew() = 0;
  virtual void dismiss(ring::RingStatus status, bool has_joined) = 0;
};

struct ConsentWorld {
  const MembershipOptions& options;
  const GossiperStart& start;
  const Gossiper& gossiper;
  const ClusterId& cluster;
  const ViewPtr& view;  // also one that the other floors do not get
  const bool& member;
  const bool& leaving;  // the process ends
  const bool& lacks_data;
  runtime::Loop& loop;
  Random& random;
  NodeRecord& self;
  Records& records;
  PeerClocks& clocks;
  GrantDesk& desk;
};

}  // namespace parley::membership
