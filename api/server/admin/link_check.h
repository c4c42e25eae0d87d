// LinkCheck: a node calls some members now, and tells which of them did not answer. Unlike the
// table of links, which waits to be sure that a link is broken, this is for those who need proof
// that one works. Members are named by id, so nobody can make a node call an address of their
// choice. A driver; loop thread only.
#pragma once

#include <functional>
#include <vector>

#include "base/lifetime.h"
#include "membership/link_table.h"
#include "runtime/rpc/open_calls.h"

namespace parley::api {

// The request of Verb::PeerLinks names the members, and its answer those that did not answer within
// half of the call's time. Nodes older than 0.5 answer Unsupported.
using membership::decode_node_ids;
using membership::encode_node_ids;

class LinkCheck {
 public:
  LinkCheck(runtime::Loop& loop, runtime::Rpc& rpc, std::function<membership::ViewPtr()> view);
  ~LinkCheck();

  // `done` gets the sorted ids of those that did not answer, or that this node does not count on
  // as serving members. It never comes inside the call. This node itself always answers.
  using Done = std::function<void(std::vector<NodeId> silent)>;
  void check(const std::vector<NodeId>& nodes, Duration timeout, Done done);

 private:
  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  const std::function<membership::ViewPtr()> view_;
  runtime::OpenCalls calls_;
  Lifetime lifetime_;
};

}  // namespace parley::api
