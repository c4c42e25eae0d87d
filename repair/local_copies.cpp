#include "repair/local_copies.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "base/check.h"
#include "ring/ring.h"

namespace parley::repair {
namespace {

// Questions under way at once for one batch: all that wait are one hop to the reader's thread and
// back. The first few tell how much each one gives, so that little is read in vain.
constexpr std::size_t kSlotsFirst = 2, kReadsFirst = 32, kAtOnceMost = 128;

std::size_t how_many(std::size_t first, std::size_t asked, std::size_t got, std::size_t wanted) {
  if (asked == 0) return first;
  return std::clamp<std::size_t>(wanted * asked / std::max<std::size_t>(got, 1), 1, kAtOnceMost);
}

// The store may take fewer questions at once than are asked here. Those that it refused behind one
// that it answered are asked again; then there is an answer each time.
template <typename T>
bool is_asked_again(const Result<T>& answer, std::size_t place) {
  return place > 0 && !answer && answer.error().code == ErrorCode::Overloaded;
}

struct Listing {
  storage::Store& store;
  SlotIndex& index;
  const Lifetime& alive;  // every callback is bound to it
  ListOrder order;
  std::function<void(Result<ListReply>)> done;
  std::size_t at = 0;  // position in order.slots
  std::optional<storage::RecordKey> after;
  std::size_t bytes = 0;
  ListReply reply;
  // Of the slots that are being listed, from `at` on.
  struct Asked {
    std::uint32_t changes = 0;  // of the slot, before it was listed
    Result<std::vector<storage::ListedKey>> keys = std::vector<storage::ListedKey>();
  };
  std::vector<Asked> window;
  std::size_t limit = 0;    // of keys, for each of them
  std::size_t waiting = 0;  // for so many
  std::size_t listed = 0;   // slots before them
};

// One listing of a slot, begun at its first key.
void check_index(Listing& listing, Slot slot, const std::vector<storage::ListedKey>& keys,
                 std::uint32_t changes) {
  std::uint64_t sum = 0;
  for (const auto& listed : keys) {
    sum += index_term(ring::token_of(listed.key), listed.key, listed.digest);
  }
  listing.index.recount(listing.order.keyspace, slot, sum, changes);
}

// False when the page is full.
bool take_keys(Listing& listing, std::vector<storage::ListedKey> keys) {
  for (auto& listed : keys) {
    const std::size_t bytes = listing.bytes + listed.key.size();
    if (!listing.reply.keys.empty() && bytes > listing.order.bytes_most) return false;
    listing.bytes = bytes;
    listing.reply.keys.push_back(std::move(listed));
    if (listing.reply.keys.size() == listing.order.keys_most) return false;
  }
  return true;
}

void list_next(const std::shared_ptr<Listing>& listing);

void on_slots(const std::shared_ptr<Listing>& listing) {
  for (std::size_t i = 0; i < listing->window.size(); ++i) {
    Listing::Asked& asked = listing->window[i];
    if (is_asked_again(asked.keys, i)) break;
    if (!asked.keys) return listing->done(asked.keys.error());
    const Slot slot = listing->order.slots[listing->at];
    const bool slot_ended = asked.keys->size() < listing->limit;
    // A row whose key has rotted belongs to no key. The real key is missing here, and is fetched.
    std::erase_if(*asked.keys, [slot](const storage::ListedKey& listed) {
      return slot_of(ring::token_of(listed.key)) != slot;
    });
    if (!listing->after && slot_ended) check_index(*listing, slot, *asked.keys, asked.changes);
    if (!take_keys(*listing, std::move(*asked.keys)) || !slot_ended) {
      if (listing->reply.keys.empty())
        return listing->done(Error{ErrorCode::Damaged, "keys have rotted"});
      return listing->done(std::move(listing->reply));
    }
    ++listing->at;
    ++listing->listed;
    listing->after.reset();
  }
  list_next(listing);
}

void list_next(const std::shared_ptr<Listing>& listing) {
  const ListOrder& order = listing->order;
  if (listing->at == order.slots.size()) {
    listing->reply.last = true;
    return listing->done(std::move(listing->reply));
  }
  const std::size_t got = listing->reply.keys.size();
  listing->limit = order.keys_most - got;
  const std::size_t room = std::max(order.bytes_most, listing->bytes) - listing->bytes;
  const std::size_t count =
      std::min({order.slots.size() - listing->at,
                how_many(listing->after ? 1 : kSlotsFirst, listing->listed, got, listing->limit),
                how_many(kSlotsFirst, listing->listed, listing->bytes, room)});
  listing->window.assign(count, {});
  listing->waiting = count;
  for (std::size_t i = 0; i < count; ++i) {
    const Slot slot = order.slots[listing->at + i];
    listing->window[i].changes = listing->index.slot_changes(order.keyspace, slot);
    listing->store.list_slot(
        order.keyspace, slot, i == 0 ? listing->after : std::nullopt, listing->limit,
        listing->alive.guard([listing, i](Result<std::vector<storage::ListedKey>> keys) {
          listing->window[i].keys = std::move(keys);
          if (--listing->waiting == 0) on_slots(listing);
        }));
  }
}

struct Reading {
  storage::Store& store;
  const Lifetime& alive;
  ReadOrder order;
  std::function<void(Result<std::vector<FetchedCopy>>)> done;
  std::size_t at = 0;  // keys whose copies are in `copies`
  std::size_t bytes = 0;
  std::vector<FetchedCopy> copies;
  std::vector<Result<storage::Found>> window;  // of the lookups under way
  std::size_t waiting = 0;
};

void read_next(const std::shared_ptr<Reading>& reading);

// False when the batch is full.
bool take_copies(Reading& reading) {
  for (auto& found : reading.window) {
    const std::size_t bytes = reading.bytes + found->value.size();
    if (!reading.copies.empty() && bytes > reading.order.bytes_most) return false;
    reading.bytes = bytes;
    reading.copies.push_back({found->condition, std::move(found->value)});
    ++reading.at;
  }
  return true;
}

void on_window(const std::shared_ptr<Reading>& reading) {
  auto& window = reading->window;
  for (std::size_t i = 0; i < window.size(); ++i) {
    if (is_asked_again(window[i], i)) {
      window.resize(i, storage::Found{});
    } else if (!window[i]) {
      return reading->done(window[i].error());
    }
  }
  const bool room = take_copies(*reading);
  if (!room || reading->at == reading->order.keys.size()) {
    return reading->done(std::move(reading->copies));
  }
  read_next(reading);
}

void read_next(const std::shared_ptr<Reading>& reading) {
  const std::size_t wanted = std::max(reading->order.bytes_most, reading->bytes) - reading->bytes;
  const std::size_t count = std::min(reading->order.keys.size() - reading->at,
                                     how_many(kReadsFirst, reading->at, reading->bytes, wanted));
  reading->window.assign(count, storage::Found{});
  reading->waiting = count;
  for (std::size_t i = 0; i < count; ++i) {
    const Bytes& key = reading->order.keys[reading->at + i];
    reading->store.get({reading->order.keyspace, ring::token_of(key), key},
                       reading->alive.guard([reading, i](Result<storage::Found> found) {
                         reading->window[i] = std::move(found);
                         if (--reading->waiting == 0) on_window(reading);
                       }));
  }
}

}  // namespace

void list_slots(storage::Store& store, SlotIndex& index, const Lifetime& alive, ListOrder order,
                std::function<void(Result<ListReply>)> done) {
  PARLEY_CHECK(!order.slots.empty() && order.keys_most > 0);
  auto listing = std::make_shared<Listing>(
      Listing{store, index, alive, std::move(order), std::move(done), 0, {}, 0, {}, {}, 0, 0, 0});
  if (!listing->order.after.empty()) {
    const Bytes& after = listing->order.after;
    const Token token = ring::token_of(after);
    const auto& slots = listing->order.slots;
    const auto at = std::lower_bound(slots.begin(), slots.end(), slot_of(token));
    listing->at = static_cast<std::size_t>(at - slots.begin());
    if (at != slots.end() && *at == slot_of(token)) {
      listing->after = storage::RecordKey{listing->order.keyspace, token, after};
    }
  }
  if (listing->at == listing->order.slots.size()) {
    // Nothing can follow: an empty listing of the last slot keeps `done` out of this call.
    listing->at = listing->order.slots.size() - 1;
    listing->after = storage::RecordKey{listing->order.keyspace, UINT64_MAX, Bytes(1, '\xff')};
  }
  list_next(listing);
}

void read_copies(storage::Store& store, const Lifetime& alive, ReadOrder order,
                 std::function<void(Result<std::vector<FetchedCopy>>)> done) {
  PARLEY_CHECK(!order.keys.empty());
  read_next(std::make_shared<Reading>(
      Reading{store, alive, std::move(order), std::move(done), 0, 0, {}, {}, 0}));
}

}  // namespace parley::repair
