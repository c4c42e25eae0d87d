#include "tools/cli/stream/program_run.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <thread>

#include "base/option.h"
#include "base/split.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

constexpr Duration kProgramGrace = 2s;  // from SIGTERM to SIGKILL
constexpr int kReportDescriptor = 3;

// Unlike a pipe, it blocks neither side.
class MemoryFile {
 public:
  MemoryFile() = default;
  ~MemoryFile() { close(descriptor); }
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;

  const int descriptor = memfd_create("parley", MFD_CLOEXEC);
};

std::vector<std::string> environment_with(const ProgramInput& input) {
  std::vector<std::string> entries;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string name(*entry, std::strcspn(*entry, "="));
    if (!input.variables.contains(name)) entries.emplace_back(*entry);
  }
  for (const auto& variable : input.variables) {
    std::string entry = variable.first + "=" + variable.second.value_or("");
    if (variable.second && entry.size() <= kMaxVariableBytes) entries.push_back(std::move(entry));
  }
  return entries;
}

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers(words.size() + 1);
  std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
  return pointers;
}

// The child writes errno to `report` if it cannot execute the program. execvp is of no use here,
// since it hands a file without #! to a shell.
pid_t start_program(const Program& program, const ProgramInput& input, int data, int report) {
  std::vector<std::string> arguments = program.words, environment = environment_with(input);
  const std::vector<char*> argv = pointers_to(arguments), envp = pointers_to(environment);
  const pid_t parent = getpid(), child = fork();
  if (child > 0) setpgid(child, child);
  if (child != 0) return child;
  // The parent has threads, so nothing may be allocated from here on.
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(EXIT_FAILURE);
  std::signal(SIGPIPE, SIG_DFL);
  dup2(data, STDIN_FILENO);
  dup2(report, kReportDescriptor);
  fcntl(kReportDescriptor, F_SETFD, FD_CLOEXEC);
  closefrom(kReportDescriptor + 1);
  execve(program.path.c_str(), argv.data(), envp.data());
  const int error = errno;
  [[maybe_unused]] const auto told = write(kReportDescriptor, &error, sizeof error);
  _exit(EXIT_FAILURE);
}

// It does not reap the child, whose id thus stays that of its group.
bool exits_within(pid_t child, Duration limit, const StreamEnd& end) {
  const auto begun = std::chrono::steady_clock::now();
  for (bool has_told = false;;) {
    siginfo_t info{};
    waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOHANG | WNOWAIT);
    if (info.si_pid != 0) return true;
    const auto taken = std::chrono::ceil<Duration>(std::chrono::steady_clock::now() - begun);
    if (taken >= limit || end.is_urgent()) return false;
    if (!has_told && taken > 200ms && end.has_come()) {
      has_told = true;
      print_note("waiting for the command to end; a second signal kills it");
    }
    std::this_thread::sleep_for(std::clamp<Duration>(taken / 8, 200us, 20ms));
  }
}

Error cannot_run(const std::string& name, int error) {
  return invalid(fmt::format(
      "cannot run '{}': {}", name,
      error == ENOEXEC ? "it is no program, and does not begin with #!" : std::strerror(error)));
}

}  // namespace

Result<std::string> find_program(const std::string& name) {
  std::vector<std::string> paths = {name};
  if (name.find('/') == std::string::npos) {
    const char* folders = std::getenv("PATH");
    paths = split(folders != nullptr ? folders : "/usr/bin:/bin", ":");
    for (std::string& path : paths) path.append("/").append(name);
  }
  int error = ENOENT;
  for (const std::string& path : paths) {
    std::error_code ignored;
    if (!std::filesystem::is_regular_file(path, ignored)) continue;
    if (access(path.c_str(), X_OK) == 0) return path;
    error = errno;
  }
  return cannot_run(name, error);
}

Result<std::string> run_program(const Program& program, const ProgramInput& input,
                                const StreamEnd& end) {
  const MemoryFile data, report;
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, exit codes would be lost
  const bool is_ready =
      report.descriptor >= 0 &&
      pwrite(data.descriptor, input.data.data(), input.data.size(), 0) == std::ssize(input.data);
  const pid_t child =
      is_ready ? start_program(program, input, data.descriptor, report.descriptor) : -1;
  if (child < 0) return Error{ErrorCode::Internal, cannot_run(program.path, errno).message};
  const bool is_in_time = exits_within(child, program.timeout, end);
  if (!is_in_time) {
    kill(-child, SIGTERM);
    exits_within(child, kProgramGrace, end);
    kill(-child, SIGKILL);
    kill(child, SIGKILL);  // it may have left its group
  }
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  if (int error = 0; pread(report.descriptor, &error, sizeof error, 0) > 0) {
    // This depends on the event, so it must be possible to skip it.
    if (error == E2BIG) return std::string("has no room for its variables: raise ulimit -s");
    return cannot_run(program.path, error);
  }
  if (!is_in_time) return "did not end within " + duration_text(program.timeout);
  if (!WIFEXITED(status)) return fmt::format("was ended by signal {}", WTERMSIG(status));
  return status == 0 ? std::string() : fmt::format("exited with {}", WEXITSTATUS(status));
}

}  // namespace parley::cli
