// Supervision: which nodes of a machine run, and when the machine ends. A decider.
//
// It runs every node that has a folder or a place in the layout, and adds nodes up to the wanted
// number once the first is a member or asks for them. Only a node that has left its cluster is not
// started again. Its folder is set aside once the first node knows that, and stays a member itself.
// So a machine that is removed as a whole keeps its folders, which may hold the last copies of
// keys.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/daemon/machine/node_report.h"

namespace parley::daemon {

class Supervision {
 public:
  static constexpr Duration kMinPause = 200ms, kMaxPause = 30s;
  // A node that has not reported for so long counts as not ready.
  static constexpr Duration kMaxSilence = 10s;
  // Without Start::watchdog, this one applies to nodes that have opened their data.
  static constexpr Duration kDefaultWatchdog = 3min;
  // A node that was told to stop is killed after so long a silence, before systemd kills all.
  static constexpr Duration kStopTimeout = 1min;
  // A seat has another member if the first node still lists it so long after its node has left.
  static constexpr Duration kMaxLayoutLag = 1min;
  // A node keeps crashing from its third crash on, until it has had none for so long.
  static constexpr std::uint32_t kMinCrashes = 3;
  static constexpr Duration kStableTime = 10min;

  struct Start {
    std::set<NodeNumber> folders;  // of further nodes
    std::uint64_t machine = 0;     // to which those belong; 0: it has not joined yet
    NodeNumber wanted = 1;
    std::optional<Duration> watchdog = {};  // a node that is silent for so long is killed
    bool is_excluded = false;
  };
  struct Step {
    enum class Kind : std::uint8_t { Start, Stop, Kill, SetAside };
    Kind kind;
    NodeNumber node;
    bool operator==(const Step&) const = default;
  };

  explicit Supervision(const Start& start);

  // The last report of a process comes before its exit. `code` is 128 plus a fatal signal.
  void on_report(NodeNumber number, const NodeReport& report);
  void on_exit(NodeNumber number, int code, Instant now);
  // The supervisor itself has stood still, so the silence of the nodes until now means nothing.
  void on_resume(Instant now) { resumed_at_ = now; }
  // A first node that replaces a machine makes folders too, even for nodes that are leaving.
  void on_folders(const std::set<NodeNumber>& folders);
  void stop(int code);
  std::vector<Step> take_steps(Instant now);

  std::uint64_t machine() const { return machine_; }
  // It is 0 until the machine has joined, and never changes after that.
  std::uint64_t joined_machine() const { return has_joined_ ? machine_ : 0; }
  // The number of nodes among which the memory is divided.
  NodeNumber sharers() const;
  // Nodes that are still joining do not count, so a machine serves while it grows.
  std::optional<std::string> not_ready(Instant now) const;
  std::vector<node::CrashingNode> crashing(Instant now) const;
  // The first node is not the one with which the others have joined, so the machine ends.
  bool is_mismatched() const { return is_mismatched_; }
  // The first node has lost its place. The others may have stopped before they learned that, so
  // they start only once it is a member again.
  bool is_excluded() const { return is_excluded_; }
  bool is_stopping() const { return exit_code_.has_value(); }
  // It has a value once all nodes have ended.
  std::optional<int> exit_code() const;

 private:
  struct Child {
    bool is_running = false, was_ready = false, was_killed = false;
    std::uint64_t machine = 0;  // that it was started for
    Instant starts_at{};
    std::optional<Instant> stopped_at = {};
    Duration pause{0};
    NodeReport report = {};
    node::CrashingNode crashes = {};
    Instant crashed_at{};
  };
  struct Leaver {
    Instant listed_since;  // by a first node that has been reporting all the time
    bool is_set_aside = false;
  };
  void add_node(NodeNumber number);
  void set_aside(NodeNumber number, Leaver& leaver);
  void review_leavers(const NodeReport& first, bool was_silent);
  void add_nodes(const NodeReport& first);
  bool hangs(const Child& child, Instant now) const;

  std::map<NodeNumber, Child> children_;
  std::map<NodeNumber, Leaver> leavers_;
  std::vector<Step> steps_;
  std::uint64_t machine_;
  const NodeNumber wanted_;
  const std::optional<Duration> watchdog_;
  bool is_excluded_;
  bool has_joined_ = machine_ != 0;
  bool has_grown_ = false, is_mismatched_ = false;
  Instant resumed_at_{};
  std::optional<int> exit_code_;
};

}  // namespace parley::daemon
