// The largest values, through every kind of request at once, on nodes with 1 GiB and no option.
#include <arpa/inet.h>
#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <atomic>
#include <deque>
#include <iostream>
#include <latch>
#include <thread>

#include "api/schema/client_codec.h"
#include "base/text.h"
#include "tests/process/harness.h"
#include "tests/process/memory_limit.h"
#include "tests/process/metrics.h"

namespace parley::process_test {
namespace {

#ifdef PARLEY_SANITIZED  // with more, one pass over the sockets outlasts the timeouts between nodes
constexpr std::size_t kClients = 160;
#else
constexpr std::size_t kClients = 640;
#endif
constexpr std::size_t kKeys = 16, kMemory = 1024_MiB;
constexpr std::uint16_t kCapnp = 7400, kMonitor = 7402, kRedis = 7403, kHttp = 7404;

Bytes times(std::size_t count, const Bytes& piece) {
  Bytes out;
  for (std::size_t i = 0; i < count; ++i) out += piece;
  return out;
}

Bytes for_keys(const std::function<Bytes(const Bytes&)>& piece) {
  Bytes out;
  for (std::size_t i = 0; i < kKeys; ++i) out += piece(std::to_string(i));
  return out;
}

Bytes resp(const std::vector<Bytes>& words) {
  Bytes out = "*" + std::to_string(words.size()) + "\r\n";
  for (const Bytes& word : words) out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return out;
}

Bytes http(const Bytes& line, const Bytes& body = "", const Bytes& headers = "") {
  return line + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + headers +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

// The library would read the answers.
Bytes capnp_gets(const Bytes& key, std::uint32_t count) {
  Bytes out;
  for (std::uint32_t id = 0; id < count + 2; ++id) {
    capnp::MallocMessageBuilder message;
    auto root = message.initRoot<capnp::rpc::Message>();
    if (id == 0) {
      root.initBootstrap();
    } else {
      auto call = root.initCall();
      call.setQuestionId(id);
      auto target = call.initTarget().initPromisedAnswer();
      call.setInterfaceId(capnp::typeId<api::schema::Parley>());
      if (id > 1) {
        target.setQuestionId(1);
        target.initTransform(1)[0].setGetPointerField(0);
        call.setInterfaceId(capnp::typeId<api::schema::KeyValue>());
        call.setMethodId(2);
        call.initParams().getContent().initAs<api::schema::KeyValue::GetParams>().setKey(
            client::data_of(key));
      }
    }
    const auto words = capnp::messageToFlatArray(message);
    out.append(words.asChars().begin(), words.asChars().size());
  }
  return out;
}

struct Storm {
  LocalCluster& cluster;
  std::atomic<bool> is_over = false;
};

// A client returns its first error, or nothing if it was served.
struct Kind {
  std::string name;
  std::function<std::string(Storm&, const Bytes& number)> run;
  bool stays = false;  // until the storm is over
};

enum class Reads : std::uint8_t { Answer, Stream, Nothing };

// Returns the start of each line of the answer.
Bytes talk(Storm& storm, std::uint16_t port, ByteView out, Reads reads) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int buffer = 64_KiB;
  setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer, sizeof buffer);
  if (reads == Reads::Nothing) setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer);
  sockaddr_in to{AF_INET, htons(port), {inet_addr(storm.cluster.address(0).c_str())}, {}};
  bool is_open = connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof to) == 0;
  Bytes lines, line, piece(64_KiB, 0);
  while (is_open && (reads == Reads::Answer || !storm.is_over)) {
    pollfd ready{
        fd,
        static_cast<short>((reads == Reads::Nothing ? 0 : POLLIN) | (out.empty() ? 0 : POLLOUT)),
        0};
    poll(&ready, 1, 500);
    if ((ready.revents & POLLOUT) != 0) {
      const auto sent = send(fd, out.data(), out.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
      if (sent > 0) out.remove_prefix(static_cast<std::size_t>(sent));
    }
    if ((ready.revents & ~POLLOUT) == 0) continue;
    const auto got = recv(fd, piece.data(), piece.size(), 0);
    is_open = got > 0;
    for (ByteView rest(piece.data(), is_open ? static_cast<std::size_t>(got) : 0); !rest.empty();) {
      const std::size_t end = rest.find('\n');
      line += rest.substr(0, std::min(end, 300 - line.size()));
      if (end == rest.npos) break;
      lines += "\n" + std::exchange(line, {});
      rest.remove_prefix(end + 1);
    }
  }
  close(fd);
  return lines;
}

