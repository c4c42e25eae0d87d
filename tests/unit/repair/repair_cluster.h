// Some nodes with a Repair each, on virtual time and in memory.
#pragma once

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "repair/repair.h"
#include "tests/catch.h"
#include "tests/unit/repair/memory_floor.h"

namespace parley::repair::test {

inline std::string key_name(std::uint64_t i) { return "key-" + std::to_string(i); }

inline bool has_metric(const MetricRegistry& metrics, const std::string& line) {
  return metrics.render().find(line + "\n") != std::string::npos;
}

class Cluster {
 public:
  struct Member {
    NodeId id;
    Endpoint at;
    std::unique_ptr<MemoryStore> store;
    std::unique_ptr<MemoryReplica> replica;
    std::unique_ptr<MemoryHints> hints;
    std::unique_ptr<MemoryRpc> rpc;
    std::unique_ptr<MetricRegistry> metrics;
    std::unique_ptr<runtime::Pacer> pacer;
    std::unique_ptr<Repair> repair;
    membership::ViewPtr view;
    std::uint64_t ring_salt = 0;  // another ring than the others'
  };

  explicit Cluster(std::size_t size);
  ~Cluster();

  // Makes the repair of a node without starting it.
  void build(std::size_t i);
  void start(std::size_t i);
  void start();
  void stop(std::size_t i);
  runtime::Loop& loop(std::size_t i);

  // As all the others see it; it answers nothing while down.
  void set_up(std::size_t i, bool up);
  void publish();
  // It serves nobody before it has what it owns.
  void set_serving(std::size_t i, bool serves);
  void set_place(std::size_t i, const std::string& dc, const std::string& rack);
  // Takes a node off the ring in the eyes of every node.
  void take_off_ring(std::size_t i);

  std::vector<std::size_t> owners_of(const Bytes& key) const;
  // From now on a damaged record that is met gets, soon, the letters of all other owners: as
  // DamageMender does it, which has tests of its own (version sets are no letters).
  void mend_when_met();
  // True when every key has the letters of all its owners' copies together, on all of them.
  bool all_equal(const std::map<Bytes, Bytes>& expected) const;
  // Looks every 20 virtual milliseconds: after every event would be slow.
  bool soon(const std::function<bool()>& done, Duration limit);
  // One whole comparison with every co-owner, begun by each node; the keys that travelled.
  std::uint64_t round();

  // Both kinds send each node 1,000 requests a second, but only the second keeps its loop busy.
  enum class Clients : std::uint8_t { None, Light, Saturating };
  void set_clients(Clients clients);

  fake::World world;
  RepairOptions options;
  Switchboard board;
  std::vector<Member> nodes;

 private:
  void make(std::size_t i);
  std::uint64_t requests() const;
  membership::ViewPtr view_for(const Member& node) const;

  membership::KeyspaceRecord keyspace_;
  std::vector<membership::Member> members_;
  std::uint64_t earlier_requests_ = 0;
  std::optional<Instant> clients_since_;
};

}  // namespace parley::repair::test
