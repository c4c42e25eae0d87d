#include "tools/cli/verbs/change_output.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

#include "api/json/listed_json.h"
#include "membership/layout/names.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

using client::RingPlan;
using client::RingPlanKeyspace;
using client::RingWord;

// The nodes copy at the same time, each what it gains. 0: nothing is copied.
std::int64_t copying_ms(const RingPlan& plan) {
  constexpr std::uint64_t kBytesASecond = 10U << 20U;  // on a disk and a processor that are free
  std::uint64_t most = plan.own.gains_bytes;
  for (const auto& row : plan.others) most = std::max(most, row.gains_bytes);
  return static_cast<std::int64_t>((most * 1000 + kBytesASecond - 1) / kBytesASecond);
}

// No member can tell a lost node from one that is cut off, so every removal says this.
std::string cut_off_warning(const ChangeArgs& args) {
  std::string nodes;
  for (const std::string& node : args.lost) nodes += (nodes.empty() ? "" : ", ") + node;
  return nodes +
         " must be stopped first, and never come back: nodes that are only cut off can go on "
         "serving by themselves. What they acknowledge is then lost, and both sides may give out "
         "the same locks and ids";
}

Json plan_json(const ChangeArgs& args, const char* outcome, const RingPlan& plan) {
  Json out = api::listed_json(
      plan, {.first = {"outcome", "address", "node", "state", "copies", "copies_after"},
             .omitted = {"own", "is_over", "lost_some", "lost_most", "lost_all", "has_layout",
                         "keyspaces"}});
  out["outcome"] = outcome;
  out["copying_ms"] = copying_ms(plan);
  out["keyspaces"] = Json::array();
  for (const auto& one : plan.keyspaces) {
    Json row = {{"keyspace", one.name}, {"copies", one.copies}, {"copies_after", one.copies_after}};
    row["level_warning"] = one.level_warning;
    row["levels_fail"] = one.levels_fail;
    if (args.is_removal())
      row["lost"] = {{"most_copies", one.lost_most}, {"all_copies", one.lost_all}};
    out["keyspaces"].push_back(std::move(row));
  }
  if (args.is_shift() || args.way.tell == RingWord::TellJoin)
    out["own"] = api::listed_json(plan.own);
  if (args.is_removal()) {
    out["lost"] = {{"some_copies", plan.lost_some},
                   {"most_copies", plan.lost_most},
                   {"all_copies", plan.lost_all}};
  }
  if (args.is_removal() && !args.aborts) {
    out["must_be_stopped"] = args.lost;
    out["warning"] = cut_off_warning(args);
  }
  return out;
}

// Keyspaces that fare alike share a row, whose name is what a warning begins with. It is empty if
// there is only "default".
std::vector<RingPlanKeyspace> keyspace_groups(const RingPlan& plan) {
  if (plan.keyspaces.size() < 2)
    return {{"", plan.copies, plan.copies_after, plan.lost_most, plan.lost_all}};
  std::vector<RingPlanKeyspace> groups;
  for (const RingPlanKeyspace& one : plan.keyspaces) {
    const auto alike = std::ranges::find_if(groups, [&one](const RingPlanKeyspace& group) {
      return std::tie(group.copies, group.copies_after, group.lost_most, group.lost_all) ==
             std::tie(one.copies, one.copies_after, one.lost_most, one.lost_all);
    });
    if (alike == groups.end())
      groups.push_back(one);
    else
      alike->name += "', '" + one.name;
  }
  for (RingPlanKeyspace& group : groups) group.name = "in '" + group.name + "': ";
  return groups;
}

// `place` is empty without centres, here and below. With them, the figures of a group leave out the
// other centres.
void warn_of_copies(const RingPlanKeyspace& group, const std::string& place) {
  if (group.copies_after == 0 || group.copies_after >= group.copies) return;
  std::string text =
      fmt::format("too few nodes remain: each key will have {} instead of {} copies{}",
                  group.copies_after, group.copies, place);
  if (group.copies_after == 2)
    text +=
        place.empty() ? ", and at quorum no node may be down" : ", and a majority there needs both";
  if (group.copies_after == 1 && place.empty()) text += ", which is lost with its disk";
  print_note(group.name + text);
}

void print_copies(const RingPlan& plan, const CopiesByDc& copies) {
  std::map<std::string, std::vector<std::string>> names;  // by their copies
  for (const RingPlanKeyspace& one : plan.keyspaces) {
    if (const auto found = copies.find(one.name); found != copies.end()) {
      std::uint32_t total = 0;
      for (const client::DcFactor& there : found->second) total += there.factor;
      names[factors_text(found->second) + (total == 1 ? " (which is lost with its disk)" : "")]
          .push_back("'" + one.name + "'");
    } else if (copies.empty() && plan.dc.empty()) {
      names[std::to_string(one.copies_after)].push_back("'" + one.name + "'");
    }
  }
  for (const auto& [text, list] : names)
    print_note("copies of each key afterwards: " + text +
               (names.size() > 1 ? " in " + comma_list(list) : ""));
}

