// `parley watch`, `publish` and `subscribe`.
#include <csignal>
#include <fstream>

#include "tests/process/script_cluster.h"
#include "tests/process/secured_cluster.h"
#include "tests/process/typing_terminal.h"

using namespace parley;
using namespace parley::process_test;

namespace {

void wait_for_text(const ScriptCluster& at, const std::string& file, const std::string& text) {
  std::string content;
  const bool is_there = eventually(60s, [&] {
    content = local::read_file(at.path(file));
    return content.find(text) != std::string::npos;
  });
  CAPTURE(file, content, text);
  REQUIRE(is_there);
}

// It has begun, and prints to the files NAME and NAME.err.
struct Stream : local::Process {
  Stream(const ScriptCluster& at, const std::string& name, const std::string& words)
      : Process(at.script("exec \"$PARLEY\" --timeout 50s " + words), at.path(name),
                at.path(name + ".err")) {
    wait_for_text(at, name + ".err", words.starts_with("watch") ? "watching" : "subscribed");
  }
};

void write_handler(const ScriptCluster& at, const std::string& commands) {
  std::ofstream(at.path("handler")) << "#!/bin/sh\n" << commands << "\n";
  at.ok("chmod +x handler");
}

// The process whose id is in the file `pid`. An orphan may stay a zombie.
bool has_ended(const ScriptCluster& at) {
  return eventually(30s,
                    [&] { return at.sh("grep -v ') Z' /proc/$(cat pid)/stat").exit_code != 0; });
}

const std::string kWorker = "watch --from start --only put --exec ./handler ";

}  // namespace

TEST_CASE("watch: it prints changes, and goes on from the position that it tells", "[watch]") {
  const ScriptCluster at({.nodes = 1});
  at.ok("parley put a:old 0");
  CHECK(at.ok("parley watch a: --from start --limit 3") == "reset\nput\ta:old\t0\nsynced\n");
  Stream text(at, "text", "watch a:"), json(at, "json", "watch --hex 613a -o json --limit 1");
  at.ok("parley put other 1; echo x | parley put a:new -");
  wait_for_text(at, "text", "put\ta:new\t0x780a\n");
  CHECK(json.wait(30s) == 0);
  CHECK(Json::parse(at.ok("sed -n 2p json")).at("values").at(0).at("value") == "x\n");
  text.signal(SIGINT);
  CHECK(text.wait(30s) == 130);
  at.ends("grep -e other -e old text", 1);
  at.ok("parley del a:old");
  const std::string position = Json::parse(at.ok("tail -1 json")).at("position");
  for (const std::string& from : {position, at.ok("sed -n 's/go on with --from//p' text.err")}) {
    CHECK(at.ok("parley watch a: --limit 1 --from " + from) == "delete\ta:old\n");
  }
  at.ends("parley watch b: --from " + position, 2, "position");
}

TEST_CASE("watch: it ends with its reader, a signal or its keyspace", "[watch]") {
  const ScriptCluster at({.nodes = 1});
  CHECK(at.ok("{ parley watch --from start; echo $? >code; } | head -2; cat code") ==
        "reset\nsynced\n0\n");
  at.ends("parley watch --from start >/dev/full", 9, "could not be printed");

  at.ok("mkfifo pipe; head -c 500000 /dev/zero | parley put large -; parley keyspace create k");
  Stream stalled(at, "stalled", "watch --from start 1<>pipe");
  at.ok("head -c 100 pipe");
  stalled.signal(SIGTERM);
  CHECK(stalled.wait(30s) == 128 + SIGTERM);

  Stream dropped(at, "dropped", "watch -k k");
  at.ok("parley keyspace drop k --yes");
  CHECK(dropped.wait(30s) == 2);

  Terminal shell(at.script("exec \"$PARLEY\" shell --timeout 50s"),
                 {"XDG_STATE_HOME=" + at.path("state")});
  REQUIRE(shell.shows("parley:default>", 30s));
  shell.type("watch\n");
  REQUIRE(shell.shows("watching", 30s));
  shell.type("\x03");
  REQUIRE(shell.shows("parley:default>", 30s));
  shell.type("watch --exec true\n");
  CHECK(shell.shows("not for this shell", 30s));
}

