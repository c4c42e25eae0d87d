#include "tests/sim/history/history.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "tests/sim/history/levels.h"
#include "tests/sim/history/receipts.h"

namespace parley::sim {
namespace {

// A call ends at its deadline (docs/use/client.md); what ends it may be a turn behind.
constexpr Duration kDeadlineSlack = 5ms;

std::string seconds(Instant at) {
  std::ostringstream out;
  out.setf(std::ios::fixed);
  out.precision(3);
  out << to_seconds(at.time_since_epoch()) - 1000;
  return out.str();
}

std::string place_of(const Replicas& replicas) {
  return replicas.spreads == nullptr ? "" : std::string(" in ") + kDcNames[replicas.dc];
}

}  // namespace

void History::fail(std::string rule, const std::string& key, std::string what) {
  violations_.push_back({std::move(rule), key, std::move(what)});
}

void History::report(const std::string& key, const Finding& finding) {
  if (finding.excuse == nullptr) return fail(finding.rule, key, finding.what);
  excuses.use_if(finding.excuse, true);
}

const std::vector<std::string>& History::owners(const std::string& key) const {
  static const std::vector<std::string> kUnknown;
  const auto found = owners_.find(key);
  return found == owners_.end() ? kUnknown : found->second;
}

std::vector<std::string> History::owned_by(const std::string& address) const {
  std::vector<std::string> out;
  for (const auto& [key, model] : models()) {
    if (may_own && !owners_.contains(key) && may_own(address, key)) out.push_back(key);
  }
  for (const auto& [key, owners] : owners_) {
    if (std::count(owners.begin(), owners.end(), address) > 0) out.push_back(key);
  }
  return out;
}

std::optional<WriteNumber> History::write_with(const OpId& op) const {
  const auto found = by_op_.find(op);
  if (found == by_op_.end()) return std::nullopt;
  return found->second;
}

WriteRecord& History::new_write(std::uint32_t client, std::string key, std::string level,
                                std::size_t dc) {
  WriteRecord record;
  record.number = static_cast<WriteNumber>(writes_.size());
  record.client = client;
  record.replicas = replicas_of(key).at(dc);
  record.key = std::move(key);
  record.level = std::move(level);
  writes_.push_back(std::move(record));
  return writes_.back();
}

void History::begin_write(WriteNumber number, Instant now) {
  WriteRecord& write = writes_.at(number);
  if (write.calls == 0) {
    write.begun = now;
    write.at_default = write.level.empty();
    by_op_.emplace(write.op, number);
  }
  ++write.calls;
  ++write.open;
  for (InScope& scope : scopes_) scope.models[write.key].begun(write);
}

// A node that hears of the first centre during a call has planned it as one without centres.
template <typename Reply>
static void forget_late_dc(const History& history, const CallRoute& route, const std::string& level,
                           Reply& reply) {
  if (!reply.dc.empty() && reply.level == "quorum" && level.ends_with("_quorum") &&
      history.may_lack_dc(route))
    reply.dc.clear();
}

// A client's local levels are served in its own centre or not at all.
void History::take_dc(const CallRoute& route, const std::string& level, const std::string& answered,
                      Replicas& asked) {
  const std::string& key = route.key;
  if (asked.spreads == nullptr) return;
  if (answered.empty() && !excuses.use_if("no_centre", may_lack_dc(route)))
    fail("receipt", key, "an answer names no centre");
  if (!answered.empty() && is_local_level(level) && dc_named(answered) != asked.dc)
    fail("receipt", key, answered + " serves " + level + " for a client of " + kDcNames[asked.dc]);
  asked.dc = dc_named(answered);
}

Replicas History::replicas_since(std::uint32_t keyspace, Instant begun) const {
  const Replicas& all = replicas.at(keyspace);
  const auto found = factors.find(keyspace);
  return found == factors.end() ? all : found->second.met_since(begun, all);
}

// A call that may have met several factors promises only what its level does under all of them.
Replicas History::replicas_of_call(std::uint32_t keyspace, Instant begun) const {
  const Replicas met = replicas_since(keyspace, begun);
  excuses.use_if("changed_factor", met.varies());
  return met;
}

void History::end_write(WriteNumber number, const Call& call, client::WriteResult result,
                        Instant now) {
  names.rename(result);
  WriteRecord& write = writes_.at(number);
  check_deadline(write.key, "a write", call, now);
  --write.open;
  write.ended = now;
  write.asked.insert(call.asked.begin(), call.asked.end());
  const std::string level = write.level;
  const Replicas before = write.replicas;
  const Replicas met = replicas_of_call(keyspace_of(write.key), write.begun).at(before.dc);
  write.replicas = met;
  if (write.at_default && !result.level.empty()) {
    if (!defaults.may_write_at(result.level)) {
      fail("receipt", write.key, "nobody made " + result.level + " the default of writes");
    }
    write.level = result.level;
  }
  forget_late_dc(*this, route_of(write), write.level, result);
  if (result.outcome != client::Outcome::NotWritten && !result.replicas.empty())
    take_dc(route_of(write), write.level, result.dc, write.replicas);
  write.refused_only = write.refused_only && result.outcome == client::Outcome::NotWritten;
  for (const std::string& line : judge_receipt(write, result, owners(write.key), excuses)) {
    fail("receipt", write.key, name_of(number) + ": " + line);
  }
  const auto dot = parse_dot(result.version);
  if (dot) name(write.key, *dot, number);
  const bool ok = result.outcome == client::Outcome::Ok;
  judge_clock_refusal(write, result);
  for (Scope scope = 0; scope < scope_count(); ++scope) {
    if (ok && !write.memory && level_counts(write.level, write.replicas, scope))
      establish(write, scope, result);
    if (write.never()) scopes_[scope].models[write.key].refused(write);
  }
  // Later reads may meet another factor.
  write.replicas = replicas_of(write.key).at(write.replicas.dc);
  if (ok && !write.memory && dot && write.level != "any") {
    scopes_[kQuorumScope].models[write.key].acked(
        write, *dot, excuse_for_miss(write.key, write.begun) == nullptr);
  }
  if (on_write) on_write(write, result);
  const bool first_ok = ok && !write.ok();
  if (!write.ok()) write.result = std::move(result);
  if (first_ok) write.acked = now;
  if (first_ok) write.was_ok_at_once = write.calls == 1;
  // Other calls of it may have other levels; the one that was ok makes the promise.
  if (!first_ok) write.level = level;
  write.replicas = first_ok ? met : before;
}

// docs/internals/versions.md: who makes no stamps.
void History::judge_clock_refusal(const WriteRecord& write, const client::WriteResult& result) {
  if (!has_late_date(result) && (!result.error || result.error->code != ErrorCode::ClockSkew))
    return;
  if (is_lww(write.key) && excuses.use_if("clock_refusal", may_refuse_stamp(route_of(write))))
    return;
  fail("receipt", write.key,
       name_of(write.number) + (is_lww(write.key) ? " was refused for a clock that was right"
                                                  : " was refused for a stamp that nobody needs"));
}

void History::establish(const WriteRecord& write, Scope scope, const client::WriteResult& result) {
  if (is_void(write.key, write.begun, only(scope))) return;
  auto context = vector_of(result.context);
  if (!context) return;  // said by the receipt's judge
  KeyModel& model = scopes_[scope].models[write.key];
  const auto dot = parse_dot(result.version);
  if (is_lww(write.key)) {
    // A later one may discard it whoever had seen it; but everybody has seen it.
    if (dot) context->add(*dot);
  } else {
    model.must_be_shown(write);
  }
  model.established(write, *context, dot);
}

std::size_t History::begin_read(std::uint32_t client, std::string key, std::string level,
                                Instant now, std::size_t dc) {
  Reading reading;
  reading.record.client = client;
  reading.record.replicas = replicas_of(key).at(dc);
  reading.record.key = std::move(key);
  reading.record.level = std::move(level);
  reading.record.begun = now;
  for (InScope& scope : scopes_) reading.then.push_back(scope.models[reading.record.key].now());
  reads_.push_back(std::move(reading));
  return reads_.size() - 1;
}

void History::end_read(std::size_t number, const Call& call, client::ReadResult result,
                       Instant now) {
  Reading& reading = reads_.at(number);
  ReadRecord& read = reading.record;
  check_deadline(read.key, "a read", call, now);
  read.done = true;
  read.ended = now;
  read.result = std::move(result);
  const auto context = vector_of(read.result.context);
  if (!context) return fail("context", read.key, "a read's context cannot be decoded");
  read.context = *context;
  if (read.level.empty() && !read.result.level.empty()) {
    if (!defaults.may_read_at(read.result.level)) {
      fail("receipt", read.key, "nobody made " + read.result.level + " the default of reads");
    }
    read.level = read.result.level;
  }
  read.replicas = replicas_of_call(keyspace_of(read.key), read.begun).at(read.replicas.dc);
  const CallRoute route{read.key, read.begun, call.asked};
  forget_late_dc(*this, route, read.level, read.result);
  if (!read.result.error) take_dc(route, read.level, read.result.dc, read.replicas);
  for (const std::string& line : judge_receipt(read, owners(read.key))) {
    fail("receipt", read.key, "a read at " + read.level + ": " + line);
  }
  if (read.result.outcome != client::Outcome::Ok) return;
  const auto values = take_values(read);
  if (is_lww(read.key)) judge_latest(read);
  judge_majorities(reading, values);
  judge_sum(read, reading.then[kQuorumScope]);
  if (on_read) on_read(read);
  for (auto& value : read.result.values) value.value.clear();  // judged, and may be large
}

void History::judge_majorities(const Reading& reading,
                               const std::vector<KeyModel::SeenValue>& values) {
  const ReadRecord& read = reading.record;
  bool is_majority = false, is_judged = false;
  for (Scope scope = 0; scope < scope_count(); ++scope) {
    if (!level_counts(read.level, read.replicas, scope)) continue;
    is_majority = true;
    KeyModel& model = scopes_[scope].models[read.key];
    const KeyModel::Snapshot& then = reading.then[scope];
    // A read of a lost quorum establishes nothing, just as a listing.
    const auto findings = is_void(read.key, read.begun, only(scope))
                              ? model.judge_listed(read, then, values)
                              : model.judge_read(read, then, values);
    const char* excuse = excuse_for_read(read.key, scope, read.level, read.replicas, read.begun);
    report(read, findings, excuse);
    report(read, judge_attempts(read, scope, then), excuse);
    is_judged = is_judged || excuse == nullptr;
  }
  if (is_majority) excuses.count("reads", is_judged);
}

// KeyModel::misses() has the sums that hold under all factors of a run. The others hold while the
// key keeps its owners.
std::vector<Finding> History::judge_sum_by_factor(const ReadRecord& read) const {
  std::vector<Finding> out;
  if (read.replicas.spreads != nullptr || !replicas_of(read.key).varies()) return out;
  const std::size_t owners = read.replicas.min, asked = replicas_asked(read.level, owners);
  for (const WriteRecord& write : writes_) {
    const std::size_t acks = write.result.required;
    // Two majorities are for judge_majorities().
    if (acks + asked <= owners || 2 * std::min(acks, asked) > owners || write.key != read.key)
      continue;
    if (!write.acked || *write.acked >= read.begun || write.memory || write.level == "any")
      continue;
    const auto dot = parse_dot(write.result.version);
    if (!dot || read.context.covers(*dot)) continue;
    const bool has_changed = replicas_since(keyspace_of(read.key), write.begun).varies() ||
                             has_moved(read.key, write.begun);
    out.push_back({"missed",
                   "lacks " + name_of(write.number) +
                       ", though both together asked more replicas than there are",
                   has_changed ? "changed_factor" : excuse_for_miss(read.key, write.begun)});
  }
  return out;
}

// Hints may answer a read at `any`, so it need not meet any write.
void History::judge_sum(const ReadRecord& read, const KeyModel::Snapshot& then) {
  if (read.level == "any") return;
  const Replicas all = replicas_of(read.key);
  if (!KeyModel::misses(read, all, then.acked))
    return report(read, judge_sum_by_factor(read), nullptr);
  const Instant since = KeyModel::misses(read, all, then.intact) ? read.begun : Instant{};
  report(read,
         {{"missed", "lacks a write, though both together asked more replicas than there are"}},
         excuse_for_miss(read.key, since));
}

// `excuse` is for the findings that have none of their own.
void History::report(const ReadRecord& read, const std::vector<Finding>& findings,
                     const char* excuse) {
  for (const auto& one : findings) {
    report(read.key, {one.rule,
                      "a read at " + read.level + " begun at " + seconds(read.begun) + " " +
                          one.what + "; it saw " + text_of(read.saw),
                      one.excuse != nullptr ? one.excuse : excuse});
  }
}

void History::judge_listed(ReadRecord read, Scope scope, const KeyModel::Snapshot& then) {
  const auto values = take_values(read);
  if (!read.result.context.empty()) {
    const auto context = vector_of(read.result.context);
    if (!context) return fail("context", read.key, "a row's context cannot be decoded");
    read.context = *context;
    if (is_lww(read.key)) judge_latest(read);
    judge_sum(read, then);
  }
  if (!level_counts(read.level, read.replicas, scope)) return;
  report(read, models(scope).at(read.key).judge_listed(read, then, values),
         excuse_for_read(read.key, scope, read.level, read.replicas, read.begun));
}

// Where the last writer wins, what everybody had seen shows a value, and so does what came later.
bool History::had_value(const std::string& key, Scope scope, Instant then,
                        const KeyModel::Snapshot& known) const {
  if (!is_lww(key)) return models(scope).at(key).had_value(then);
  const Stamps::Write lowest = stamps.lowest(key, known.floor);
  return lowest.stamp != 0 && !lowest.tombstone && !stamps.has_delete_after(key, lowest);
}

// What the values of a read are: writes of this key, whole, each once.
std::vector<KeyModel::SeenValue> History::take_values(ReadRecord& read) {
  std::vector<KeyModel::SeenValue> out;
  for (const auto& value : read.result.values) {
    const auto number = write_of(value.value);
    if (!number || *number >= writes_.size() || writes_[*number].key != read.key ||
        writes_[*number].is_delete || hash64(value.value) != writes_[*number].value_hash) {
      fail("phantom", read.key, "a read returned bytes that nobody wrote");
      continue;
    }
    // docs/internals/versions.md: readers see an operation once.
    if (!read.saw.insert(*number).second) {
      fail("twice", read.key, "a read at " + read.level + " shows " + name_of(*number) + " twice");
    }
    if (writes_[*number].never()) {
      fail("ghost", read.key, "a read saw " + name_of(*number) + ", which was not_written");
    }
    for (const WriteNumber one : writes_[*number].elements) read.elements.insert(one);
    const auto dot = parse_dot(value.version);
    if (!dot) continue;  // said by the receipt's judge
    name(read.key, *dot, *number);
    out.push_back({*dot, *number});
  }
  return out;
}

// docs/internals/versions.md: what merges leave is the same in any order, so it goes by the context
// alone, whoever answered.
void History::judge_latest(const ReadRecord& read) {
  const Stamps::Write* latest = stamps.latest(read.key, read.context);
  const auto& values = read.result.values;
  if (read.context.empty() && values.empty()) return;
  const auto is_shown = [&values](const Stamps::Write& one) {
    return one.tombstone ? values.empty()
                         : values.size() == 1 && values.front().version == to_text(one.dot);
  };
  if (latest != nullptr && is_shown(*latest)) return;
  if (excuses.use_if("confirmed_attempt",
                     std::ranges::any_of(stamps.winners(read.key, read.context), is_shown)))
    return;
  fail("latest", read.key,
       "a read at " + read.level + " shows " + text_of(read.saw) +
           "; the last write that it had seen is " +
           (latest == nullptr ? std::string("none") : to_text(*latest)));
}

// docs/internals/versions.md: a dot names one write for ever.
void History::name(const std::string& key, const replication::Dot& dot, WriteNumber write) {
  const auto [at, fresh] = names_.emplace(dot, write);
  if (fresh || at->second == write) return;
  fail("dot", key,
       to_text(dot) + " names " + name_of(at->second) + " of " + writes_[at->second].key + " and " +
           name_of(write));
  at->second = write;  // said once
}

void History::check_deadline(const std::string& key, const char* what, const Call& call,
                             Instant now) {
  if (now - call.begun <= call.timeout + kDeadlineSlack) return;
  if (excuses.use_if("paused_client", call.resumed && now <= *call.resumed + kDeadlineSlack))
    return;
  fail("deadline", key,
       std::string(what) + " begun at " + seconds(call.begun) + " took " +
           std::to_string(to_millis(now - call.begun)) + " ms with a timeout of " +
           std::to_string(to_millis(call.timeout)));
}

std::set<std::string> History::keys() const {
  std::set<std::string> out;
  for (const WriteRecord& write : writes_) out.insert(write.key);
  return out;
}

std::vector<Told> History::timeline(const std::string& key) const {
  std::vector<Told> lines;
  const auto add = [&](Instant at, const std::string& line) { lines.push_back({at, line}); };
  for (const WriteRecord& write : writes_) {
    if (write.key != key) continue;
    const std::string who = "client " + std::to_string(write.client) + " " +
                            (write.is_delete ? "del " : "put ") + name_of(write.number);
    add(write.begun, who + " at " + write.level + place_of(write.replicas) +
                         (write.memory ? " in memory" : "") + " replacing " +
                         text_of(write.replaces));
    if (write.open == write.calls) continue;
    std::string told = who + " -> " + text_of(write.result.outcome) + " " + write.result.version;
    if (write.calls > 1) told += " after " + std::to_string(write.calls) + " calls";
    if (write.result.error) told += ": " + write.result.error->message;
    for (const auto& replica : write.result.replicas) {
      told += " " + replica.address + "=" + replica.state;
    }
    add(write.acked.value_or(write.ended), told);
  }
  for (const Reading& reading : reads_) {
    const ReadRecord& read = reading.record;
    if (read.key != key || !read.done) continue;
    std::string told = "client " + std::to_string(read.client) + " get at " + read.level +
                       place_of(read.replicas) + " -> " + text_of(read.result.outcome) + " " +
                       text_of(read.saw);
    if (read.result.error) told += ": " + read.result.error->message;
    told += " (begun " + seconds(read.begun) + ")";
    add(read.ended, told);
  }
  return lines;
}

}  // namespace parley::sim