Kind redis_kind(const std::string& name, const Bytes& commands) {
  return {
      "Redis " + name, [all = commands + "QUIT\r\n"](Storm& storm, const Bytes&) -> std::string {
        const Bytes lines = talk(storm, kRedis, all, Reads::Answer);
        if (!lines.ends_with("+OK\r")) return "cut off";
        const std::size_t error = lines.find("\n-");
        return error == lines.npos ? ""
                                   : lines.substr(error + 1, lines.find('\r', error) - error - 1);
      }};
}

Kind http_kind(const Bytes& line, const Bytes& body = "", const Bytes& headers = "") {
  return {line, [all = http(line, body, headers)](Storm& storm, const Bytes&) -> std::string {
            const Bytes lines = talk(storm, kHttp, all, Reads::Answer);
            if (lines.empty()) return "cut off";
            return lines.starts_with("\nHTTP/1.1 200") ||
                           lines.find("\n{\"found\":true") != lines.npos
                       ? ""
                       : lines.substr(lines.rfind('\n') + 1);
          }};
}

Kind staying_kind(const std::string& name, std::uint16_t port, const Bytes& bytes, Reads reads) {
  const auto run = [=](Storm& storm, const Bytes&) {
    talk(storm, port, bytes, reads);
    return "";
  };
  return {name, run, true};
}

using Failure = std::optional<Error>;

Kind library_kind(const std::string& name,
                  const std::function<Failure(client::Client&, const Bytes&)>& call) {
  return {"library " + name, [call](Storm& storm, const Bytes& number) -> std::string {
            const Failure error = call(*storm.cluster.client({0}, 5s, false), number);
            return error ? std::string(to_text(error->code)) + ": " + error->message : "";
          }};
}

template <typename Stream, typename Options>
Kind stream_kind(const std::string& name, const Options& options) {
  const auto run = [options](Storm& storm, const Bytes&) {
    const auto client = storm.cluster.client({0}, 5s, false);
    Stream stream(*client, options);
    while (!storm.is_over) (void)stream.next(1s);
    return "";
  };
  return {name, run, true};
}

// JSON has to escape its last part.
const Bytes& largest() {
  static const Bytes kValue = Bytes(768_KiB, 'v') + times(64_KiB, "\u044f\x01\"");
  return kValue;
}
const Bytes& field() {
  static const Bytes kField(1_MiB - 100, 'f');
  return kField;
}
constexpr const char* kLargeResult =
    "local s=string.rep('r',1000) s=s:rep(1000) return {s,s,s,s,s,s,s,s}";

