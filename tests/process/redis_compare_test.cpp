// A real Redis and a cluster get the same random commands, and must give the same replies.
// PARLEY_COMPARE_SEEDS=N runs more seeds than usual.
#include <cstdlib>
#include <filesystem>

#include "base/text.h"
#include "tests/process/harness.h"
#include "tests/process/random_redis.h"
#include "tests/process/sockets.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

constexpr int kRedisPort = 7405, kParleyPort = 7403;

struct Resp {
  char type = 0;
  Bytes text;
  std::vector<Resp> items;
};

Resp take_resp(ByteView& in) {
  const std::size_t end = in.find("\r\n");
  if (end == ByteView::npos) FAIL("a reply is missing");
  Resp reply{in[0], Bytes(in.substr(1, end - 1)), {}};
  in = in.substr(end + 2);
  if (ByteView("$=*%~").find(reply.type) == ByteView::npos || reply.text == "-1") return reply;
  const std::size_t size = std::stoul(reply.text);
  if (reply.type == '$' || reply.type == '=') {
    reply.text = '"' + Bytes(in.substr(0, size)) + '"';
    in = in.substr(size + 2);
    return reply;
  }
  reply.items.resize(reply.type == '%' ? 2 * size : size);
  for (Resp& item : reply.items) item = take_resp(in);
  return reply;
}

