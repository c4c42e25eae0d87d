// The verbs that change the ring: each tells what it would mean, begins it with --yes, and waits.
#include <fmt/format.h>

#include <algorithm>

#include "tools/cli/print/output.h"
#include "tools/cli/print/room_text.h"
#include "tools/cli/verbs/change_wait.h"
#include "tools/cli/verbs/verbs.h"

namespace parley::cli {
namespace {

using client::RingEventKind;
using client::RingPlan;
using client::RingPlanKeyspace;
using client::RingWord;

constexpr std::string_view kPlan = "topology plan ";

// In what the verbs differ.
struct Way {
  const char* verb;
  RingWord tell, begin, stay;
  const char *begun, *over, *goes_on, *stays;  // after the address
};

constexpr Way kWays[] = {
    {"decommission", RingWord::Tell, RingWord::Leave, RingWord::Stay, " leaves the cluster",
     " has left the cluster; its data directory can be deleted", " goes on leaving",
     " stays: somebody has ended its leave"},
    {"remove", RingWord::TellRemoval, RingWord::Remove, RingWord::Keep,
     " is being removed from the cluster", " is removed from the cluster",
     " is still being removed", " stays: it is back, or somebody has ended its removal"},
    {"recover", RingWord::TellRemoval, RingWord::Recover, RingWord::Keep,
     " is being removed from the cluster", " is removed from the cluster",
     " is still being removed", " stays: it is back, or somebody has ended its removal"},
    {"weight", RingWord::TellShift, RingWord::Shift, RingWord::Stay,
     " is getting another share of the keys", " has its new share of the keys", " goes on with it",
     " keeps its share: somebody has ended the change"},
    {"rack", RingWord::TellShift, RingWord::Shift, RingWord::Stay, " is changing its rack",
     " is in its new rack", " goes on with it", " keeps its rack: somebody has ended the change"},
    {"join", RingWord::TellJoin, RingWord::TellJoin, RingWord::TellJoin, "", "", "", ""},
};

const Way& way_of(std::string_view verb) {
  return *std::find_if(std::begin(kWays), std::end(kWays),
                       [verb](const Way& way) { return way.verb == verb; });
}
const Way& way_of(const CommandLine& line) {
  return way_of(std::string_view(line.verb).substr(line.verb.rfind(' ') + 1));
}

bool is_shift(const Way& way) { return way.tell == RingWord::TellShift; }
bool is_removal(const Way& way) { return way.tell == RingWord::TellRemoval; }

client::RingOrder order_of(const CommandLine& line, RingWord word) {
  const ChangeWords& words = line.change;
  client::RingOrder order{word, words.lost, words.rack, words.vnodes, words.ring};
  if (!words.node.empty()) order.nodes = {words.node};
  return order;
}

std::string to_type(const CommandLine& line, const Way& way, const char* flag,
                    const RingPlan& plan) {
  const ChangeWords& words = line.change;
  const bool aborts = std::string_view(flag) == "--abort", begins = plan.state.empty();
  if (aborts && is_shift(way)) return "parley topology abort";
  std::string out = std::string("parley ") + way.verb + " " + flag;
  for (const std::string& node : words.lost) out += " " + node;
  if (words.lost.empty()) out += " " + plan.address;
  if (words.vnodes > 0) out += " " + std::to_string(words.vnodes);
  if (!words.rack.empty()) out += " " + words.rack;
  return begins && !plan.ring.empty() ? out + " --ring " + plan.ring : out;
}

Json row_json(const client::RingPlanRow& row) {
  return {{"address", row.address},        {"node", row.node},
          {"serves", row.serves},          {"owns", row.owns},
          {"owns_after", row.owns_after},  {"gains_bytes", row.gains_bytes},
          {"loses_bytes", row.loses_bytes}};
}

// The nodes copy at the same time, each what it gains. 0: nothing is copied.
std::int64_t copying_ms(const RingPlan& plan) {
  constexpr std::uint64_t kBytesASecond = 10U << 20U;  // on a disk and a processor that are free
  std::uint64_t most = plan.own.gains_bytes;
  for (const auto& row : plan.others) most = std::max(most, row.gains_bytes);
  return static_cast<std::int64_t>((most * 1000 + kBytesASecond - 1) / kBytesASecond);
}

Json plan_json(const Way& way, const char* outcome, const RingPlan& plan) {
  Json others = Json::array();
  for (const auto& row : plan.others) others.push_back(row_json(row));
  Json out = {
      {"outcome", outcome},          {"address", plan.address}, {"node", plan.node},
      {"state", plan.state},         {"copies", plan.copies},   {"copies_after", plan.copies_after},
      {"others", std::move(others)}, {"moving", plan.moving},   {"ring", plan.ring},
      {"obstacle", plan.obstacle},   {"racks", plan.racks},     {"racks_after", plan.racks_after}};
  out["copying_ms"] = copying_ms(plan);
  out["keyspaces"] = Json::array();
  for (const auto& one : plan.keyspaces) {
    Json row = {{"keyspace", one.name}, {"copies", one.copies}, {"copies_after", one.copies_after}};
    if (is_removal(way))
      row["lost"] = {{"most_copies", one.lost_most}, {"all_copies", one.lost_all}};
    out["keyspaces"].push_back(std::move(row));
  }
  if (is_shift(way) || way.tell == RingWord::TellJoin) out["own"] = row_json(plan.own);
  if (is_removal(way)) {
    out["lost"] = {{"some_copies", plan.lost_some},
                   {"most_copies", plan.lost_most},
                   {"all_copies", plan.lost_all}};
  }
  return out;
}

void print_outcome(const CommandLine& line, const Way& way, const char* outcome,
                   const RingPlan& plan, const std::string& text) {
  if (line.output == OutputForm::Json)
    print_json(plan_json(way, outcome, plan));
  else
    print_line(text);
}

std::string absent_of(const RingPlan& plan) {
  std::string out;
  for (const auto& row : plan.others) {
    if (!row.serves) out += (out.empty() ? "" : ", ") + row.address;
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
    const auto alike = std::ranges::find_if(groups, [&one](RingPlanKeyspace group) {
      group.name = one.name;
      return group == one;
    });
    if (alike == groups.end())
      groups.push_back(one);
    else
      alike->name += "', '" + one.name;
  }
  for (RingPlanKeyspace& group : groups) group.name = "in '" + group.name + "': ";
  return groups;
}

// What gets weaker.
void warn_of_copies(const RingPlanKeyspace& group) {
  if (group.copies_after == 0 || group.copies_after >= group.copies) return;
  std::string text = fmt::format("too few nodes remain: each key will have {} instead of {} copies",
                                 group.copies_after, group.copies);
  if (group.copies_after == 2) text += ", and at quorum no node may be down";
  if (group.copies_after == 1) text += ", which is lost with its disk";
  print_note(group.name + text);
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

void warn_of_lost_copies(const RingPlanKeyspace& group) {
  const auto keys = [](double share) { return fmt::format("{:.1f}% of the keys", share * 100); };
  if (group.lost_all > 0)
    print_note(group.name + "lost are " + keys(group.lost_all) + ": no copy of them is left");
  if (group.lost_most > group.lost_all) {
    print_note(group.name + "of " + keys(group.lost_most - group.lost_all) +
               (group.copies < 5 ? " at most one copy" : " only a minority of the copies") +
               " is left, which may lack writes that were acknowledged at quorum");
  }
  if (group.copies == 2)
    print_note(group.name + "keys that have lost one of two copies have no quorum meanwhile");
}

void tell_time(const RingPlan& plan) {
  const std::int64_t millis = copying_ms(plan);
  if (millis == 0) return;
  const std::string span = span_text(millis);
  print_note("copying takes " + std::string(span[0] == 'a' ? "" : "about ") + span +
             ", and longer where nodes are busy");
}

void warn_of_loss(const CommandLine& line, const RingPlan& plan) {
  if (plan.lost_some == 0) {
    return print_note("no key loses a copy that counts; hints that were kept there are lost");
  }
  std::ranges::for_each(keyspace_groups(plan), warn_of_lost_copies);
  print_note(
      "until the removal is over, requests at level all are refused for their keys, and at quorum "
      "none of the other replicas may be down");
  const bool several = line.change.lost.size() > 1;
  print_note(
      (several ? "lost with their disks is what only these nodes"
               : "lost with its disk is what only " + plan.address) +
      " had acknowledged: writes at one that had reached no other replica yet, and hints that were "
      "kept there");
}

void print_rows(const Way& way, const RingPlan& plan) {
  Rows rows = {{"ADDRESS", "OWNS", "AFTER", "TO COPY", "TO ERASE"}};
  const auto add = [&rows](const client::RingPlanRow& row, const std::string& address) {
    rows.push_back({address, fmt::format("{:.1f}%", row.owns * 100),
                    fmt::format("{:.1f}%", row.owns_after * 100), bytes_text(row.gains_bytes),
                    bytes_text(row.loses_bytes)});
  };
  if (is_shift(way)) add(plan.own, plan.own.address);
  if (way.tell == RingWord::TellJoin) add(plan.own, "new node");
  for (const auto& row : plan.others) add(row, row.address);
  if (rows.size() > 1) print_table(rows);
}

void tell_effects(const CommandLine& line, const Way& way, const RingPlan& plan) {
  for (const RingPlanKeyspace& group : keyspace_groups(plan)) {
    warn_of_copies(group);
    warn_of_racks(plan, group);
  }
  if (is_removal(way) && !plan.others.empty()) {
    warn_of_loss(line, plan);
  } else if (!plan.others.empty() && plan.has_layout) {
    print_note("all levels are served as ever");
  } else if (!plan.others.empty()) {
    print_note(
        "all levels are served as ever, but for a moment near the end a key whose replicas change "
        "is refused at level all, and needs all its other replicas for quorum");
  }
}

// The plan stands without them, so it is no error if nobody tells.
std::vector<std::string> warnings_of(client::Client& client, const RingPlan& plan) {
  const auto status = client.status();
  return status ? room_warnings(*status, plan) : std::vector<std::string>();
}

void print_plan(const CommandLine& line, const Way& way, const RingPlan& plan,
                const std::vector<std::string>& warnings) {
  if (line.output == OutputForm::Json) {
    Json json = plan_json(way, "planned", plan);
    json["room_warnings"] = warnings;
    return print_json(json);
  }
  print_rows(way, plan);
  if (plan.is_over) return print_note(plan.address + way.over);
  std::ranges::for_each(warnings, print_note);
  if (plan.state.empty() && warnings.empty()) tell_time(plan);
  tell_effects(line, way, plan);
  if (!plan.state.empty()) print_note(plan.address + way.begun + ": " + plan.state);
  const std::string absent = absent_of(plan);
  if (plan.others.empty()) {
    return print_note(plan.address + (is_shift(way) ? " has all keys" : " cannot leave") +
                      ": it is the only node");
  }
  if (!absent.empty() && plan.has_layout) {
    print_note("it goes on without " + absent +
               ", as long as all keys that move keep a majority of their replicas");
  } else if (!absent.empty()) {
    print_note("it has to wait for " + absent + ", as all others have to " +
               (is_removal(way) ? "be up and fetch each other's data" : "serve"));
  }
  if (!plan.moving.empty()) {
    print_note(
        "it has to wait for " + plan.moving + ", which joins, leaves or shifts at the moment" +
        (is_removal(way) ? ": take that back first (parley topology abort), or if it is lost too, "
                           "name both"
                         : ""));
  }
  if (way.tell == RingWord::TellJoin) {
    if (plan.has_layout && !plan.obstacle.empty()) print_note("it has to wait: " + plan.obstacle);
    return print_note("to begin: start parleyd there with a --seed");
  }
  if (!plan.state.empty()) return print_note("to end that: " + to_type(line, way, "--abort", plan));
  // The way past a missing majority is `recover` itself.
  if (!plan.obstacle.empty() && way.begin != RingWord::Recover) {
    return print_note("it cannot begin: " + plan.obstacle);
  }
  print_note("nothing has begun; to begin: " + to_type(line, way, "--yes", plan));
}

Result<std::string> progress_of(const Result<RingPlan>& plan) {
  if (!plan) return plan.error();
  if (plan->has_layout) return plan->state;
  const std::string absent = absent_of(*plan);
  return absent.empty() ? plan->state : "it waits until all other nodes serve: " + absent;
}

// Until this node is no member any more, or has what was asked for.
ExitCode wait_until_over(client::Client& client, const CommandLine& line, const Way& way,
                         const RingPlan& begun) {
  const std::string& address = begun.address;
  ChangeWait wait(line, address, address + way.goes_on);
  client::RingOrder question = order_of(line, way.tell);
  question.nodes = {begun.node};
  while (!ChangeWait::is_interrupted()) {
    const auto plan = client.change_ring(question);
    const bool is_no_member = !plan && plan.error().code == ErrorCode::NotFound;
    if (is_no_member && is_shift(way)) {
      return fail_change(line, {ErrorCode::NotFound, address + " is no member any more"});
    }
    const bool is_gone = is_no_member;
    if (is_gone || (plan && plan->is_over)) {
      RingPlan over = plan ? *plan : begun;
      over.state = is_gone ? "it has left" : "";
      print_outcome(line, way, is_gone ? "left" : "shifted", over, address + way.over);
      return kOk;
    }
    const bool is_back = !plan && plan.error().code == ErrorCode::Refused;
    if (is_back || (plan && plan->state.empty())) {
      return fail_change(line, {ErrorCode::Refused, address + way.stays});
    }
    if (const auto ended = wait.pause(progress_of(plan))) return *ended;
  }
  print_note("parley: interrupted; " + address + way.goes_on +
             ". To watch it: " + to_type(line, way, "--yes", begun) +
             "; to end that: " + to_type(line, way, "--abort", begun));
  return kInterrupted;
}

ExitCode stay(client::Client& client, const CommandLine& line, const Way& way) {
  auto plan = client.change_ring(order_of(line, way.stay));
  if (!plan && plan.error().code == ErrorCode::NotFound) {
    return fail(line,
                {ErrorCode::NotFound, plan.error().message + ": perhaps it has left already"});
  }
  if (!plan) return fail_change(line, plan.error());
  print_outcome(line, way, "stays", *plan, plan->address + " stays in the cluster");
  return kOk;
}

// Each of the nodes, by its id: an address may pass to another one.
Result<std::vector<RingPlan>> tell_each(client::Client& client, const CommandLine& line,
                                        const Way& way) {
  std::vector<RingPlan> out;
  client::RingOrder question = order_of(line, way.tell);
  for (const std::string& node : line.change.lost) {
    question.nodes = {node};
    auto plan = client.change_ring(question);
    if (!plan) return plan.error();
    out.push_back(std::move(*plan));
  }
  return out;
}

// Without the nodes that are gone already, which is said; nullopt: none is. A command may be given
// again to wait for what it began.
std::optional<CommandLine> without_gone(client::Client& client, const CommandLine& line,
                                        const Way& way) {
  const auto history = client.ring_history();
  if (!history || is_shift(way) || line.verb.starts_with(kPlan)) return std::nullopt;
  CommandLine rest = line;
  std::vector<std::string>& lost = rest.change.lost;
  const auto is_gone = [&](const std::string& text) {
    const auto plan = client.change_ring({way.tell, {text}, {}});
    if (plan || plan.error().code != ErrorCode::NotFound) return false;
    const auto endpoint = parse_endpoint(text);
    const auto gone =
        std::find_if(history->rows.rbegin(), history->rows.rend(), [&](const auto& e) {
          const bool is_it = e.node == text || e.address == (endpoint ? endpoint->address : text);
          return is_it && (e.what == RingEventKind::Left || e.what == RingEventKind::Removed);
        });
    if (gone == history->rows.rend()) return false;
    RingPlan over;
    over.address = gone->address;
    over.node = gone->node;
    over.state = "it has left";
    const bool was_removed = gone->what == RingEventKind::Removed;
    print_outcome(line, way, "left", over,
                  over.address + way_of(was_removed ? "remove" : "decommission").over);
    return true;
  };
  if (lost.empty()) {
    if (!is_gone(rest.change.node)) return std::nullopt;
    rest.change.node.clear();
  } else if (std::erase_if(lost, is_gone) == 0) {
    return std::nullopt;
  }
  return rest;
}

ExitCode change_members(client::Client& client, const CommandLine& line, const Way& way);

// No such member: perhaps no more.
ExitCode not_found(client::Client& client, const CommandLine& line, const Way& way,
                   const Error& error) {
  const auto rest = without_gone(client, line, way);
  if (!rest) return fail_change(line, error);
  const bool all_gone = rest->change.lost.empty() && rest->change.node.empty();
  return all_gone ? kOk : change_members(client, *rest, way);
}

ExitCode change_members(client::Client& client, const CommandLine& line, const Way& way) {
  if (!line.yes || line.verb.starts_with(kPlan)) {
    const auto plan = client.change_ring(order_of(line, way.tell));
    if (!plan && plan.error().code == ErrorCode::NotFound) {
      return not_found(client, line, way, plan.error());
    }
    if (!plan && plan.error().code == ErrorCode::Refused) return fail_change(line, plan.error());
    if (!plan) return fail_read(line, plan.error(), plan.error().code != ErrorCode::Unreachable);
    print_plan(line, way, *plan, warnings_of(client, *plan));
    return kOk;
  }
  // Before it begins: the one that answers may be the one that leaves.
  const auto everybody = client_of_all(client, line);
  auto nodes = tell_each(client, line, way);
  if (!nodes && nodes.error().code == ErrorCode::NotFound) {
    return not_found(client, line, way, nodes.error());
  }
  if (!nodes) return fail_change(line, nodes.error());
  const auto begun = client.change_ring(order_of(line, way.begin));
  if (!begun && begun.error().code == ErrorCode::NotFound) {
    return not_found(client, line, way, begun.error());
  }
  if (!begun) return fail_change(line, begun.error());
  const auto warnings = warnings_of(everybody == nullptr ? client : *everybody, *begun);
  std::ranges::for_each(warnings, print_note);
  if (warnings.empty()) tell_time(*begun);
  tell_effects(line, way, *begun);
  if (line.change.no_wait || everybody == nullptr) {
    const char* outcome = is_shift(way) ? "shifts" : "leaves";
    print_outcome(line, way, outcome, *begun, begun->address + way.begun);
    return kOk;
  }
  if (nodes->empty()) nodes->push_back(*begun);
  for (const RingPlan& node : *nodes) {
    const ExitCode ended = wait_until_over(*everybody, line, way, node);
    if (ended != kOk) return ended;
  }
  return kOk;
}

}  // namespace

ExitCode change_ring(client::Client& client, const CommandLine& line) {
  const Way& way = way_of(line);
  return line.change.aborts ? stay(client, line, way) : change_members(client, line, way);
}

}  // namespace parley::cli
