#include "tools/cli/tuning/level_forecast.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "replication/level.h"

namespace parley::cli {
namespace {

struct Counted {
  std::size_t all = 0, up = 0, answering = 0, states = 0;
  bool hinted = false;
};

Counted count(const std::vector<ReplicaNow>& replicas) {
  Counted out;
  out.all = replicas.size();
  std::set<std::string> states;
  for (const ReplicaNow& replica : replicas) {
    out.up += replica.up ? 1 : 0;
    out.hinted = out.hinted || replica.hints > 0;
    if (!replica.answers) continue;
    ++out.answering;
    states.insert(replica.exists ? replica.digest : "");
  }
  out.states = states.size();
  return out;
}

// What an ok read may return.
std::string freshness(const Counted& now, bool merges) {
  if (now.states <= 1) {
    return now.answering == now.all ? "all replicas are equal"
                                    : "the replicas that answer are equal";
  }
  if (merges) {
    return fmt::format("merges what it meets of {} different states, and repairs", now.states);
  }
  return fmt::format("one of {} different states: it may be old", now.states);
}

std::string shortfall(const Counted& now, std::size_t required) {
  if (now.up < required) return fmt::format("{} of {} replicas are up", now.up, now.all);
  return fmt::format("{} of {} replicas answer, though {} are up to this node", now.answering,
                     now.all, now.up);
}

std::string verdict(const Counted& now, std::size_t required) {
  if (now.up < required) return "unavailable";
  return now.answering < required ? "doubtful" : "ok";
}

Forecast numbered(const Counted& now, std::string level, std::size_t required) {
  Forecast out{std::move(level), required, verdict(now, required), {}, {}, {}};
  out.put = out.get;
  if (out.get == "ok") {
    out.get_why = freshness(now, required >= replication::majority_of(now.all));
    out.put_why = fmt::format("{} of {} replicas take it", now.answering, now.all);
  } else {
    out.get_why = out.put_why = shortfall(now, required);
  }
  return out;
}

}  // namespace

std::vector<ReplicaNow> replicas_now(const client::InspectResult& inspected,
                                     const client::ClusterStatus& status) {
  std::vector<ReplicaNow> out;
  for (const auto& row : inspected.replicas) {
    ReplicaNow replica;
    replica.address = row.address;
    replica.up = std::any_of(status.nodes.begin(), status.nodes.end(), [&row](const auto& node) {
      return node.node == row.node && node.status.starts_with('U');
    });
    replica.answers = row.reachable && !row.not_ready && !row.damaged;
    replica.exists = !row.context.empty();
    replica.digest = row.digest;
    replica.dc = row.dc;
    replica.hints = row.hints_pending;
    replica.is_serial = row.is_serial;
    // One that says itself that it does not serve is planned as down.
    if (row.reachable && row.not_ready) replica.up = false;
    out.push_back(std::move(replica));
  }
  return out;
}

std::string freshness_of(const std::vector<ReplicaNow>& replicas, bool merges) {
  return freshness(count(replicas), merges);
}

Forecast with_hints(Forecast out, const std::vector<ReplicaNow>& replicas) {
  if (out.put != "ok") {
    out.put = "ok";
    out.put_why = "no replica answers: hints on nodes that are reached";
  }
  if (out.get != "ok" && count(replicas).hinted) {
    out.get = "ok";
    out.get_why = "no replica answers: from hints, and marked so";
  } else if (out.get != "ok") {
    out.get = "unavailable";
    out.get_why = "no replica answers, and no node that is reached keeps a hint";
  }
  return out;
}

Forecast raised_to(Forecast out, const Forecast& quorum) {
  if (out.required >= quorum.required && out.level != "any") return out;
  out.put = quorum.put;
  out.put_why = fmt::format("a serial key needs {}: {}", quorum.required, quorum.put_why);
  return out;
}

Forecast as_serial_level(Forecast out, bool is_serial_key) {
  if (is_serial_key && out.get == "ok") out.get_why = "the key's leader answers";
  if (!is_serial_key && out.put == "ok") out.put_why = "all later writes would need a majority";
  return out;
}

Forecast in_session(Forecast out, const client::SessionRead& read, std::size_t replicas) {
  if (out.get != "ok") return out;
  const std::size_t count = read.replicas.size();
  const std::string names = fmt::format("{}", fmt::join(read.replicas, ", "));
  const char* hint = read.needs_hint ? "; a hint has it" : "";
  if (read.is_satisfied && read.needs_hint) {
    out.get_why = "a hint has what the replicas that answer lack";
  } else if (read.is_satisfied && count > out.required) {
    out.get_why = fmt::format("needs {} more: {}", count - out.required, names);
  } else if (read.is_satisfied) {
    out.get_why = count == 0 ? out.get_why : "fresh enough at once: " + names;
  } else if (read.is_answered) {
    out.get = "degraded";
    out.get_why = fmt::format("marked, since all {} are behind{}{}", replicas,
                              count < replicas ? " or damaged" : "", hint);
  } else if (count == 0 && out.level != "any") {
    out.get = "unavailable";
    out.get_why = "too few of the replicas that count answer";
  } else {
    out.get = "unavailable";
    out.get_why = fmt::format("{} behind, {} out of reach{}: --or one takes a marked answer", count,
                              replicas - count, hint);
  }
  return out;
}

std::vector<Forecast> forecast(const std::vector<ReplicaNow>& replicas) {
  const Counted now = count(replicas);
  std::vector<Forecast> out = {
      numbered(now, "all", now.all), numbered(now, "quorum", replication::majority_of(now.all)),
      numbered(now, "one", 1), with_hints(numbered(now, "any", 1), replicas)};
  for (std::size_t n = 1; n <= now.all; ++n) out.push_back(numbered(now, std::to_string(n), n));
  Forecast serial = numbered(now, "serial", replication::majority_of(now.all));
  const bool is_serial = std::ranges::any_of(replicas, &ReplicaNow::is_serial);
  if (is_serial) {
    for (Forecast& one : out) one = raised_to(std::move(one), serial);
  }
  out.push_back(as_serial_level(std::move(serial), is_serial));
  return out;
}

}  // namespace parley::cli
