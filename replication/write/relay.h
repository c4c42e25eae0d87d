// Relay: brings writes to the data centres that their level does not count. One owner in each gets
// a copy, commits it, and passes its record on to its co-owners. A copy that finds no room or no
// receiver becomes one hint. No request waits for any of this, or shares its room. A driver.
#pragma once

#include <array>
#include <list>
#include <memory>
#include <vector>

#include "replication/coordination.h"
#include "replication/crdt/remote_touches.h"

namespace parley::replication {

struct RelayedSet {
  Bytes set;
  std::uint64_t onto = 0;  // as in Minted
  bool is_urgent = false;  // as in OutgoingCopy
  bool needs_hint = true;  // otherwise anti-entropy makes up for a loss
};

class Relay {
 public:
  explicit Relay(Coordination& parts);

  // Sends one copy to each centre that has some of these owners.
  void send(const ReplicaPlan& plan, Quorum::Mask owners, RelayedSet relayed);

  // A copy of another centre that is on the disk here.
  struct Committed {
    KeyspaceId keyspace;
    storage::RecordKey key;
    std::uint64_t digest = 0, onto = 0;
    bool is_urgent = false;
    Bytes set = {};
  };
  // Sends the record as it is now to the co-owners in this centre. If that has replaced a write of
  // the copy, the copy follows, so that they too recognise a repeat of that write.
  void pass_on(Committed copy);

  RemoteTouches& touches() { return touches_; }

 private:
  struct Source {
    ReplicaPlan plan;
    RelayedSet relayed;
    runtime::Verb verb;
    runtime::WorkToken work;
  };
  using SourcePtr = std::shared_ptr<const Source>;
  // A copy for any one of `owners`, which are in one centre.
  struct Transfer {
    explicit Transfer(Coordination& parts) : here(parts) {}
    WriteHere here;
    SourcePtr source;
    std::vector<std::size_t> owners;  // the best receiver first
    std::size_t asked = 0;

    const PlannedOwner& owner(std::size_t i) const { return source->plan.owners[owners[i]]; }
    bool has_next() const { return asked < owners.size() && owner(asked).up; }
    std::size_t bytes() const;
  };
  using Transfers = std::list<Transfer>;

  void begin(SourcePtr source, std::vector<std::size_t> owners);
  void ask_next(Transfers::iterator it);
  void on_failed(Transfers::iterator it, ErrorCode code);
  void queue_hint(Transfers::iterator it);
  void keep_hint(Transfers::iterator it);
  void end(Transfers::iterator it);

  Coordination& parts_;
  RemoteTouches touches_{parts_};
  Transfers transfers_;
  std::array<std::size_t, ring::kMaxDcs> bytes_ = {};  // of the transfers to each centre
  std::vector<Transfers::iterator> queued_hints_;
  runtime::Timer hint_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
