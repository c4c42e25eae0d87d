// The driver against a server that can misbehave: what it counts is what was there.
#include "tools/bench/load/driver.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <map>
#include <thread>

#include "tests/catch.h"
#include "tools/bench/load/library_wire.h"
#include "tools/bench/load/redis_wire.h"

using namespace parley;
using namespace parley::bench;

namespace {

std::uint16_t bind_to_free_port(int fd) {
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof at;
  REQUIRE(bind(fd, reinterpret_cast<sockaddr*>(&at), size) == 0);
  REQUIRE(getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size) == 0);
  return ntohs(at.sin_port);
}

// Speaks as much of Redis' protocol as the driver does, to one client at a time.
class Server {
 public:
  enum class Kind : std::uint8_t {
    Honest,
    KeepsFirst,  // of each key's values
    ClosesSoon,  // after 50 commands
    PausesOnce,  // for 200 ms, after 100 commands
    Full,        // refuses all
  };

  explicit Server(Kind kind) : kind_(kind), listener_(socket(AF_INET, SOCK_STREAM, 0)) {
    port_ = bind_to_free_port(listener_);
    REQUIRE(listen(listener_, 8) == 0);
    thread_ = std::thread([this] { run(); });
  }
  ~Server() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  Endpoint at() const { return {"127.0.0.1", port_}; }

 private:
  void run() {
    for (int client = accept(listener_, nullptr, nullptr); client >= 0;
         client = accept(listener_, nullptr, nullptr)) {
      serve(client);
      close(client);
    }
  }

  void serve(int client) {
    std::string in, part(65536, '\0');
    int commands = 0;
    for (ssize_t got = 1; got > 0;) {
      std::string out;
      while (const auto words = take(in)) {
        if (kind_ == Kind::ClosesSoon && ++commands > 50) return;
        if (kind_ == Kind::PausesOnce && ++commands == 100) poll(nullptr, 0, 200);
        out += answer(*words);
      }
      if (!out.empty()) send(client, out.data(), out.size(), MSG_NOSIGNAL);
      got = recv(client, part.data(), part.size(), 0);
      if (got > 0) in.append(part, 0, static_cast<std::size_t>(got));
    }
  }

  // One command of `*N` and N times `$SIZE` and a word.
  static std::optional<std::vector<std::string>> take(std::string& in) {
    std::size_t at = 0;
    const auto number = [&]() -> std::optional<std::size_t> {
      const auto end = in.find("\r\n", at);
      if (end == in.npos) return std::nullopt;
      const auto out = static_cast<std::size_t>(std::stoul(in.substr(at + 1, end - at - 1)));
      at = end + 2;
      return out;
    };
    const auto count = number();
    std::vector<std::string> words;
    for (std::size_t i = 0; count && i < *count; ++i) {
      const auto size = number();
      if (!size || in.size() < at + *size + 2) return std::nullopt;
      words.push_back(in.substr(at, *size));
      at += *size + 2;
    }
    if (!count) return std::nullopt;
    in.erase(0, at);
    return words;
  }

  std::string answer(const std::vector<std::string>& words) {
    if (kind_ == Kind::Full) return "-FULL try again later\r\n";
    if (words[0] == "SET") {
      std::string& value = values_[words[1]];
      if (value.empty() || kind_ != Kind::KeepsFirst) value = words[2];
      return "+OK\r\n";
    }
    const auto found = values_.find(words[1]);
    if (found == values_.end()) return "$-1\r\n";
    return "$" + std::to_string(found->second.size()) + "\r\n" + found->second + "\r\n";
  }

  const Kind kind_;
  const int listener_;
  std::uint16_t port_ = 0;
  std::map<std::string, std::string> values_;
  std::thread thread_;
};

// As if whoever refuses had said for how long.
class PatientWire final : public Wire {
 public:
  void open(Bytes& out) override { wire_->open(out); }
  bool is_open() const override { return wire_->is_open(); }
  void ask(const Request& request, Bytes& out) override { wire_->ask(request, out); }
  void end_batch(Bytes& out) override { wire_->end_batch(out); }
  Heard hear(ByteView& in, Reply& reply) override {
    const Heard heard = wire_->hear(in, reply);
    if (reply.verdict == Verdict::Refused) reply.wait = 100ms;
    return heard;
  }

 private:
  const std::unique_ptr<Wire> wire_ = redis_wire(0);
};

struct Load {
  explicit Load(Server::Kind kind)
      : server(kind),
        driver(
            {server.at()}, [] { return std::make_unique<PatientWire>(); }, keys, Rules{},
            interrupted) {}

  Result<Figures> run(double rate = 0, Duration measured = 500ms) {
    Pace pace{1, 4, rate};
    pace.warm_up = 0s;
    pace.measured = measured;
    pace.pause = pause;
    // A key's first request writes it.
    return driver.run(pace, [this](std::size_t) -> std::optional<Act> {
      if (requests_left == 0) return std::nullopt;
      --requests_left;
      const std::uint64_t key = random.below(keys.keys());
      const auto& known = keys.known(key);
      return Act{!known.writing && (known.acknowledged == 0 || random.below(2) == 0), key};
    });
  }

