#include "replication/read/read_reply.h"

#include <algorithm>
#include <vector>

#include "membership/layout/layout.h"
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

std::vector<Sibling> one_for_each_put(const std::vector<Sibling>& shown, const VersionSet& set,
                                      WallTime now) {
  std::vector<Sibling> puts;
  for (const Sibling& one : shown) {
    for (const Dot& dot : dots_of(one, set, now)) puts.emplace_back(one).dot = dot;
  }
  const auto crdts = std::ranges::find_if(puts, is_crdt, &Sibling::type);  // which stay last
  std::ranges::sort(puts.begin(), crdts, {}, &Sibling::dot);
  return puts;
}

}  // namespace

VersionForm version_form(const membership::View& view) {
  const bool are_all_new = view.has_formats(membership::Release::V0_5) ||
                           view.lacking(membership::Feature::Release5).empty();
  return are_all_new ? VersionForm::Short : VersionForm::Release4;
}

bool has_formats_0_6(const membership::View& view) {
  return view.has_formats(membership::Release::V0_6);
}

std::vector<ReadValue> read_values(const VersionSet& set, WallTime now, VersionForm form) {
  std::vector<ReadValue> values;
  bool is_joined = true;
  const auto add = [&](const Sibling& one) {
    const WallTime expires = expiry_item(one).expires;
    values.push_back({one.value, is_joined ? version_of(one, set, now, form) : to_text(one.dot),
                      expires, expires == kNoExpiry ? 0 : expires.millis - now.millis, one.type()});
  };
  if (set.siblings().size() != 1 || is_crdt(set.siblings().front().type())) {
    std::vector<Sibling> shown = live_siblings(set, now);
    is_joined = form != VersionForm::Release4 || shown.size() == 1;
    if (!is_joined) shown = one_for_each_put(shown, set, now);
    for (const Sibling& one : shown) add(one);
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
  reply.values = read_values(set, now, version_form(view));
  reply.found = !reply.values.empty();
  reply.has_expired = !reply.found && has_expiry(set);
  if (request.wants_fingerprint) reply.fingerprint = state_fingerprint(request.key, set);
  if (!set.empty()) {
    reply.context = seal_context(view.cluster_key, request.keyspace, request.key,
                                 request.wants_whole_context
                                     ? CausalContext{whole_context(set), set.stamp()}
                                     : token_of_read(set, has_formats_0_6(view), horizon));
  }
  return reply;
}

}  // namespace parley::replication
