#include "replication/serial/proposer.h"

#include <algorithm>

#include "base/hash.h"
#include "replication/version/crdt.h"
#include "replication/version/purgeable.h"
#include "values/expire_advice.h"

namespace parley::replication {

std::uint64_t fingerprint(const Proposal::Id& id) {
  return hash64("proposal", id.ballot.nonce + id.sequence);
}

const char* to_text(Phase phase) {
  return phase == Phase::Prepare ? "prepare" : phase == Phase::Confirm ? "confirm" : "propose";
}

RoundDecision decide_round(const VersionSet& own, const LeaderMemory& memory,
                           std::span<const SerialRequest* const> requests,
                           const RoundSettings& settings) {
  RoundDecision round{Phase::Prepare, SerialRecord::of(own)};
  SerialRecord& record = round.record;
  Proposal& proposal = record.proposal;
  if (!memory.learned.empty()) record.merge(SerialRecord::of(memory.learned));
  for (const SerialRequest* request : requests) {
    if (!request->plain.empty()) record.merge(SerialRecord::of(request->plain));
  }

  const bool has_prepared = record.promise != Ballot{} && record.promise == memory.prepared;
  const bool still_leads =
      record.promise == proposal.id.ballot && fingerprint(proposal.id) == memory.chosen;
  // The others may have erased the record with its promise, and taken plain writes since.
  const bool may_be_purged = purge_time(own) <= settings.time.mark();
  if (!(has_prepared || still_leads) || may_be_purged) {
    record.promise = {std::max(WallTime{record.promise.time.millis + 1}, settings.time.safe_date()),
                      settings.nonce};
    return round;
  }
  if (!record.plain.empty() && !(has_prepared && record.plain == memory.confirmed)) {
    round.phase = Phase::Confirm;
    return round;
  }

  round.phase = Phase::Propose;
  // A read at `one` may have shown a rival's version that is never chosen. Ours is to differ.
  constexpr std::uint64_t kMaxJump = 1 << 15;
  if (proposal.id.ballot != record.promise)
    proposal.counter =
        next_stamp(settings.time.safe_date(), proposal.counter) + settings.nonce % kMaxJump;
  Execution::log_earlier_attempts(proposal, record.plain, settings);
  proposal.id = {record.promise, proposal.id.sequence + 1};
  Execution execution(proposal, std::exchange(record.plain, {}), settings);
  round.replies.reserve(requests.size());
  for (const SerialRequest* request : requests) {
    round.replies.push_back(execution.run(*request));
    if (execution.is_full()) break;
  }
  execution.finish();
  round.work = execution.work();
  return round;
}

std::optional<Error> refusal_for_crdt(const VersionSet& own,
                                      std::span<const SerialRequest* const> requests,
                                      WallTime now) {
  const auto is_mistaken = [](const SerialRequest* one) {
    return one->kind == SerialRequest::Kind::Commands && !one->updates_crdt();
  };
  if (own.serial() != nullptr || !holds_crdt(own, now) ||
      !std::ranges::all_of(requests, is_mistaken))
    return std::nullopt;
  return invalid(
      std::string(
          "WRONGTYPE the key holds a counter, CRDT set or map, which takes no conditions or "
          "serial commands: use its own commands, or delete it first. ") +
      values::kExpireAdvice);
}

Vote vote_of(const VersionSet& held, const Ballot& promise, const Proposal::Id& proposal) {
  const SerialRecord* record = held.serial();
  if (record == nullptr || record->promise < promise || record->proposal.id < proposal)
    return Vote::Forgotten;
  return record->promise == promise ? Vote::Yes : Vote::Preempted;
}

}  // namespace parley::replication
