// `parley lock`: the command runs only while the lock is held.
#include <csignal>
#include <sstream>

#include "tests/process/script_cluster.h"
#include "tests/process/typing_terminal.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// `parley lock job`, whose command has left a process in another session, as daemons do.
class LockHolder : public local::Process {
 public:
  LockHolder(const ScriptCluster& at, const std::string& ttl, const std::string& traps = ":")
      : Process(at.script("exec \"$PARLEY\" lock job --wait --ttl " + ttl + " -- sh -c '" + traps +
                          "; daemon=$(setsid sleep 100 >/dev/null & echo $!); sleep 100 & "
                          "echo $PPID $$ $! $daemon >new; mv new pids; wait'"),
                "", at.path("err")) {
    REQUIRE(eventually(30s, [&] { return at.has_file("pids"); }));
    std::istringstream in(local::read_file(at.path("pids")));
    in >> watchdog;
    for (pid_t one = 0; in >> one;) pids_.push_back(one);
    std::filesystem::remove(at.path("pids"));
    REQUIRE(running() == 3);
  }
  std::ptrdiff_t running() const {
    return std::ranges::count_if(pids_, [](pid_t one) { return kill(one, 0) == 0; });
  }

  pid_t watchdog = 0;

 private:
  std::vector<pid_t> pids_;
};

}  // namespace

TEST_CASE("lock: the command keeps its words, streams, terminal and exit code", "[lock]") {
  const ScriptCluster at({.nodes = 1});
  CHECK(at.ok("parley lock job -- printf '%s|' '$HOME;' '' -v -- '[a,b]'") ==
        "$HOME;||-v|--|[a,b]|");
  CHECK(at.ok("echo in | parley lock job -o json -- cat") == "in\n");
  at.ends("parley lock job -- sh -c 'exit 42'", 42);
  at.ends("parley lock job -- sh -c 'kill -PIPE $$'", 128 + SIGPIPE);
  at.ends("parley lock job -- ./missing", 127, "cannot run");
  at.ends("parley lock job -- /", 126, "cannot run");
  at.ends("parley lock job -- \"$PARLEY\" --timeout 50s del lock:job", 5, "lock");

  Terminal terminal(at.script(R"(exec "$PARLEY" lock job --wait -- sh -c 'trap "exit 7" INT
                                 read line; sleep 100 & echo "got $line"; wait')"),
                    {});
  terminal.type("this\n");
  REQUIRE(terminal.shows("got this", 30s));
  terminal.type("\x03");
  CHECK(terminal.end(30s) == 7);
  at.ok("parley lock job -- true");
}

TEST_CASE("lock: others are refused or wait, until a signal ends the holder", "[lock]") {
  const ScriptCluster at({.nodes = 1});
  LockHolder holder(at, "1h", "trap \"exit 9\" TERM");
  at.ends("parley lock job -- touch ran", 6, ":" + std::to_string(holder.pid()));
  // The timeout also bounds each request, which a busy node may not answer in time.
  RunResult late;
  CHECK(eventually(30s, [&] {
    late = at.sh("parley lock job --wait --timeout 200ms -- touch ran");
    return late.exit_code == 6;
  }));
  CHECK_THAT(late.err, Catch::Contains("was not run"));
  const auto waiting = at.script("exec \"$PARLEY\" lock job --wait -- mkdir ran");
  local::Process patient(waiting, "", at.path("1")), impatient(waiting, "", at.path("2"));
  REQUIRE(eventually(30s, [&] { return at.sh("grep waiting 1; grep waiting 2").exit_code == 0; }));
  impatient.signal(SIGINT);
  CHECK(impatient.wait(30s) == 130);
  CHECK_FALSE(at.has_file("ran"));
  holder.signal(SIGTERM);
  CHECK(holder.wait(30s) == 9);
  CHECK(holder.running() == 0);
  CHECK(patient.wait(30s) == 0);
  CHECK(at.has_file("ran"));
}

TEST_CASE("lock: the command does not outlive parley or its watchdog", "[lock]") {
  const ScriptCluster at({.nodes = 1});
  LockHolder unwatched(at, "1h");
  kill(unwatched.watchdog, SIGKILL);
  CHECK(unwatched.wait(30s) == 5);
  CHECK(unwatched.running() == 0);
  const LockHolder killed(at, "1h");
  killed.signal(SIGKILL);
  CHECK(eventually(30s, [&] { return killed.running() == 0; }));
}

TEST_CASE("lock: the command is gone when the next one begins (parley is stopped)", "[lock]") {
  const ScriptCluster at({.nodes = 1});
  LockHolder holder(at, "4s", "trap \"\" TERM");
  holder.signal(SIGSTOP);
  at.ok("parley lock job --wait -- true");
  CHECK(holder.running() == 0);
  holder.signal(SIGCONT);
  CHECK(holder.wait(30s) == 5);
}

TEST_CASE("lock: it is renewed without one node, and lost without two", "[lock]") {
  ScriptCluster at({.nodes = 3});
  LockHolder holder(at, "6s", "trap \": >warned\" TERM");
  const auto until = [&] {
    const RunResult read = at.sh("parley -e $N2 apply lock:job HGET until");
    return read.exit_code == 0 ? std::stoll(read.out) : 0;
  };
  const auto first = until();
  REQUIRE(first > 0);
  at.kill9(0);  // the only one that was named
  REQUIRE(eventually(30s, [&] { return until() > first + 5000; }));
  CHECK(holder.running() == 3);
  at.kill9(1);
  CHECK(holder.wait(30s) == 5);
  CHECK(holder.running() == 0);
  at.ok("test -e warned; grep 'was not renewed' err");
}
