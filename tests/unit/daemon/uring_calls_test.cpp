#include "tools/daemon/uring_calls.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#ifdef PARLEY_HAS_URING
#include <liburing.h>
#endif

#include <array>
#include <thread>

#include "base/bytes.h"
#include "base/units.h"
#include "tests/catch.h"
#include "tests/skip.h"

namespace parley::daemon {
namespace {

using runtime::SocketCall;

struct SocketPair {
  SocketPair() { REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0); }
  ~SocketPair() {
    for (const int end : ends) close(end);
  }
  SocketPair(const SocketPair&) = delete;
  SocketPair& operator=(const SocketPair&) = delete;
  std::array<int, 2> ends{};
};

// Asks the kernel itself, so that a mistake in the code under test is no reason to skip.
bool is_available() {
#ifdef PARLEY_HAS_URING
  io_uring_params wanted{};
  wanted.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN;
  if (const long ring = syscall(SYS_io_uring_setup, 1, &wanted); ring >= 0) {
    close(static_cast<int>(ring));
    return true;
  }
#endif
  report_skip("this build or this kernel has no io_uring");
  CHECK(make_uring_calls(Logger()).error().code == ErrorCode::Unsupported);
  return false;
}

// Writes three bytes from a thread whose filter answers one system call with `action`.
Result<std::ptrdiff_t> write_under_filter(int system_call, std::uint32_t action) {
  const SocketPair pair;
  Result<std::ptrdiff_t> out = Error{ErrorCode::Internal, "no filter"};
  std::thread([&] {
    std::array<sock_filter, 4> steps = {
        {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
         BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<std::uint32_t>(system_call), 0, 1),
         BPF_STMT(BPF_RET | BPF_K, action), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)}};
    const sock_fprog filter{steps.size(), steps.data()};
    prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0) return;
    const auto calls = make_uring_calls(Logger());
    if (!calls) {
      out = calls.error();
      return;
    }
    Bytes bytes = "one";
    SocketCall call{pair.ends[0], bytes};
    // Often enough to fill the ring, if refused entries stayed in it.
    for (std::size_t i = 0; i <= runtime::SocketCalls::kMost; ++i) (*calls)->send({&call, 1});
    out = call.result;
  }).join();
  return out;
}

TEST_CASE("uring calls: each has the result of a plain call, and none waits") {
  if (!is_available()) return;
  const auto calls = std::move(*make_uring_calls(Logger()));
  const SocketPair usual, full, closed;
  shutdown(closed.ends[1], SHUT_RDWR);
  Bytes small = "one", large(16_MiB, 'x'), room(8, ' ');
  std::array<SocketCall, 5> writes = {{{closed.ends[0], small},
                                       {},
                                       {usual.ends[0], small},
                                       {full.ends[0], large},
                                       {full.ends[0], large}}};
  calls->send(writes);
  CHECK(writes[0].result == -EPIPE);
  CHECK(writes[1].result == -EAGAIN);
  CHECK(writes[2].result == 3);
  CHECK(writes[3].result > 0);
  CHECK(writes[3].result < std::ssize(large));
  CHECK(writes[4].result == -EAGAIN);

  std::array<SocketCall, 3> reads = {
      {{usual.ends[0], room}, {usual.ends[1], room}, {closed.ends[0], room}}};
  calls->receive(reads);
  CHECK(reads[0].result == -EAGAIN);
  CHECK(reads[1].result == 3);
  CHECK(reads[2].result == 0);
  CHECK(room == "one     ");
}

TEST_CASE("uring calls: a filter that forbids them does the process no harm") {
  if (!is_available()) return;
  for (const int forbidden : {SYS_io_uring_setup, SYS_io_uring_enter}) {
    CHECK(write_under_filter(forbidden, SECCOMP_RET_KILL_PROCESS).error().message ==
          "system calls are filtered, and a trial in a child process failed");
  }
  constexpr std::uint32_t kRefuse = SECCOMP_RET_ERRNO | EPERM;
  CHECK(write_under_filter(SYS_io_uring_setup, kRefuse).error().code == ErrorCode::Unsupported);
  CHECK(*write_under_filter(SYS_io_uring_enter, kRefuse) == -EAGAIN);
  CHECK(*write_under_filter(SYS_acct, SECCOMP_RET_KILL_PROCESS) == 3);
}

}  // namespace
}  // namespace parley::daemon
