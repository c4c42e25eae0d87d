#include "replication/read/read_reply.h"

#include <algorithm>
#include <vector>

#include "replication/version/context_token.h"
#include "replication/version/expiry.h"
#include "replication/version/fingerprint.h"
#include "replication/version/sent_write.h"
#include "replication/version/write_context.h"
#include "values/listed_versions.h"

namespace parley::replication {
namespace {

// The dots of the puts that a value stands for, in their order. A put with retries has its first.
std::vector<Dot> dots_of(const Sibling& shown, const VersionSet& set, WallTime now) {
  std::vector<Dot> dots{shown.dot};
  if (!is_plain_op(shown.op)) return dots;
  std::vector<OpId> ops{shown.op};
  for (const Sibling& one : set.siblings()) {
    if (!is_live(one, now) || std::ranges::count(ops, one.op) > 0 ||
        shown_write(one) != shown_write(shown))
      continue;
    dots.push_back(one.dot);
    ops.push_back(one.op);
  }
  return dots;
}

std::string version_of(const Sibling& shown, const VersionSet& set, WallTime now,
                       VersionForm form) {
  if (set.siblings().size() == 1) return to_text(shown.dot);
  std::vector<Dot> dots = dots_of(shown, set, now);
  if (form == VersionForm::Short) dots.resize(std::min(dots.size(), values::kMaxListedVersions));
  std::string text;
  for (const Dot& dot : dots) text.append(text.empty() ? "" : ",").append(to_text(dot));
  return text;
}

}  // namespace

std::vector<ReadValue> read_values(const VersionSet& set, WallTime now, VersionForm form) {
  std::vector<ReadValue> values;
  const auto add = [&](const Sibling& one) {
    const WallTime expires = expiry_item(one).expires;
    values.push_back({one.value, version_of(one, set, now, form), expires,
                      expires == kNoExpiry ? 0 : expires.millis - now.millis, one.type()});
  };
  if (set.siblings().size() != 1 || is_crdt(set.siblings().front().type())) {
    for (const Sibling& one : live_siblings(set, now)) add(one);
  } else if (is_live(set.siblings().front(), now)) {
    add(set.siblings().front());
  }
  return values;
}

WallTime time_to_read(const ReplicationWorld& world, const VersionSet& set, Instant when) {
  return first_expiry(set) == kNoExpiry ? WallTime{} : world.time.at(when).now();
}

Result<ReadReply> read_reply(const membership::View& view, const ReadRequest& request,
                             const VersionSet& set, WallTime now, WallTime horizon) {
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
    reply.context =
        seal_context(view.cluster_key, request.keyspace, request.key,
                     request.wants_whole_context ? CausalContext{whole_context(set), set.stamp()}
                                                 : token_of_read(set, horizon));
  }
  return reply;
}

}  // namespace parley::replication
