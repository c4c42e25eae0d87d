#include "replication/read/session_forecast.h"

#include <bit>
#include <utility>

#include "replication/read/satisfies.h"

namespace parley::replication {

SessionForecast forecast_session_read(const ReplicaPlan& plan, std::span<const std::size_t> order,
                                      const KeyCopies& copies,
                                      std::span<const CausalContext> tokens) {
  SessionForecast out{plan.level};
  const Quorum quorum = plan.quorum();
  Quorum::Mask answered = 0;
  VersionSet merged;
  const auto read = [&](std::size_t owner) {
    if (!copies.sets[owner] || Quorum::has(answered, owner)) return;
    answered |= Quorum::bit(owner);
    merged.merge(*copies.sets[owner]);
    out.replicas.push_back(plan.owners[owner].peer.address);
  };
  for (const std::size_t owner : order) {
    if (quorum.needs(owner, answered)) read(owner);
  }
  const bool shows_hints = plan.level.kind == Level::Kind::Any && !copies.hinted.empty();
  if (plan.refusal || (!quorum.is_met(answered) && !shows_hints)) return {plan.level};
  for (const std::size_t owner : order) {
    if (!satisfies(merged, tokens) && !Quorum::has(copies.late, owner)) read(owner);
  }
  const bool is_enough = merged.serial() != nullptr || satisfies(merged, tokens);
  merged.merge(copies.hinted);
  out.needs_hint = !is_enough && satisfies(merged, tokens);
  out.is_satisfied = is_enough || (out.needs_hint && shows_hints);
  const Quorum::Mask reached = answered | (copies.damaged & ~copies.late);
  out.is_answered = out.is_satisfied || std::cmp_equal(std::popcount(reached), plan.owners.size());
  return out;
}

}  // namespace parley::replication
