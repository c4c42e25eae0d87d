#include "replication/hints/store_hint_minter.h"

#include <memory>

#include "storage/holding_decide.h"

namespace parley::replication {
namespace {

constexpr Duration kForgetPause = 60s;

struct Trace {
  Result<MintDecision> decision{Error{ErrorCode::Internal, "no version was assigned", 0}};
  Bytes set;
};

// Nothing was written: what the disk's trouble is called elsewhere would leave that open.
Error unreadable(const Error& error) {
  if (error.code == ErrorCode::Overloaded) return error;
  return {ErrorCode::NotReady, "this node cannot read its hints: " + error.message, 1000};
}

VersionSet merge_rows(const std::vector<storage::HintRow>& rows) {
  VersionSet merged;
  for (const storage::HintRow& row : rows) {
    if (row.damaged) continue;
    if (const auto set = VersionSet::decode(row.value)) merged.merge(*set);
  }
  return merged;
}

}  // namespace

StoreHintMinter::StoreHintMinter(const ReplicationWorld& world, StoreHintLog& hints,
                                 StorageId storage, std::shared_ptr<EpochLease> epochs)
    : hints_(hints),
      epochs_(std::move(epochs)),
      dots_(std::make_shared<HintDots>(
          storage,
          MintLimits{world.options.max_siblings(), world.options.max_set_bytes(), Minter::Hint})),
      store_(world.store),
      forget_timer_(world.loop) {}

void StoreHintMinter::forget_dots() {
  forget_timer_.after(kForgetPause, [this] { forget_dots(); });
  if (hints_.totals().empty()) dots_->forget_kept();
  if (!store_.room().is_full()) dots_->forget_unkept();
}

void StoreHintMinter::mint(const NodeId& target, MintRequest request,
                           std::function<void(Result<Minted>)> done) {
  const storage::RecordKey key = request.key;
  const Instant deadline = request.deadline;
  on_mint();
  if (!forget_timer_.pending()) forget_timer_.after(kForgetPause, [this] { forget_dots(); });
  hints_.find(key, deadline,
              alive_.guard([this, target, request = std::move(request), done = std::move(done)](
                               const Result<std::vector<storage::HintRow>>& rows) mutable {
                if (!rows) return done(unreadable(rows.error()));
                mint_in_room(target, std::move(request), merge_rows(*rows), std::move(done));
              }));
}

Result<Minted> StoreHintMinter::mint_unkept(const MintRequest& request) {
  auto decision = dots_->mint_unkept(request, *epochs_);
  if (!decision) return decision.error();
  Bytes set = decision->set.encode();
  return Minted{decision->dot, std::move(set), false, std::move(decision->set)};
}

void StoreHintMinter::mint_in_room(const NodeId& target, MintRequest request, VersionSet known,
                                   std::function<void(Result<Minted>)> done) {
  const std::size_t bytes = request.value.value_or("").size() + known.value_bytes();
  hints_.make_room(
      target, bytes,
      alive_.guard([this, target, bytes, request = std::move(request), known = std::move(known),
                    done = std::move(done)](const Status& room) mutable {
        if (!room) return done(room.error());
        mint_onto(target, bytes, std::move(request), std::move(known), std::move(done));
      }));
}

void StoreHintMinter::mint_onto(const NodeId& target, std::size_t bytes, MintRequest request,
                                VersionSet known, std::function<void(Result<Minted>)> done) {
  epochs_->top_up();
  auto trace = std::make_shared<Trace>();
  const storage::RecordKey key = request.key;
  const auto purpose = request.value ? storage::Purpose::Write : storage::Purpose::Urgent;
  auto decide = [dots = dots_, epochs = epochs_, trace, known = std::move(known),
                 request = std::move(request)](const storage::Found& found) {
    // A damaged hint is replaced: what other hints of the key hold is kept, and nobody counts a
    // hint as a replica's answer.
    VersionSet hinted = local_state(found, OnDamage::Replace).set;
    hinted.merge(known);
    trace->decision = dots->mint(std::move(hinted), request, *epochs);
    if (!trace->decision) return std::optional<Bytes>();
    trace->set = trace->decision->set.encode();
    return std::optional(trace->set);
  };
  hints_.update(
      {target, key}, true, bytes,
      storage::HoldingDecide(std::move(decide), bytes).with_purpose(purpose),
      alive_.guard([trace, done = std::move(done)](const Result<storage::Updated>& updated) {
        if (!updated) return done(updated.error());
        if (!trace->decision) return done(trace->decision.error());
        MintDecision& decision = *trace->decision;
        done(Minted{decision.dot, std::move(trace->set), decision.again, std::move(decision.set)});
      }));
}

}  // namespace parley::replication
