// Listings: the table's rows, with what memory knows laid over them. Memory is the newer of the two
// wherever it knows a record, and keeps what a listing may have seen older (record_memory.h).
#include <utility>

#include "storage/memtable/record_keeper.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxPassedErased = 2048;  // in one turn of the loop
constexpr std::size_t kMaxPassedOthers = 8192;  // the same, of other keyspaces

Token first_token(Slot slot) { return static_cast<Token>(slot) << 48; }
Token last_token(Slot slot) { return first_token(slot) | UINT64_MAX >> 16; }

// Gives `add` every record behind `after` that there is, in order: a row, or one of memory's up
// to the token `last`, for which `within` must be true. It says whether to go on. `max_others`
// and the result are as in RecordMemory::walk().
template <typename Row, typename Within, typename RowOf, typename Add>
std::optional<Token> lay_over(const RecordMemory& memory, const RecordKey& after, Token last,
                              std::vector<Row>& rows, const Within& within, const RowOf& row_of,
                              const Add& add, std::size_t max_others = SIZE_MAX) {
  auto row = rows.begin();
  bool going_on = true;
  const auto see = [&](const Version& version) {
    const KeyView key = version.key();
    if (!within(key)) return false;
    for (; row != rows.end() && key > row->key; ++row) {
      going_on = add(std::move(*row));
      if (!going_on) return false;
    }
    if (row != rows.end() && key == row->key) ++row;
    if (version.condition() != Condition::Missing) going_on = add(row_of(version));
    return going_on;
  };
  const std::optional<Token> stop = memory.walk(after, last, see, max_others);
  for (; going_on && row != rows.end() && (!stop || row->key.token < *stop); ++row)
    going_on = add(std::move(*row));
  return stop;
}

}  // namespace

struct RecordKeeper::SlotListing {
  Slot slot;
  RecordKey after;
  std::size_t limit;
  Completion<std::vector<ListedKey>> done;
  std::uint64_t number;
  std::vector<ListedKey> keys;
};

struct RecordKeeper::RecordListing {
  RecordKey after;
  std::size_t limit;
  std::size_t bytes_limit;
  DetailOf detail;
  Completion<std::vector<ListedRecord>> done;
  std::uint64_t number;
};

void RecordKeeper::list_slot(KeyspaceNumber keyspace, Slot slot, std::optional<RecordKey> after,
                             std::size_t limit, Completion<std::vector<ListedKey>> done) {
  if (refuse_read(done)) return;
  RecordKey from{keyspace, first_token(slot), {}};
  if (after && *after > from) from = std::move(*after);
  go_on(std::make_shared<SlotListing>(
      SlotListing{slot, std::move(from), limit, std::move(done), memory_.begin_listing(), {}}));
}

void RecordKeeper::go_on(const std::shared_ptr<SlotListing>& listing) {
  const std::size_t wanted = listing->limit - listing->keys.size();
  auto take = [this, listing, wanted](Result<std::vector<SlotRow>> rows) {
    if (!rows) return end(*listing, Result<std::vector<ListedKey>>(rows.error()));
    const bool more = wanted > 0 && rows->size() == wanted;
    const RecordKey last = more ? rows->back().key : RecordKey{};
    lay_over(
        memory_, listing->after, last_token(listing->slot), *rows,
        [&](const KeyView& key) { return !more || key <= last; },
        [](const Version& one) {
          return SlotRow{one.key().copy(), one.digest()};
        },
        [&](SlotRow row) {
          if (listing->keys.size() == listing->limit) return false;
          listing->keys.push_back({std::move(row.key.key), row.digest});
          return true;
        });
    if (!more || listing->keys.size() == listing->limit) {
      return end(*listing, Result<std::vector<ListedKey>>(std::move(listing->keys)));
    }
    listing->after = last;
    go_on(listing);
  };
  world_.read(ListSlot{
      listing->after.keyspace, listing->slot, listing->after, wanted, std::move(take), {}});
}

void RecordKeeper::list_records(KeyspaceNumber keyspace, std::optional<RecordKey> after,
                                std::size_t limit, std::size_t bytes_limit, DetailOf detail,
                                Completion<std::vector<ListedRecord>> done) {
  if (refuse_read(done)) return;
  go_on(std::make_shared<RecordListing>(
      RecordListing{after ? std::move(*after) : RecordKey{keyspace, 0, {}}, limit, bytes_limit,
                    std::move(detail), std::move(done), memory_.begin_listing()}));
}

void RecordKeeper::go_on(const std::shared_ptr<RecordListing>& listing) {
  auto take = [this, listing](Result<std::vector<ListedRecord>> rows) {
    if (!rows) return end(*listing, Result<std::vector<ListedRecord>>(rows.error()));
    const bool more = !rows->empty();
    const RecordKey last = more ? rows->back().key : RecordKey{};
    std::vector<ListedRecord> out;
    std::size_t bytes = 0, passed = 0;
    std::optional<KeyView> reached;  // in memory
    bool is_cut = false;             // there
    const std::optional<Token> stop = lay_over(
        memory_, listing->after, more ? last.token : UINT64_MAX, *rows,
        [&](const KeyView& key) {
          if (more && key > last) return false;
          is_cut = ++passed > out.size() + kMaxPassedErased;
          if (!is_cut) reached = key;
          return !is_cut;
        },
        [&](const Version& one) {
          ListedRecord row{one.key().copy(), {one.condition(), {}, one.digest()}};
          const bool is_needed = !listing->detail || listing->detail(row.key) != Detail::Digest;
          if (is_needed) row.found.value = one.value();
          return row;
        },
        [&](ListedRecord row) {
          bytes += row.found.value.size();
          if (is_cut || out.size() == listing->limit) return false;
          if (!out.empty() && bytes > listing->bytes_limit) return false;
          if (row.found.condition == Condition::Damaged) tell_of_damage(row.key);
          out.push_back(std::move(row));
          return true;
        },
        kMaxPassedOthers);
    // None means the end, so there must be one if there is any.
    if ((!more && !is_cut && !stop) || !out.empty()) {
      return end(*listing, Result<std::vector<ListedRecord>>(std::move(out)));
    }
    if (stop) reached = KeyView(listing->after.keyspace, *stop, {});
    listing->after = reached && (is_cut || stop) ? reached->copy() : last;
    go_on(listing);
  };
  world_.read(ListRecords{listing->after.keyspace, listing->after, listing->limit,
                          listing->bytes_limit, listing->detail, std::move(take)});
}

template <typename Listing, typename T>
void RecordKeeper::end(Listing& listing, Result<T> result) {
  memory_.end_listing(listing.number);
  --reads_;
  listing.done(std::move(result));
}

}  // namespace parley::storage
