// `parley fault`: breaking nodes on purpose. Each node concerned is told directly, through its
// client port, which no fault touches.
#include <fmt/format.h>

#include <cstdio>
#include <map>
#include <memory>

#include "base/option.h"
#include "base/print_stderr.h"
#include "runtime/asio/asio_loop.h"
#include "runtime/faults/fault_table.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/verbs/fault_plan.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

constexpr const char* kFaultFooter =
    "Examples:\n"
    "  parley fault partition 1,2 / 3,4,5 --for 30s\n"
    "  parley fault partition east / west   Cut two data centres apart\n"
    "  parley fault oneway 1 2              Drop what node 1 sends to node 2\n"
    "  parley fault drop 1 all 30%          Drop datagrams, and delay streams\n"
    "  parley fault delay 1,2 3 50ms --jitter 20ms\n"
    "  parley fault slow-disk 4 100ms\n"
    "  parley fault pause 5 10s\n"
    "  parley fault skew 2 1h --behind\n"
    "  parley fault heal\n"
    "\nName nodes by their rows in `parley status` (1,3), by name, by address, by the\n"
    "beginning of their ids, by their data centre, or as all. On a machine of several\n"
    "nodes, 1 and db1 mean all of them, and 1.2 and db1.2 mean the second. Among\n"
    "nodes called n1, n2 and so on, 4 is refused once row 4 is not n4."
    "\nClients are never cut off, so that faults can always be healed.";

UsageError check_fault_time(const char* option, const std::string& text, Duration& out) {
  if (text.empty()) return std::nullopt;
  const auto span = parse_duration(text);
  if (!span) return std::string(option) + ": " + span.error().message;
  if (*span < 1ms) return std::string(option) + " must be 1ms or more";
  out = *span;
  return std::nullopt;
}

struct FaultArgs : FaultWords {
  std::string lasts_text, jitter_text;

  UsageError check(CommandLine&) {
    if (auto wrong = check_fault_time("--for", lasts_text, lasts)) return wrong;
    return check_fault_time("--jitter", jitter_text, jitter);
  }
};

struct HealArgs {
  std::vector<std::string> words;
  std::uint64_t id = 0;  // 0: all
};

// Asks one node; its name before what went wrong.
template <typename T>
Result<T> ask(const CommandLine& line, const NamedNode& node,
              const std::function<Result<T>(client::Client&)>& question) {
  auto client =
      client_of_member(line, to_text(Endpoint{node.address, node.client_port}), node.node);
  Result<T> answer = client ? question(**client) : client.error();
  if (answer) return answer;
  Error error = answer.error();
  if (error.code != ErrorCode::Refused) error.message = node.label() + ": " + error.message;
  return error;
}

Json fault_json(const client::FaultSpec& spec) {
  Json out = {{"kind", spec.kind}};
  if (spec.kind == "link") {
    out.update({{"peer", spec.peer}, {"direction", spec.direction}, {"traffic", spec.traffic}});
    out.update({{"cut", spec.cut}, {"drop", spec.drop}, {"duplicate", spec.duplicate}});
    out.update({{"reorder", spec.reorder}, {"corrupt", spec.corrupt}});
    out["bytes_per_second"] = spec.bytes_per_second;
  }
  if (spec.kind == "link" || spec.kind == "slow_disk") {
    out.update({{"delay_ms", spec.delay_ms}, {"jitter_ms", spec.jitter_ms}});
  }
  if (spec.kind == "skew") out["skew_ms"] = spec.skew_ms;
  out.update({{"for_ms", spec.for_ms}, {"note", spec.note}});
  return out;
}

Result<NamedNodes> learn_nodes(client::Client& client) {
  const auto status = client.status();
  if (!status) return status.error();
  return nodes_of(*status);
}

// How many faults each node may have taken: those that it confirmed, and one whose answer was
// missed.
using Asked = std::map<std::size_t, std::size_t>;

// Marks the faults of this command, so that they can be taken back where no id came back.
void mark(std::vector<FaultOrder>& orders) {
  std::string token = " #";
  for (const char byte : runtime::os_entropy32().substr(0, 4)) {
    token += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  }
  for (FaultOrder& order : orders) {
    std::string& note = order.spec.note;
    note.resize(std::min(note.size(), runtime::FaultTable::kNoteBytesMost - token.size()));
    note += token;
  }
}

// All or nothing: a partition that one node does not know of is none. False: some may stay.
bool take_back(const CommandLine& line, const NamedNodes& nodes, const Asked& asked,
               const std::string& note) {
  bool all = true;
  for (const auto& [node, faults] : asked) {
    const auto healed = ask<std::uint64_t>(
        line, nodes[node], [&](client::Client& client) { return client.heal_faults(0, "", note); });
    // A node that lacks the one whose answer was missed may still take it.
    if (healed && *healed >= faults) continue;
    all = false;
    print_stderr("parley: may be in force on %s: see `parley fault list`\n",
                 nodes[node].label().c_str());
  }
  return all;
}

