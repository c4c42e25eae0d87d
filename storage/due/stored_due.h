// What is due in one run.
//
// Its due lists are its *parts*, each with the earliest time that is not done with. A search reads
// the parts that are due, and its end raises their times. So an entry that has been replaced is
// read once, although it stays until a compaction.
//
// read() may run on another thread. Meanwhile the loop may ask only earliest().
#pragma once

#include <array>

#include "storage/due/due_index.h"
#include "storage/manifest/range_state.h"

namespace parley::storage {

struct DueQuery {
  DueKind kind = nullptr;
  std::int64_t time = 0;
  std::size_t limit = 0;
};

// The place of a kind's search in an array of two.
inline std::size_t search_index(DueKind kind) { return kind == &DueTimes::purge ? 1 : 0; }

// A page in the making. A rotten record is Damaged, with the digest that it should have.
struct DueFinds {
  DuePage page;
  std::size_t bytes = 0;

  void add(const KeyView& key, Found found) {
    bytes += key.key.size() + found.value.size();
    page.records.push_back({key.copy(), std::move(found)});
  }
  bool is_full(const DueQuery& query) const {
    return page.records.size() + page.skipped >= query.limit || bytes >= 256_KiB;
  }
};

class StoredDue {
 public:
  // Times before `from` are done with. It does not own the run.
  StoredDue(const Run& run, const DueTimes& from);

  const DueTimes& earliest() const { return earliest_; }
  bool has_more(const DueQuery& query) const {
    return !cursors_[search_index(query.kind)].is_searched && earliest_.*query.kind <= query.time;
  }
  // Goes on with the search, leaving out what newer runs of `range` replace. Throws SqliteError.
  void read(const RangeState& range, const DueQuery& query, DueFinds& finds);
  // As DueIndex::end_search. True: earliest() has changed.
  bool end_search(DueKind kind, std::int64_t left);
  void rewind(DueKind kind) { cursor(kind) = {}; }  // for a new search

 private:
  struct Part {
    DueKind kind;
    std::int64_t from;
  };

  // How far a search is.
  struct Cursor {
    std::size_t position = 0;
    std::vector<std::pair<std::size_t, std::int64_t>> passed;
    std::size_t read_parts = 0;  // so many of those were read whole
    bool is_searched = false;
    // What is yet to be read of the parts that were passed last, the next block last, and the
    // earliest time that is wanted of it.
    std::vector<std::uint64_t> blocks;
    std::int64_t from = 0;

    // `next` is the part's earliest time after that of the query.
    void pass_part(std::int64_t next) { passed.emplace_back(position++, next); }
  };

  // False: the search is at its end.
  bool step(const RangeState& range, const DueQuery& query, DueFinds& finds);
  bool find_blocks(const DueQuery& query, DueFinds& finds);
  Cursor& cursor(DueKind kind) { return cursors_[search_index(kind)]; }
  // The next part that is due, which stays so until it is passed.
  std::optional<std::size_t> due_part(const DueQuery& query);
  void renew_earliest();

  const Run& run_;
  std::vector<Part> parts_;
  DueTimes earliest_;
  std::array<Cursor, 2> cursors_;
};

}  // namespace parley::storage
