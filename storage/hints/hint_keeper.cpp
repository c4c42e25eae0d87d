#include "storage/hints/hint_keeper.h"

#include <algorithm>
#include <memory>

#include "storage/holding_decide.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxDroppedAtOnce = 512;

HintShare share_of(const HintRow& row) { return {row.value.size(), row.created, row.sole}; }

}  // namespace

HintRow HintKeeper::row_of(HintKey key, const Found& record) const {
  const HintShare share = hint_share_of(record.value, record.value.size(), opened_);
  HintRow out{std::move(key),
              record.value.substr(record.value.size() - share.bytes),
              0,
              share.created,
              share.sole,
              record.condition == Condition::Damaged};
  if (record.condition == Condition::Sound)
    out.digest = record_digest(out.key.record.key, out.value);
  return out;
}

void HintKeeper::update(const HintKey& key, bool sole, WallTime now, Decide decide,
                        Completion<Updated> done) {
  struct Decided {
    std::optional<HintShare> before, after;
    std::uint64_t digest = 0;
  };
  const auto decided = std::make_shared<Decided>();
  const std::size_t bytes = HoldingDecide::bytes_of(decide);
  const Purpose purpose = HoldingDecide::purpose_of(decide);
  auto decide_record = [this, key, sole, now, decided,
                        decide = std::move(decide)](const Found& record) -> std::optional<Bytes> {
    HintRow current = row_of(key, record);
    if (record.condition != Condition::Missing) decided->before = share_of(current);
    decided->digest = current.digest;
    const auto set = decide({record.condition, std::move(current.value), current.digest});
    if (!set) return std::nullopt;
    // The age is that of the oldest write that it may hold. A damaged hint may have been sole.
    const WallTime created = record.condition == Condition::Sound ? current.created : now;
    decided->after = {set->size(), created, sole || current.sole || current.damaged};
    decided->digest = record_digest(key.record.key, *set);
    return hint_record_value(*decided->after, *set);
  };
  world_.updater.update(hint_record_key(key),
                        HoldingDecide(std::move(decide_record), bytes).with_purpose(purpose),
                        Durability::Fsync,
                        [this, target = key.target, keyspace = key.record.keyspace, decided,
                         done = std::move(done)](const Result<Updated>& updated) {
                          if (!updated) return done(updated.error());
                          if (updated->changed)
                            ledger_.change(target, decided->before, decided->after);
                          world_.inventory.with_hints.insert(keyspace);
                          done(Updated{updated->before, updated->changed, decided->digest});
                        });
}

// A damaged hint is listed with the digest 0, and can be erased by it.
void HintKeeper::erase(const HintKey& key, std::uint64_t digest, Completion<bool> done) {
  const auto goes = [digest](const HintRow& row) { return row.digest == digest; };
  erase_if(key, goes, std::move(done));
}

void HintKeeper::erase_if(const HintKey& key, std::function<bool(const HintRow&)> goes,
                          Completion<bool> done) {
  const auto before = std::make_shared<HintShare>();
  auto decide = [this, key, before, goes = std::move(goes)](const Found& record) {
    const HintRow current = row_of(key, record);
    *before = share_of(current);
    return goes(current) ? std::optional(Bytes()) : std::nullopt;
  };
  world_.updater.update(
      hint_record_key(key), HoldingDecide(std::move(decide), 0).with_reserve(), Durability::Fsync,
      [this, target = key.target, before, done = std::move(done)](const Result<Updated>& updated) {
        if (!updated) return done(updated.error());
        if (updated->changed) ledger_.change(target, *before, std::nullopt);
        done(updated->changed);
      });
}

void HintKeeper::list(const NodeId& target, const std::optional<HintKey>& after, std::size_t limit,
                      std::size_t bytes_limit, Completion<Rows> done) {
  if (after && after->target > target) return post_([done = std::move(done)] { done(Rows{}); });
  const bool goes_on = after && after->target == target;
  list_from(target, hint_record_key(goes_on ? *after : HintKey{target, {0, 0, {}}}), limit,
            bytes_limit, [this, target, after = after, done = std::move(done)](Result<Rows> rows) {
              if (rows) follow_pass(target, after, *rows);
              done(std::move(rows));
            });
}