ExitCode undo(const CommandLine& line, const NamedNodes& nodes, const Asked& asked,
              const FaultOrder& failed_at, const Error& error) {
  if (failed_at.spec.kind == "pause") {
    for (const auto& [node, pauses] : asked) {
      print_stderr("parley: %s may pause, and goes on by itself\n", nodes[node].label().c_str());
    }
  }
  const bool undone = failed_at.spec.kind == "pause"
                          ? asked.empty()
                          : take_back(line, nodes, asked, failed_at.spec.note);
  const ExitCode code = failed_order(line, error);
  return undone ? code : kUnknown;
}

ExitCode inject(client::Client& client, const CommandLine& line, const FaultArgs& args) {
  const auto nodes = learn_nodes(client);
  if (!nodes) return failed(line, nodes.error());
  auto orders = plan_faults(args, *nodes);
  if (!orders) return failed(line, orders.error());
  mark(*orders);
  Asked asked;
  Json injected = Json::array();
  for (const FaultOrder& order : *orders) {
    const auto id = ask<std::uint64_t>(line, (*nodes)[order.node], [&](client::Client& one) {
      return one.inject_fault(order.spec);
    });
    if (id || id.error().code == ErrorCode::NoAnswer) ++asked[order.node];
    if (!id) return undo(line, *nodes, asked, order, id.error());
    Json row = {{"address", (*nodes)[order.node].label()}, {"id", *id}};
    row["fault"] = fault_json(order.spec);
    injected.push_back(std::move(row));
  }
  if (line.output == OutputForm::Json) {
    print_json({{"injected", std::move(injected)}});
  } else {
    const auto lasts = to_millis(args.lasts);
    print_stderr("%s: %zu faults on their nodes, %s\n", args.verb.c_str(), orders->size(),
                 args.kind == FaultKind::Pause ? "which go on by themselves"
                 : lasts > 0                   ? fmt::format("for {} ms", lasts).c_str()
                                               : "until `parley fault heal`");
  }
  return kOk;
}

ExitCode heal(client::Client& client, const CommandLine& line, const HealArgs& args) {
  const auto nodes = learn_nodes(client);
  if (!nodes) return failed(line, nodes.error());
  if (args.words.size() > 1) {
    return failed(line, {ErrorCode::InvalidArgument, "heal wants NODES, such as 1,3, or nothing"});
  }
  auto chosen = find_nodes(*nodes, args.words.empty() ? "all" : args.words.front());
  if (!chosen) return failed(line, chosen.error());
  // The list calls a first node by the address of its machine.
  if (args.id != 0 && *chosen == machine_around(*nodes, chosen->front())) chosen->resize(1);
  if (args.id != 0 && chosen->size() != 1) {
    return failed(line, {ErrorCode::InvalidArgument, "--id wants the one node whose fault it is"});
  }
  std::uint64_t healed = 0;
  std::optional<Error> first_failure;
  for (const std::size_t node : *chosen) {
    const auto one = ask<std::uint64_t>(line, (*nodes)[node], [&](client::Client& one_client) {
      return one_client.heal_faults(args.id, "");
    });
    if (one) {
      healed += *one;
      continue;
    }
    // A node that allows none has none.
    if (one.error().code == ErrorCode::Refused && chosen->size() > 1) continue;
    if (!first_failure) first_failure = one.error();
    if (line.output != OutputForm::Json && chosen->size() > 1) {
      print_stderr("parley: %s\n", one.error().message.c_str());
    }
  }
  if (first_failure && chosen->size() == 1) return failed_order(line, *first_failure);
  if (line.output == OutputForm::Json) {
    print_json({{"healed", healed}, {"all_answered", !first_failure}});
  } else {
    print_stderr("%llu faults healed\n", static_cast<unsigned long long>(healed));
  }
  // What a silent node has stays: the whole answer is not known.
  return first_failure ? kUnknown : kOk;
}

