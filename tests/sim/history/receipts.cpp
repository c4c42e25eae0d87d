#include "tests/sim/history/receipts.h"

#include <algorithm>
#include <set>

#include "tests/sim/history/levels.h"

namespace parley::sim {
namespace {

using Lines = std::vector<std::string>;

// What the level of a call means, with one of the sets of owners that its key can have.
struct Needs {
  std::size_t owners = 0, required = 0;
  bool is_majority = false;
};

void expect(bool holds, Lines& out, const std::string& line) {
  if (!holds) out.push_back(line);
}

std::size_t count_of(const client::WriteResult& result, const std::string& state) {
  return static_cast<std::size_t>(
      std::count_if(result.replicas.begin(), result.replicas.end(),
                    [&state](const auto& replica) { return replica.state == state; }));
}

std::string named(const std::string& level) { return level.empty() ? "quorum" : level; }

// api/parley.capnp, Level.number: above the replication factor it is an invalid argument.
template <typename Reply>
void judge_level(const std::string& asked, const Needs& needs, const Reply& reply, Lines& out) {
  const bool ok = reply.outcome == client::Outcome::Ok;
  if (needs.required > needs.owners) {
    expect(!ok, out, "a level above the factor was executed");
    return;
  }
  expect(ok == !reply.error.has_value(), out, "an error with ok, or none without");
  if (!ok) return;
  const bool is_quorum = reply.dc.empty() && asked.ends_with("quorum");
  expect(reply.level == named(asked) || (is_quorum && reply.level == "quorum"), out,
         "executed at " + reply.level + " instead of " + named(asked));
  expect(reply.required == needs.required, out,
         "required " + std::to_string(reply.required) + " replicas instead of " +
             std::to_string(needs.required));
}

void judge_owners(const client::WriteResult& result, const std::vector<std::string>& owners,
                  Lines& out) {
  std::vector<std::string> told;
  for (const auto& replica : result.replicas) {
    told.push_back(replica.address);
    const bool hinted = replica.state == "hinted";
    expect(hinted == !replica.hint_holder.empty(), out,
           replica.address + " is " + replica.state + " with the hint holder '" +
               replica.hint_holder + "'");
    const auto& holders = result.hint_holders;
    expect(!hinted || std::count(holders.begin(), holders.end(), replica.hint_holder) > 0, out,
           replica.hint_holder + " keeps a hint and is not among the hint holders");
  }
  if (owners.empty() || told.empty()) return;
  expect(told == owners, out, "the replicas named are not the owners in their order");
}

// What its own context covered, and with it this write or its twins (WriteResult.context).
void judge_context(const WriteRecord& write, const client::WriteResult& result,
                   const Excuses& excuses, Lines& out) {
  const auto dot = parse_dot(result.version);
  const auto context = vector_of(result.context);
  expect(dot.has_value(), out, "no version: '" + result.version + "'");
  expect(context.has_value(), out, "the context cannot be read");
  if (!dot || !context) return;
  expect(context->covers(write.seen), out, "the context lacks what the write had seen");
  expect(!write.seen.covers(*dot), out, "the write had seen its own version");
  // Asked of one node and answered before any hedge: there is no twin that it could cover too.
  const bool may_have_twin = write.calls > 1 || write.ended - write.begun >= 15ms;
  replication::VersionVector with_own = write.seen;
  with_own.add(*dot);
  expect(context->entries() == write.seen.entries() || context->entries() == with_own.entries() ||
             excuses.use_if("covered_attempt", may_have_twin),
         out, "the context covers what the write had not seen");
  for (const replication::Dot& named : own_dots_of(result.context)) {
    expect(named == *dot || std::ranges::count(write.own_dots, named) > 0 ||
               excuses.use_if("covered_attempt", may_have_twin),
           out, "the context names a version of another writer");
  }
}

void judge_ok(const WriteRecord& write, const client::WriteResult& result, const Needs& needs,
              Lines& out) {
  const std::size_t durable = count_of(result, "durable"), memory = count_of(result, "memory");
  expect(durable == 0 || !write.memory, out, "durable, although only memory was waited for");
  expect(memory == 0 || write.memory, out, "memory counted where durable was asked for");
  if (write.level == "any") {
    expect(durable + memory + count_of(result, "hinted") > 0, out, "ok with neither ack nor hint");
  } else {
    expect(durable + memory >= needs.required, out,
           "ok at " + named(write.level) + " with " + std::to_string(durable + memory) + " acks");
  }
}

// Refused before anything was sent, or by everyone: nobody has it.
void judge_not_written(const client::WriteResult& result, Lines& out) {
  for (const auto& replica : result.replicas) {
    expect(replica.state == "failed", out,
           "not_written, and " + replica.address + " is " + replica.state);
  }
  expect(result.hint_holders.empty(), out, "not_written, and a hint is kept");
  expect(result.version.empty(), out, "not_written, and a version was minted");
  const auto code = result.error ? result.error->code : ErrorCode::Internal;
  expect(code != ErrorCode::Unknown && code != ErrorCode::NoAnswer && code != ErrorCode::Internal,
         out, "not_written for a reason that proves nothing");
}

Lines judge_among(const Needs& needs, const WriteRecord& write, const client::WriteResult& result,
                  const std::vector<std::string>& owners, const Excuses& excuses) {
  Lines out;
  judge_level(write.level, needs, result, out);
  expect(!write.forged || result.outcome != client::Outcome::Ok, out,
         "a context that no reply gave for this key was accepted");
  judge_owners(result, owners, out);
  if (result.outcome == client::Outcome::Ok) judge_ok(write, result, needs, out);
  if (result.outcome == client::Outcome::NotWritten) judge_not_written(result, out);
  if (result.outcome == client::Outcome::Unknown && !result.replicas.empty()) {
    const std::size_t acks = count_of(result, "durable") + count_of(result, "memory");
    // They may be too few in a centre or in one group of a hand-over, which the LayoutLedger knows.
    const bool has_groups =
        write.replicas.spreads != nullptr || result.replicas.size() > write.replicas.min;
    expect(
        acks < needs.required || has_late_date(result) || excuses.use_if("split_acks", has_groups),
        out, "unknown, although " + std::to_string(acks) + " replicas acked");
    // Else nobody could look whether they have it.
    const bool kept = acks + count_of(result, "hinted") > 0;
    expect(!kept || parse_dot(result.version).has_value(), out,
           "somebody is said to have it, and no version names it");
  }
  return out;
}

Lines judge_among(const Needs& needs, const ReadRecord& read,
                  const std::vector<std::string>& owners) {
  Lines out;
  const client::ReadResult& result = read.result;
  judge_level(read.level, needs, result, out);
  if (result.outcome != client::Outcome::Ok) {
    expect(result.values.empty() && !result.found, out, "values without an answer");
    return out;
  }
  const std::size_t required = needs.required;
  expect(result.agreed <= result.answered && result.answered <= result.asked, out,
         "more replicas agreed than answered, or answered than were asked");
  expect(owners.empty() || result.asked <= owners.size(), out, "more were asked than there are");
  expect(result.found == !result.values.empty(), out,
         "found does not say whether there are values");
  if (result.from_hint) {
    expect(read.level == "any", out, "hints answered a read at " + named(read.level));
    expect(result.answered < required, out, "marked as from a hint although a replica answered");
    expect(!result.context.empty(), out, "from a hint, and none says anything");
  } else {
    expect(result.answered >= required, out,
           "ok at " + named(read.level) + " with " + std::to_string(result.answered) + " answers");
    expect(
        !needs.is_majority || result.context.empty() || result.agreed + result.repaired >= required,
        out, "too few replicas hold what was read");
  }
  std::set<std::string> versions;
  for (const auto& value : result.values) {
    const auto dot = parse_dot(value.version);
    expect(dot && read.context.covers(*dot), out, "a value is not in the context of its read");
    expect(versions.insert(value.version).second, out, "one version twice in a read");
  }
  return out;
}

// It has to be true for one of the numbers of owners that the key can have.
template <typename Record, typename... More>
Lines judge_among_any(const Record& record, const More&... more) {
  Lines out;
  const std::string& level = record.level;
  const Replicas& replicas = record.replicas;
  if (replicas.spreads != nullptr) {
    for (const Spread& one : replicas.spreads->all()) {
      const bool is_majority = level != "any" && one.covered_by(level, replicas.dc) != 0;
      out = judge_among({one.total(), one.required(level, replicas.dc), is_majority}, record,
                        more...);
      if (out.empty()) break;
    }
    return out;
  }
  for (std::size_t n = replicas.min; n <= replicas.max; ++n) {
    out = judge_among({n, replicas_asked(level, n), level_counts(level, {n, n})}, record, more...);
    if (out.empty()) break;
  }
  return out;
}

}  // namespace

std::vector<std::string> judge_receipt(const WriteRecord& write, const client::WriteResult& result,
                                       const std::vector<std::string>& owners,
                                       const Excuses& excuses) {
  Lines out = judge_among_any(write, result, owners, excuses);
  if (result.outcome == client::Outcome::Ok) judge_context(write, result, excuses, out);
  return out;
}

std::vector<std::string> judge_receipt(const ReadRecord& read,
                                       const std::vector<std::string>& owners) {
  return judge_among_any(read, owners);
}

}  // namespace parley::sim
