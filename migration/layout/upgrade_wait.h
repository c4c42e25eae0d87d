// UpgradeWait: decides when a node whose saved state is from before the formats of 0.6 may start,
// and with which layout (docs/internals/migration.md). A decider.
//
// The node asks its seeds and the members that it remembers, round after round. It must not serve
// beside a member that may still go back to an earlier release, and silence proves nothing. So it
// goes on once a member has taken that step, or all members wait. If the cluster has no layout,
// one node makes the first from the records of all disks, and the others take that once it serves.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "membership/messages.h"
#include "migration/layout/saved_records.h"

namespace parley::migration {

class UpgradeWait {
 public:
  struct Outcome {
    membership::SavedState state;  // The node saves this, and restarts.
    bool has_made_layout = false;
    std::vector<membership::NodeRecord> taken_back = {};  // as they were amid their changes
  };

  struct Flags {
    std::vector<std::string> upgrade_without = {};
    bool is_compatible_with = false;
  };

  UpgradeWait(membership::SavedState saved, const NodeId& self, bool lacks_data, Flags flags);

  const membership::SavedState& saved() const { return saved_; }
  // The addresses of the other members, as far as they are known.
  std::set<Endpoint> members() const;
  // Waiting nodes exchange these.
  const SavedRecords& records() const { return records_; }

  void on_records(const SavedRecords& theirs) { records_.merge(theirs); }
  // A member that has moved is found only because it asks this node.
  void on_question(const membership::JoinAsk& ask);
  // `from` was asked for its cluster.
  void on_answer(const Endpoint& from, const Result<membership::JoinAskReply>& answer);
  // All calls of a round have ended. NotReady: the message says what this node waits for.
  Result<Outcome> end_round();

 private:
  bool is_lost(const membership::NodeRecord& record) const;
  Result<Outcome> make_layout() const;
  membership::SavedState with_layout(membership::LayoutPtr layout) const;

  const membership::SavedState saved_;
  const NodeId self_;
  const Flags flags_;
  const SavedRecords own_;

  SavedRecords records_ = own_;
  std::map<NodeId, Endpoint> moved_to_;
  membership::LayoutPtr shown_;  // by a member beside which this node may serve
  std::set<std::string> older_;  // the addresses of those that are not, in this round
};

}  // namespace parley::migration
