// RecordPage: collects the records that a scan answers, up to its limits (Store::scan).
#pragma once

#include "storage/read/read_pool.h"
#include "storage/run/entry.h"

namespace parley::storage {

class RecordPage {
 public:
  // With the digest that the rotten entry has, or 0 for a damage mark.
  using DamageMet = std::function<void(const RecordKey&, std::uint64_t digest)>;

  RecordPage(const RecordScan& scan, Completion<std::vector<ListedRecord>> done)
      : limit_(scan.max_records),
        bytes_limit_(scan.max_bytes),
        detail_(scan.detail),
        mode_(scan.mode),
        done_(std::move(done)) {}

  std::size_t wanted() const { return limit_ - records_.size(); }
  std::size_t bytes() const { return bytes_; }
  const std::vector<ListedRecord>& records() const { return records_; }
  // Whether a listing may answer it before it is full.
  bool may_be_short() const {
    return !records_.empty() &&
           (mode_ == RecordScan::Mode::Records || mode_ == RecordScan::Mode::Forward);
  }

  // Takes the entry that `source` has just given, which is no erasure. False: it does not fit. If
  // the source throws, the page stays as it was.
  bool take(const RunEntry& entry, EntrySource& source, const PooledRead::Reserve& reserve);
  void add_missing(RecordKey key) { records_.push_back({std::move(key), {}}); }
  void answer(const Status& status, const DamageMet& damage_met);

 private:
  bool fits(std::size_t bytes) const { return records_.empty() || bytes_ + bytes <= bytes_limit_; }

  std::size_t limit_, bytes_limit_;
  DetailOf detail_;
  RecordScan::Mode mode_;
  Completion<std::vector<ListedRecord>> done_;
  std::vector<ListedRecord> records_;
  std::vector<std::pair<RecordKey, std::uint64_t>> damaged_;
  std::size_t bytes_ = 0;
};

}  // namespace parley::storage
