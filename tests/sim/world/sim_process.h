// One parleyd in the simulator: the daemon's wiring over virtual time, network and disk. It dies
// and starts again; the disk stays.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/lifetime.h"
#include "membership/layout/proposer.h"
#include "node/node.h"
#include "runtime/kj/kj_port.h"
#include "storage/salvage/salvage.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/world/sim_disk.h"
#include "tests/sim/world/sim_machine.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {

enum class Death : std::uint8_t {
  Kill,      // kill -9: the disk keeps all that was written
  PowerCut,  // the machine: the disk keeps what was synced, and some of the rest
};

// What a backup of a node's disk has.
struct Snapshot {
  DiskImage disk;
  std::uint64_t life = 0;     // the node's then
  std::uint64_t commits = 0;  // storage/store.h
};

class SimProcess {
 public:
  // `configure` sets options before each life.
  SimProcess(fake::World& world, runtime::KjPort& kj, SimVfs& vfs, std::string address,
             std::vector<Endpoint> seeds, Random random, LogSink* log);
  ~SimProcess();
  SimProcess(const SimProcess&) = delete;
  SimProcess& operator=(const SimProcess&) = delete;

  // Makes this the next node of that one's machine, before its first start.
  void share_machine_of(SimProcess& other);
  SimMachine& machine() const { return *machine_; }
  bool is_further() const { return &machine_->first() != this; }
  bool is_beside(const SimProcess& other) const { return machine_ == other.machine_; }

  // Never inside a callback of this node.
  void start();
  void die(Death how);
  // SIGTERM: the node drains, says goodbye and goes, as in the daemon. `ended` comes when it has
  // gone by itself, unless its life ended otherwise before.
  void stop(std::function<void()> ended);

  // Its file of secrets has changed. In a turn of this node.
  void set_secrets(const crypto::Secrets& secrets);

  // `parley decommission`. `left` comes when the node has gone for good.
  void leave(std::function<void()> left);
  // The same for a node that leaves with its centre.
  void on_left(std::function<void()> left) { left_ = std::move(left); }
  // `parley rack` and `parley weight`; empty and 0: as it is.
  void shift(const std::string& rack, std::uint32_t vnodes);
  // `parley enable-racks`, with a rack for each of `nodes`, and its abort.
  void enable_racks(std::vector<std::string> nodes, std::vector<std::string> racks);
  void abort_racks();
  // `parley topology abort`, of its own change.
  void stay();
  // `parley remove` of another one, by its address, asked here.
  void remove(const std::string& lost, bool keep);
  // `parley recover`, asked here.
  void recover(std::vector<std::string> lost);
  // Does it know a member at that address? While it starts that is not known: true.
  bool has_member(const std::string& address) const;
  // One line; empty: it neither leaves nor shifts.
  std::string leaves() const;
  // The same without asking it, since a node that is asked helps to drive its change.
  bool is_moving() const;

  // Does nothing unless it takes orders. `done` does not come if this life ends first.
  void propose(membership::LayoutEdit edit, membership::LayoutProposer::Chosen done);
  // Null: it has no view yet, or does not run.
  membership::LayoutPtr layout() const;
  membership::ViewPtr view() const { return node_ ? node_->view() : nullptr; }
  // As /readyz says it. While it runs.
  std::optional<std::string> not_ready() const { return node_->not_ready(); }
  bool takes_orders() const { return ready_ && !failed_ && !stopping_ && !host_->paused(); }

  bool running() const { return node_ != nullptr; }
  bool ready() const { return ready_; }
  // Since when it has been told to stop.
  const std::optional<Instant>& stopping() const { return stopping_; }
  // It ended by itself: fail-stop, or it refused to start.
  const std::optional<Error>& failed() const { return failed_; }
  void forget_failure() { failed_.reset(); }
  // Where it is now, or will be when it starts.
  const std::string& address() const { return address_; }
  // Its first address: what those who check call it for good. Its disk is there.
  const std::string& name() const { return name_; }
  // Another machine gets its disk. While nothing runs.
  void move(const std::string& address);
  Endpoint client_endpoint() const { return {address_, config_.client_port}; }
  // Clients of one node are kept by this. A node in another seat may get its address, but not its
  // port.
  std::string client_key() const { return is_further() ? to_text(client_endpoint()) : address_; }
  node::NodeConfig& config() { return config_; }
  const node::NodeConfig& config() const { return config_; }
  SimDisk& disk() { return disk_; }
  fake::Node& host() { return *host_; }
  const MetricRegistry& metrics() const { return *metrics_; }
  std::uint64_t lives() const { return lives_; }
  std::uint64_t commits() const { return store_ == nullptr ? commits_ : store_->commits(); }
  const storage::Store& store() const { return *store_; }  // while it runs
  Snapshot snapshot() const { return {disk_.durable_image(), lives_, commits()}; }
  // Of this life; null where the configuration does not allow faults, or nothing runs.
  // As the node itself sees it.
  WallTime wall();
  api::FaultDesk* fault_desk() { return node_ ? node_->fault_desk() : nullptr; }

  // There is another life of this node, which this one gives way to.
  std::function<void(const Error&)> on_other_boot;
  // This life ended, by itself or not.
  std::function<void()> on_end;
  std::function<void(const storage::FileReport&)> on_salvage;
  // It copies its named values and checks its log, as the daemon does. Not in all runs, since more
  // calls of the disk would change what seeds mean.
  bool expects_bad_pages = false;
  // It watches its directory and checks its writes, as the daemon does. The same holds for this.
  bool watches_disk = false;
  // Puts something between the node and its store, in each life.
  std::function<std::unique_ptr<storage::Store>(std::unique_ptr<storage::Store>)> tap;
  // If set, each life uses this instead of its machine's network.
  std::function<std::unique_ptr<runtime::Network>()> make_network;
  // How long the disk takes for one batch.
  std::function<Duration()> disk_delay;
  storage::RunSizes run_sizes;

 private:
  void fail(const Error& error);
  void heed(client::RingOrder order);
  void bury();

  fake::World& world_;
  runtime::KjPort& kj_;
  SimVfs& vfs_;
  const std::string name_;
  std::string address_;
  const std::string directory_;
  node::NodeConfig config_;
  std::shared_ptr<SimMachine> machine_ = std::make_shared<SimMachine>(*this);
  fake::Node* host_;
  fake::Node& operator_;  // where what happens to processes is done
  SimDisk disk_;
  Random random_;
  const std::unique_ptr<LogSink> log_;  // null: none
  std::uint64_t lives_ = 0;
  bool ready_ = false;
  std::optional<Instant> stopping_;
  std::function<void()> left_;
  std::optional<Error> failed_;
  std::optional<Error> damage_;  // that the last life met
  std::unique_ptr<MetricRegistry> metrics_;
  std::unique_ptr<runtime::Network> network_;       // null: the machine's
  std::unique_ptr<runtime::Network> machine_port_;  // around that, for a further node
  std::unique_ptr<node::Node> node_;
  const storage::Store* store_ = nullptr;  // in node_
  std::uint64_t commits_ = 0;              // of the last life
  Lifetime alive_;
};

// Those of some nodes that each stand for a machine.
auto first_nodes(const auto& nodes) {
  std::vector<decltype(&**nodes.begin())> firsts;
  for (const auto& node : nodes) {
    if (!node->is_further()) firsts.push_back(&*node);
  }
  return firsts;
}

}  // namespace parley::sim
