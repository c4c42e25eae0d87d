#include "tests/sim/faults/fault.h"

#include <iterator>

#include "base/check.h"

namespace parley::sim {
namespace {

struct FaultRow {
  Fault fault;
  const char* name;
  FaultTarget target = FaultTarget::Other;
};

// The rows are in the order of the enumeration.
constexpr FaultRow kRows[] = {
    {Fault::Kill, "kill", FaultTarget::Node},
    {Fault::PowerCut, "power-cut", FaultTarget::Node},
    {Fault::Pause, "pause", FaultTarget::Node},
    {Fault::Cut, "cut", FaultTarget::Links},
    {Fault::OneWay, "one-way", FaultTarget::Links},
    {Fault::Flap, "flap", FaultTarget::Links},
    {Fault::Loss, "loss", FaultTarget::Links},
    {Fault::Corrupt, "corrupt", FaultTarget::Links},
    {Fault::Slow, "slow", FaultTarget::Links},
    {Fault::Skew, "skew", FaultTarget::Clock},
    {Fault::DiskError, "disk-error", FaultTarget::Node},
    {Fault::DiskFull, "disk-full", FaultTarget::Node},
    {Fault::ReadError, "read-error", FaultTarget::Node},
    {Fault::Restarts, "restarts", FaultTarget::Node},
    {Fault::Drift, "drift", FaultTarget::Clock},
    {Fault::SlowCpu, "slow-cpu", FaultTarget::Node},
    {Fault::Swizzle, "swizzle"},
    {Fault::Partial, "partial", FaultTarget::Links},
    {Fault::ClientCut, "client-cut", FaultTarget::Node},
    {Fault::Damage, "damage"},
    {Fault::OldCopy, "old-copy"},
    {Fault::Wipe, "wipe"},
    {Fault::ClientKill, "client-kill"},
    {Fault::ClientPause, "client-pause"},
    {Fault::Firewall, "firewall", FaultTarget::Links},
    {Fault::Founding, "founding"},
    {Fault::Stranger, "stranger"},
    {Fault::ClientLink, "client-link", FaultTarget::Node},
    {Fault::Operator, "operator"},
    {Fault::Stop, "stop", FaultTarget::Node},
    {Fault::Move, "move"},
    {Fault::Copies, "copies"},
    {Fault::Join, "join"},
    {Fault::Leave, "leave"},
    {Fault::Shift, "shift"},
    {Fault::Recover, "recover"},
    {Fault::BadPages, "bad-pages"},
    {Fault::AllFull, "all-full"},
    {Fault::Freeze, "freeze"},
    {Fault::ClockFix, "clock-fix"},
    {Fault::ClockBack, "clock-back"},
    {Fault::LongOneWay, "long-one-way"},
    {Fault::Factor, "factor"},
    {Fault::Keyspaces, "keyspaces"},
    {Fault::HandOver, "hand-over"},
    {Fault::Absent, "absent"},
    {Fault::Upgrade, "upgrade"},
    {Fault::DcCut, "dc-cut"},
    {Fault::DcDown, "dc-down"},
    {Fault::DcSkew, "dc-skew"},
    {Fault::DcChanges, "dc-changes"},
    {Fault::DcLoss, "dc-loss"},
};
static_assert(std::size(kRows) == static_cast<std::size_t>(Fault::CountOfFaults));

const FaultRow& row_of(Fault fault) {
  const auto index = static_cast<std::size_t>(fault);
  PARLEY_CHECK(index < std::size(kRows) && kRows[index].fault == fault);
  return kRows[index];
}

}  // namespace

FaultTarget target_of(Fault fault) { return row_of(fault).target; }

const char* to_text(Fault fault) { return row_of(fault).name; }

std::optional<Fault> fault_of(const std::string& text) {
  for (const FaultRow& row : kRows) {
    if (text == row.name) return row.fault;
  }
  return std::nullopt;
}

}  // namespace parley::sim
