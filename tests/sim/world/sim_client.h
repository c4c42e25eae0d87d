// One client process: the client library's routing, retries and RPC over the virtual network. It
// draws what it does from the workload, one act after the other.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/client/client_batch_sender.h"
#include "api/client/client_core.h"
#include "base/lifetime.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/history/history.h"
#include "tests/sim/history/listings.h"
#include "tests/sim/world/client_network.h"
#include "tests/sim/world/workload.h"

namespace parley::sim {

class SimClient {
 public:
  SimClient(fake::World& world, std::uint32_t number, const std::vector<Endpoint>& endpoints,
            std::optional<std::size_t> dc, const WorkloadOptions& options, History& history,
            Listings& listings, Random random, const client::LoginSource& login);
  ~SimClient() { close_batches(); }
  SimClient(const SimClient&) = delete;
  SimClient& operator=(const SimClient&) = delete;

  void start() { next(); }
  // Its next few acts follow each other at once.
  void rush();
  // Begins no further call.
  void stop() { stopping_ = true; }
  // Its process ends, amid whatever it does, and never comes back: nobody will know what became of
  // its open calls. With its machine its streams do not even end. Never inside its own callback.
  void die(bool machine);
  bool dead() const { return core_ == nullptr; }
  fake::Node& host() { return host_; }
  const fake::Node& host() const { return host_; }
  bool idle() const { return under_way_ == 0; }
  // Each item of a batch is one.
  std::uint64_t calls() const { return calls_; }
  const std::string& address() const { return host_.address(); }
  // Or may it have sent something there itself?
  bool may_ask(const std::string& node) const;
  Addresses asked_since(Instant begun) const { return network_.asked_since(begun); }
  client::ClientCore& core() { return *core_; }

 private:
  // What a get, or the reply of a write, has taught about a key.
  struct Known {
    std::optional<Bytes> context;
    replication::VersionVector vector;
    std::set<WriteNumber> writes;
    std::set<WriteNumber> elements;
    std::set<WriteNumber> by_own_dot = {};
  };
  // A write as it goes out, and as it goes out again.
  struct Sending {
    WriteNumber number = 0;
    client::PutItem item;
    client::WriteOptions options;
  };
  using AfterRead = std::function<void(const ReadRecord&)>;
  using AfterWrite = std::function<void(const WriteRecord&)>;
  static constexpr std::size_t kBatchMost = 4;
  static constexpr unsigned kCallsMost = 3;  // of one write
  static constexpr unsigned kAsksMost = 30;  // for one page of a listing

  void next();
  void later();
  void get(const std::string& key, const std::string& level, AfterRead then) {
    get(*core_, key, level, std::move(then));
  }
  void get(client::ClientCore& core, const std::string& key, const std::string& level,
           AfterRead then);
  void get_many();
  void put_many();
  void add();
  void remove(const std::string& key);
  void forge(const std::string& key);
  void list();
  // `asks`: so often more it may fail.
  void list_on(const client::ScanOptions& options, unsigned asks);
  void read_partition(const std::string& key);
  void read_range(const client::Range& range, const client::ReadOptions& options);
  void put_and_check(const std::string& key);
  // These are in sim_client_chains.cpp.
  client::ClientCore& any_node();
  void begin_chain(const std::string& key);
  void chain(const std::string& key, const Known& known, std::uint64_t links);
  void cycle(const std::string& key, std::uint64_t cycles);
  void put_and_overtake(const std::string& key);
  void repeat(const Sending& sending);
  void set_level(Sending& sending, const std::string& level);

  Sending compose(const std::string& key, const Known& known, bool is_delete);
  void send(client::ClientCore& core, const Sending& sending, AfterWrite then);
  void ended(const Sending& sending, const Call& call, client::WriteResult result);
  void learn(const ReadRecord& read);
  void learn(const WriteRecord& write, const client::WriteResult& result);
  void put(const std::string& key, const Known& known) {
    send(*core_, compose(key, known, false), [this](const WriteRecord&) { later(); });
  }
  std::vector<std::string> draw_keys();
  void send(std::vector<client::PutItem> items, std::vector<OpId> ops, client::WriteOptions options,
            Duration timeout, client::Then<std::vector<client::WriteResult>> then);
  void send(std::vector<std::string> keys, client::ReadOptions options, Duration timeout,
            client::Then<std::vector<client::ReadResult>> then);
  void close_batches() {
    if (batches_) batches_->close();
  }
  Call begin_call();
  // Adds whom it has asked, and its last pause: a client that was stopped ends the call afterwards.
  Call as_lived(Call call) const;
  void limit(WriteNumber number, const Call& call);
  const std::string& draw_level() { return options_.levels[random_.below(options_.levels.size())]; }
  Instant now() const { return host_.loop().now(); }

  // All of them, or one. `retries`: for the second client.
  std::vector<Endpoint> known(const std::vector<Endpoint>& endpoints, bool retries);

  fake::World& world_;
  const std::uint32_t number_;
  const std::size_t dc_;
  const WorkloadOptions& options_;
  History& history_;
  Listings& listings_;
  Random random_;
  fake::Node& host_;
  ClientNetwork network_{host_};
  std::set<std::string> asked_;                   // nodes that it knows
  std::unique_ptr<client::BatchSender> batches_;  // of core_, which goes before it
  std::unique_ptr<client::ClientCore> core_;
  std::unique_ptr<client::ClientCore> other_;  // begins with other nodes: retries go there
  // One for each node, with which it begins. Only runs with chains have them.
  std::vector<std::unique_ptr<client::ClientCore>> node_cores_;
  runtime::Timer pause_;
  bool stopping_ = false;
  unsigned rushed_ = 0;  // pauses that are still to be short
  std::size_t under_way_ = 0;
  std::uint64_t calls_ = 0;
  std::map<std::string, Known> read_;   // what the last get of a key knew
  std::map<std::string, Known> wrote_;  // what the last write of a key gave
  std::optional<Sending> again_;        // the next act
  Lifetime alive_;
};

}  // namespace parley::sim
