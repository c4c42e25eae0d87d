#include "api/kv/update.h"

#include <algorithm>
#include <utility>

#include "base/at_least_rules.h"

namespace parley::api::kv {

bool reads_first(const Plan& plan, const Update& update) {
  return update.replaces != Replaces::Context && (plan.keeps_siblings || update.counts_deleted);
}

replication::SessionMark mark_of_read(const Plan& plan, const replication::ReadReply& seen) {
  if (!seen.error) return replication::SessionMark::of(seen);
  const bool has_missed = demands_state(plan.options.at_least) && plan.keeps_siblings;
  return {has_missed, has_missed};
}

std::optional<Updated> end_after_read(const Plan& plan, const Update& update,
                                      const replication::ReadReply& seen, Instant begun,
                                      Instant now) {
  using End = Updated::End;
  const auto ended = [&](End end, Error error) {
    Updated out{end, refused_write(std::move(error), plan.level), seen.values.size()};
    if (end != End::TimedOut) out.reply.required = seen.required;
    return out;
  };
  if (seen.outcome != replication::Outcome::Ok) {
    Error error = seen.error.value_or(Error{ErrorCode::Unavailable, "it failed"});
    // A write at `any` is for the case that no replica can be asked. But where siblings are kept,
    // a blind delete would delete nothing.
    const bool goes_on_blind = plan.level.kind == replication::Level::Kind::Any &&
                               error.code == ErrorCode::Unavailable &&
                               (update.write.value || !plan.keeps_siblings);
    const AtLeastPtr& session = plan.options.at_least;
    if (goes_on_blind && plan.keeps_siblings && session &&
        !may_put_blind(session->tokens, session->allows_degraded)) {
      if (!is_behind_session(error)) error.message.append("; ").append(kAllowDegraded);
      return ended(End::ReadFailed, std::move(error));
    }
    if (!goes_on_blind) return ended(End::ReadFailed, std::move(error));
  } else if (seen.values.size() > 1 && update.replaces == Replaces::OneValue) {
    return ended(End::Conflict, {});
  } else if (update.counts_deleted && !seen.found && !seen.has_expired && plan.keeps_siblings) {
    // Under the other rule the delete is sent, since it wins over a write that is still on its way.
    Updated out = ended(End::NothingToDelete, {});
    out.reply.outcome = replication::Outcome::Ok;
    if (plan.options.at_least) out.reply.context = seen.context;
    return out;
  }
  constexpr Duration kMinWriteTime = 50ms;
  if (plan.deadline - now >= std::min(kMinWriteTime, (plan.deadline - begun) / 2)) {
    return std::nullopt;
  }
  return ended(End::TimedOut,
               {ErrorCode::Unavailable, "not written: the read before it left no time"});
}

}  // namespace parley::api::kv
