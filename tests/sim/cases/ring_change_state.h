// A state of the exploration of a changing ring, and the events that lead from one to the next.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <type_traits>
#include <utility>

#include "base/hash.h"
#include "tests/sim/cases/ring_change_deciders.h"

namespace parley::sim::ring_explorer {

inline bool has(Nodes nodes, std::size_t node) { return (nodes & one(node)) != 0; }
inline void add(Nodes& nodes, std::size_t node) { nodes |= one(node); }
inline void drop(Nodes& nodes, std::size_t node) { nodes &= static_cast<Nodes>(~one(node)); }

inline constexpr std::uint8_t kNone = 0xff;

// Numbers are those of the mover's records.
struct Local {
  std::uint8_t knows = 0, disk = 0;
  std::uint8_t saving = kNone;
  Nodes compared = 0;  // with whom, in this step
};

// Whoever makes a request may know any record that was ever told.
struct Request {
  static constexpr std::uint8_t kAcknowledged = 0xfe;
  std::uint8_t planned = kNone;  // in which phase
  Nodes answered = 0;
};

// A leaving node writes to its disk that it leaves for good, and tells it then.
enum class Farewell : std::uint8_t { None, OfEarlierLife, Written };

// Without padding: its bytes are compared, and hashed.
struct State {
  std::array<Local, kNodes> nodes{};
  std::array<Phase, kRecordsMost> phases{};  // of the mover's records
  std::uint8_t records = 1;
  Farewell farewell = Farewell::None;
  Request write, read;  // the read is answered by nodes without the write
  Nodes holds = 0;      // the write, on disk
  // Admitted copies. A disk writes in order: `first` goes before the save that is under way, and
  // `second` after it. `delayed` wait for something else.
  Nodes first = 0, second = 0, delayed = 0;
  Nodes have_all = 0;  // have told the mover that they have what they need of this step
  Nodes gained = 0;    // the write, by comparing; they hold it when the mover goes on

  std::size_t newest() const { return records - 1U; }
  Phase phase() const { return phases[newest()]; }
  std::uint64_t print() const {
    return hash64({reinterpret_cast<const char*>(this), sizeof *this});
  }
  void forget_copies() { first = second = delayed = 0; }
  // X and Y differ in name only.
  void swap_owners() {
    std::swap(nodes[kX], nodes[kY]);
    for (Local& local : nodes) swap_owners(local.compared);
    for (Nodes* set :
         {&write.answered, &read.answered, &holds, &first, &second, &delayed, &have_all, &gained}) {
      swap_owners(*set);
    }
  }

 private:
  static void swap_owners(Nodes& set) {
    if (has(set, kX) != has(set, kY)) set = static_cast<Nodes>(set ^ (one(kX) | one(kY)));
  }
};
static_assert(std::has_unique_object_representations_v<State>);

enum class Act : std::uint8_t {
  Hear,
  Save,
  Crash,
  Compare,
  Admit,
  Delay,
  GoOn,
  Store,
  Read,
  Move,
  Farewell,
};

struct Event {
  Act act = Act::Hear;
  std::size_t node = 0;
  std::size_t what = 0;  // a record, a node or a phase
  bool swapped = false;  // from here on, X is called Y
};

inline std::string to_text(const Event& event, bool swapped) {
  const auto name = [&](std::size_t node) {
    constexpr std::array names = {"the mover", "X", "Y", "the spare"};
    return std::string(names[swapped && (node == kX || node == kY) ? kX + kY - node : node]);
  };
  const auto phase = [&] {
    constexpr std::array names = {"before", "between", "after"};
    return std::string(names[event.what]);
  };
  const std::string who = name(event.node);
  switch (event.act) {
    case Act::Hear: return who + " hears of record " + std::to_string(event.what);
    case Act::Save: return who + " has saved what it knew";
    case Act::Crash: return who + " crashes and starts again";
    case Act::Compare: return who + " takes what " + name(event.what) + " has";
    case Act::Admit: return who + " admits a copy, planned " + phase();
    case Act::Delay: return who + " lets a copy wait, planned " + phase();
    case Act::GoOn: return who + " goes on with the copy that waits";
    case Act::Store: return who + " has stored the copy";
    case Act::Read: return who + " answers a read without the write, planned " + phase();
    case Act::Move: return who + " tells its next record: " + phase();
    case Act::Farewell: return who + " writes down that it leaves for good";
  }
  return {};
}

}  // namespace parley::sim::ring_explorer
