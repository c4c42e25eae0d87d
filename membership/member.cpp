#include "membership/member.h"

#include <tuple>

namespace parley::membership {

bool supersedes(const Claim& a, const Claim& b) {
  return std::tie(a.generation, a.incarnation, a.liveness) >
         std::tie(b.generation, b.incarnation, b.liveness);
}

bool is_other_boot(const Claim& a, const Claim& b) {
  return a.generation == b.generation && a.nonce != 0 && b.nonce != 0 && a.nonce != b.nonce;
}

Error old_copy(const NodeId& node) {
  return {ErrorCode::StaleCopy, "the cluster knows a later boot of this node (" + to_text(node) +
                                    "): an old copy of its disk came back"};
}

Error second_copy(const NodeId& node, const std::string& where) {
  return {
      ErrorCode::StaleCopy,
      "another process runs with this node's id (" + to_text(node) + ")" +
          (where.empty() ? "" : " at " + where) +
          ", so this data directory is a copy: to let this one take its place, stop that one "
          "and start this again, which then waits for a minute in case that one comes back; for "
          "another node, start with an empty --data-dir"};
}

Error replaced(const NodeId& node, const std::string& where) {
  return {ErrorCode::StaleCopy,
          "most of the other members could not reach this node (" + to_text(node) +
              "), and took the process at " + where +
              " for it, which runs with a copy of its disk: if this one is the right one, stop "
              "that one and start this again"};
}

}  // namespace parley::membership