ExitCode list_faults(client::Client& client, const CommandLine& line) {
  const auto nodes = learn_nodes(client);
  if (!nodes) return failed(line, nodes.error());
  using Faults = std::vector<client::FaultRow>;
  Json all = Json::array();
  std::vector<std::vector<std::string>> rows = {{"NODE", "ID", "FAULT", "LEFT", "NOTE"}};
  bool all_answered = true;
  for (const NamedNode& node : *nodes) {
    const auto faults = ask<Faults>(line, node, [](client::Client& one) { return one.faults(); });
    const bool allowed = faults || faults.error().code != ErrorCode::Refused;
    all_answered = all_answered && (faults || !allowed);
    Json entry = {
        {"address", node.label()}, {"answered", faults || !allowed}, {"allowed", allowed}};
    entry["faults"] = Json::array();
    if (!faults && allowed && line.output != OutputForm::Json) {
      print_stderr("no answer from %s\n", node.label().c_str());
    }
    for (const client::FaultRow& fault : faults ? *faults : Faults{}) {
      Json row = fault_json(fault.spec);
      row.update({{"id", fault.id}, {"text", fault.text}, {"left_ms", fault.left_ms}});
      entry["faults"].push_back(std::move(row));
      rows.push_back({node.label(), std::to_string(fault.id), fault.text,
                      fault.left_ms < 0
                          ? "until healed"
                          : fmt::format("{:.1f} s", static_cast<double>(fault.left_ms) / 1000),
                      fault.spec.note});
    }
    all.push_back(std::move(entry));
  }
  if (line.output == OutputForm::Json) {
    print_json({{"nodes", std::move(all)}});
  } else if (rows.size() > 1) {
    print_table(rows);
  } else {
    print_stderr(all_answered ? "no faults\n" : "no faults on the nodes that answered\n");
  }
  return all_answered ? kOk : kUnknown;
}

// `words`: what follows the verb. A pause ends by itself, and all other faults take --for.
FaultArgs& define_fault(Verb& verb, FaultKind kind, const char* words, const char* summary) {
  FaultArgs& args = verb.define(summary, inject);
  args.kind = kind;
  args.verb = verb.name;
  verb.optional_argument("ARGS", args.words, words);
  if (kind != FaultKind::Pause) {
    verb.option("--for", "TIME", args.lasts_text, "Heal the fault after this long, such as 10s");
  }
  verb.footer = kFaultFooter;
  return args;
}

FaultArgs& define_link_fault(Verb& verb, FaultKind kind, const char* words, const char* summary) {
  FaultArgs& args = define_fault(verb, kind, words, summary);
  verb.option("--traffic", "all|peer|gossip", args.traffic,
              "Affect only streams (peer), or only datagrams (gossip) [all]");
  verb.flag("--one-way", args.one_way, "Affect only what FROM sends to TO");
  return args;
}

void add_jitter(Verb& verb, FaultArgs& args) {
  verb.option("--jitter", "TIME", args.jitter_text, "Add a random delay of up to this long");
}

}  // namespace

void declare_fault(Verb& verb) {
  verb.define_family("Break the links, disks or clocks of nodes that run with --allow-faults");
  verb.footer = kFaultFooter;
}

void declare_fault_partition(Verb& verb) {
  define_link_fault(verb, FaultKind::Partition, "A,B / C,D,E",
                    "Cut all links between two sides or more");
}

void declare_fault_oneway(Verb& verb) {
  define_link_fault(verb, FaultKind::OneWay, "FROM TO", "Cut what FROM sends to TO");
}

void declare_fault_drop(Verb& verb) {
  define_link_fault(verb, FaultKind::Drop, "FROM TO [SHARE]",
                    "Drop all traffic or a share of it, in both directions");
}

void declare_fault_delay(Verb& verb) {
  add_jitter(verb, define_link_fault(verb, FaultKind::Delay, "FROM TO TIME",
                                     "Delay all traffic, in both directions"));
}

void declare_fault_duplicate(Verb& verb) {
  define_link_fault(verb, FaultKind::Duplicate, "FROM TO SHARE",
                    "Deliver a share of the datagrams twice");
}

void declare_fault_reorder(Verb& verb) {
  define_link_fault(verb, FaultKind::Reorder, "FROM TO SHARE",
                    "Deliver a share of the datagrams out of order");
}

void declare_fault_corrupt(Verb& verb) {
  define_link_fault(verb, FaultKind::Corrupt, "FROM TO SHARE",
                    "Flip a bit in a share of all that is sent");
}

void declare_fault_limit(Verb& verb) {
  define_link_fault(verb, FaultKind::Limit, "FROM TO RATE", "Limit a link to RATE bytes a second");
}

void declare_fault_slow_disk(Verb& verb) {
  add_jitter(verb, define_fault(verb, FaultKind::SlowDisk, "NODES TIME",
                                "Delay every answer of a node's disk"));
}

void declare_fault_skew(Verb& verb) {
  auto& args = define_fault(verb, FaultKind::Skew, "NODES TIME", "Set the wall clock ahead");
  verb.flag("--behind", args.behind, "Set the clock back instead");
}

void declare_fault_pause(Verb& verb) {
  define_fault(verb, FaultKind::Pause, "NODES TIME", "Freeze a node for a while");
}

void declare_fault_heal(Verb& verb) {
  auto& args = verb.define("Heal all faults of all nodes, or of some", heal);
  verb.optional_argument("ARGS", args.words, "[NODES]");
  verb.option("--id", "N", args.id, "Heal only this fault, of a single node");
  verb.footer = kFaultFooter;
}

void declare_fault_list(Verb& verb) {
  verb.define("List the faults of all nodes", list_faults);
  verb.footer = kFaultFooter;
}

}  // namespace parley::cli