std::vector<Resp> ask(const std::string& address, int port, bool in_resp3,
                      const std::vector<RandomCommand>& commands) {
  Bytes request = in_resp3 ? "HELLO 3\r\n" : "HELLO 2\r\n";
  for (const RandomCommand& command : commands) {
    request += "*" + std::to_string(command.words.size()) + "\r\n";
    for (const Bytes& word : command.words)
      request += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  const Bytes answer = send_tcp(address, port, request + "QUIT\r\n", 120s).answer;
  ByteView rest = answer;
  take_resp(rest);
  std::vector<Resp> replies(commands.size());
  for (Resp& reply : replies) reply = take_resp(rest);
  return replies;
}

// A reply as text, without what may differ: the order of fields and members, and the time that has
// passed since `start`, in seconds since 1970.
Bytes comparable(const Resp& reply, const Bytes& name, std::int64_t start) {
  // Parley may go on where Redis's message ends.
  if (reply.type == '-') return '-' + reply.text.substr(0, reply.text.find(" written=no"));
  if (reply.type == ':' && reply.text[0] != '-' &&
      (name.ends_with("TTL") || name.ends_with("TIME"))) {
    const std::int64_t seconds = std::stoll(reply.text) / (name[0] == 'P' ? 1000 : 1);
    const std::int64_t ttl = name.ends_with("TTL") ? seconds : seconds - start;
    const bool is_fixed = ttl > 2000 * kTtlStepSeconds;
    if (is_fixed && name.ends_with("TIME")) return reply.text;
    return "about " +
           std::to_string((ttl + (is_fixed ? start : 0) + kTtlStepSeconds / 2) / kTtlStepSeconds);
  }
  const Bytes inner = name == "HSCAN" ? "HGETALL" : name == "SSCAN" ? "SMEMBERS" : "";
  const std::size_t step = name == "HGETALL" ? 2 : 1;
  std::vector<Bytes> parts((reply.items.size() + step - 1) / step);
  for (std::size_t i = 0; i < reply.items.size(); ++i)
    parts[i / step] += " " + comparable(reply.items[i], inner, start);
  static const std::set<Bytes> unordered{"HGETALL",  "HKEYS", "HVALS",
                                         "SMEMBERS", "SPOP",  "SRANDMEMBER"};
  if (unordered.contains(name)) std::ranges::sort(parts);
  Bytes text = reply.type + reply.text;
  for (const Bytes& part : parts) text += part;
  return text;
}

std::vector<Bytes> comparable(const std::vector<RandomCommand>& commands,
                              const std::vector<Resp>& replies, std::int64_t start) {
  std::vector<Bytes> texts(replies.size());
  for (std::size_t i = 0; i < replies.size(); ++i) {
    const std::vector<Resp>& items = replies[i].items;
    if (commands[i].name != "EXEC" || items.empty()) {
      texts[i] = comparable(replies[i], commands[i].name, start);
      continue;
    }
    for (std::size_t j = 0; j < items.size(); ++j) {
      texts[i] += comparable(items[j], commands.at(i - items.size() + j).name, start) + "; ";
    }
  }
  return texts;
}

void compare(const std::string& redis, const std::string& parley, bool in_resp3,
             const std::vector<RandomCommand>& commands) {
  const std::int64_t start = std::time(nullptr);
  const auto expected = comparable(commands, ask(redis, kRedisPort, in_resp3, commands), start);
  const auto found = comparable(commands, ask(parley, kParleyPort, in_resp3, commands), start);
  const auto first =
      static_cast<std::size_t>(std::ranges::mismatch(expected, found).in1 - expected.begin());
  if (first == commands.size()) return;
  std::string history;
  for (std::size_t i = first - std::min<std::size_t>(first, 8); i <= first; ++i) {
    for (const Bytes& word : commands[i].words)
      history += "'" + key_text(word.substr(0, 80)) + "' ";
    history += "-> " + expected[i] + "\n";
  }
  FAIL_CHECK(history << "but Parley says " << found[first]);
}

// Byte by byte, since commands and replies are not paired here.
void compare_subscriptions(const std::string& host) {
  const std::string commands =
      "ECHO begin\nUNSUBSCRIBE\nPUNSUBSCRIBE x\nSUBSCRIBE\nSUBSCRIBE a b a\nPSUBSCRIBE a* \"\"\n"
      "PING\nPING x\nGET none\nPUBLISH a 1\nUNSUBSCRIBE b c\nPUBLISH b 2\nPUNSUBSCRIBE \"\"\n"
      "UNSUBSCRIBE\nUNSUBSCRIBE\nPUBLISH a 3\nPUNSUBSCRIBE\nPING\nSUBSCRIBE a\nRESET\nPUBLISH a "
      "4\n";
  const std::string sharded =
      "ECHO begin\nSUNSUBSCRIBE\nSUBSCRIBE a\nSSUBSCRIBE a b a\nPSUBSCRIBE *\nSPUBLISH a 1\n"
      "SUNSUBSCRIBE b c\nUNSUBSCRIBE\nPUNSUBSCRIBE\nPING\nSUNSUBSCRIBE\nPUBSUB SHARDNUMSUB a\n";
  for (const std::string& request :
       {commands, "HELLO 3\n" + commands, sharded, "HELLO 3\n" + sharded,
        std::string("HELLO 3\nECHO begin\nSUBSCRIBE a\nPSUBSCRIBE b*\nPUBSUB CHANNELS\n"
                    "PUBSUB CHANNELS b*\nPUBSUB NUMSUB a b\nPUBSUB NUMPAT\nPUBSUB NUMPAT x\n")}) {
    const auto answer_at = [&](int port) {
      const Bytes answer = send_tcp(host, port, request + "QUIT\n", 120s).answer;
      return answer.substr(answer.find("begin"));
    };
    CHECK(answer_at(kParleyPort) == answer_at(kRedisPort));
  }
}

TEST_CASE("redis: random commands, transactions and scripts get the replies of Redis", "[redis]") {
  // The checker in Debian's redis-tools is the server, if it is called by that name.
  const RunResult checker = local::run({"sh", "-c", "command -v redis-check-rdb"});
  if (checker.exit_code != 0) return report_skip("there is no redis-check-rdb");
  const local::ScratchDirectory folder;
  const std::string program = folder.path() + "/redis-server";
  std::filesystem::create_symlink(trimmed(checker.out), program);
  if (local::run({program, "--version"}).out.find(" v=7.0.") == std::string::npos) {
    return report_skip("replies are compared only with those of Redis 7.0");
  }

  LocalClusterOptions options;
  options.nodes = 3;
  options.flags = {"--redis-port", std::to_string(kParleyPort), "--conflict-rule", "lww",
                   "--redis-compat"};
  LocalCluster cluster(options);
  REQUIRE(cluster.start());
  const std::string host = cluster.address(0);
  const local::Process redis({program, "--bind", host, "--port", std::to_string(kRedisPort),
                              "--dir", folder.path(), "--save", ""},
                             "", "");
  const auto serves = [](const std::string& address, int port) {
    return eventually(60s, [&] {
      return send_tcp(address, port, "SET ready 1 GET EX 100\r\nQUIT\r\n", 20s)
          .answer.starts_with('$');
    });
  };
  REQUIRE(serves(host, kRedisPort));
  for (std::size_t i = 0; i < options.nodes; ++i) REQUIRE(serves(cluster.address(i), kParleyPort));

  for (const RandomCommand& script : fixed_scripts("scripts")) {
    compare(host, host, false, {script});
    // One of these nodes is not the key's leader.
    for (const std::size_t i : {1U, 2U}) compare(host, cluster.address(i), true, {script});
  }
  compare_subscriptions(host);
  const char* wanted = std::getenv("PARLEY_COMPARE_SEEDS");
  const std::uint64_t seeds = wanted != nullptr ? std::stoull(wanted) : 18;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    compare(host, cluster.address(seed / 6 % 3), seed % 2 == 0,
            RandomRedis(seed, "key" + std::to_string(seed)).commands(100));
    compare(host, cluster.address(seed % 3), seed % 2 == 0,
            RandomRedis(seed, "batch" + std::to_string(seed)).batches(50));
  }
}

}  // namespace
