#include "storage/records/record_updater.h"

#include <algorithm>
#include <utility>

#include "storage/holding_decide.h"

namespace parley::storage {

RecordUpdater::RecordUpdater(const StoreContext& context, World world)
    : context_(context),
      world_(std::move(world)),
      max_updates_(context.options.max_queued_writes()),
      max_bytes_(context.options.max_queued_bytes()) {}

bool RecordUpdater::is_overloaded(std::size_t bytes) const {
  const std::size_t count = waiting_ + std::max(world_.commits.size(), world_.queued_writes());
  const bool is_alone = held_bytes() == 0;
  return is_finished_ || count >= max_updates_ || (!is_alone && held_bytes() + bytes > max_bytes_);
}

void RecordUpdater::update(const RecordKey& key, Decide decide, Durability durability,
                           Completion<Updated> done) {
  const std::size_t bytes = sizeof(Update) + key.key.size() + HoldingDecide::bytes_of(decide);
  Update update{std::move(decide), durability, std::move(done), bytes};
  if (is_overloaded(bytes)) return refuse(std::move(update), queue_full());
  if (const auto place = world_.loader.find(key)) return this->decide(std::move(update), place);
  ++waiting_;
  waiting_bytes_ += bytes;
  world_.loader.load(key, [this, waiting = std::move(update)](const auto& place) mutable {
    loaded(std::move(waiting), place);
  });
}

void RecordUpdater::replace(const RecordKey& key, std::uint64_t digest, Bytes value,
                            Durability durability, Completion<Updated> done) {
  const std::size_t bytes = value.size();
  world_.memtable.stand_in(key, digest, bytes);
  // The memtable has the record now, so this is decided, or refused, inside the call.
  update(key,
         HoldingDecide([&value](const Found&) { return std::move(value); }, bytes)
             .with_purpose(Purpose::Copy),
         durability, std::move(done));
  world_.memtable.evict_unread(key);
}

void RecordUpdater::loaded(Update update, const Result<Memtable::Place>& place) {
  // Those before it may have made large records.
  const bool is_full = held_bytes() > max_bytes_ && world_.commits.held_bytes() > 0;
  --waiting_;
  waiting_bytes_ -= update.bytes;
  if (!place) {
    // After another error the store ends, and answers no write.
    if (place.error().code == ErrorCode::Overloaded) refuse(std::move(update), place.error());
  } else if (is_full && !is_finished_) {
    refuse(std::move(update), queue_full());
  } else {
    decide(std::move(update), *place);
  }
}

void RecordUpdater::refuse(Update update, const Error& error) const {
  context_.post([done = std::move(update.done), error] { done(error); });
}

void RecordUpdater::refuse_for_room(Update update) {
  world_.refused.add();
  world_.flusher.make_room_soon();
  // Until its flush a record counts twice, so the writes that took the last room are flushed at
  // once.
  if (std::exchange(has_had_room_, false)) {
    world_.commits.add_reply({[this](const Result<Updated>& committed) {
      if (committed) world_.flusher.flush_all();
    }});
  }
  refuse(std::move(update), disk_full_error());
}

void RecordUpdater::decide(Update update, Memtable::Place place) {
  const DiskBudget disk = world_.budget();
  const bool is_stuck = world_.flusher.is_stuck();
  const bool has_room = disk.room() > 0 && !is_stuck;
  if (has_room) has_had_room_ = true;
  const Purpose purpose = has_room ? Purpose::Write : HoldingDecide::purpose_of(update.decide);
  const bool may_grow = disk.may_grow(purpose) && !is_stuck;
  if (disk.is_exhausted || (!may_grow && purpose == Purpose::Write)) {
    return refuse_for_room(std::move(update));
  }
  const Found& current = place->latest().found(current_);
  std::optional<Bytes> value = update.decide(current);
  if (value && value->size() > kValueBytesMost) {
    return refuse(std::move(update), {ErrorCode::TooLarge, "the record is too large"});
  }
  const bool erased = value && value->empty() && current.condition != Condition::Missing;
  const bool written = value && !value->empty() &&
                       (current.condition != Condition::Sound || *value != current.value);
  if (!erased && !written) return submit(std::move(update), place, std::nullopt);
  // The promise before the delete of a serial key leaves the size as it is.
  const bool shrinks =
      erased || value->size() < current.value.size() + (purpose >= Purpose::Urgent ? 1 : 0);
  if (may_grow || (shrinks && disk.may_shrink())) {
    return submit(std::move(update), place, std::move(value));
  }
  if (purpose == Purpose::Delete) world_.commits.count_undone();
  refuse_for_room(std::move(update));
}

void RecordUpdater::submit(Update update, Memtable::Place place, std::optional<Bytes> value) {
  const Version& current = place->latest();
  CommitQueue::Reply reply{std::move(update.done),
                           {current.condition(), value.has_value(), value ? 0 : current.digest()},
                           update.bytes};
  Found found;
  if (value && !value->empty()) {
    reply.bytes += value->size() * (1 + HoldingDecide::copies_of(update.decide));
    reply.updated.digest = record_digest(current.key().key, *value);
    found = {Condition::Sound, std::move(*value), reply.updated.digest};
  }
  if (update.durability == Durability::Memory) {
    context_.post(
        [done = std::exchange(reply.done, nullptr), updated = reply.updated] { done(updated); });
  }
  if (!reply.updated.changed) return world_.commits.add_reply(std::move(reply));
  world_.commits.add_change(place, Version(current.key(), std::move(found)), std::move(reply));
}

}  // namespace parley::storage
