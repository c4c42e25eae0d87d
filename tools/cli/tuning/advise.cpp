// The cheapest replication factor and levels that meet a stated need, by prediction.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>

#include "base/option.h"
#include "base/print_stderr.h"
#include "base/split.h"
#include "membership/layout/keyspace_edits.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/plain_command.h"
#include "tools/cli/tuning/figures.h"
#include "tools/cli/tuning/level_choice.h"
#include "tools/cli/tuning/moments_option.h"
#include "tools/cli/verbs/keyspace.h"

namespace parley::cli {
namespace {

constexpr std::size_t kAdviceRowsMost = 12;

struct AdviseArgs : Need {
  std::optional<std::string> staleness;  // "10ms@99.9%"

  UsageError check(CommandLine&) {
    if (survive < 0 || survive > 64) return "--survive must be between 0 and 64";
    if (staleness) return read_staleness(*staleness);
    if (own_writes) return std::nullopt;
    return "consistency advise wants --staleness, such as 10ms@99.9%, or --own-writes, or both";
  }

  UsageError read_staleness(const std::string& typed) {
    const std::string shape =
        "--staleness wants a time and a share, such as 10ms@99.9%, not '" + typed + "'";
    const auto at = typed.find('@');
    if (at == std::string::npos) return shape;
    const auto span = parse_duration(typed.substr(0, at));
    if (!span) return "--staleness: " + span.error().message;
    if (*span > kMomentMost) return "--staleness: a minute at most";
    if (!typed.ends_with('%')) return shape;
    const std::string text = typed.substr(at + 1, typed.size() - at - 2);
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

// Default levels hold in all centres, and these share the replicas that a keyspace may have.
bool suits_other_dcs(const Choice& choice, const LatencySurvey& survey) {
  std::size_t total = choice.n;
  for (const client::DcFactor& other : survey.other_dcs) {
    if (choice.has_number_above(other.factor)) return false;
    total += other.factor;
  }
  return total <= membership::kMaxReplicas;
}

std::vector<Choice> all_choices(const LatencySurvey& survey, const AdviseArgs& need) {
  std::vector<Choice> out;
  for (std::size_t n = 1; n <= std::min<std::size_t>(survey.machines(), kMaxReplicationFactor);
       ++n) {
    for (const Choice& choice : choices_of(predict(survey, n), need, !survey.dc.empty())) {
      if (suits_other_dcs(choice, survey)) out.push_back(choice);
    }
  }
  return out;
}

Json choice_json(const std::optional<Choice>& choice) {
  if (!choice) return nullptr;
  Json json = {{"n", choice->n},
               {"read", choice->name_of(choice->read)},
               {"write", choice->name_of(choice->write)},
               {"required", {{"read", choice->read}, {"write", choice->write}}},
               {"fresh", choice->fresh},
               {"p99_ms", millis_json(choice->p99_ms)},
               {"survives", choice->survives()}};
  if (choice->second_reads)
    json.update({{"session", true}, {"second_reads", *choice->second_reads}});
  return json;
}

struct Advice {
  std::size_t n = 0;            // of the keyspace
  std::vector<Choice> meeting;  // cheapest first
  std::string dc;               // as in LatencySurvey, like the next
  std::vector<client::DcFactor> other_dcs;
  std::optional<Choice> best() const {
    return meeting.empty() ? std::nullopt : std::optional(meeting.front());
  }
  std::optional<Choice> best_with_n(bool allows_session = true) const {
    for (const Choice& choice : meeting) {
      if (choice.n == n && (allows_session || !choice.second_reads)) return choice;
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
  if (need.own_writes) needed["own_writes"] = true;
  Json json = {{"need", std::move(needed)},
               {"n", advice.n},
               {"best", choice_json(best)},
               {"command", best ? Json(command_for(*best, advice, line)) : Json()},
               {"best_with_n", choice_json(advice.best_with_n())},
               {"meets", std::move(all)}};
  if (need.own_writes) json["best_without_session"] = choice_json(advice.best_with_n(false));
  if (!advice.dc.empty()) json["dc"] = advice.dc;
  if (!advice.other_dcs.empty()) json["command_across_dcs"] = command_across_dcs(line);
  return json;
}

void print_choices(const Advice& advice, const Need& need) {
  Rows rows = {{"N", "READ", "WRITE", need.share > 0 ? "SEE IT IN TIME" : "OTHERS SEE IT", "P99",
                "SURVIVES"}};
  if (need.own_writes) rows.back().emplace_back("2ND READS");
  for (const Choice& one : advice.meeting) {
    if (rows.size() > kAdviceRowsMost) break;
    rows.push_back({std::to_string(one.n),
                    one.name_of(one.read) + (one.second_reads ? " in a session" : ""),
                    one.name_of(one.write), predicted_share_text(one.fresh, one.by_design()),
                    millis_text(one.p99_ms), fmt::format("{} down", one.survives())});
    if (need.own_writes)
      rows.back().push_back(one.second_reads ? share_text(*one.second_reads) : "-");
  }
  print_table(rows);
}

// Completes the command of a choice.
std::string session_remark(const Choice& choice) {
  if (!choice.second_reads) return "";
  return "  # in a session, with " + share_text(*choice.second_reads) + " second reads";
}

void note_session_limits(const Advice& advice, const CommandLine& line) {
  const auto here = advice.best_with_n(), plain = advice.best_with_n(false);
  if (here && here->second_reads && plain)
    print_note("without a session: " + command_for(*plain, advice, line));
  if (!advice.other_dcs.empty())
    print_note("without a session, these levels show a program its writes only in " + advice.dc);
  if (std::ranges::none_of(advice.meeting, [](auto& one) { return one.second_reads.has_value(); }))
    return;
  print_note("a session covers the keys that it has written or read, and no ranges or serial keys");
  print_note("it may miss the writes of others, as may all readers without a session");
  print_note("its reads are refused while a cut or a failure hides all replicas of its write");
}

void print_advice(const Advice& advice, const CommandLine& line, const Need& need) {
  print_choices(advice, need);
  const auto best = advice.best(), here = advice.best_with_n();
  if (here) {
    print_note(fmt::format("with this keyspace's N = {}: {}{}", advice.n,
                           command_for(*here, advice, line), session_remark(*here)));
  } else {
    print_stderr("nothing with this keyspace's N = %zu meets it\n", advice.n);
  }
  if (best && best->n != advice.n) {
    print_note(fmt::format("cheapest of all with N = {}: {}{}", best->n,
                           command_for(*best, advice, line), session_remark(*best)));
  }
  if (need.own_writes) note_session_limits(advice, line);
  if (advice.other_dcs.empty()) return;
  print_note("readers in other centres see a write later: parley consistency measure --read-dc " +
             advice.other_dcs.front().dc + " tells when");
  print_note("for them to see it at once, each write has to wait for all centres: " +
             command_across_dcs(line));
}

std::string shortfall(const std::vector<Choice>& choices, const Need& need) {
  Need rest = need;
  rest.share = 0;
  const std::vector<Choice> others = rank(choices, rest);
  if (others.empty()) {
    return fmt::format("no choice on so many nodes survives {} replicas down{}", need.survive,
                       need.own_writes ? " and always shows a program its own writes" : "");
  }
  const auto nearest = std::ranges::max_element(others, {}, &Choice::fresh);
  return fmt::format("nothing meets it; nearest is {} with N = {}, read {}, write {}",
                     share_text(nearest->fresh), nearest->n, nearest->name_of(nearest->read),
                     nearest->name_of(nearest->write));
}

ExitCode consistency_advise(client::Client& client, const CommandLine& line,
                            const AdviseArgs& need) {
  const auto survey = survey_latencies(client, line);
  if (!survey) return failed(line, survey.error());
  note_gaps(*survey);
  const std::vector<Choice> choices = all_choices(*survey, need);
  const Advice advice{survey->n(), rank(choices, need), survey->dc, survey->other_dcs};
  if (line.output == OutputForm::Json) print_json(advice_json(advice, line, need));
  if (advice.meeting.empty()) {
    print_stderr("parley: %s\n", shortfall(choices, need).c_str());
    return kNegative;
  }
  if (line.output != OutputForm::Json) print_advice(advice, line, need);
  return kOk;
}

}  // namespace

void declare_consistency_advise(Verb& verb) {
  auto& args = verb.define("Recommend the cheapest levels for reads that are fresh enough",
                           consistency_advise);
  verb.option(
      "--staleness", "TEXT", args.staleness,
      "Require that, after this time, this share of reads sees a write, such as 10ms@99.9%");
  verb.flag("--own-writes", args.own_writes,
            "Require that a program reads its own writes, by a session or by its levels");
  verb.option("--survive", "INT", args.survive,
              "Allow for this many replicas of a key being down [0]");
}

}  // namespace parley::cli
