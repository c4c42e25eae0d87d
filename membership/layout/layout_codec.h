// The one byte form of a layout, over which its digest is made, and the messages that carry one.
// Decoders take anything, and answer InvalidArgument for what no encoder here could have made.
#pragma once

#include "membership/layout/change_progress.h"
#include "membership/layout/layout_news.h"
#include "membership/layout/paxos.h"
#include "membership/layout/ring_edits.h"
#include "membership/member.h"

namespace parley::membership {

struct VoteRequest {
  LayoutNews base;
  Ballot ballot;
  LayoutPtr value = nullptr;  // null in the first phase
};

struct VoteReply {
  LayoutNews base;  // the voter's; unless it is that of the request, nothing else is said
  bool is_granted = false, counts = false;
  Vote vote = {};   // with its value in the first phase only
  Claim boot = {};  // generation, nonce and commits before this vote
};

struct JoinRequest {
  ClusterId cluster;
  Applicant applicant;
  std::vector<Applicant> further = {};  // the other nodes of its machine
};

struct ProgressRequest {
  std::uint64_t stage = 0;
  bool is_awaited = false;
};

// For Layout, LayoutNews, VoterState, Progress and the messages above.
template <typename Message>
Bytes encode(const Message& message);
template <typename Message>
Result<Message> decode(ByteView bytes);

}  // namespace parley::membership