TEST_CASE("watch: wrong options and foreign position files are refused", "[watch]") {
  const ScriptCluster at({.nodes = 1});
  at.ok("echo precious >notes; echo 'touch ran' >plain; chmod +x plain");
  at.ok("parley watch a --position-file a.position --from start | grep -m1 synced");
  for (const std::string words :
       {"--from nonsense", "--from ''", "--only puts", "--limit 0", "--attempts 2", "--exec ''",
        "--exec ./missing", "--exec 'cat | wc'", "--exec true --attempts 0", "-k none",
        "--exec true --on-failure retry", "--exec true --exec-timeout 0s", "--position-file notes",
        "--position-file .", "b --position-file a.position", "--position-file p --limit 1",
        "--from start --exec ./plain --on-failure skip"}) {
    CHECK(at.ends("parley watch " + words, 2).empty());
  }
  at.ends("parley watch --position-file missing/position", 9, "cannot write");
  CHECK(at.ok("cat notes") == "precious\n");
  CHECK_FALSE(at.has_file("ran"));
}

TEST_CASE("watch --exec: keys and values arrive as data", "[watch]") {
  const ScriptCluster at({.nodes = 1});
  write_handler(at, R"(printf '%s|' "${PARLEY_KEY-unset}" "${PARLEY_CONTEXT:+context}" "$@"; cat)");
  at.ok(R"(parley put 'a; $(touch ran)' '`touch ran`'; parley put --hex 620063 v
           parley put c x --blind; parley put c y --blind
           head -c 500000 /dev/urandom >large; parley put d - <large)");
  const std::string once = "export PARLEY_KEY=stale; parley " + kWorker + "--limit 1 ";
  CHECK(at.ok(once + R"(a --exec './handler $HOME "* x"')") ==
        "a; $(touch ran)|context|$HOME|* x|`touch ran`");
  CHECK_FALSE(at.has_file("ran"));
  CHECK(at.ok(once + "b") == "unset|context|v");
  CHECK(at.ok(once + "c") == "c||xc|context|y");
  CHECK(Json::parse(at.ok(once + "c --exec cat -o json")).at("values").size() == 2);
  at.ok(once + "d --exec 'cmp large'; " + once + "d --exec true");
}

TEST_CASE("watch --exec: the longest keys are handled, or skipped (a small stack)", "[watch]") {
  const ScriptCluster at({.nodes = 1, .flags = {"--set", "replication.max_key_bytes=65536"}});
  write_handler(at, "hex=${PARLEY_KEY_HEX-}; echo ${#PARLEY_KEY} ${#hex}");
  at.ok("for n in 65528 65529 65536; do parley put $(printf %0${n}d 0) v; done");
  const std::string watch = "parley " + kWorker + "--limit 3 --attempts 1 --on-failure skip";
  CHECK(at.ok(watch + " | sort") == "65528 131056\n65529 0\n65536 0\n");
  at.ends("ulimit -s 700; " + watch, 0, "raise ulimit -s (attempt 1 of 1); skipped");
}

TEST_CASE("watch --exec: after its attempts it stops before the event, or skips it", "[watch]") {
  const ScriptCluster at({.nodes = 1});
  at.ok("parley put bad 1");
  write_handler(at, "echo $PARLEY_KEY $PARLEY_ATTEMPT; [ $PARLEY_KEY != bad ]");
  CHECK(at.ends("parley " + kWorker + "--position-file p --attempts 2", 1, "put bad: ") ==
        "bad 1\nbad 2\n");
  const Stream skipping(at, "out",
                        kWorker + "--from now --position-file p --attempts 1 --on-failure skip");
  wait_for_text(at, "out.err", "skipped");
  at.ok("parley put good 1");
  wait_for_text(at, "out", "bad 1\ngood 1\n");
  at.ends("parley " + kWorker + "--exec 'sleep 100' --exec-timeout 50ms --attempts 1", 1,
          "did not end within 50ms");
}

TEST_CASE("watch --exec: a worker that stops within a page repeats only what changed", "[watch]") {
  const ScriptCluster at({.nodes = 1});
  at.ok("for key in a b c d; do parley put $key old; done");
  write_handler(at, "mkdir busy && echo $PARLEY_KEY $(cat) >>seen");
  const std::string one = "rm -rf busy; parley " + kWorker + "--position-file p --attempts 1";
  for (int run = 0; run < 3; ++run) at.ends(one, 1);
  CHECK(at.ok("sort -u seen | wc -l") == "3\n");
  at.ok("parley put $(head -c1 seen) new");
  write_handler(at, "! grep new");
  CHECK(at.ends(one, 1) == "new\n");
  at.ok("parley keyspace alter default --feed off");
  // A page of the unfinished scan may come before the reset, after which all keys come again.
  write_handler(at, "echo $PARLEY_EVENT");
  const Stream again(at, "again", "watch --position-file p --exec ./handler");
  wait_for_text(at, "again", "reset\nput\nput\nput\nput\nsynced\n");
}

