#include "storage/run/run_writer.h"

#include "storage/hints/hint_record.h"
#include "storage/run/block_writer.h"
#include "storage/run/due_list.h"
#include "storage/run/key_file.h"

namespace parley::storage {

class RunWriter::Builder {
 public:
  Builder(RunFiles& files, const RunName& name, const RunLabel& label, bool is_over_sound_runs)
      : name_(name),
        settings_(files.settings()),
        max_blocks_(settings_.run_sizes.segment_blocks > 0 ? settings_.run_sizes.segment_blocks
                                                           : kSegmentBlocks),
        is_over_sound_runs_(is_over_sound_runs),
        stream_(files, name),
        keys_(files, name),
        blocks_(stream_, settings_),
        indexes_(std::make_unique<Run::Indexes>(files.index_cache())) {
    head_.label = label;
    stream_.append_chunk(ChunkKind::Label, encode_label(label));
  }

  std::uint64_t bytes_written() const {
    return (stream_.position() + keys_.position()) / kRowBytes * kRunPageBytes;
  }

  // Blocks are written before an entry is added, so the last one is left for finish().
  void add(const RunEntry& entry, ByteView value) {
    PARLEY_CHECK((entry.condition == Condition::Sound) == (entry.digest != 0));
    while (blocks_.has_full_block()) write_block(false);
    const IntervalSum change = sum_change(entry.key, entry.replaced, entry.digest);
    blocks_.add(entry, value, due_times(entry, value), change);
    count(entry, value, change);
    if (may_hide_record(entry)) keys_.add(entry.key);
  }

  RunPtr finish() {
    if (blocks_.is_empty()) return nullptr;
    while (!blocks_.is_empty()) write_block(true);
    if (segment_blocks_ > 0) end_segment();
    write_due_lists();
    head_.segments.shrink_to_fit();
    keys_.finish(head_);
    auto [stream, info] = stream_.finish(head_, slots_);
    return std::make_shared<Run>(std::move(stream), info, std::move(head_), std::move(indexes_));
  }

 private:
  static constexpr std::size_t kSegmentBlocks = 128, kMaxSegmentBytes = 1_MiB;

  bool may_hide_record(const RunEntry& entry) const {
    if (head_.label.is_oldest) return false;
    return !is_over_sound_runs_ || (entry.replaced != 0 && entry.replaced != entry.digest);
  }

  DueTimes due_times(const RunEntry& entry, ByteView value) const {
    if (value.empty() || is_hint_keyspace(entry.key.keyspace)) return {};
    if (entry.due) return *entry.due;
    return settings_.due_times == nullptr ? DueTimes()
                                          : settings_.due_times(entry.key.keyspace, value);
  }

  void count(const RunEntry& entry, ByteView value, const IntervalSum& change) {
    const auto& [keyspace, token, key] = entry.key;
    ++head_.entries;
    head_.entry_bytes += key.size() + value.size();
    if (entry.digest != 0) head_.live_bytes += std::ssize(key) + std::ssize(value);
    if (entry.replaced != 0) head_.live_bytes -= std::ssize(key) + entry.replaced_bytes;
    if (entry.condition == Condition::Missing) {
      ++head_.erasures;
    } else if (value.empty()) {
      head_.damaged_slots.emplace(keyspace, slot_of(token));
    }
    RunHead::Keyspace& counts = head_.keyspaces[keyspace];
    ++counts.entries;
    counts.records += static_cast<std::int64_t>(change.records);
    if (change.sum == 0 || is_hint_keyspace(keyspace)) return;
    std::vector<SlotDigest>& slots = slots_[keyspace];
    if (slots.empty() || slots.back().slot != slot_of(token)) slots.push_back({slot_of(token), 0});
    slots.back().sum += change.sum;
  }

  void write_block(bool is_end_of_run) {
    const auto [place, entries] = blocks_.write(is_end_of_run);
    assign_sort_key(separator_, blocks_.key_of(entries.front()));
    PARLEY_CHECK(last_key_ < separator_);
    separator_.resize(head_.blocks++ == 0 ? 0 : common_prefix(last_key_, separator_) + 1);
    assign_sort_key(last_key_, blocks_.key_of(entries.back()));
    if (segment_blocks_++ == 0) head_.segments.push_back({separator_, 0, 0, total_});
    index_.add_block(separator_, place);

    IntervalSum change;
    for (std::size_t i = 0; i < entries.size(); ++i) {
      const KeyView key = blocks_.key_of(entries[i]);
      PARLEY_CHECK(i == 0 || blocks_.key_of(entries[i - 1]) < key);
      index_.add_key(key);
      due_.add(entries[i].due, place.at);
      change += entries[i].change;
    }
    put_fixed(sums_, change.sum);
    put_zigzag(sums_, change.records);
    total_ += change;
    blocks_.drop(entries.size());
    if (segment_blocks_ >= max_blocks_ || stream_.position() - segment_at_ >= kMaxSegmentBytes)
      end_segment();
  }

  // The index goes into the cache at once, as those of the runs that this one replaces were there.
  void end_segment() {
    const Bytes stored = index_.take();
    head_.segments.back().index_at = stream_.append_chunk(ChunkKind::Index, stored);
    head_.segments.back().sums_at = stream_.append_chunk(ChunkKind::Sums, sums_);
    const auto index =
        std::make_shared<const SegmentIndex>(stored, name_, head_.segments.back().separator);
    indexes_->insert(head_.segments.size() - 1, index, index->weight());
    sums_.clear();
    if (due_.size() >= due_chunk_times() * max_blocks_) write_due_lists();
    segment_blocks_ = 0;
    segment_at_ = stream_.position();
  }

  // Usually 512, and 65,536 in a group. They shrink with the segments of a test.
  std::size_t due_chunk_times() const { return 4 * max_blocks_; }
  void write_due_lists() { due_.write(stream_, due_chunk_times(), head_.due); }

  const RunName name_;
  const SqliteSettings& settings_;
  const std::size_t max_blocks_;
  const bool is_over_sound_runs_;
  StreamWriter stream_;
  KeyFileWriter keys_;
  BlockWriter blocks_;
  std::unique_ptr<Run::Indexes> indexes_;
  RunHead head_;
  SlotChanges slots_;
  IntervalSum total_;
  Bytes last_key_, separator_;
  DueListWriter due_;
  // Of the open segment:
  SegmentIndexBuilder index_;
  Bytes sums_;
  std::size_t segment_blocks_ = 0;
  std::uint64_t segment_at_ = 0;
};

RunWriter::RunWriter(RunFiles& files, const RunName& name, const RunLabel& label,
                     bool is_over_sound_runs)
    : builder_(std::make_unique<Builder>(files, name, label, is_over_sound_runs)) {}
RunWriter::~RunWriter() = default;

void RunWriter::add(const RunEntry& entry, ByteView value) { builder_->add(entry, value); }
std::uint64_t RunWriter::bytes_written() const { return builder_->bytes_written(); }
RunPtr RunWriter::finish() { return builder_->finish(); }

}  // namespace parley::storage
