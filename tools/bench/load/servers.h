// Servers that load is put on: nodes of Parley, Redis or etcd, started on this machine for it, or
// nodes that run already.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "tools/bench/load/usage.h"
#include "tools/bench/load/wire.h"
#include "tools/local/launcher.h"

namespace parley::bench {

// What is asked, and how: "put", "get:one", "mix:quorum", "ycsb-a".
struct Work {
  enum class Kind : std::uint8_t {
    Put,
    Get,
    Mix,
    YcsbA,
    YcsbB,
    Cas,
    Incr,
    TenPuts,     // that are sent at once, and count as one request
    Batch,       // of ten writes
    WatchedPut,  // while another client follows the change feed
    Watch,       // the same, but it ends when the follower has its event
  };
  Kind kind = Kind::Get;
  std::string level = "quorum";
  bool uses_library = false;  // the client library chooses the node, and sends the request

  static Result<Work> parse(const std::string& text);
  std::string name() const;
  // Its name on servers that have these words for a read and a write.
  std::string in_words(const std::string& read, const std::string& write) const;
  // The share of reads; `of_mix` is that of a plain mix.
  double reads(double of_mix) const;
  // YCSB draws its keys by Zipf's law.
  bool is_ycsb() const { return kind == Kind::YcsbA || kind == Kind::YcsbB; }
  // These kinds need the library, and write only new keys.
  bool is_composite() const { return kind >= Kind::TenPuts; }
  bool is_quorum() const { return level == "quorum" || level == "all" || level == "serial"; }
  WriteKind write_kind() const;
};

struct Sizes {
  std::size_t key = 16, value = 100;
};

// Which nodes hold a slot, as indexes of Servers::nodes().
struct Placement {
  std::vector<std::uint8_t> first;      // where the writes of its keys should go
  std::vector<std::uint64_t> replicas;  // a bit for each node
};

class Servers {
 public:
  virtual ~Servers() = default;
  // Until all serve. Waits no longer than a minute.
  virtual Status start(const std::atomic<bool>& interrupted) = 0;
  // Kills one node, which is neither a primary nor a leader, and waits until requests avoid it.
  virtual Status kill_replica(const std::atomic<bool>& interrupted) = 0;
  virtual std::string name() const = 0;
  // Where clients connect to.
  virtual const std::vector<Endpoint>& nodes() const = 0;
  // Null: each of the nodes takes each request.
  virtual const Placement* placement() const = 0;
  virtual std::function<std::unique_ptr<Wire>()> wires(const Work& work, const Sizes& sizes) = 0;
  // How these servers call the work.
  virtual std::string words_for(const Work& work) const = 0;
  // They put off some work for writes until no more have come for a while.
  virtual bool flushes_when_idle() const { return false; }
  // Keys, connections and the rate are multiplied by this, so that each node has the same load.
  virtual std::size_t nodes_per_machine() const { return 1; }
  // nullopt: they cannot be looked into.
  virtual std::optional<Used> used() = 0;
  // All of them have made so many fsyncs. nullopt: they do not tell.
  virtual std::optional<double> fsyncs() { return std::nullopt; }
};

struct ParleyPlan {
  std::size_t machines = 3;
  std::string parleyd;  // the program
  std::vector<std::string> flags = {};
  bool memory_durability = false;
  bool is_secured =
      false;  // by a new secret; the load is that of a user who may only read and write
  std::size_t nodes_per_machine = 1;
};
std::unique_ptr<Servers> parley_nodes(ParleyPlan plan);
// Nodes that run already; one of them tells of the others.
std::unique_ptr<Servers> running_nodes(std::vector<Endpoint> ask, bool memory_durability);
// The same for nodes that this process has started.
std::unique_ptr<Servers> child_nodes(const Endpoint& first);
// One that takes writes and two replicas; each fsyncs its log before it answers.
std::unique_ptr<Servers> redis_nodes();
// Three members with their defaults.
std::unique_ptr<Servers> etcd_nodes();

// Waits for a minute at most. The error calls a server `name`, and has the last words of one that
// has ended.
Status await_servers(const local::Launcher& launcher, const std::string& name,
                     const std::atomic<bool>& interrupted, const std::function<bool()>& is_ready);
// The processes of these servers, with all below them.
std::vector<pid_t> processes_of(const local::Launcher& launcher);

}  // namespace parley::bench
