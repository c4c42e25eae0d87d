// The kinds of faults that the simulator injects, and the numbers of single faults.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/units.h"

namespace parley::sim {

// Seeds draw faults by their position here, so a new one goes at the end.
enum class Fault : std::uint8_t {
  Kill,         // A process is killed.
  PowerCut,     // A machine loses its power, and with it some of what was not synced.
  Pause,        // A process stands still for a while.
  Cut,          // Some nodes lose all links to the others.
  OneWay,       // A link fails in one direction.
  Flap,         // A link fails and returns several times.
  Loss,         // Datagrams are lost, duplicated or late.
  Corrupt,      // Bits flip on the wire.
  Slow,         // One link is slow.
  Skew,         // A wall clock jumps.
  DiskError,    // A write or an fsync fails.
  DiskFull,     // A disk is full for a while.
  ReadError,    // A read fails.
  Restarts,     // A node is killed again and again, soon after it has started.
  Drift,        // Both clocks of a node run too fast or too slowly.
  SlowCpu,      // Every iteration of a node's event loop takes time.
  Swizzle,      // The links of a node fail one after another, and return in another order.
  Partial,      // Two groups do not reach each other, and the other nodes reach both.
  ClientCut,    // Clients and a node do not reach each other.
  Damage,       // Records of one node are silently corrupted, again and again.
  OldCopy,      // A node's disk is restored from an earlier backup.
  Wipe,         // Once in a run, an empty disk replaces that of a node.
  ClientKill,   // A client's process ends amid its calls, and another one starts.
  ClientPause,  // A client's process stands still for a while.
  Firewall,     // Datagrams pass between two nodes and streams do not, or the reverse.
  Founding,     // Nodes and links fail while the cluster forms.
  Stranger,     // The nodes of another cluster contact this one.
  ClientLink,   // The links between clients and a node are slow, or lose packets.
  Operator,     // A node gets a fault of `parley fault`.
  Stop,         // A node stops cleanly, and starts again.
  Move,         // Nodes come back with their disks at other addresses.
  Copies,       // Copies of the nodes' disks are started beside the nodes.
  Join,         // Some nodes join only after the clients and the other faults have begun.
  Leave,        // Nodes leave or are removed, and their machines join again with empty disks.
  Shift,        // Nodes get other weights or racks, or racks are turned on.
  Recover,      // At least half of the machines are destroyed, and the others go on without them.
  BadPages,     // Pages turn to zeros on several nodes at once.
  AllFull,      // All disks fill up at once, for a while.
  Freeze,       // A machine stands still, and so do both its clocks.
  ClockFix,     // Wrong clocks are corrected while a node is cut off.
  ClockBack,    // All clocks are ahead during a purge, and are then set back.
  LongOneWay,   // One direction of a link fails for longer than any timeout.

  // The following faults concern the layout.
  Factor,     // Keyspaces get other replication factors.
  Keyspaces,  // Keyspaces are created, truncated, dropped and erased.
  HandOver,   // Nodes and links fail just when a hand-over begins or ends.
  Absent,     // The ring changes while a member or a rack is away.
  Upgrade,    // The nodes begin with the formats of the last release, and are upgraded.

  // The following faults need data centres.
  DcCut,      // A centre is cut off from some or all others, in one direction or both.
  DcDown,     // All machines of a centre lose their power for a while.
  DcSkew,     // All clocks of a centre jump alike.
  DcChanges,  // Centres are added, filled and removed while clients work.
  DcLoss,     // A centre is destroyed, removed and built anew.
  CountOfFaults,
};

// These shape a whole run, and have schedules of their own if they have any. So the other faults
// come at the same times with and without them.
inline constexpr Fault kWholeRunFaults[] = {
    Fault::Founding, Fault::Stranger, Fault::Move,    Fault::Copies,    Fault::Join,
    Fault::Leave,    Fault::Shift,    Fault::Recover, Fault::Factor,    Fault::Keyspaces,
    Fault::HandOver, Fault::Absent,   Fault::Upgrade, Fault::DcChanges, Fault::DcLoss};

// This says what a fault hits, which matters where a machine has several nodes.
enum class FaultTarget : std::uint8_t {
  Node,   // It hits one node, or all nodes of a machine alike.
  Clock,  // It always hits all nodes of a machine, since they share their clocks.
  Links,  // It hits only links between nodes.
  Other,  // Its family chooses what it hits.
};
FaultTarget target_of(Fault fault);

// These are the names that `--faults` takes.
const char* to_text(Fault fault);
std::optional<Fault> fault_of(const std::string& text);

// A node that was killed starts again within this time.
inline constexpr Duration kMaxDowntime = 12s;

// Each schedule numbers its faults from one of these on. `--strikes` selects faults by these
// numbers, and a fault's random draws follow from its number, so they must not change.
namespace first_number {
inline constexpr std::size_t kCommon = 1, kStranger = 10'001, kFounding = 20'001;
inline constexpr std::size_t kLasting = 30'001, kMove = 40'001, kCopies = 50'001;
inline constexpr std::size_t kLeave = 60'001, kShift = 70'001, kRecover = 80'001;
inline constexpr std::size_t kFactor = 90'001, kKeyspaces = 100'001, kHandOver = 110'001;
inline constexpr std::size_t kDcChanges = 120'001, kDcLoss = 130'001;
}  // namespace first_number

struct NumberedFault {
  std::size_t number = 0;
  Fault fault{};
};

}  // namespace parley::sim
