// The verbs that change the ring: each tells what it would mean, begins it with --yes, and waits.
// Below `topology plan` the same verbs only tell.
#include <algorithm>

#include "api/schema/machine_rows.h"
#include "base/text.h"
#include "membership/layout/names.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/room_text.h"
#include "tools/cli/verbs/change_output.h"
#include "tools/cli/verbs/change_wait.h"
#include "tools/cli/verbs/named_nodes.h"

namespace parley::cli {
namespace {

using client::RingEventKind;
using client::RingPlan;
using client::RingWord;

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
    {"enable-racks", RingWord::TellRacks, RingWord::EnableRacks, RingWord::AbortRacks,
     "racks are being turned on", "racks are on", "racks are still being turned on",
     "racks stay off: somebody has ended the change"},
    {"join", RingWord::TellJoin, RingWord::TellJoin, RingWord::TellJoin, "", "", "", ""},
};

const Way& way_of(std::string_view verb) {
  return *std::find_if(std::begin(kWays), std::end(kWays),
                       [verb](const Way& way) { return way.verb == verb; });
}

client::RingOrder order_of(const ChangeArgs& args, RingWord word) {
  client::RingOrder order{word, args.lost, args.rack, args.vnodes, args.ring};
  if (!args.node.empty()) order.nodes = {args.node};
  for (const std::string& pair : args.racks) {
    order.nodes.push_back(pair.substr(0, pair.find('=')));
    order.racks.push_back(pair.substr(pair.find('=') + 1));
  }
  return order;
}

// Who checks the disks before the change begins. Empty: nobody does.
std::string room_checker(const ChangeArgs& args, const RingPlan& plan) {
  if (!plan.state.empty() || args.way.begin == RingWord::Recover) return "";
  return args.is_removal() || args.is_of_racks() ? "the node that you ask" : plan.address;
}

// The plan stands without it, so it is no error if nobody tells. It also prints a note where a
// node and a machine could be confused.
PlanContext context_of(client::Client& client, const ChangeArgs& args, const RingPlan& plan) {
  const auto status = client.status();
  if (!status) return {};
  for (const client::MachineRow& machine : machines_of(*status)) {
    if (machine.nodes.size() < 2 || machine.total.node != plan.node) continue;
    print_note("this applies to each of the " + std::to_string(machine.nodes.size()) +
               " nodes of " + plan.address);
  }
  if (args.way.tell == RingWord::TellJoin && args.vnodes == 0 && shares_machines(*status)) {
    print_note("this plans one node: for a machine of several, give --vnodes the sum of theirs");
  }
  PlanContext context{room_warnings(*status, plan, room_checker(args, plan)), {}};
  if (status->dcs.empty()) return context;
  if (const auto list = client.keyspaces())
    context.copies = copies_after(plan, *status, list->keyspaces);
  return context;
}

// The number of the node that is to leave within its machine. Empty: it is not known.
std::string number_of_leaver(client::Client& client, const ChangeArgs& args) {
  if (args.way.begin != RingWord::Leave) return "";
  const auto status = client.status();
  if (!status) return "";
  const NamedNodes nodes = nodes_of(*status);
  const auto found = find_nodes(nodes, args.node);
  return found && found->size() == 1 ? std::to_string(nodes[found->front()].seat) : "";
}

// An address with a port is that of a further node, whose data directory is still in use.
std::string ending_text(const Way& way, const std::string& address, const std::string& number) {
  if (way.begin != RingWord::Leave || !parse_endpoint(address)) return address + way.over;
  return address + " has left the cluster; its folder " +
         (number.empty() ? "in nodes/, whose name now ends in .left,"
                         : "nodes/" + number + ".left") +
         " can be deleted. The next start adds it again unless you lower --nodes";
}

// Reports call a first node "db1.1", but it changes only with its machine.
std::string first_node_advice(client::Client& client, const ChangeArgs& args) {
  for (const std::string& word : order_of(args, args.way.tell).nodes) {
    if (!word.ends_with(".1") || !membership::is_node_name(word)) continue;
    const auto status = client.status();
    if (!status || !shares_machines(*status) || !find_nodes(nodes_of(*status), word)) continue;
    return word + " is a first node, which changes only together with its whole machine: name " +
           word.substr(0, word.size() - 2) + " to change all its nodes";
  }
  return "";
}

Result<std::string> progress_of(client::Client& client, const Result<RingPlan>& plan) {
  if (!plan) return plan.error();
  // Only the report of all members knows of the links between others.
  const auto change = client.ring_change();
  return change && !change->waits_for.empty() ? change->state : plan->state;
}

// Until this node is no member any more, or has what was asked for.
ExitCode wait_until_over(client::Client& client, const CommandLine& line, const ChangeArgs& args,
                         const RingPlan& begun, const std::string& number) {
  const std::string& address = begun.address;
  ChangeWait wait(line, address, address + args.way.goes_on);
  client::RingOrder question = order_of(args, args.way.tell);
  question.nodes = {begun.node};
  while (!ChangeWait::is_interrupted()) {
    const auto plan = client.change_ring(question);
    const bool is_no_member = !plan && plan.error().code == ErrorCode::NotFound;
    if (is_no_member && args.is_shift()) {
      return fail_change(line, {ErrorCode::NotFound, address + " is no member any more"});
    }
    const bool is_gone = is_no_member;
    if (is_gone || (plan && plan->is_over)) {
      RingPlan over = plan ? *plan : begun;
      over.state = is_gone ? "it has left" : "";
      print_outcome(line, args, is_gone ? "left" : "shifted", over,
                    ending_text(args.way, address, number));
      return kOk;
    }
    const bool is_back = !plan && plan.error().code == ErrorCode::Refused;
    if (is_back || (plan && plan->state.empty())) {
      return fail_change(line, {ErrorCode::Refused, address + args.way.stays});
    }
    if (const auto ended = wait.pause(progress_of(client, plan))) return *ended;
  }
  print_note("parley: interrupted; " + address + args.way.goes_on + ". To watch it: " +
             to_type(args, "--yes", begun) + "; to end that: " + to_type(args, "--abort", begun));
  return kInterrupted;
}

ExitCode wait_for_racks(client::Client& client, const CommandLine& line, const ChangeArgs& args) {
  constexpr int kMaxIdleAnswers = 10;  // the node that answers may not have heard of it yet
  ChangeWait wait(line, "racks", args.way.goes_on);
  for (int idle = 0; !ChangeWait::is_interrupted();) {
    const auto plan = client.change_ring({RingWord::TellRacks, {}, {}});
    if (plan && plan->is_over) {
      print_outcome(line, args, "enabled", *plan, args.way.over);
      return kOk;
    }
    idle = plan && plan->state.empty() ? idle + 1 : 0;
    if (idle > kMaxIdleAnswers) return fail_change(line, {ErrorCode::Refused, args.way.stays});
    if (const auto ended = wait.pause(progress_of(client, plan))) return *ended;
  }
  print_note(std::string("parley: interrupted; ") + args.way.goes_on +
             ". To watch it: parley topology status; to end that: parley topology abort");
  return kInterrupted;
}

ExitCode stay(client::Client& client, const CommandLine& line, const ChangeArgs& args) {
  auto plan = client.change_ring(order_of(args, args.way.stay));
  if (!plan && plan.error().code == ErrorCode::NotFound) {
    if (const std::string advice = first_node_advice(client, args); !advice.empty())
      return fail(line, invalid(advice));
    return fail(line,
                {ErrorCode::NotFound, plan.error().message + ": perhaps it has left already"});
  }
  if (!plan) return fail_change(line, plan.error());
  print_outcome(line, args, "stays", *plan, plan->address + " stays in the cluster");
  return kOk;
}

// Each of the nodes, by its id: an address may pass to another one.
Result<std::vector<RingPlan>> tell_each(client::Client& client, const ChangeArgs& args) {
  std::vector<RingPlan> out;
  client::RingOrder question = order_of(args, args.way.tell);
  for (const std::string& node : args.lost) {
    question.nodes = {node};
    auto plan = client.change_ring(question);
    if (!plan) return plan.error();
    out.push_back(std::move(*plan));
  }
  return out;
}

// `name` may have its data centre in front, which `text` may leave out.
bool is_called(const std::string& name, const std::string& text) {
  return lower_case("/" + name).ends_with(lower_case("/" + text));
}

// Without the nodes that are gone already, which is said; nullopt: none is. A command may be given
// again to wait for what it began.
std::optional<ChangeArgs> without_gone(client::Client& client, const CommandLine& line,
                                       const ChangeArgs& args) {
  const auto history = client.ring_history();
  if (!history || args.is_shift() || args.is_plan) return std::nullopt;
  ChangeArgs rest = args;
  std::vector<std::string>& lost = rest.lost;
  const auto is_gone = [&](const std::string& text) {
    const auto plan = client.change_ring({args.way.tell, {text}, {}});
    if (plan || plan.error().code != ErrorCode::NotFound) return false;
    const auto endpoint = parse_endpoint(text);
    const auto gone =
        std::find_if(history->rows.rbegin(), history->rows.rend(), [&](const auto& e) {
          const bool is_it = e.node == text || e.address == text ||
                             e.address == (endpoint ? endpoint->address : text) ||
                             is_called(e.name, text);
          return is_it && (e.what == RingEventKind::Left || e.what == RingEventKind::Removed);
        });
    if (gone == history->rows.rend()) return false;
    RingPlan over;
    over.address = gone->address;
    over.node = gone->node;
    over.state = "it has left";
    const bool was_removed = gone->what == RingEventKind::Removed;
    print_outcome(line, args, "left", over,
                  ending_text(way_of(was_removed ? "remove" : "decommission"), over.address,
                              gone->name.substr(gone->name.rfind('.') + 1)));
    return true;
  };
  if (lost.empty()) {
    if (!is_gone(rest.node)) return std::nullopt;
    rest.node.clear();
  } else if (std::erase_if(lost, is_gone) == 0) {
    return std::nullopt;
  }
  return rest;
}

ExitCode change_members(client::Client& client, const CommandLine& line, const ChangeArgs& args);

// No such member: perhaps no more.
ExitCode not_found(client::Client& client, const CommandLine& line, const ChangeArgs& args,
                   const Error& error) {
  if (const std::string advice = first_node_advice(client, args); !advice.empty())
    return fail(line, invalid(advice));
  if (args.is_of_racks()) return fail_change(line, error);
  const auto rest = without_gone(client, line, args);
  if (!rest) return fail_change(line, error);
  const bool all_gone = rest->lost.empty() && rest->node.empty();
  return all_gone ? kOk : change_members(client, line, *rest);
}

ExitCode change_members(client::Client& client, const CommandLine& line, const ChangeArgs& args) {
  if (!line.yes || args.is_plan) {
    client::RingOrder question = order_of(args, args.way.tell);
    if (question.word == RingWord::TellJoin) question.dc = line.dc;
    const auto plan = client.change_ring(question);
    if (!plan && plan.error().code == ErrorCode::NotFound) {
      return not_found(client, line, args, plan.error());
    }
    if (!plan && plan.error().code == ErrorCode::Refused) return fail_change(line, plan.error());
    if (!plan) return failed(line, plan.error());
    print_plan(line, args, *plan, context_of(client, args, *plan));
    return kOk;
  }
  // Before it begins: the one that answers may be the one that leaves.
  const auto everybody = client_of_all(client, line);
  const std::string number = number_of_leaver(client, args);
  auto nodes = tell_each(client, args);
  if (!nodes && nodes.error().code == ErrorCode::NotFound) {
    return not_found(client, line, args, nodes.error());
  }
  if (!nodes) return fail_change(line, nodes.error());
  const auto begun = client.change_ring(order_of(args, args.way.begin));
  if (!begun && begun.error().code == ErrorCode::NotFound) {
    return not_found(client, line, args, begun.error());
  }
  if (!begun) return fail_change(line, begun.error());
  if (args.is_of_racks() && begun->is_over) {
    print_outcome(line, args, "enabled", *begun, args.way.over);
    return kOk;
  }
  const auto [warnings, copies] =
      context_of(everybody == nullptr ? client : *everybody, args, *begun);
  std::ranges::for_each(warnings, print_note);
  if (warnings.empty()) tell_time(*begun);
  tell_effects(args, *begun, copies);
  // The recovery from a whole centre cannot end before the operator's next order.
  const bool needs_order = begun->state.find("parley dc remove") != std::string::npos;
  if (needs_order) print_note(begun->state);
  if (args.no_wait || needs_order || everybody == nullptr) {
    const char* outcome = args.is_of_racks() ? "begun" : args.is_shift() ? "shifts" : "leaves";
    print_outcome(line, args, outcome, *begun, begun->address + args.way.begun);
    return kOk;
  }
  if (args.is_of_racks()) return wait_for_racks(*everybody, line, args);
  if (nodes->empty()) nodes->push_back(*begun);
  for (const RingPlan& node : *nodes) {
    const ExitCode ended = wait_until_over(*everybody, line, args, node, number);
    if (ended != kOk) return ended;
  }
  return kOk;
}

ExitCode change_ring(client::Client& client, const CommandLine& line, const ChangeArgs& args) {
  return args.aborts ? stay(client, line, args) : change_members(client, line, args);
}

UsageError check_rack(const std::string& text) {
  if (is_name(text)) return std::nullopt;
  return "a rack is named by 1 to 64 letters, digits, '-', '_' or '.'";
}

ChangeArgs& define_change(Verb& verb, const char* summary) {
  ChangeArgs& args = verb.define(summary, change_ring);
  args.way = way_of(verb.name);
  args.is_plan = !verb.row.has(kWrites);
  if (args.is_removal()) {
    verb.argument("NODE", args.lost, "The names, addresses or ids of the lost nodes");
  } else if (args.way.tell != RingWord::TellJoin && !args.is_of_racks()) {
    verb.argument("NODE", args.node, "The node's name, address or id");
  }
  if (args.is_plan) {
    verb.footer = "This only shows the plan, and changes nothing.";
    return args;
  }
  verb.footer = "Without --yes, the change is only shown as a plan, and does not start.";
  verb.flag("--no-wait", args.no_wait, "Start the change and return at once; this needs --yes");
  verb.option("--ring", "RING", args.ring,
              "Start only if the ring is still the one that the plan named; this needs --yes");
  if (!args.is_shift() && !args.is_of_racks()) {
    verb.flag("--abort", args.aborts, "Cancel the change, so that the node stays a member");
  }
  return args;
}

}  // namespace

