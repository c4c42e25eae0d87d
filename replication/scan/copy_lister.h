// CopyLister: asks nodes for their records in a range of tokens, this one and others in one way,
// and answers others. A driver; loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "base/lifetime.h"
#include "replication/replica_plan.h"
#include "replication/scan/copy_part.h"
#include "replication/world.h"

namespace parley::replication {

class CopyLister {
 public:
  explicit CopyLister(const ReplicationWorld& world);
  ~CopyLister();
  CopyLister(const CopyLister&) = delete;
  CopyLister& operator=(const CopyLister&) = delete;

  // `done` comes once, in a later turn, unless this object is destroyed first; bind it to the
  // caller's Lifetime. Errors: those of runtime/rpc/rpc.h and of the store, WrongRing, and
  // TooLarge.
  void ask(const PlannedOwner& to, const PartQuestion& question, std::uint64_t ring_digest,
           Instant deadline, std::function<void(Result<CopyPart>)> done);

 private:
  struct Listing;
  using ListingPtr = std::shared_ptr<Listing>;

  // What this node holds. `done` may come inside the call.
  void list(const PartQuestion& question, std::uint64_t ring_digest,
            std::function<void(Result<CopyPart>)> done);
  Result<storage::KeyspaceNumber> admitted(const PartQuestion& question,
                                           std::uint64_t ring_digest) const;
  void next_slice(const ListingPtr& listing);
  void on_slice(const ListingPtr& listing,
                const Result<std::vector<storage::ListedRecord>>& records);

  const ReplicationWorld& world_;
  std::size_t listings_ = 0;  // under way here
  std::uint64_t calls_made_ = 0;
  std::map<std::uint64_t, runtime::CallHandle> calls_;
  Lifetime alive_;
};

}  // namespace parley::replication
