// ChangeKeeper: the loop's side of the change logs. It knows where each one ends, and passes the
// rest on to the writer and the reader.
#pragma once

#include <utility>

#include "storage/changes/change_writer.h"
#include "storage/read/reader.h"
#include "storage/records/commit_queue.h"

namespace parley::storage {

class ChangeKeeper final : public ChangeLogs {
 public:
  // Before the writer's first batch. `is_empty`: no record is stored or on its way to the disk.
  ChangeKeeper(ChangeWriter& writer, Reader& reader, CommitQueue::Write write,
               std::function<bool()> is_empty)
      : writer_(writer),
        reader_(reader),
        write_(std::move(write)),
        is_empty_(std::move(is_empty)),
        heads_(writer.heads()),
        was_used_(writer.has_table()) {}

  // Once the records of that commit are visible.
  void committed(LogHeads heads) {
    heads_ = std::move(heads);
    if (changed_) changed_();
  }

  void attach(FingerprintOf fingerprint_of, std::function<void()> changed) override {
    writer_.set_fingerprint(fingerprint_of);
    changed_ = std::move(changed);
  }
  void configure(WantedLogs wanted, Completion<bool> done) override {
    was_used_ = true;
    wanted.is_new_member = wanted.is_new_member && is_empty_();
    write_(ConfigureLogs{std::make_shared<WantedLogs>(std::move(wanted)), std::move(done)},
           sizeof(WriteRequest));
  }
  bool was_ever_used() const override { return was_used_; }
  std::uint64_t bytes() const override {
    std::uint64_t sum = 0;
    for (const auto& [keyspace, head] : heads_) sum += head.bytes();
    return sum;
  }
  std::optional<LogCursor> end(KeyspaceNumber keyspace) const override {
    const auto found = heads_.find(keyspace);
    return found == heads_.end() ? std::nullopt : std::optional(found->second.end);
  }
  void list(KeyspaceNumber keyspace, LogCursor from, Bytes prefix,
            Completion<LogPage> done) override {
    const LogHead& head = heads_.at(keyspace);
    if (from == LogCursor{} && head.end.offset == 0) from = head.end;
    reader_.list_log({head.log, from, head.end, std::move(prefix)}, std::move(done));
  }

 private:
  ChangeWriter& writer_;
  Reader& reader_;
  const CommitQueue::Write write_;
  const std::function<bool()> is_empty_;
  LogHeads heads_;
  bool was_used_;
  std::function<void()> changed_;
};

}  // namespace parley::storage
