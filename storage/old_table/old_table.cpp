#include "storage/old_table/old_table.h"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxOldConnections = 8;  // each takes two descriptors
constexpr std::size_t kFirstOldPageRows = 32, kMaxOldPageRows = 1024;
constexpr std::size_t kMaxOldValueAhead = 16_KiB;

// As EntrySource::value(). What it gives lies in `row` or in `buffer`.
std::optional<ByteView> old_value(OldTable& table, const KeyView& key, const OldRow& row,
                                  Detail detail, Bytes& buffer) {
  ByteView value = row.in_row ? ByteView(*row.in_row) : ByteView();
  if (row.blob || !row.in_row) {
    if (detail == Detail::Digest || (detail == Detail::Summary && !value.empty())) return value;
    buffer.clear();
    table.read([&](RowReader& rows) {
      if (row.blob) return rows.append_blob(row.blob, buffer);
      auto whole = rows.find(table.sections_of(key.keyspace), key);
      if (whole && whole->in_row) buffer = std::move(*whole->in_row);
    });
    value = buffer;
  }
  return record_digest(key.key, value) == row.digest ? std::optional(value) : std::nullopt;
}

class OldCursor final : public EntrySource {
 public:
  OldCursor(std::shared_ptr<const OldRange> range, std::deque<KeyInterval> intervals,
            bool needs_values)
      : range_(std::move(range)),
        intervals_(std::move(intervals)),
        limits_{kFirstOldPageRows, needs_values ? kMaxOldValueAhead : 0} {}

  const RunEntry* next() override {
    if (!page_.rows.empty()) page_.rows.erase(page_.rows.begin());
    while (page_.rows.empty() && !intervals_.empty()) read_page();
    if (page_.rows.empty()) return nullptr;
    const auto& [key, row] = *page_.rows.begin();
    entry_ = row.digest == 0 ? RunEntry{key, Condition::Damaged}
                             : RunEntry{key, Condition::Sound, row.digest, row.value_bytes};
    return &entry_;
  }

  std::optional<ByteView> value(Detail detail) override {
    return old_value(range_->table(), entry_.key, page_.rows.begin()->second, detail, buffer_);
  }

 private:
  void read_page() {
    KeyInterval& rest = intervals_.front();
    const auto sections = range_->table().sections_of(rest.after.keyspace);
    range_->table().read([&](RowReader& rows) { page_ = rows.page(sections, rest, limits_); });
    if (!page_.has_more) return intervals_.pop_front();
    rest.after = page_.rows.rbegin()->first;
    limits_.rows = std::min(4 * limits_.rows, kMaxOldPageRows);
  }

  const std::shared_ptr<const OldRange> range_;
  std::deque<KeyInterval> intervals_;  // behind the page
  RowPage::Limits limits_;
  RowPage page_;  // from the present entry on
  RunEntry entry_;
  Bytes buffer_;
};

}  // namespace

// Connections are opened on demand.
class OldTable::Pool {
 public:
  Pool(std::string path, std::string vfs) : path_(std::move(path)), vfs_(std::move(vfs)) {}

  void read(const std::function<void(RowReader&)>& use) {
    std::unique_ptr<Member> member = take();
    try {
      if (member == nullptr) member = std::make_unique<Member>(open_reading(path_, vfs_));
      member->begin.run();
      use(member->rows);
      member->commit.run();
    } catch (...) {
      give_back(nullptr);  // closing it ends its transaction
      throw;
    }
    give_back(std::move(member));
  }

 private:
  struct Member {
    explicit Member(Connection opened) : connection(std::move(opened)) {
      connection.exec("PRAGMA cache_size=-512; PRAGMA busy_timeout=10000");
    }
    const Connection connection;
    Statement begin{connection, "BEGIN"}, commit{connection, "COMMIT"};
    RowReader rows{connection};
  };

  std::unique_ptr<Member> take() {
    std::unique_lock lock(mutex_);
    has_idle_.wait(lock, [this] { return !idle_.empty(); });
    std::unique_ptr<Member> member = std::move(idle_.back());
    idle_.pop_back();
    return member;
  }

  void give_back(std::unique_ptr<Member> member) {
    const std::lock_guard lock(mutex_);
    idle_.push_back(std::move(member));
    has_idle_.notify_one();
  }

  const std::string path_, vfs_;
  std::mutex mutex_;
  std::condition_variable has_idle_;
  std::vector<std::unique_ptr<Member>> idle_{kMaxOldConnections};  // nullptr: it is not open
};

std::shared_ptr<OldTable> OldTable::open(const std::string& path, const std::string& vfs) {
  const Connection connection = open_reading(path, vfs);
  if (!has_table(connection, "records")) return nullptr;
  auto table = std::make_shared<OldTable>(path, vfs);
  table->file_bytes_ = used_bytes_of(connection);
  table->sections_ = RowReader(connection).sections();
  return table;
}

OldTable::OldTable(std::string path, std::string vfs)
    : pool_(std::make_unique<Pool>(std::move(path), std::move(vfs))) {}

OldTable::~OldTable() = default;

void OldTable::read(const std::function<void(RowReader&)>& use) { pool_->read(use); }

std::span<const Section> OldTable::sections_of(KeyspaceNumber keyspace) const {
  return {std::ranges::lower_bound(sections_, keyspace, {}, &Section::keyspace),
          std::ranges::upper_bound(sections_, keyspace, {}, &Section::keyspace)};
}

RunLookup OldRange::get(const KeyView& key, Detail detail) const {
  const auto sections = table_->sections_of(key.keyspace);
  std::optional<OldRow> row;
  if (!sections.empty()) table_->read([&](RowReader& rows) { row = rows.find(sections, key); });
  if (!row) return {};
  RunLookup out{RunLookup::Outcome::Present, {Condition::Damaged, {}, 0}, row->digest, 0};
  if (row->digest == 0) return out;
  out.value_bytes = row->value_bytes;
  Bytes buffer;
  if (const auto value = old_value(*table_, key, *row, detail, buffer)) {
    if (buffer.empty()) buffer = *value;
    out.found = {Condition::Sound, std::move(buffer), row->digest};
  }
  return out;
}

SourcePtr OldRange::cursor(const KeyInterval& interval) const {
  KeyInterval part = interval_of_range(interval.after.keyspace, range_);
  part.after = std::max(part.after, interval.after);
  if (interval.last && (!part.last || *interval.last < *part.last)) part.last = interval.last;
  return std::make_unique<OldCursor>(shared_from_this(), std::deque{std::move(part)}, true);
}

SourcePtr OldRange::cursor(KeyspaceNumber first, bool needs_values) const {
  std::deque<KeyInterval> intervals;
  for (const Section& section : table_->sections()) {
    if (section.keyspace < first) continue;
    intervals.push_back(interval_of_range(section.keyspace, range_));
    first = section.keyspace + 1;
  }
  return std::make_unique<OldCursor>(shared_from_this(), std::move(intervals), needs_values);
}

}  // namespace parley::storage
