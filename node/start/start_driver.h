// StartDriver performs the effects of StartMachine, and turns their results into its events.
#pragma once

#include "node/node.h"
#include "node/seed_book.h"
#include "node/start/lost_disk.h"
#include "node/start/start_machine.h"
#include "node/start/wait_reason.h"
#include "repair/purge/old_data_eraser.h"
#include "repair/repair.h"
#include "replication/replication.h"

namespace parley::node {

class StartDriver final : public membership::MembershipObserver {
 public:
  struct Parts {
    membership::Gossiper& gossiper;
    replication::Replication& replication;
    repair::Repair& repair;
    bool has_users = false;
  };
  struct World {
    const NodeConfig& config;
    const NodeEvents& events;
    runtime::Loop& loop;
    storage::Store& store;
    SeedBook& seeds;
    Random& random;
    Logger log;
    std::function<Result<Parts>()> open_ports;  // It builds all other parts of the node.
    std::function<void()> on_has_data;          // The node has its data now.
  };

  explicit StartDriver(World world) : world_(std::move(world)) {}

  void start();
  // Other parts of the node send their events here, as in `perform(machine().on_stop())`.
  StartMachine& machine() { return machine_; }
  const StartMachine& machine() const { return machine_; }
  void perform(const StartMachine::Effects& effects);
  // The purge calls this, and `set_aside` follows once the rebuild mark is durable.
  void on_old_disk_judged(std::function<void()> set_aside);
  // Gives the details of the present wait, for those states in which this driver does the waiting.
  std::string wait_details() const;

  void view_changed(const membership::ViewPtr& view) override;
  void member_returned(const NodeId&) override {}

 private:
  void perform(StartMachine::Effect effect);
  void await_room();
  void save_boot();
  void open_ports();
  void start_timeout();
  void on_compared();
  void save_mark();
  void log_rebuild();
  void begin_serving();
  void restart() const;
  // Makes a callback that sends the event, which must have no arguments.
  std::function<void()> sends(StartMachine::Effects (StartMachine::*event)());

  const World world_;
  StartMachine machine_;
  std::optional<Parts> parts_;
  std::optional<Endpoint> previous_address_;  // Membership forgets it if the node joins anew.
  LostDisk lost_disk_{world_.loop, world_.store, world_.log};
  std::optional<repair::OldDataEraser> eraser_;
  std::uint64_t needed_bytes_ = 0;  // The state AwaitingRoom waits for so much room.
  bool began_rebuilding_ = false;
  std::function<void()> set_aside_;
  std::uint64_t mark_saves_ = 0;
  std::string logged_wait_;
  runtime::Timer wait_timer_{world_.loop}, mark_timer_{world_.loop};
  Lifetime lifetime_;
};

}  // namespace parley::node
