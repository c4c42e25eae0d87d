#include "tools/cli/verbs/change_wait.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <thread>

#include "tools/cli/print/output.h"
#include "tools/cli/verbs/machine_counts.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

constexpr auto kChangeLook = std::chrono::milliseconds(300);
constexpr auto kSilenceMost = std::chrono::seconds(30);

volatile std::sig_atomic_t wait_interrupted = 0;

}  // namespace

ExitCode fail_change(const CommandLine& line, const Error& error) {
  const ExitCode code = fail(line, error, error.code != ErrorCode::Unreachable);
  return error.code == ErrorCode::Refused ? kNegative : code;
}

std::unique_ptr<client::Client> client_of_all(client::Client& client, const CommandLine& line,
                                              const std::string& except_dc) {
  const auto status = client.status();
  client::ClientOptions options = status ? client_options(line, *status) : client_options(line);
  options.timeout = std::min<Duration>(line.timeout, 2s);
  if (status) {
    if (!except_dc.empty()) {
      options.endpoints.clear();
      options.dc.clear();
    }
    for (const client::MachineRow& machine : machines_of(*status)) {
      const bool is_left_out = machine.total.dc == except_dc || machine.nodes_up() == 0;
      if (!except_dc.empty() && is_left_out) continue;
      options.endpoints.push_back(machine_endpoint(machine));
    }
  }
  auto made = client::Client::make(std::move(options));
  return made.ok() ? std::move(*made) : nullptr;
}

std::string change_progress(client::Client& client) {
  const auto change = client.ring_change();
  if (!change) return change.error().message;
  const int percent = static_cast<int>(change->copied * 10) * 10;
  if (percent == 0 || percent >= 100) return change->state;
  return change->state + " (" + std::to_string(percent) + "%)";
}

ChangeWait::ChangeWait(const CommandLine& line, std::string subject, const std::string& goes_on)
    : line_(line), subject_(std::move(subject)), goes_on_("; " + goes_on) {
  wait_interrupted = 0;  // in a shell, an earlier line may have been
  std::signal(SIGINT, [](int) {
    if (wait_interrupted != 0) _exit(kInterrupted);
    wait_interrupted = 1;
  });
}

bool ChangeWait::is_interrupted() { return wait_interrupted != 0; }

std::optional<ExitCode> ChangeWait::pause(const Result<std::string>& state) {
  const std::string& text = state ? *state : state.error().message;
  if (!text.empty() && text != printed_) print_note(subject_ + ": " + text);
  printed_ = text;
  if (state || state.error().code != ErrorCode::Unreachable) heard_ = Clock::now();
  if (Clock::now() - heard_ > kSilenceMost)
    return fail(line_, {ErrorCode::Unreachable, text + goes_on_}, false);
  if (line_.timeout_given && Clock::now() - began_ > line_.timeout) {
    const std::string cause = text.empty() ? "" : " (" + text + ")";
    return fail(line_, {ErrorCode::Unknown, "it is not over in time" + cause + goes_on_});
  }
  std::this_thread::sleep_for(kChangeLook);
  return std::nullopt;
}

}  // namespace parley::cli