UsageError ChangeArgs::check(CommandLine& line) const {
  line.writes = !is_plan && (line.yes || aborts);
  if (no_wait && (!line.yes || aborts)) return "--no-wait goes with --yes";
  if (!ring.empty() && (!line.yes || aborts)) return "--ring goes with --yes";
  for (const std::string& pair : racks) {
    const std::size_t at = pair.find('=');
    if (at == 0 || at == std::string::npos) return "'" + pair + "' is not of the form NODE=RACK";
    if (auto wrong = check_rack(pair.substr(at + 1))) return wrong;
  }
  const bool wants_weight = is_shift() && rack.empty();
  if (wants_weight && (vnodes < 1 || vnodes > 1024)) return "VNODES must be in 1..1024";
  return std::nullopt;
}

void declare_decommission(Verb& verb) {
  define_change(verb, "Take a running node out of the cluster");
}

void declare_remove(Verb& verb) { define_change(verb, "Take lost nodes out of the cluster"); }

void declare_recover(Verb& verb) {
  define_change(verb, "Go on after half or more of the nodes are lost");
}

void declare_weight(Verb& verb) {
  auto& args = define_change(verb, "Give a node a larger or smaller share of the keys");
  verb.argument("VNODES", args.vnodes, "The new number of virtual nodes; nodes have 64 by default")
      .type = "N";
}

void declare_rack(Verb& verb) {
  auto& args = define_change(verb, "Move a node to another rack");
  verb.argument("RACK", args.rack, "The name of the new rack").validate = check_rack;
}

void declare_enable_racks(Verb& verb) {
  auto& args = define_change(verb, "Begin to spread replicas across racks");
  verb.optional_argument(
      "NODE=RACK", args.racks,
      "The racks of nodes; the others have the --rack that they were last started with");
}

void declare_topology_plan(Verb& verb) {
  verb.define_family("Show what a change would do, without starting it");
}

void declare_join(Verb& verb) {
  auto& args = define_change(verb, "Add a new node");
  verb.option("--rack", "RACK", args.rack, "Plan for a node in this rack").validate = check_rack;
  verb.option("--vnodes", "N", args.vnodes,
              "Plan for this many virtual nodes; for a machine, the sum of its nodes [64]");
  verb.footer += "\nWith data centres, --dc names that of the new node.";
}

}  // namespace parley::cli
