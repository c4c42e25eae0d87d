// The reader: one batch of reads in short read transactions. Runs on the reader's thread (or
// inline), over a connection of its own that never writes or checkpoints.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <variant>
#include <vector>

#include "runtime/loop.h"
#include "storage/sqlite/sqlite_statement.h"
#include "storage/table/table_reader.h"
#include "storage/write_request.h"

namespace parley::storage {

struct GetRecord {
  RecordKey key;
  Completion<Found> done;
};
// A row of `records`, without its value.
struct SlotRow {
  RecordKey key;
  std::uint64_t digest = 0;
};
struct ListSlot {
  KeyspaceNumber keyspace = 0;
  Slot slot = 0;
  RecordKey after;  // in the slot, or its first token without a key
  std::size_t limit = 0;
  Completion<std::vector<SlotRow>> done;
  std::vector<SlotRow> so_far;  // what earlier transactions gave
};
struct ListRecords {
  KeyspaceNumber keyspace = 0;
  RecordKey after;
  std::size_t limit = 0;
  std::size_t bytes_limit = 0;
  DetailOf detail;
  Completion<std::vector<ListedRecord>> done;
};
// Of the next rows of `records`, in whichever keyspace.
struct TokenPage {
  std::vector<Token> tokens;
  std::optional<RecordKey> last;  // nullopt: the table ends here
};
struct ListTokens {
  RecordKey after;
  Completion<TokenPage> done;
};
struct ListLog {
  LogRange range;
  Completion<LogPage> done;
};
using ReadRequest = std::variant<GetRecord, ListSlot, ListRecords, ListTokens, ListLog>;

class SqliteReader {
 public:
  struct World {
    std::function<Instant()> now;
    std::function<void(std::vector<Answer>)> deliver;
    // A listed row failed its checksum: MarkRecord for the writer. May be dropped: the
    // next listing asks again. (Whoever asks for one record marks it by himself.)
    std::function<void(WriteRequest)> mark;
    std::function<void(const Error&)> fatal;
    // On the loop: queues a get again that was put off.
    std::function<void(GetRecord)> ask_again = {};
  };

  SqliteReader(Connection connection, World world);

  // Takes requests from the front until all are done or the transaction is old: an old snapshot
  // keeps the write-ahead log from starting anew. What it leaves is to be run next.
  void run_batch(std::deque<ReadRequest>& queue);
  // One record, now. For whoever calls when no batch runs any more.
  Result<Found> record(const RecordKey& key);

 private:
  using Answers = std::vector<Answer>;
  // True when done; false to go on in a later transaction.
  bool read(GetRecord& request, Answers& answers);
  bool read(ListSlot& request, Answers& answers);
  bool read(ListRecords& request, Answers& answers);
  bool read(ListTokens& request, Answers& answers);
  bool read(ListLog& request, Answers& answers);
  Result<TokenPage> list_tokens(const RecordKey& after);
  std::vector<ListedRecord> list_table(const ListRecords& request);
  void fail(std::deque<ReadRequest>& queue, Answers& answers, const SqliteError& error);

  bool others_first_ = false;                       // gets took all of the last transaction
  std::atomic<std::size_t> undelivered_bytes_ = 0;  // of records that the loop has yet to take
  Connection connection_;
  Statement begin_, commit_;
  TableLookup lookup_;
  TableCursor keys_, records_;
  const World world_;
};

}  // namespace parley::storage
