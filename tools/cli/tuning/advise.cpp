// The cheapest replication factor and levels that meet a stated need, by prediction.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <optional>
#include <tuple>

#include "base/option.h"
#include "membership/layout/keyspace_edits.h"
#include "tools/cli/line/split.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/plain_command.h"
#include "tools/cli/tuning/figures.h"
#include "tools/cli/tuning/latency_survey.h"
#include "tools/cli/tuning/moments_option.h"
#include "tools/cli/verbs/keyspace.h"

namespace parley::cli {
namespace {

using replication::Staleness;

// So many trials cannot tell a share above this from all: then only what holds by design will do.
constexpr double kTrialsTell = 0.9999;
constexpr std::size_t kAdviceRowsMost = 12;

struct AdviseArgs {
  std::string staleness;  // "10ms@99.9%"
  Duration within{0};     // by then `share` of the reads see a write
  double share = 1;
  std::int64_t survive = 0;

  UsageError check(CommandLine&) {
    if (survive < 0 || survive > 64) return "--survive must be between 0 and 64";
    const std::string shape =
        "--staleness wants a time and a share, such as 10ms@99.9%, not '" + staleness + "'";
    const auto at = staleness.find('@');
    if (at == std::string::npos) return shape;
    const auto span = parse_duration(staleness.substr(0, at));
    if (!span) return "--staleness: " + span.error().message;
    if (*span > kMomentMost) return "--staleness: a minute at most";
    if (!staleness.ends_with('%')) return shape;
    const std::string text = staleness.substr(at + 1, staleness.size() - at - 2);
    const bool plain = text.find_first_not_of("0123456789.") == std::string::npos &&
                       std::ranges::count(text, '.') <= 1;
    const double percent = plain ? std::strtod(text.c_str(), nullptr) : -1;
    if (percent <= 0 || percent > 100) {
      return "--staleness: '" + text + "%' is no share above 0 % and up to 100 %";
    }
    within = *span;
    share = percent / 100;
    return std::nullopt;
  }
};

struct Choice {
  std::size_t n = 0, read = 0, write = 0;
  double fresh = 0;       // in time
  double p99_ms = 0;      // of half reads, half writes
  bool is_local = false;  // the numbers are those of one data centre
  std::string name_of(std::size_t level) const { return level_name(level, n, is_local); }
  bool has_number_above(std::size_t factor) const {
    const auto is_above = [&](std::size_t level) {
      return level > factor && name_of(level) == std::to_string(level);
    };
    return is_above(read) || is_above(write);
  }
  std::size_t survives() const { return n - std::max(read, write); }
  bool by_design() const { return read + write > n; }
};

double mixed_p99(const Staleness& out, std::size_t read, std::size_t write) {
  std::vector<double> both = out.read_ms(read).values();
  const auto& writes = out.write_ms(write).values();
  both.insert(both.end(), writes.begin(), writes.end());
  return replication::Trials(std::move(both)).quantile(0.99);
}

bool meets(const Choice& choice, const AdviseArgs& need) {
  if (!std::isfinite(choice.p99_ms)) return false;
  if (choice.survives() < static_cast<std::size_t>(need.survive)) return false;
  return choice.by_design() || (need.share <= kTrialsTell && choice.fresh >= need.share);
}

// Least time first, then fewest replies to wait for, then fewest copies. Times in one step of 10 %
// are the same: trials tell no more.
void sort_by_cost(std::vector<Choice>& choices) {
  double least = std::numeric_limits<double>::infinity();
  for (const Choice& one : choices) least = std::min(least, one.p99_ms);
  const auto cost = [least](const Choice& one) {
    const double times = least > 0 ? one.p99_ms / least : 1;
    return std::tuple(std::floor(std::log(times) / std::log(1.1)), one.read + one.write, one.n,
                      one.p99_ms);
  };
  std::sort(choices.begin(), choices.end(),
            [&](const Choice& a, const Choice& b) { return cost(a) < cost(b); });
}

// Default levels hold in all centres, and these share the replicas that a keyspace may have.
bool suits_other_dcs(const Choice& choice, const LatencySurvey& survey) {
  std::size_t total = choice.n;
  for (const client::DcFactor& other : survey.other_dcs) {
    if (choice.has_number_above(other.factor)) return false;
    total += other.factor;
  }
  return total <= membership::kMaxReplicas;
}

std::vector<Choice> choices_of(const LatencySurvey& survey, const AdviseArgs& need) {
  std::vector<Choice> out;
  for (std::size_t n = 1; n <= std::min<std::size_t>(survey.machines(), kMaxReplicationFactor);
       ++n) {
    const Staleness predicted = predict(survey, n);
    for (std::size_t r = 1; r <= n; ++r) {
      for (std::size_t w = 1; w <= n; ++w) {
        const double fresh = predicted.fresh_after(r, w).share_within(millis(need.within));
        const Choice choice{n, r, w, fresh, mixed_p99(predicted, r, w), !survey.dc.empty()};
        if (suits_other_dcs(choice, survey)) out.push_back(choice);
      }
    }
  }
  return out;
}

Json choice_json(const std::optional<Choice>& choice) {
  if (!choice) return nullptr;
  return {{"n", choice->n},
          {"read", choice->name_of(choice->read)},
          {"write", choice->name_of(choice->write)},
          {"required", {{"read", choice->read}, {"write", choice->write}}},
          {"fresh", choice->fresh},
          {"p99_ms", millis_json(choice->p99_ms)},
          {"survives", choice->survives()}};
}

struct Advice {
  std::size_t n = 0;            // of the keyspace
  std::vector<Choice> meeting;  // cheapest first
  std::string dc;               // as in LatencySurvey, like the next
  std::vector<client::DcFactor> other_dcs;
  std::optional<Choice> best() const {
    return meeting.empty() ? std::nullopt : std::optional(meeting.front());
  }
  std::optional<Choice> best_with_n() const {
    for (const Choice& choice : meeting) {
      if (choice.n == n) return choice;
    }
    return std::nullopt;
  }
};

std::string set_command(const CommandLine& line) {
  return "parley consistency set" + (line.keyspace == "default" ? "" : " -k " + line.keyspace);
}

// With these levels, reads stay local and see the writes of all centres.
std::string command_across_dcs(const CommandLine& line) {
  return set_command(line) + " --read local_quorum --write each_quorum";
}

// What applies the choice.
std::string command_for(const Choice& choice, const Advice& advice, const CommandLine& line) {
  const std::string levels = fmt::format("--read {} --write {}", choice.name_of(choice.read),
                                         choice.name_of(choice.write));
  if (choice.n == advice.n) return set_command(line) + " " + levels;
  const auto alter = [&line](const std::string& flags) {
    return plain_command("keyspace alter", {line.keyspace}, split(flags, " "));
  };
  // A number above the present factor can be set only when the factor has changed.
  const bool takes_two = choice.has_number_above(advice.n);
  std::vector<client::DcFactor> factors = advice.other_dcs;
  factors.insert(factors.begin(), {advice.dc, static_cast<std::uint32_t>(choice.n)});
  const std::string factor =
      advice.dc.empty() ? std::to_string(choice.n) : client::factors_text(factors);
  return takes_two ? alter("--rf " + factor) + " && " + alter(levels)
                   : alter("--rf " + factor + " " + levels);
}

Json advice_json(const Advice& advice, const CommandLine& line, const AdviseArgs& need) {
  const auto best = advice.best();
  Json all = Json::array();
  for (const Choice& choice : advice.meeting) all.push_back(choice_json(choice));
  Json needed = {{"within_ms", millis(need.within)}, {"share", need.share}};
  needed["survive"] = need.survive;
  Json json = {{"need", std::move(needed)},
               {"n", advice.n},
               {"best", choice_json(best)},
               {"command", best ? Json(command_for(*best, advice, line)) : Json()},
               {"best_with_n", choice_json(advice.best_with_n())},
               {"meets", std::move(all)}};
  if (!advice.dc.empty()) json["dc"] = advice.dc;
  if (!advice.other_dcs.empty()) json["command_across_dcs"] = command_across_dcs(line);
  return json;
}

void print_advice(const Advice& advice, const CommandLine& line) {
  std::vector<std::vector<std::string>> rows = {
      {"N", "READ", "WRITE", "SEE IT IN TIME", "P99", "SURVIVES"}};
  for (const Choice& one : advice.meeting) {
    if (rows.size() > kAdviceRowsMost) break;
    rows.push_back({std::to_string(one.n), one.name_of(one.read), one.name_of(one.write),
                    predicted_share_text(one.fresh, one.by_design()), millis_text(one.p99_ms),
                    fmt::format("{} down", one.survives())});
  }
  print_table(rows);
  const auto best = advice.best(), here = advice.best_with_n();
  if (here) {
    print_note(
        fmt::format("with this keyspace's N = {}: {}", advice.n, command_for(*here, advice, line)));
  } else {
    std::fprintf(stderr, "nothing with this keyspace's N = %zu meets it\n", advice.n);
  }
  if (best && best->n != advice.n) {
    print_note(
        fmt::format("cheapest of all with N = {}: {}", best->n, command_for(*best, advice, line)));
  }
  if (advice.other_dcs.empty()) return;
  print_note("readers in other centres see a write later: parley consistency measure --read-dc " +
             advice.other_dcs.front().dc + " tells when");
  print_note("for them to see it at once, each write has to wait for all centres: " +
             command_across_dcs(line));
}

std::string shortfall(const std::vector<Choice>& choices, const AdviseArgs& need) {
  const Choice* nearest = nullptr;
  for (const Choice& one : choices) {
    if (one.survives() < static_cast<std::size_t>(need.survive) || !std::isfinite(one.p99_ms)) {
      continue;
    }
    if (nearest == nullptr || one.fresh > nearest->fresh) nearest = &one;
  }
  if (nearest == nullptr) {
    return fmt::format("no choice on so many nodes survives {} replicas down", need.survive);
  }
  return fmt::format("nothing meets it; nearest is {} with N = {}, read {}, write {}",
                     share_text(nearest->fresh), nearest->n, nearest->name_of(nearest->read),
                     nearest->name_of(nearest->write));
}

ExitCode consistency_advise(client::Client& client, const CommandLine& line,
                            const AdviseArgs& need) {
  const auto survey = survey_latencies(client, line);
  if (!survey) return failed(line, survey.error());
  note_gaps(*survey);
  std::vector<Choice> choices = choices_of(*survey, need);
  Advice advice{survey->n(), {}, survey->dc, survey->other_dcs};
  for (const Choice& one : choices) {
    if (meets(one, need)) advice.meeting.push_back(one);
  }
  sort_by_cost(advice.meeting);
  if (line.output == OutputForm::Json) print_json(advice_json(advice, line, need));
  if (advice.meeting.empty()) {
    std::fprintf(stderr, "parley: %s\n", shortfall(choices, need).c_str());
    return kNegative;
  }
  if (line.output != OutputForm::Json) print_advice(advice, line);
  return kOk;
}

}  // namespace

void declare_consistency_advise(Verb& verb) {
  auto& args = verb.define("Recommend the cheapest levels that meet a limit on staleness",
                           consistency_advise);
  verb.option("--staleness", "TEXT", args.staleness,
              "Require that, after this time, this share of reads sees a write, such as 10ms@99.9%")
      .is_required = true;
  verb.option("--survive", "INT", args.survive,
              "Allow for this many replicas of a key being down [0]");
}

}  // namespace parley::cli