// A start knows only a bound for the age. If it stayed, the expiry would list again and again.
void HintKeeper::follow_pass(const NodeId& target, const std::optional<HintKey>& after,
                             const Rows& rows) {
  if (!after && !rows.empty()) passes_[target] = {{}, rows.front().created};
  const auto found = passes_.find(target);
  if (found == passes_.end()) return;
  Pass& pass = found->second;
  if (after && hint_record_key(*after) != pass.last) return;
  for (const HintRow& row : rows) pass.oldest = std::min(pass.oldest, row.created);
  if (!rows.empty()) {
    pass.last = hint_record_key(rows.back().key);
    return;
  }
  // Later hints have their own ages, and may have been added behind the pass.
  ledger_.raise_oldest(target, std::min(pass.oldest, opened_));
  passes_.erase(found);
}

void HintKeeper::list_from(const NodeId& target, const RecordKey& after, std::size_t limit,
                           std::size_t bytes_limit, Completion<Rows> done) {
  world_.reader.scan(
      {{after}, limit, bytes_limit},
      [=, this, done = std::move(done)](const Result<std::vector<ListedRecord>>& records) {
        if (!records) return done(records.error());
        Rows rows;
        for (const ListedRecord& record : *records) {
          auto key = hint_key_of(record.key);  // two targets may share a keyspace
          if (key && key->target == target) rows.push_back(row_of(std::move(*key), record.found));
        }
        if (!rows.empty() || records->empty()) return done(std::move(rows));
        list_from(target, records->back().key, limit, bytes_limit, done);
      });
}

void HintKeeper::find(const RecordKey& key, Completion<Rows> done) {
  if (totals().empty()) return post_([done = std::move(done)] { done(Rows{}); });
  struct Finding {
    std::size_t left;
    Completion<Rows> done;
    Result<Rows> rows = Rows{};
  };
  const auto it = std::make_shared<Finding>(Finding{totals().size(), std::move(done)});
  for (const auto& [target, sums] : totals()) {
    const HintKey hint{target, key};
    world_.loader.get(hint_record_key(hint), [this, it, hint](const Result<Found>& record) {
      if (!record) it->rows = record.error();
      if (it->rows && record->condition != Condition::Missing) {
        it->rows->push_back(row_of(hint, *record));
      }
      if (--it->left > 0) return;
      if (it->rows) std::ranges::sort(*it->rows, {}, &HintRow::key);
      it->done(std::move(it->rows));
    });
  }
}

// After an error, what was dropped before stays dropped.
struct HintKeeper::Dropping {
  std::vector<NodeId> targets;  // the last one comes next
  std::optional<HintKey> after;
  std::size_t erasing = 0;
  Result<std::uint64_t> dropped = std::uint64_t{0};
  Completion<std::uint64_t> done;
};

void HintKeeper::drop(const std::optional<NodeId>& target, Completion<std::uint64_t> done) {
  if (drops_.size() >= max_writes_) {
    return post_([done = std::move(done)] { done(queue_full()); });
  }
  const auto it = std::make_shared<Dropping>();
  it->done = std::move(done);
  for (const auto& [one, sums] : totals()) {
    if (one == target.value_or(one)) it->targets.push_back(one);
  }
  drops_.push_back(it);
  if (drops_.size() == 1) post_([this, it] { drop_next(it); });
}

void HintKeeper::drop_next(const std::shared_ptr<Dropping>& it) {
  // Also hints that count as only copies are listed, since some may have rotted.
  std::erase_if(it->targets,
                [&](const NodeId& target) { return !it->after && !totals().contains(target); });
  if (!it->dropped || it->targets.empty()) {
    drops_.pop_front();
    if (!drops_.empty()) post_([this, next = drops_.front()] { drop_next(next); });
    return it->done(it->dropped);
  }
  // An erasure may need a read.
  const std::size_t limit = std::min({kMaxDroppedAtOnce, max_writes_ / 2, max_reads_ / 2});
  list(it->targets.back(), it->after, limit, 4_MiB, [this, it](const Result<Rows>& rows) {
    if (rows) return drop_listed(it, *rows);
    it->dropped = rows.error();
    drop_next(it);
  });
}

void HintKeeper::drop_listed(const std::shared_ptr<Dropping>& it, const Rows& rows) {
  if (rows.empty()) it->targets.pop_back();
  it->after = rows.empty() ? std::nullopt : std::optional(rows.back().key);
  const auto goes = [](const HintRow& row) { return !row.sole; };
  for (const HintRow& row : rows) {
    if (!goes(row)) continue;
    ++it->erasing;
    erase_if(row.key, goes, [this, it](const Result<bool>& erased) {
      if (!erased) it->dropped = erased.error();
      if (it->dropped && *erased) ++*it->dropped;
      if (--it->erasing == 0) drop_next(it);
    });
  }
  if (it->erasing == 0) drop_next(it);
}

}  // namespace parley::storage
