#include "tools/daemon/uring_calls.h"

#ifdef PARLEY_HAS_URING

#include <liburing.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <system_error>

#include "base/check.h"
#include "base/units.h"

namespace parley::daemon {
namespace {

using runtime::SocketCall;

class UringCalls final : public runtime::SocketCalls {
 public:
  explicit UringCalls(const Logger& log) : log_(log) {}
  ~UringCalls() override {
    if (is_open_) io_uring_queue_exit(&ring_);
  }
  UringCalls(const UringCalls&) = delete;
  UringCalls& operator=(const UringCalls&) = delete;

  // Kernels before 6.1 refuse these flags.
  Status open() {
    constexpr unsigned kFlags =
        IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_SUBMIT_ALL;
    const int opened = io_uring_queue_init(kMost, &ring_, kFlags);
    is_open_ = opened == 0;
    if (is_open_) return Done{};
    return Error{ErrorCode::Unsupported, opened == -EINVAL
                                             ? "it needs Linux 6.1 or later"
                                             : std::system_category().message(-opened)};
  }

  void receive(std::span<SocketCall> calls) override { run(calls, io_uring_prep_recv); }
  void send(std::span<SocketCall> calls) override { run(calls, io_uring_prep_send); }

 private:
  template <typename Prepare>
  void run(std::span<SocketCall> calls, const Prepare& prepare) {
    constexpr std::size_t kBytesMost = 1024_MiB;  // an entry's length has 32 bits
    if (!is_open_) return;
    int prepared = 0;
    for (SocketCall& call : calls) {
      if (call.socket < 0) continue;
      io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
      PARLEY_CHECK(entry != nullptr);
      prepare(entry, call.socket, call.bytes.data(), std::min(call.bytes.size(), kBytesMost),
              MSG_DONTWAIT | MSG_NOSIGNAL);
      io_uring_sqe_set_data(entry, &call);
      ++prepared;
    }
    if (prepared == 0) return;
    const int taken = io_uring_submit(&ring_);
    for (int i = 0; i < taken; ++i) collect_one();
    if (taken < prepared) give_up(taken < 0 ? -taken : ENOMEM);
  }

  void collect_one() {
    io_uring_cqe* ended = nullptr;
    int waited = -EINTR;
    while (waited == -EINTR) waited = io_uring_wait_cqe(&ring_, &ended);
    PARLEY_CHECK(waited == 0);
    static_cast<SocketCall*>(io_uring_cqe_get_data(ended))->result = ended->res;
    io_uring_cqe_seen(&ring_, ended);
  }

  // Entries that the kernel has not taken must never run, since plain calls now do their work.
  void give_up(int error) {
    io_uring_queue_exit(&ring_);
    is_open_ = false;
    log_.warn("daemon.no_io_uring", {{"reason", std::system_category().message(error)}});
  }

  Logger log_;
  io_uring ring_{};
  bool is_open_ = false;
};

bool may_have_filter() {
  std::ifstream status("/proc/thread-self/status");
  for (std::string line; std::getline(status, line);) {
    if (line == "Seccomp:\t0") return false;
  }
  return true;
}

// A filter may kill the process that asks for io_uring. So a child
// asks first. Its arguments are invalid, since only its survival matters.
bool child_survives_asking() {
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_DUMPABLE, 0);
    io_uring_setup(0, nullptr);
    io_uring_enter(~0U, 0, 0, 0, nullptr);
    _exit(0);
  }
  int status = -1;
  while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return status == 0;
}

}  // namespace

Result<std::unique_ptr<runtime::SocketCalls>> make_uring_calls(const Logger& log) {
  if (may_have_filter() && !child_survives_asking()) {
    return Error{ErrorCode::Unsupported,
                 "system calls are filtered, and a trial in a child process failed"};
  }
  auto calls = std::make_unique<UringCalls>(log);
  if (const Status opened = calls->open(); !opened) return opened.error();
  return std::unique_ptr<runtime::SocketCalls>(std::move(calls));
}

}  // namespace parley::daemon

#else

namespace parley::daemon {

Result<std::unique_ptr<runtime::SocketCalls>> make_uring_calls(const Logger& /*log*/) {
  return Error{ErrorCode::Unsupported, "this parleyd was built without liburing"};
}

}  // namespace parley::daemon

#endif
