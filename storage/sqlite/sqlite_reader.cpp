#include "storage/sqlite/sqlite_reader.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/table/sqlite_table_walk.h"

namespace parley::storage {
namespace {

constexpr Duration kTransactionMost = 5ms;
constexpr std::size_t kListedInOneStep = 4096;  // about 1 ms
constexpr std::size_t kTokenPageRows = 512;
constexpr std::size_t kMaxUndeliveredBytes = 8_MiB;
constexpr int kMaxTokenPages = 16;  // in one transaction

Token highest_token(Slot slot) { return static_cast<Token>(slot) << 48 | ((Token{1} << 48) - 1); }

bool is_get(const ReadRequest& request) { return std::holds_alternative<GetRecord>(request); }

}  // namespace

SqliteReader::SqliteReader(Connection connection, World world)
    : connection_(std::move(connection)),
      begin_(connection_, "BEGIN"),
      commit_(connection_, "COMMIT"),
      lookup_(connection_),
      keys_(connection_, TableCursor::Columns::Keys),
      records_(connection_, TableCursor::Columns::All),
      world_(std::move(world)) {}

void SqliteReader::run_batch(std::deque<ReadRequest>& queue) {
  Answers answers;
  try {
    const Instant begin = world_.now();
    begin_.run();
    // Clients wait for gets, so these come first, and are answered before the others begin. Under
    // more gets than a transaction has time for, the others come first in every second one.
    const bool others_first = std::exchange(others_first_, false);
    std::stable_partition(queue.begin(), queue.end(),
                          [&](const auto& one) { return is_get(one) != others_first; });
    bool only_gets = true;
    while (!queue.empty()) {
      const bool get = is_get(queue.front());
      const bool done =
          std::visit([&](auto& request) { return read(request, answers); }, queue.front());
      if (done) queue.pop_front();
      only_gets = only_gets && get;
      if (get && (queue.empty() || !is_get(queue.front()))) {
        world_.deliver(std::exchange(answers, {}));
      }
      if (world_.now() - begin > kTransactionMost) break;
    }
    others_first_ = only_gets && !queue.empty() && !is_get(queue.back());
    commit_.run();
  } catch (const SqliteError& error) {
    fail(queue, answers, error);
  }
  if (!answers.empty()) world_.deliver(std::move(answers));
}

void SqliteReader::fail(std::deque<ReadRequest>& queue, Answers& answers,
                        const SqliteError& error) {
  if (sqlite3_get_autocommit(connection_.get()) == 0) {
    sqlite3_exec(connection_.get(), "ROLLBACK", nullptr, nullptr, nullptr);
  }
  Error told{error.corrupt() ? ErrorCode::Damaged : ErrorCode::Internal,
             "the store cannot read: " + error.text};
  if (error.busy()) {
    told.code = ErrorCode::Overloaded;
    told.retry_after_ms = 100;
  }
  if (queue.empty()) return;  // every answer was read; only the end of the transaction failed
  std::visit(
      [&](auto& one) {
        answers.push_back({0, [done = std::move(one.done), told] { done(told); }});
      },
      queue.front());
  queue.pop_front();
  // A page that cannot be read or is not what it must be: nothing of the file can be trusted.
  if (!error.busy()) world_.fatal(told);
}

Result<Found> SqliteReader::record(const RecordKey& key) {
  try {
    return lookup_.get(key).found;
  } catch (const SqliteError& error) {
    return Error{ErrorCode::Internal, "the store cannot read: " + error.text};
  }
}

// A busy loop would let the records pile up. So further gets go round behind those answers.
bool SqliteReader::read(GetRecord& request, Answers& answers) {
  if (undelivered_bytes_ > kMaxUndeliveredBytes) {
    answers.push_back(
        {0, [this, again = std::move(request)]() mutable { world_.ask_again(std::move(again)); }});
    return true;
  }
  Found found = lookup_.get(request.key).found;
  undelivered_bytes_ += found.value.size();
  answers.push_back({0, [this, done = std::move(request.done), found = std::move(found)]() mutable {
                       undelivered_bytes_ -= found.value.size();
                       done(std::move(found));
                     }});
  return true;
}

bool SqliteReader::read(ListSlot& request, Answers& answers) {
  const std::size_t wanted = std::min(kListedInOneStep, request.limit - request.so_far.size());
  std::size_t got = 0;
  const ClosesRow closes(keys_);
  for (bool more = keys_.seek_after(request.after); more && got < wanted; more = keys_.next()) {
    const KeyView key = keys_.key();
    if (key.keyspace != request.keyspace || key.token > highest_token(request.slot)) break;
    ++got;
    request.so_far.push_back({key.copy(), keys_.digest()});
  }
  if (got == wanted && request.so_far.size() < request.limit) {
    request.after = request.so_far.back().key;
    return false;
  }
  answers.push_back({0, [done = std::move(request.done),
                         rows = std::move(request.so_far)]() mutable { done(std::move(rows)); }});
  return true;
}

std::vector<ListedRecord> SqliteReader::list_table(const ListRecords& request) {
  const ClosesRow closes(records_);
  std::vector<ListedRecord> out;
  std::size_t bytes = 0;
  for (bool more = records_.seek_after(request.after); more; more = records_.next()) {
    if (out.size() == request.limit || records_.key().keyspace != request.keyspace) break;
    RecordKey key = records_.key().copy();
    const Detail detail = request.detail ? request.detail(key) : Detail::Value;
    const std::size_t coming = detail == Detail::Value ? records_.value_bytes() : 0;
    if (bytes + coming > request.bytes_limit && !out.empty()) break;
    StoredRow row = records_.load(detail);
    if (row.found.condition == Condition::Damaged && row.digest != 0) world_.mark(MarkRecord{key});
    bytes += row.found.value.size();
    out.push_back({std::move(key), std::move(row.found)});
  }
  return out;
}

bool SqliteReader::read(ListRecords& request, Answers& answers) {
  std::vector<ListedRecord> records = list_table(request);
  auto old = lookup_.old_hints().list(request.after, request.limit, request.bytes_limit);
  if (!old.empty()) {
    // Either list may go on behind its last record.
    const RecordKey last = std::min(old.back().key, (records.empty() ? old : records).back().key);
    std::ranges::move(old, std::back_inserter(records));
    std::erase_if(records, [&last](const ListedRecord& one) { return one.key > last; });
    std::ranges::sort(records, {}, &ListedRecord::key);
  }
  answers.push_back({0, [done = std::move(request.done), records = std::move(records)]() mutable {
                       done(std::move(records));
                     }});
  return true;
}

// Near a key that has rotted the walk needs to keep its snapshot, and gets must not wait for long.
Result<TokenPage> SqliteReader::list_tokens(const RecordKey& after) {
  TableWalk walk(connection_, after, {kTokenPageRows, world_.now});
  TokenPage out;
  for (int pages = 0; pages < kMaxTokenPages; ++pages) {
    const SurveyPage page = walk.next_page();
    page.for_each([&out](const KeyView& key, std::uint64_t) { out.tokens.push_back(key.token); });
    if (page.keeps_snapshot) continue;
    if (!page.is_last) out.last = page.back().copy();
    return out;
  }
  return Error{ErrorCode::Damaged, "the keys of the table are out of order"};
}

bool SqliteReader::read(ListTokens& request, Answers& answers) {
  Result<TokenPage> page = list_tokens(request.after);
  answers.push_back({0, [done = std::move(request.done), page = std::move(page)]() mutable {
                       done(std::move(page));
                     }});
  return true;
}

bool SqliteReader::read(ListLog& request, Answers& answers) {
  LogPage page = read_log_page(connection_, request.range);
  answers.push_back({0, [done = std::move(request.done), page = std::move(page)]() mutable {
                       done(std::move(page));
                     }});
  return true;
}

}  // namespace parley::storage
