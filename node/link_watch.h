// LinkWatch: the driver of membership::LinkTable. Each second it looks at this node's connections,
// dials the members that have none, and has the broken links put into the view. Loop thread only.
#pragma once

#include <set>

#include "membership/driver/gossiper.h"
#include "runtime/rpc/open_calls.h"

namespace parley::node {

// One series for each broken link, in the text format of Prometheus.
std::string link_metrics(const membership::View& view);

class LinkWatch {
 public:
  LinkWatch(runtime::Loop& loop, runtime::Rpc& rpc, membership::Gossiper& gossiper, Logger log,
            MetricRegistry& metrics);

 private:
  void tick();
  void dial(const membership::Member& member, runtime::Channel channel);
  void on_answer(const NodeId& node, runtime::Channel channel, const Status& answer);
  void publish(const membership::View& view);

  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  membership::Gossiper& gossiper_;
  const Logger log_;
  membership::LinkTable table_;
  membership::BrokenLinks published_;
  std::set<NodeId> dialling_;
  const Gauge broken_;
  runtime::OpenCalls calls_;
  runtime::Timer timer_;
};

}  // namespace parley::node
