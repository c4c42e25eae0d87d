#include "tools/bench/batch_bench.h"

#include <fmt/format.h>

#include <future>
#include <thread>

#include "tools/bench/load/latencies.h"
#include "tools/bench/load/usage.h"
#include "tools/local/local_cluster.h"

namespace parley::bench {
namespace {

// Writes groups of ten new keys. All but run() happens on the client's thread.
class GroupLoad {
 public:
  GroupLoad(client::Client& db, bool is_atomic, int clients)
      : db_(db), is_atomic_(is_atomic), clients_(clients), running_(clients) {}

  void run(Duration length) {
    const auto ended = ended_.get_future();
    ends_ = std::chrono::steady_clock::now() + length;
    db_.get_async("first", {}, [this](const client::ReadResult&) {
      for (int left = clients_; left > 0; --left) next();
    });
    ended.wait();
  }

  Latencies latencies;
  std::uint64_t failed = 0;

 private:
  static constexpr std::size_t kWrites = 10;

  void next() {
    const auto begun = std::chrono::steady_clock::now();
    if (begun >= ends_) {
      if (--running_ == 0) std::promise<void>(std::move(ended_)).set_value();
      return;
    }
    const auto left = std::make_shared<std::size_t>(is_atomic_ ? 1 : kWrites);
    const auto done = [this, begun, left](const client::WriteResult& result) {
      if (result.outcome != client::Outcome::Ok) ++failed;
      if (--*left > 0) return;
      latencies.note(std::chrono::steady_clock::now() - begun);
      next();
    };
    std::vector<client::BatchWrite> writes;
    for (std::size_t i = 0; i < kWrites; ++i) {
      Bytes key = fmt::format("{:d}:{:02}:{:011}", is_atomic_, clients_, keys_++), value(100, 'v');
      if (is_atomic_) {
        writes.push_back({.key = std::move(key), .value = std::move(value)});
      } else {
        db_.put_async(std::move(key), std::move(value), {}, done);
      }
    }
    if (is_atomic_) db_.batch_async(std::move(writes), {}, done);
  }

  client::Client& db_;
  const bool is_atomic_;
  const int clients_;
  int running_;
  std::uint64_t keys_ = 0;
  std::chrono::steady_clock::time_point ends_;
  std::promise<void> ended_;
};

}  // namespace

int run_batch_bench(Duration each_load) {
  local::LocalCluster cluster({.nodes = 3});
  if (!cluster.start()) {
    fmt::print(stderr, "parley-bench: {}\n", cluster.why());
    return 1;
  }
  const auto db = cluster.client({}, 10s);
  // The first batch also creates the log.
  if (const auto error = db->batch({{.key = "first", .value = ""}}).error) {
    fmt::print(stderr, "parley-bench: {}\n", error->message);
    return 1;
  }
  std::vector<pid_t> nodes(cluster.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) nodes[i] = cluster.process(i)->pid();
  fmt::print("group         clients  groups/s  p50 ms  p99 ms  server us  x puts  failed\n");
  bool has_failed = false;
  for (const int clients : {1, 16}) {
    double cpu_of_puts = 1;
    for (const bool is_atomic : {false, true}) {
      const double before = used_by(nodes).cpu;
      GroupLoad load(*db, is_atomic, clients);
      load.run(each_load);
      // The flush that an idle node begins counts for this load.
      if (each_load >= 5s) std::this_thread::sleep_for(13s);
      const auto groups = static_cast<double>(std::max<std::uint64_t>(1, load.latencies.count()));
      const double cpu = (used_by(nodes).cpu - before) / groups;
      if (!is_atomic) cpu_of_puts = cpu;
      fmt::print("{:<12} {:>8} {:>9.0f} {:>7.2f} {:>7.2f} {:>10.0f} {:>7.2f} {:>7}\n",
                 is_atomic ? "batch of ten" : "ten puts", clients, groups / (each_load / 1.0s),
                 load.latencies.at(0.5) / 1.0ms, load.latencies.at(0.99) / 1.0ms, cpu * 1e6,
                 cpu / cpu_of_puts, load.failed);
      std::fflush(stdout);
      has_failed = has_failed || load.failed > 0;
    }
  }
  return has_failed ? 1 : 0;
}

}  // namespace parley::bench