  // The run ends after so many requests, however slow the machine is.
  Result<Figures> run_requests(std::size_t count) {
    requests_left = count;
    return run(0, 30s);
  }

  std::size_t requests_left = SIZE_MAX;
  Duration pause{};
  Server server;
  const std::atomic<bool> interrupted{false};
  KeyBook keys{20, 16, 100, Random(1)};
  Random random{2};
  Driver driver;
};

}  // namespace

TEST_CASE("driver: an honest server has no wrong answers") {
  Load load(Server::Kind::Honest);
  const auto figures = load.run_requests(200);
  REQUIRE(figures.ok());
  CHECK(figures->wrong == 0);
  CHECK(figures->failed() == 0);
  CHECK(figures->ok > 100);
  CHECK(figures->latencies.count() == figures->measured);
  CHECK(figures->own_cpu > 0);
}

TEST_CASE("driver: a read that misses an acknowledged write is wrong") {
  Load load(Server::Kind::KeepsFirst);
  const auto figures = load.run_requests(200);
  REQUIRE(figures.ok());
  CHECK(figures->wrong > 0);
  CHECK(figures->wrong_example.ends_with("has lost a write that a quorum had acknowledged"));
}

TEST_CASE("driver: a lost connection is counted, and opened again") {
  Load load(Server::Kind::ClosesSoon);
  const auto figures = load.run_requests(200);
  REQUIRE(figures.ok());
  CHECK(figures->not_ok.at("connection lost") > 0);
  CHECK(figures->ok > 60);
}

TEST_CASE("driver: where it is turned away it waits as long as it is told") {
  Load load(Server::Kind::Full);
  const auto figures = load.run_requests(24);
  REQUIRE(figures.ok());
  CHECK(figures->ok == 0);
  // Four are sent at a time, so there are five waits of 100 ms between them, and one after them.
  CHECK(figures->failed() == 24);
  CHECK(figures->span >= 500ms);
  CHECK(figures->span < 3s);
}

TEST_CASE("driver: a pause follows each answer") {
  Load load(Server::Kind::Honest);
  load.pause = 40ms;
  const auto figures = load.run_requests(24);
  REQUIRE(figures.ok());
  CHECK(figures->ok == 24);
  // One of the four slots has sent six requests or more, with 10 ms or more between them.
  CHECK(figures->span >= 50ms);
}

TEST_CASE("driver: through the library, calls that find no node are counted as refused") {
  KeyBook keys(10, 16, 100, Random(1));
  const std::atomic<bool> interrupted{false};
  // The port stays ours, and nobody listens on it.
  const int held = socket(AF_INET, SOCK_STREAM, 0);
  const Endpoint nowhere{"127.0.0.1", bind_to_free_port(held)};
  const Work work{GENERATE(Work::Kind::Put, Work::Kind::TenPuts), "quorum", true};
  Driver driver({nowhere}, library_wires({nowhere}, work, false), keys, {}, interrupted);
  int left = 4;
  const auto figures =
      driver.run({.connections = 2, .in_flight = 2, .measured = 30s}, [&](std::size_t) {
        return left-- > 0 ? std::optional(Act{true, keys.fresh_key()}) : std::nullopt;
      });
  close(held);
  REQUIRE(figures.ok());
  CHECK(figures->failed() == 4);
  CHECK(figures->refusals.count() == 4);
}

TEST_CASE("driver: refusals after the first second are also timed apart") {
  Load load(Server::Kind::Full);
  const auto figures = load.run(0, 2s);
  REQUIRE(figures.ok());
  CHECK(figures->refusals.count() == figures->failed());
  CHECK(figures->later_refusals.count() > 0);
  CHECK(figures->later_refusals.count() < figures->refusals.count());
}

TEST_CASE("driver: an open loop also counts the time that requests waited to be sent") {
  Load load(Server::Kind::PausesOnce);
  const auto figures = load.run(1000);
  REQUIRE(figures.ok());
  // A closed loop would have four slow requests, and about 200 were due in the pause.
  CHECK(figures->latencies.at(0.75) > 20ms);
  CHECK(figures->ok <= 500);
}

TEST_CASE("driver: a server that is not there is named") {
  KeyBook keys(10, 16, 100, Random(1));
  const std::atomic<bool> interrupted{false};
  Endpoint nowhere;
  {
    const Server gone(Server::Kind::Honest);
    nowhere = gone.at();
  }
  Driver driver(
      {nowhere}, [] { return redis_wire(0); }, keys, {}, interrupted);
  const auto figures = driver.run({}, [](std::size_t) { return std::nullopt; });
  REQUIRE_FALSE(figures.ok());
  CHECK(figures.error().message.find(to_text(nowhere)) != std::string::npos);
}