// With several copies of a key in one rack.
void warn_of_racks(const RingPlan& plan, const RingPlanKeyspace& group) {
  const std::uint32_t copies = group.copies_after;
  if (plan.racks_after == 0 || plan.racks_after >= std::min(plan.racks, copies)) return;
  const std::uint32_t together = (copies + plan.racks_after - 1) / plan.racks_after;
  const bool counts = copies - together < copies / 2 + 1;
  print_note(fmt::format(
      "{}too few racks remain: of some keys one rack will have {} of the {} copies{}", group.name,
      together, copies, counts ? ", and without that rack there is no quorum for them" : ""));
}

void print_level_warnings(const RingPlan& plan) {
  std::map<std::string, std::string> names;  // by warning
  for (const RingPlanKeyspace& one : plan.keyspaces) {
    if (one.level_warning.empty()) continue;
    std::string& list = names[one.level_warning];
    list += (list.empty() ? "'" : ", '") + one.name + "'";
  }
  for (const auto& [warning, list] : names) print_note(fmt::format("in {}: {}", list, warning));
}

// Empty if all keys keep the number of their copies.
std::string refused_levels(const RingPlan& plan, bool has_dcs) {
  const auto groups = keyspace_groups(plan);
  const auto fewer =
      std::ranges::find_if(groups, [](const auto& one) { return one.copies_after < one.copies; });
  if (fewer == groups.end()) return "";
  if (has_dcs && plan.dc.empty())
    return "levels that are a number above the copies in a centre will be refused there";
  if (has_dcs && fewer->copies_after == 0) {
    return fmt::format(
        "no copy remains in {0}, so each_quorum and all fail until that centre is removed, and so "
        "do quorum and serial where they need {0} as a home",
        plan.dc);
  }
  return fmt::format("levels that are a number above {} will be refused{}", fewer->copies_after,
                     has_dcs ? " in " + plan.dc : "");
}

// Returns the addresses of the other nodes that do not serve.
std::string absent_of(const RingPlan& plan) {
  std::string out;
  for (const auto& row : plan.others) {
    if (!row.serves) out += (out.empty() ? "" : ", ") + row.address;
  }
  return out;
}

std::string served_levels(const RingPlan& plan, const std::string& refused) {
  if (!refused.empty()) return refused;
  if (!absent_of(plan).empty())
    return "levels above quorum may be refused until all nodes are back";
  return "all levels are served as ever";
}

void warn_of_lost_copies(const RingPlanKeyspace& group, const std::string& place) {
  const auto keys = [](double share) { return fmt::format("{:.1f}% of the keys", share * 100); };
  if (group.lost_all > 0)
    print_note(group.name + "lost are " + keys(group.lost_all) + ": no copy of them is left");
  if (group.lost_most > group.lost_all && !place.empty()) {
    print_note(group.name + "of " + keys(group.lost_most - group.lost_all) +
               (group.copies_after == 0 ? " all" : " most or all") + " copies" + place +
               " are lost, so the others may lack writes that were acknowledged there");
  } else if (group.lost_most > group.lost_all) {
    print_note(group.name + "of " + keys(group.lost_most - group.lost_all) +
               (group.copies < 5 ? " at most one copy" : " only a minority of the copies") +
               " is left, which may lack writes that were acknowledged at quorum");
  }
  if (group.copies == 2 && group.copies_after > 0)
    print_note(group.name + "keys that have lost one of two copies have no quorum" + place +
               " meanwhile");
}

void warn_of_loss(const ChangeArgs& args, const RingPlan& plan, const std::string& place) {
  if (plan.lost_some == 0) {
    return print_note("no key loses a copy that counts; hints that were kept there are lost");
  }
  for (const RingPlanKeyspace& group : keyspace_groups(plan)) warn_of_lost_copies(group, place);
  print_note(
      "until the removal is over, requests at level all are refused for their keys, and at quorum "
      "none of the other replicas may be down");
  const bool several = args.lost.size() > 1;
  print_note(
      (several ? "lost with their disks is what only these nodes"
               : "lost with its disk is what only " + plan.address) +
      " had acknowledged: writes at one that had reached no other replica yet, and hints that were "
      "kept there");
}

void print_rows(const ChangeArgs& args, const RingPlan& plan) {
  Rows rows = {{"ADDRESS", "OWNS", "AFTER", "TO COPY", "TO ERASE"}};
  if (args.is_of_racks()) rows.back().emplace_back("RACK");
  const auto add = [&rows, &args](const client::RingPlanRow& row, const std::string& address) {
    rows.push_back({address, fmt::format("{:.1f}%", row.owns * 100),
                    fmt::format("{:.1f}%", row.owns_after * 100), bytes_text(row.gains_bytes),
                    bytes_text(row.loses_bytes)});
    if (args.is_of_racks()) rows.back().push_back(row.rack);
  };
  if (args.is_shift()) add(plan.own, plan.own.address);
  if (args.way.tell == RingWord::TellJoin) add(plan.own, "new node");
  for (const auto& row : plan.others) add(row, row.address);
  if (rows.size() > 1) print_table(rows);
}

}  // namespace