TEST_CASE("watch --exec: one signal lets the command finish, and two kill it", "[watch]") {
  const ScriptCluster at({.nodes = 1});
  at.ok("mkfifo gate");
  write_handler(at, "trap '' TERM; cat gate & echo $! >pid; echo $PARLEY_KEY; wait");
  const std::string words = kWorker + "--from now --position-file p --attempts 1 --on-failure skip";
  Stream killed(at, "killed", words);
  at.ok("parley put first 1");
  wait_for_text(at, "killed", "first");
  killed.signal(SIGTERM);
  wait_for_text(at, "killed.err", "a second signal");
  killed.signal(SIGTERM);
  CHECK(killed.wait(30s) == 128 + SIGTERM);
  CHECK(has_ended(at));

  Stream finished(at, "finished", words);
  wait_for_text(at, "finished", "first");
  finished.signal(SIGTERM);
  wait_for_text(at, "finished.err", "a second signal");
  at.ok("echo done >gate");
  CHECK(finished.wait(30s) == 128 + SIGTERM);

  write_handler(at, "echo $$ >pid; echo $PARLEY_KEY; exec sleep 100");
  const Stream crashed(at, "crashed", words);
  at.ok("parley put second 2");
  wait_for_text(at, "crashed", "second");
  crashed.signal(SIGKILL);
  CHECK(has_ended(at));
}

TEST_CASE("watch: it outlasts its node and the whole cluster, as subscribe does", "[watch]") {
  ScriptCluster at({.nodes = 3});
  const Stream watch(at, "watch", "watch"), news(at, "news", "subscribe news sport");
  Stream pattern(at, "pattern", "subscribe 'n*' --patterns -o json --limit 1");
  CHECK(
      at.ok("parley -e $N1 publish weather rain; printf '\\377' | parley -e $N1 publish news -") ==
      "ok\nok\n");
  wait_for_text(at, "news", "news\t0xff\n");
  CHECK(pattern.wait(30s) == 0);
  CHECK(at.ok("cat pattern") ==
        R"({"event":"message","channel":"news","message_base64":"/w==","pattern":"n*"})"
        "\n");
  at.kill9(0);  // the only one that was named
  at.ok("parley -e $N1 put first 1");
  wait_for_text(at, "watch", "put\tfirst\t1\n");
  at.kill9(1);
  at.kill9(2);
  at.ends("parley watch --timeout 200ms", 3);
  at.ends("parley publish news lost", 3, "not published");
  REQUIRE(at.start(60s));
  at.ok("parley put second 2");
  wait_for_text(at, "watch", "put\tsecond\t2\n");
  wait_for_text(at, "news.err", "may have been lost");
  CHECK(eventually(
      60s, [&] { return at.sh("parley publish sport goal; grep goal news").exit_code == 0; }));
}

TEST_CASE("watch: followers are limited, and end with their right (a secured cluster)", "[watch]") {
  SecuredCluster cluster(1, {"--set", "serve.max_followers=1"});
  cluster.start();
  cluster.add_user("viewer", "--read default");
  const std::string request =
      "GET /v1/default:watch HTTP/1.1\r\nHost: db\r\nAuthorization: Bearer " +
      cluster.first_line("viewer.pw") + "\r\n\r\n";
  HeldConnection first(cluster.nodes().address(0), kApiPort, cluster.client_tls());
  REQUIRE_THAT(first.ask(request, "heartbeat"), Catch::Contains("heartbeat"));
  HeldConnection second(cluster.nodes().address(0), kApiPort, cluster.client_tls());
  CHECK_THAT(second.ask(request, "}"), Catch::Contains("serve.max_followers"));
  cluster.ok("operator user remove viewer --yes; operator put k hidden");
  CHECK_THAT(first.ask("", "event: end"), !Catch::Contains("hidden"));
  CHECK(eventually(30s, [&] { return cluster.metric_at(0, "parley_feed_followers") == 0; }));
}
