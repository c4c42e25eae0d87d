#include "tools/daemon/machine/supervised.h"

#include <sys/prctl.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <sstream>

#include "base/server_output.h"
#include "membership/driver/dismissal.h"
#include "storage/disk/memory_limit.h"
#include "tools/daemon/console_token.h"
#include "tools/daemon/exit_code.h"
#include "tools/daemon/machine/machine_network.h"
#include "tools/daemon/machine/merged_metrics.h"
#include "tools/daemon/machine/node_settings.h"
#include "tools/daemon/machine/supervision.h"
#include "tools/daemon/memory_defaults.h"

namespace parley::daemon {
namespace {

constexpr const char* kTermsVariable = "PARLEY_SUPERVISED";

}  // namespace

bool end_with_parent(pid_t parent) {
  return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent;
}

std::string Supervised::Terms::variable() const {
  std::ostringstream out;
  out << kTermsVariable << '=' << seat.machine << ' ' << seat.number << ' ' << sharers << ' '
      << board << ' ' << files.port_requests << ' ' << files.scripts << ' ' << files.cursors << ' '
      << supervisor << ' ' << data_dir;
  return out.str();
}

Supervised* Supervised::of_process() {
  static Supervised* const instance = []() -> Supervised* {
    const char* text = std::getenv(kTermsVariable);
    if (text == nullptr) return nullptr;
    Terms terms;
    std::istringstream in(text);
    in >> terms.seat.machine >> terms.seat.number >> terms.sharers >> terms.board >>
        terms.files.port_requests >> terms.files.scripts >> terms.files.cursors >> terms.supervisor;
    if (!std::getline(in.ignore(), terms.data_dir, '\0') || terms.sharers == 0) return nullptr;
    // The kernel forgets this when it executes a file that has capabilities.
    if (!end_with_parent(terms.supervisor)) _exit(kRefused);
    prctl(PR_SET_NAME, "parleyd");  // or `top` would show "exe"
    storage::share_memory(terms.sharers);
    add_log_field({"process", terms.seat.number});
    return new Supervised(std::move(terms));
  }();
  return instance;
}

Status Supervised::configure(DaemonConfig& config) const {
  config.node.data_dir = terms_.data_dir;
  config.node.shared = {.not_ready = std::bind_front(&Supervised::machine_not_ready, this),
                        .metrics = std::bind_front(&Supervised::machine_metrics, this),
                        .redis_scripts = scripts_.get(),
                        .redis_cursors = cursors_.get(),
                        .crashing = std::bind_front(&Supervised::crashing_nodes, this)};
  if (terms_.seat.number == kFirstNode) config.node.machine.nodes = terms_.sharers;
  share_disk(config, terms_.sharers);
  if (needs_console_token(config.node)) {
    config.node.console_token = read_console_token(terms_.data_dir);
    config.console_token_made = !config.node.console_token.empty();
  }
  return take_seat(config, terms_.seat);
}

std::string Supervised::explain(const Error& error) const {
  return explain_at_seat(error, terms_.data_dir, terms_.seat.number);
}

std::unique_ptr<runtime::Network> Supervised::network(runtime::AsioWorld& world,
                                                      const node::NodeConfig& config) {
  const Supervised* self = of_process();
  if (self == nullptr) return nullptr;
  return std::make_unique<MachineNetwork>(world, config, self->terms_.files.port_requests);
}

void Supervised::report(const node::Node& node) {
  board_.write(terms_.seat.number, Board::Topic::Metrics, node.metrics_text());
  NodeReport state = describe_machine(node.view());
  if (state.machine != 0) gathered_machine_ = 0;
  if (gathered_machine_ != 0)
    state = {.machine = gathered_machine_, .can_grow = true, .is_joining = true};
  state.not_ready = node.not_ready().value_or("");
  state.is_periodic = true;
  publish(std::move(state));
}

void Supervised::report(const std::string& not_ready) const { publish({.not_ready = not_ready}); }

void Supervised::report_left() {
  has_left_ = true;
  report("it has left its cluster");
}

void Supervised::report_failure(const Error& error) {
  if (membership::is_final_dismissal(error)) return report_left();
  is_replaced_ = error.code == ErrorCode::StaleCopy;
  report("it cannot go on");
}

void Supervised::publish(NodeReport state) const {
  state.at = Board::now();
  state.has_left = has_left_;
  state.is_replaced = is_replaced_;
  board_.write(terms_.seat.number, Board::Topic::Report, encode_report(state));
}

std::optional<std::string> Supervised::machine_not_ready() const {
  const auto machine = decode_report(board_.read(Board::kSupervisor, Board::Topic::Report));
  if (!machine) return "this machine is starting";
  return machine->not_ready.empty() ? std::nullopt : std::optional(machine->not_ready);
}

std::vector<node::CrashingNode> Supervised::crashing_nodes() const {
  return decode_report(board_.read(Board::kSupervisor, Board::Topic::Report))
      .value_or(NodeReport{})
      .crashing;
}

// A node that hangs or has ended only counts as not ready, so its last samples do not pass for new.
std::string Supervised::machine_metrics(std::string own) const {
  std::map<NodeNumber, std::string> pages = {{terms_.seat.number, std::move(own)}};
  for (NodeNumber number = kFirstNode; number <= kMaxNodes; ++number) {
    if (number == terms_.seat.number) continue;
    const auto last = decode_report(board_.read(number, Board::Topic::Report));
    if (last && Board::now() - last->at <= Supervision::kMaxSilence)
      pages[number] = board_.read(number, Board::Topic::Metrics);
  }
  const auto first = decode_report(board_.read(kFirstNode, Board::Topic::Report));
  std::set<NodeNumber> joined = first.value_or(NodeReport{}).owners;
  joined.insert(kFirstNode);
  for (const NodeNumber number : joined) {
    if (pages[number].empty()) pages[number] = "# TYPE parley_ready gauge\nparley_ready 0\n";
  }
  return merge_metrics(pages);
}

}  // namespace parley::daemon