std::string to_type(const ChangeArgs& args, const char* flag, const RingPlan& plan) {
  const bool aborts = std::string_view(flag) == "--abort", begins = plan.state.empty();
  if (aborts && (args.is_shift() || args.is_of_racks())) return "parley topology abort";
  std::string out = std::string("parley ") + args.way.verb + " " + flag;
  for (const std::string& node : args.lost) out += " " + node;
  for (const std::string& rack : args.racks) out += " " + rack;
  // A name is kept, since its address may be another member's by the time that this is typed.
  // An address that other nodes share would mean their whole machine.
  const bool shares_address = std::ranges::any_of(plan.others, [&plan](const auto& row) {
    return row.address == plan.address && row.node != plan.node;
  });
  if (args.lost.empty() && !args.is_of_racks())
    out += " " + (shares_address || membership::is_node_name(args.node) ? args.node : plan.address);
  if (args.vnodes > 0) out += " " + std::to_string(args.vnodes);
  if (!args.rack.empty()) out += " " + args.rack;
  return begins && !plan.ring.empty() ? out + " --ring " + plan.ring : out;
}

void print_outcome(const CommandLine& line, const ChangeArgs& args, const char* outcome,
                   const RingPlan& plan, const std::string& text) {
  print_answer_line(line, plan_json(args, outcome, plan), text);
}

void tell_time(const RingPlan& plan) {
  const std::int64_t millis = copying_ms(plan);
  if (millis == 0) return;
  const std::string span = span_text(millis);
  print_note("copying takes " + std::string(span[0] == 'a' ? "" : "about ") + span +
             ", and longer where nodes are busy");
}

void tell_effects(const ChangeArgs& args, const RingPlan& plan, const CopiesByDc& copies) {
  const bool spans_dcs = plan.dc.empty() && !copies.empty();
  const std::string place = spans_dcs ? " in one centre" : plan.dc.empty() ? "" : " in " + plan.dc;
  const std::string refused = refused_levels(plan, !place.empty());
  if (!plan.others.empty()) print_copies(plan, copies);
  for (const RingPlanKeyspace& group : keyspace_groups(plan)) {
    if (!spans_dcs) warn_of_copies(group, place);
    warn_of_racks(plan, group);
  }
  print_level_warnings(plan);
  if (args.is_removal() && !plan.others.empty()) {
    if (!refused.empty()) print_note(refused);
    warn_of_loss(args, plan, place);
  } else if (!plan.others.empty()) {
    print_note(served_levels(plan, refused));
  }
  if (args.is_removal()) print_note(cut_off_warning(args));
}

void print_plan(const CommandLine& line, const ChangeArgs& args, const RingPlan& plan,
                const PlanContext& context) {
  const std::vector<std::string>& warnings = context.room_warnings;
  if (line.output == OutputForm::Json) {
    Json json = plan_json(args, "planned", plan);
    json["room_warnings"] = warnings;
    for (Json& row : json["keyspaces"]) {
      const auto found = context.copies.find(row.value("keyspace", ""));
      if (found != context.copies.end()) row["later_copies"] = api::field_json(found->second);
    }
    return print_json(json);
  }
  // Without the racks of all members, the shares would mislead.
  if (args.is_of_racks() && !plan.obstacle.empty())
    return print_note("it cannot begin: " + plan.obstacle);
  print_rows(args, plan);
  if (!plan.dc.empty()) print_note("shares are those within the data centre " + plan.dc);
  if (plan.is_over) return print_note(plan.address + args.way.over);
  std::ranges::for_each(warnings, print_note);
  if (plan.state.empty() && warnings.empty()) tell_time(plan);
  tell_effects(args, plan, context.copies);
  if (!plan.state.empty()) print_note(plan.address + args.way.begun + ": " + plan.state);
  const std::string absent = absent_of(plan);
  if (plan.others.empty()) {
    return print_note(plan.address + (args.is_shift() ? " has all keys" : " cannot leave") +
                      ": it is the only node");
  }
  if (!absent.empty() && (plan.obstacle.empty() || !plan.state.empty())) {
    print_note("it goes on without " + absent +
               ", as long as all keys that move keep a majority of their replicas");
  }
  if (!plan.moving.empty()) {
    print_note("it has to wait for " + plan.moving +
               ", which joins, leaves or moves at the moment" +
               (args.is_removal()
                    ? ": take that back first (parley topology abort), or if it is lost too, "
                      "name both"
                    : ""));
  }
  if (args.way.tell == RingWord::TellJoin) {
    if (!plan.obstacle.empty()) print_note("it has to wait: " + plan.obstacle);
    return print_note("to begin: start parleyd there with a --seed" +
                      (plan.dc.empty() ? "" : " and --dc " + plan.dc));
  }
  if (!plan.state.empty()) return print_note("to end that: " + to_type(args, "--abort", plan));
  // The way past a missing majority is `recover` itself.
  if (!plan.obstacle.empty() && args.way.begin != RingWord::Recover) {
    return print_note("it cannot begin: " + plan.obstacle);
  }
  print_note(std::string("nothing has begun; ") +
             (warnings.empty() ? "" : "once there is space, ") +
             "to begin: " + to_type(args, "--yes", plan));
}

}  // namespace parley::cli
