#include "replication/read/read_reply.h"

#include <algorithm>
#include <vector>

#include "replication/version/context_token.h"
#include "replication/version/expiry.h"
#include "replication/version/fingerprint.h"
#include "replication/version/sent_write.h"
#include "replication/version/write_context.h"

namespace parley::replication {
namespace {

// A value that stands for several equal puts has all their versions, as siblings have together. So
// a condition means the same to a node before 0.5, which sees those siblings.
std::string version_of(const Sibling& shown, const VersionSet& set, WallTime now) {
  constexpr std::size_t kMaxVersions = 16;
  std::string text = to_text(shown.dot);
  if (set.siblings().size() == 1 || !is_plain_op(shown.op)) return text;
  std::vector<OpId> ops{shown.op};
  for (const Sibling& one : set.siblings()) {
    if (!is_live(one, now) || std::ranges::count(ops, one.op) > 0 ||
        shown_write(one) != shown_write(shown))
      continue;
    text.append(",").append(to_text(one.dot));
    ops.push_back(one.op);
    if (ops.size() == kMaxVersions) break;
  }
  return text;
}

}  // namespace

std::vector<ReadValue> read_values(const VersionSet& set, WallTime now) {
  std::vector<ReadValue> values;
  const auto add = [&](const Sibling& one) {
    const WallTime expires = expiry_item(one).expires;
    values.push_back({one.value, version_of(one, set, now), expires,
                      expires == kNoExpiry ? 0 : expires.millis - now.millis, one.type()});
  };
  if (set.siblings().size() != 1 || is_crdt(set.siblings().front().type())) {
    for (const Sibling& one : live_siblings(set, now)) add(one);
  } else if (is_live(set.siblings().front(), now)) {
    add(set.siblings().front());
  }
  return values;
}

WallTime time_to_read(const ReplicationWorld& world, const VersionSet& set) {
  return first_expiry(set) == kNoExpiry ? WallTime{} : world.time.now().now();
}

Result<ReadReply> read_reply(const membership::View& view, const ReadRequest& request,
                             const VersionSet& set, WallTime now) {
  ReadReply reply;
  reply.outcome = Outcome::Ok;
  for (const Sibling& sibling : set.siblings()) {
    if (!sibling.is_understood()) {
      return Error{ErrorCode::Unsupported,
                   "the value was written by a later version of Parley than this node runs: "
                   "upgrade " +
                       view.find(view.self)->record.address};
    }
  }
  reply.values = read_values(set, now);
  reply.found = !reply.values.empty();
  reply.has_expired = !reply.found && has_expiry(set);
  if (request.wants_fingerprint) reply.fingerprint = state_fingerprint(request.key, set);
  if (!set.empty()) {
    reply.context = seal_context(view.cluster_key, request.keyspace, request.key,
                                 {context_of_read(set), set.stamp()});
  }
  return reply;
}

}  // namespace parley::replication
