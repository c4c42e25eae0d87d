#include "tests/sim/own_writes/session_history.h"

#include <algorithm>

namespace parley::sim {
namespace {

std::vector<std::size_t> numbers_in(const SessionHistory::Writes& writes) {
  std::vector<std::size_t> numbers;
  for (std::size_t number = 0; number < writes.size(); ++number) {
    if (writes[number]) numbers.push_back(number);
  }
  return numbers;
}

std::string write_name(std::size_t number) { return "w" + std::to_string(number); }

std::set<std::string> durable_nodes(const client::WriteResult& result) {
  std::set<std::string> nodes;
  for (const client::ReplicaReceipt& receipt : result.replicas) {
    if (receipt.state == "durable") nodes.insert(receipt.node);
  }
  return nodes;
}

std::vector<client::TraceRow> questions_of(const client::ReadResult& result) {
  std::vector<client::TraceRow> rows = result.trace;
  std::erase_if(rows, [](const client::TraceRow& row) { return row.what != "read"; });
  return rows;
}

// A read at `any` may merge hints with the answers of owners, which only its trace tells.
bool may_show_hints(const client::ReadResult& result) {
  const auto is_search = [](const client::TraceRow& row) { return row.what == "find hints"; };
  return result.from_hint ||
         (result.level == "any" &&
          (result.trace.empty() || std::ranges::any_of(result.trace, is_search)));
}

// A question that was sent before the first answer came, or that nobody waits for, is a hedge.
// So is one that follows a hedge, even in the instant of that answer.
bool asks_beyond(const std::set<std::string>& holders, const client::ReadResult& result) {
  const auto rows = questions_of(result);
  const auto is_further = [&rows](const client::TraceRow& row) {
    const bool has_hedged = rows[1].sent_us < rows[0].answered_us;
    return row.outcome == "ok" && row.sent_us >= rows[0].answered_us + (has_hedged ? 1 : 0);
  };
  return rows.size() > 1 && holders.contains(rows[0].node) && rows[0].outcome == "ok" &&
         std::any_of(rows.begin() + 1, rows.end(), is_further);
}

}  // namespace

void SessionHistory::meet(Noted& reader, std::size_t number, Noted& write) {
  if (reader.reads == Reads::All) reader.basis.maybe.set(number);
  if (reader.kind == Kind::Touch) write.expires = std::min(write.expires, reader.expires);
}

std::size_t SessionHistory::begin(const Write& write) {
  Noted next{write};
  for (std::size_t number = 0; number < writes_.size(); ++number) {
    meet(next, number, writes_[number]);
    if (writes_[number].is_open) meet(writes_[number], writes_.size(), next);
  }
  writes_.push_back(std::move(next));
  return writes_.size() - 1;
}

void SessionHistory::end(std::size_t number, const client::WriteResult& result) {
  Noted& write = writes_.at(number);
  write.has_effect = result.outcome != client::Outcome::NotWritten;
  write.is_open = result.outcome == client::Outcome::Unknown;
  if (!result.version.empty()) write.versions.insert(result.version);
}

std::optional<Finding> SessionHistory::wrote(Known& known, std::size_t number,
                                             const client::WriteResult& result,
                                             const Facts& facts) {
  if (result.error && result.context.empty()) return std::nullopt;
  Noted& write = writes_.at(number);
  if (result.is_degraded) {
    if (auto finding = judge_mark(known, facts)) return finding;
    note_mark(known, result.is_partial, facts);
  }
  std::set<std::string> holders = durable_nodes(result);
  known.may_be_in_hint |= holders.empty();
  if (known.since)
    std::erase_if(holders, [&](const auto& node) { return !known.holders.contains(node); });
  known.holders = std::move(holders);
  known.since = known.since.value_or(facts.call.from);
  if (result.error) return std::nullopt;
  if (write.reads != Reads::Nothing && !result.is_degraded)
    write.basis.surely = known.writes & write.basis.maybe;
  const auto earlier = latest(known.writes);
  known.writes |= write.basis.surely;
  known.replaced |= write.basis.surely;
  known.writes.set(number);
  if (!earlier || write.ranks.empty() || *write.ranks.begin() > *writes_[*earlier].ranks.begin())
    return std::nullopt;
  return excused(Finding{"outranked", write_name(number) + " loses to " + write_name(*earlier) +
                                          ", which its session knew"});
}

// An origin that lacks the write may not be able to replace it (docs/internals/versions.md).
SessionHistory::Basis SessionHistory::after(std::size_t number) const {
  Basis basis = writes_.at(number).basis;
  basis.maybe.set(number);
  return basis;
}

const char* SessionHistory::cause_of_mark(const Known& known, const Facts& facts) const {
  if (!known.since) return nullptr;
  if (known.may_be_in_hint) return "a hint";
  if (facts.is_purged) return "a purge";
  if (facts.is_lost) return "a lost disk";
  if (facts.has_moved) return "a move";
  // The confirmed attempt may have a lower stamp than the one that the session has seen.
  if (is_lww_ && repeated().any()) return "a retry";
  return nullptr;
}

std::optional<Finding> SessionHistory::judge_mark(const Known& known, const Facts& facts) const {
  if (cause_of_mark(known, facts) != nullptr || (facts.allows_mark && !facts.is_calm))
    return std::nullopt;
  return excused(Finding{"marked", "an answer is marked, although owners have what it needs"});
}

// A session gives up only what may be gone for good.
void SessionHistory::note_mark(Known& known, bool is_partial, const Facts& facts) const {
  if (!is_partial && cause_of_mark(known, facts) != nullptr) known.writes = known.replaced = {};
  known.holders.clear();
}

std::optional<Finding> SessionHistory::judge_service(const Known& known,
                                                     const client::ReadResult& result,
                                                     const Facts& facts) const {
  const bool needs_one = result.level == "one" || result.level == "any";
  if (result.error) {
    const bool has_all = needs_one && !facts.has_moved && result.answered >= facts.owners;
    // A centre without replicas serves no local level, in a session or not.
    const bool is_served = needs_one || result.asked > 0;
    if (result.error->code != ErrorCode::Unavailable || !is_served || !(facts.is_calm || has_all))
      return std::nullopt;
    return Finding{"blocked",
                   "a read is refused while all owners are in reach: " + result.error->message};
  }
  if (result.is_degraded) return judge_mark(known, facts);
  if (needs_one && cause_of_mark(known, facts) == nullptr && asks_beyond(known.holders, result))
    return excused(Finding{"needless", "a read goes on after a replica has shown all it needs"});
  return std::nullopt;
}

// The writes that a read need not show, even if nothing has replaced them.
SessionHistory::Writes SessionHistory::unseen_at(Instant time) const {
  Writes unseen;
  for (std::size_t number = 0; number < writes_.size(); ++number) {
    const Noted& write = writes_[number];
    unseen[number] = write.has_effect && (write.kind == Kind::Delete || write.expires <= time);
  }
  return unseen;
}

SessionHistory::Writes SessionHistory::repeated() const {
  Writes writes;
  for (std::size_t number = 0; number < writes_.size(); ++number)
    writes[number] = writes_[number].versions.size() > 1 || writes_[number].ranks.size() > 1;
  return writes;
}

// A write with several attempts counts with its lowest.
std::optional<std::size_t> SessionHistory::latest(const Writes& writes) const {
  std::optional<std::size_t> last;
  for (const std::size_t number : numbers_in(writes)) {
    const std::set<Rank>& ranks = writes_[number].ranks;
    if (!ranks.empty() && (!last || *ranks.begin() > *writes_[*last].ranks.begin())) last = number;
  }
  return last;
}

std::optional<Finding> SessionHistory::judge_siblings(const Known& known, const Writes& shown,
                                                      const Writes& explained) const {
  if (const Writes lacking = known.writes & ~explained; lacking.any()) {
    return Finding{"behind", "a read shows neither " + write_name(numbers_in(lacking).back()) +
                                 ", which its session knew, nor what has replaced it"};
  }
  const Writes back = shown & known.replaced;
  if (back.none()) return std::nullopt;
  const Writes single = back & ~repeated();
  const std::size_t number = numbers_in(single.any() ? single : back).back();
  return Finding{"behind",
                 "a read shows " + write_name(number) + ", which its session knew to be replaced",
                 single.none() ? "second_version" : nullptr};
}

std::optional<Finding> SessionHistory::judge_latest(Known& known, const Writes& shown,
                                                    const Writes& unseen) const {
  const auto last = latest(known.writes);
  if (!last) return std::nullopt;
  std::optional<std::size_t> lowest;
  for (const std::size_t number : numbers_in(shown.any() ? shown : unseen)) {
    const Noted& write = writes_[number];
    // Nobody watches the stores of a copied disk. A touch has a rank only if it became a delete.
    if (write.ranks.empty() && write.kind != Kind::Touch) return std::nullopt;
    if (write.ranks.empty() || *write.ranks.rbegin() < *writes_[*last].ranks.begin()) continue;
    if (!lowest || *write.ranks.begin() < *writes_[*lowest].ranks.begin()) lowest = number;
  }
  if (!lowest) {
    return Finding{"behind", "a read shows an earlier state than " + write_name(*last) +
                                 ", which its session knew"};
  }
  known.writes.set(*lowest);
  return std::nullopt;
}

SessionHistory::Verdict SessionHistory::read(Known& known, const std::vector<Shown>& values,
                                             const client::ReadResult& result, const Facts& facts) {
  Writes shown;
  for (const auto& [number, version] : values) {
    if (number >= writes_.size() || writes_[number].kind != Kind::Put)
      return {Finding{"phantom", "a read shows what nobody has put"}, {}};
    if (!writes_[number].has_effect)
      return {Finding{"ghost", "a read shows " + write_name(number) + ", which was refused"}, {}};
    shown.set(number);
    if (!version.empty()) writes_[number].versions.insert(version);
  }
  const Writes unseen = unseen_at(facts.call.until + facts.clock_error);
  Writes explained = shown | unseen;
  for (const std::size_t number : numbers_in(explained)) explained |= writes_[number].basis.maybe;
  Writes replaced;
  for (const std::size_t number : numbers_in(shown)) replaced |= writes_[number].basis.surely;
  if (result.is_degraded) note_mark(known, result.is_partial, facts);
  if (result.is_partial) {
    known.may_be_in_hint |= may_show_hints(result);
    return {std::nullopt, {shown | replaced, explained}};
  }
  const auto finding =
      is_lww_ ? judge_latest(known, shown, unseen) : judge_siblings(known, shown, explained);
  // A touch may still save what has expired, and the promise leaves changes of expiry out.
  known.replaced |= replaced | (known.writes & ~shown & ~unseen);
  known.writes |= shown | known.replaced;
  const auto questions = questions_of(result);
  known.holders.clear();
  if (questions.size() == 1 && !may_show_hints(result)) known.holders = {questions[0].node};
  known.since = facts.call.from;
  known.may_be_in_hint = may_show_hints(result);
  return {excused(finding), {known.writes, explained}};
}

std::optional<Finding> SessionHistory::excused(std::optional<Finding> finding) const {
  if (finding && is_serial_) finding->excuse = "serial_in_session";
  return finding;
}

}  // namespace parley::sim