std::vector<Kind> redis_kinds() {
  return {
      redis_kind("GET", for_keys([](const Bytes& i) { return "GET big" + i + "\r\n"; })),
      redis_kind("MGET",
                 "MGET" + times(4, for_keys([](const Bytes& i) { return " big" + i; })) + "\r\n"),
      redis_kind("HGET", for_keys([](const Bytes& i) { return "HGET hash" + i + " g\r\n"; })),
      redis_kind("HINCRBY", "HINCRBY hash0 g 1\r\nHINCRBY hash1 g 1\r\n"),
      redis_kind("SET", resp({"SET", "watched", largest(), "GET"})),
      redis_kind("EXPIRE", "EXPIRE big1 9999\r\n"),
      redis_kind("MULTI", "MULTI\r\n" + times(3, resp({"SET", "multi", largest()})) + "EXEC\r\n"),
      redis_kind("EVAL", resp({"EVAL", kLargeResult, "1", "scripted"})),
      redis_kind("EVAL without a key",
                 resp({"EVAL", "local a=0 " + times(10'000, "a=a+1 ") + kLargeResult, "0"})),
      redis_kind("EXPORT", "PARLEY.EXPORT 0\r\n"),
      redis_kind("PUBLISH", resp({"PUBLISH", "news", largest()})),
      staying_kind("subscriber", kRedis, "SUBSCRIBE news\r\n", Reads::Stream),
      staying_kind("deaf subscriber", kRedis, "SUBSCRIBE news\r\n", Reads::Nothing),
      staying_kind("deaf Redis", kRedis, times(16, "GET big0\r\n"), Reads::Nothing),
      staying_kind("half a command", kRedis, "*99\r\n" + times(15, resp({field()}).substr(4)),
                   Reads::Nothing)};
}

std::vector<Kind> http_kinds() {
  const Bytes gets =
      for_keys([](const Bytes& i) { return R"(,{"method":"GET","key":"big)" + i + "\"}"; });
  const Bytes half = http("POST /v1/default", Bytes(8_MiB, ' '));
  const Bytes watch = http("GET /v1/default:watch?from=start&prefix=watched");
  return {
      http_kind("GET /v1/default/siblings", "", "Accept: application/json\r\n"),
      http_kind("GET /v1/default?values"),
      http_kind("PUT /v1/default/multi?replace", largest()),
      http_kind("POST /v1/default", R"({"requests":[)" + gets.substr(1) + "]}"),
      http_kind("POST /v1/default:batch", R"({"key":"batch","value":")" + field() + "\"}\n"),
      http_kind("POST /v1/default/hash2",
                R"({"commands":[["EVAL_RO",")" + Bytes(kLargeResult) + "\"]]}"),
      staying_kind("events", kHttp, watch, Reads::Stream),
      staying_kind("deaf events", kHttp, http("GET /v1/default:watch?from=start"), Reads::Nothing),
      staying_kind("half a body", kHttp, half.substr(0, 8_MiB), Reads::Nothing),
      staying_kind("half a head", kMonitor, "GET /metrics?" + Bytes(120_KiB, 'h'), Reads::Nothing)};
}

Failure get_many(client::Client& client, const std::string& keyspace) {
  std::vector<Bytes> keys(4 * kKeys);
  for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = "big" + std::to_string(i % kKeys);
  if (keyspace != "default") keys.resize(kKeys);
  client::ReadOptions options;
  options.keyspace = keyspace;
  for (const auto& read : client.get_batch(keys, options)) {
    if (read.error) return read.error;
    if (read.values.size() != 1 || read.values[0].value != largest())
      return invalid("a wrong value");
  }
  return std::nullopt;
}

std::vector<Kind> capnp_kinds() {
  using client::Client;
  const auto batch = [](Client& client, const Bytes& i) {
    return client
        .batch({{"", "a" + i, field()},
                {"", "batch", field()},
                {"", "big2", {}, Expiry::after(9999s), ValueType::String, true}})
        .error;
  };
  const auto scan = [](Client& client, const Bytes&) {
    client::ScanOptions options;
    options.wants = client::ScanWants::Values;
    return client.scan(options).error;
  };
  const Bytes table("\0\0\0\0\xff\xff\x0f\0", 8);  // of the largest message
  return {
      library_kind("get",
                   [](Client& client, const Bytes&) { return client.get("siblings").error; }),
      library_kind("getMany",
                   [](Client& client, const Bytes&) { return get_many(client, "default"); }),
      library_kind("getMany from peers",
                   [](Client& client, const Bytes&) { return get_many(client, "far"); }),
      library_kind("put", [](Client& client,
                             const Bytes& i) { return client.put("p" + i, largest()).error; }),
      library_kind("putMany",
                   [](Client& client, const Bytes& i) {
                     return client.put_batch({{"m" + i, largest(), {}}, {"n" + i, largest(), {}}})
                         .back()
                         .error;
                   }),
      library_kind("script",
                   [](Client& client, const Bytes& i) {
                     return client.apply("s" + i, {Command{"EVAL", kLargeResult, largest()}}).error;
                   }),
      library_kind("CRDT",
                   [](Client& client, const Bytes& i) {
                     return client.add_members("c" + i, {field().substr(1_KiB)}).error;
                   }),
      library_kind("publish", [](Client& client,
                                 const Bytes&) { return client.publish("news", largest()).error; }),
      library_kind("batch", batch),
      library_kind("scan", scan),
      stream_kind<client::Watch>("watch", client::WatchOptions{"watched", "start"}),
      stream_kind<client::Subscription>("subscription", client::SubscribeOptions{{"news"}}),
      staying_kind("deaf Cap'n Proto", kCapnp, capnp_gets("big0", 64), Reads::Nothing),
      staying_kind("half a message", kCapnp, table + Bytes(7_MiB, 0), Reads::Nothing)};
}

void store_values(LocalCluster& cluster) {
  REQUIRE(cluster.cli(0, {"keyspace", "create", "far", "--rf", "1"}).exit_code == 0);
  const auto client = cluster.client({0}, 60s, false);
  client::WriteOptions far;
  far.keyspace = "far";
  for (std::size_t i = 0; i < kKeys; ++i) {
    const Bytes number = std::to_string(i);
    REQUIRE(!client->put("big" + number, largest()).error);
    REQUIRE(!client->put("big" + number, largest(), far).error);
    REQUIRE(!client->apply("hash" + number, {{"HSET", "f", field(), "g", "1"}}).error);
  }
  for (int i = 0; i < 4; ++i) REQUIRE(!client->put("siblings", largest().substr(1_KiB)).error);
  for (const char* key : {"watched", "multi"})
    REQUIRE(!client->apply(key, {Command{"SET", largest()}}).error);
  REQUIRE(!client->put("small", "1").error);
}

// It says that the node is busy, or that the time ran out, which depends on the machine.
bool is_clear_refusal(const std::string& error) {
  const std::string text = lower_case(error);
  return std::ranges::any_of(
      std::array{"overloaded", "unavailable", "unknown", "expired", "no_answer", "unreachable"},
      [&text](const char* code) { return text.find(code) != text.npos; });
}

// The processor time of a node's loop, which tells more than the clock does on a busy machine.
Duration loop_time(pid_t pid) {
  Duration::rep nanoseconds = 0;
  std::ifstream("/proc/" + std::to_string(pid) + "/schedstat") >> nanoseconds;
  return Duration(nanoseconds);
}

void print_waits(const char* what, std::vector<Duration> waits) {
  std::ranges::sort(waits);
  std::cout << waits.size() << " small gets, " << what << ": median "
            << to_millis(waits[waits.size() / 2]) << " ms, longest " << to_millis(waits.back())
            << " ms\n";
}

// Returns what each client was told.
std::vector<std::string> run_storm(Storm& storm, const std::vector<Kind>& kinds) {
  const auto modest = storm.cluster.client({0}, 60s, false);
  REQUIRE(modest->get("small").found);
  std::vector<std::string> errors(kClients);
  std::atomic<std::size_t> asking = 0;
  std::latch start(1);
  std::vector<std::jthread> clients;
  for (std::size_t i = 0; i < kClients; ++i) {
    if (!kinds[i % kinds.size()].stays) ++asking;
    clients.emplace_back([&, i] {
      const Kind& kind = kinds[i % kinds.size()];
      setpriority(PRIO_PROCESS, 0, 19);  // of this thread, as if it had a machine of its own
      start.wait();
      errors[i] = kind.run(storm, std::to_string(i));
      if (!kind.stays) --asking;
    });
  }
  start.count_down();
  std::vector<Duration> waits, work;
  const pid_t node = storm.cluster.process(0)->pid();
  // The library would hide a refusal by trying again.
  const std::array small = {http_kind("GET /v1/default/small"), redis_kind("GET", "GET small\r\n")};
  Failure failure;
  CHECK(eventually(5min, [&] {
    const auto begun = std::chrono::steady_clock::now();
    const Duration before = loop_time(node);
    failure = modest->get("small").error;
    waits.push_back(std::chrono::steady_clock::now() - begun);
    work.push_back(loop_time(node) - before);
    const std::string error = small.at(waits.size() % 2).run(storm, "");
    if (lower_case(error).find("overloaded") != error.npos) failure = invalid(error);
    return failure || asking == 0;
  }));
  storm.is_over = true;
  clients.clear();
  if (failure)
    FAIL_CHECK("a small get failed: " << failure->message << "\n" << storm.cluster.log(0));
  print_waits("by the clock", waits);
  print_waits("by the loop's processor time", work);
  return errors;
}

TEST_CASE("memory: a node with 1 GiB lives and serves (640 clients with the largest values)",
          "[memory]") {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  std::deque<MemoryLimit> limits;
  LocalCluster cluster({.nodes = 3, .flags = {"--redis-port", std::to_string(kRedis)}});
  for (std::size_t i = 0; i < cluster.size(); ++i)
    cluster.use_program(i, limits.emplace_back(kMemory).program());
  REQUIRE(cluster.start());
  store_values(cluster);
  std::vector<Kind> kinds;
  for (const auto& some : {redis_kinds(), http_kinds(), capnp_kinds()})
    kinds.insert(kinds.end(), some.begin(), some.end());

  Storm storm{cluster};
  const std::vector<std::string> errors = run_storm(storm, kinds);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    INFO(cluster.log(i));
    REQUIRE(cluster.running(i));
    const std::size_t peak = MemoryLimit::peak_bytes(cluster.process(i)->pid());
    std::cout << "node " << i << " took " << peak / 1_MiB << " MiB"
              << (limits[i].is_enforced() ? " in its cgroup\n" : "\n");
#ifndef PARLEY_SANITIZED
    CHECK(peak < kMemory);
#endif
  }
  for (std::size_t i = 0; i < kClients; ++i) {
    INFO(kinds[i % kinds.size()].name << ": " << errors[i]);
    CHECK((errors[i].empty() || is_clear_refusal(errors[i])));
  }
  const auto refused = std::ranges::count_if(errors, is_clear_refusal);
  std::cout << refused << " clients were refused\n";
  CHECK(refused > 0);  // or no limit was reached

  // Nothing stays behind, and all that was refused was a valid request.
  CHECK(eventually(2min, [&] {
    return metric_of_all(cluster, "parley_client_held_bytes") +
               metric_of_all(cluster, "parley_loaded_bytes") ==
           0;
  }));
  std::size_t number = kClients;
  for (const Kind& kind : kinds) {
    if (kind.stays) continue;
    std::string error;
    eventually(
        30s, [&] { return !is_clear_refusal(error = kind.run(storm, std::to_string(++number))); });
    INFO(kind.name << ": " << error);
    CHECK(error.empty());
  }
}

}  // namespace
}  // namespace parley::process_test
