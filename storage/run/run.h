// Run: an immutable file of entries of one range, in the order of their keys. Any thread. Calls
// throw as run_files.h says.
//
// A get asks the head for the segment, the segment's filter whether the key may be there, and its
// index for the block. Filter and index are cached, so a cold get reads one page as a rule.
#pragma once

#include <memory>
#include <span>

#include "storage/run/run_head.h"
#include "storage/run/run_stream.h"

namespace parley::storage {

// A key as runs search for it, made once for all of them. It borrows the key.
struct SoughtKey {
  explicit SoughtKey(const KeyView& its_key);
  KeyView key;
  std::uint64_t hash;
  std::array<char, 12> front;  // keyspace and token, big-endian
};

struct RunLookup {
  // With WouldWait, digest and size may be known already.
  enum class Outcome : std::uint8_t { Absent, Present, WouldWait };
  Outcome outcome = Outcome::Absent;
  Found found;  // Missing also for an erasure, Damaged for a mark and for a rotten value
  // As the entry has them, also if its value has rotted.
  std::uint64_t digest = 0;
  std::uint32_t value_bytes = 0;
};

class Run;
using RunPtr = std::shared_ptr<const Run>;

class Run {
 public:
  using Indexes = ClockCache<SegmentIndex>::Group;

  // Reads the head. The changes of the slots are not kept, and are given to `slots`.
  static RunPtr open(RunFiles& files, const RunInfo& info, SlotChanges* slots = nullptr);
  // The same without a manifest: whichever run has this name.
  static RunPtr open(RunFiles& files, const RunName& name, SlotChanges* slots = nullptr);
  Run(std::unique_ptr<RunStream> stream, const RunInfo& info, RunHead head,
      std::unique_ptr<Indexes> indexes);
  ~Run();

  const RunInfo& info() const { return info_; }
  const RunHead& head() const { return head_; }
  bool has_keyspace(KeyspaceNumber keyspace) const { return head_.keyspaces.contains(keyspace); }
  // The file is deleted once the run has no owner (RunFiles::on_unused).
  void discard() const { is_discarded_ = true; }

  // It reads nothing, and so is true where the filter is not cached.
  bool may_contain(const SoughtKey& key) const;
  // With Wait::No, a value of over 64 KiB counts as a wait.
  RunLookup get(const SoughtKey& key, Wait wait = Wait::Yes, Detail detail = Detail::Value) const;
  // The kernel begins to read the key's block. False: it cannot, or the index is not cached.
  bool prefetch(const SoughtKey& key) const;

  // How the run changes the sum and the count of each interval. It reads a block for each bound.
  std::vector<IntervalSum> sum_changes(std::span<const KeyInterval> intervals) const;

  struct Split {
    std::vector<RecordKey> keys;  // strictly inside the interval, in order; not those of entries
    std::uint64_t entries = 0;    // about so many lie between two of them
  };
  // Where blocks begin in the interval, or segments if it has `parts` of these. It reads no block.
  Split split(const KeyInterval& interval, std::size_t parts) const;

  // --- for storage/run/ and storage/due/ ---
  const RunStream& stream() const { return *stream_; }
  std::size_t segment_of(const SoughtKey& key) const;
  // nullptr: it would have to wait.
  std::shared_ptr<const SegmentIndex> index(std::size_t segment, Wait wait = Wait::Yes) const;

 private:
  std::unique_ptr<RunStream> stream_;
  const RunInfo info_;
  const RunHead head_;
  const std::unique_ptr<Indexes> indexes_;
  mutable std::atomic<bool> is_discarded_{false};
};

// The entry of the first run that has the key. The runs are in order from new to old.
RunLookup get_newest(std::span<const RunPtr> runs, const KeyView& key, Wait wait = Wait::Yes,
                     Detail detail = Detail::Value);
// The block that get_newest() would read first is prefetched, as by Run::prefetch().
bool prefetch_newest(std::span<const RunPtr> runs, const KeyView& key);

}  // namespace parley::storage
