#include "repair/cleanup/surplus.h"

#include <algorithm>
#include <utility>

#include "base/join_all.h"
#include "membership/layout/catalog.h"
#include "membership/placement.h"
#include "repair/anti_entropy/merkle.h"
#include "repair/anti_entropy/shared_cache.h"
#include "repair/local_copies.h"
#include "repair/ownership.h"
#include "repair/portions.h"
#include "repair/wan/wan_window.h"
#include "ring/ring.h"

namespace parley::repair {
namespace {

constexpr Duration kSettle = 5s;  // after the ring changed
constexpr Duration kRest = 60s;   // between two passes
constexpr Duration kPauseLeast = 5ms;
constexpr std::size_t kKeysMost = 256;  // in one page
// An owner may have a million rows between two keys of a page. Once it has listed so many pages, it
// is sent the rest of the page, whether it has them or not.
constexpr std::size_t kMaxOwnerPages = 4;
constexpr std::size_t kMaxRemotePageKeys = 2048, kMaxRemotePageSlots = 1024;

// Those in this node's data centre, if there are any.
std::vector<NodeId> nearest_owners(const membership::View& view, storage::KeyspaceNumber keyspace,
                                   Slot slot) {
  std::vector<NodeId> nodes = owners(view, keyspace, Token{slot} << 48U);
  const auto is_remote = [&view](const NodeId& node) { return !view.is_local(node); };
  if (!std::ranges::all_of(nodes, is_remote)) std::erase_if(nodes, is_remote);
  return nodes;
}

bool has_only_remote_owners(const membership::View& view, storage::KeyspaceNumber keyspace) {
  const auto* record = keyspace_record(view, keyspace);
  return record != nullptr && record->factors().of(view.self_dc) == 0;
}

// Does `a` come before `b` in the order of listings?
bool before(Partitioner partitioner, const Bytes& a, const Bytes& b) {
  const Token of_a = partitioner.token_of(a), of_b = partitioner.token_of(b);
  return of_a != of_b ? of_a < of_b : a < b;
}

const char* reason_of(StoreOutcome outcome) {
  switch (outcome) {
    case StoreOutcome::NotOwner: return "it does not know yet that it owns them";
    case StoreOutcome::Refused: return "it refuses a record as malformed";
    case StoreOutcome::Damaged: return "its own copy of one is damaged";
    default:
      return "it cannot write them, as happens with a full disk, a full queue or a disk that fails";
  }
}

}  // namespace

Surplus::Surplus(const RepairWorld& world, SlotIndex& index, CopySender& sender)
    : world_(world),
      index_(index),
      sender_(sender),
      pace_(erase_job(world, [this] { return is_hurried_; })),
      timer_(world.loop),
      erased_(world.metrics, "surplus_erased_total",
              "Records erased here because other nodes own them now.") {}

void Surplus::start() {
  started_ = true;
  view_changed();
}

bool Surplus::is_quiet(const membership::View& view) const {
  const auto* self = view.find(view.self);
  return view.change == nullptr && stage_of(view) == ring_ && view.ring_saved && self != nullptr &&
         self->serves() && self->record.ring.owns();
}

void Surplus::view_changed() {
  const auto view = world_.view();
  if (!started_ || view == nullptr) return;
  if (page_ != nullptr && !is_quiet(*view)) give_up();
  if (view->change != nullptr || view->keyspaces.empty()) return;
  if (stage_of(*view) == ring_ && catalog_id(view->layout) == catalog_) return;
  catalog_ = catalog_id(view->layout);
  owned_.clear();
  for (const auto& keyspace : view->keyspaces)
    owned_.emplace_back(keyspace.number, owned_slots(*view, keyspace, view->self));
  if (stage_of(*view) == ring_) return;
  ring_ = stage_of(*view);
  page_.reset();
  at_ = 0;
  timer_.after(kSettle, [this] { look(); });
}

bool Surplus::hurry() {
  if (!next_slot(0)) return false;
  // The level `all` waits for a node that has missed a change.
  const auto view = world_.view();
  is_hurried_ = is_hurried_ || (view != nullptr && view->has_missed_changes);
  if (page_ == nullptr) look();
  return true;
}

std::optional<std::size_t> Surplus::next_slot(std::size_t from) const {
  for (std::size_t at = from; at < owned_.size() * kSlotCount; ++at) {
    const auto& [keyspace, owned] = owned_[at / kSlotCount];
    const auto slot = static_cast<Slot>(at);
    const auto sums = index_.group_sums(keyspace, group_of(slot));
    if (sums.empty()) {
      at |= kGroupSlots - 1;  // the last one of the group
      continue;
    }
    if (sums[slot % kGroupSlots] != 0 && !owned.contains(slot)) return at;
  }
  return std::nullopt;
}

void Surplus::look() {
  timer_.cancel();
  const auto view = world_.view();
  const auto slot = next_slot(at_);
  is_hurried_ = is_hurried_ || is_short_of_room(world_.store);
  if (view == nullptr || !is_quiet(*view) || !slot) {
    // Other owners make room too, and may soon take what they have refused.
    const bool comes_back_soon = is_hurried_ && (has_erased_ || slot.has_value());
    if (!has_failed_) failure_.reset();
    is_hurried_ = has_erased_ = has_failed_ = false;
    at_ = 0;
    return timer_.after(comes_back_soon ? kSettle : kRest, [this] { look(); });
  }
  list(*view, owned_[*slot / kSlotCount].first, take_slots(*view, *slot), {});
}

std::vector<Slot> Surplus::take_slots(const membership::View& view, std::size_t first) {
  const storage::KeyspaceNumber keyspace = owned_[first / kSlotCount].first;
  std::vector<Slot> slots{static_cast<Slot>(first)};
  at_ = first + 1;
  const std::vector<NodeId> nodes = nearest_owners(view, keyspace, slots.front());
  const std::size_t max_slots =
      has_only_remote_owners(view, keyspace) ? kMaxRemotePageSlots : kListSlotsMost;
  while (slots.size() < max_slots) {
    const auto next = next_slot(at_);
    if (!next || *next / kSlotCount != first / kSlotCount) break;
    const auto slot = static_cast<Slot>(*next);
    if (!std::ranges::is_permutation(nodes, nearest_owners(view, keyspace, slot))) break;
    slots.push_back(slot);
    at_ = *next + 1;
  }
  return slots;
}

void Surplus::list(const membership::View& view, storage::KeyspaceNumber keyspace,
                   std::vector<Slot> slots, Bytes after) {
  page_ = std::make_unique<Page>();
  page_->keyspace = keyspace;
  page_->partitioner = partitioner_of(view, keyspace);
  page_->slots = std::move(slots);
  page_->is_remote = has_only_remote_owners(view, keyspace);
  page_->max_keys = page_->is_remote ? kMaxRemotePageKeys : kKeysMost;
  page_->work = world_.rpc.fence().token();
  page_->from = after;
  ListOrder order{page_->keyspace,  page_->partitioner, page_->slots,
                  std::move(after), page_->max_keys,    world_.options.batch_bytes()};
  list_slots(world_.store, index_, page_->alive, std::move(order), [this](Result<ListReply> mine) {
    const auto now = world_.view();
    if (!mine || mine->keys.empty() || now == nullptr) return next_page();
    page_->keys = std::move(mine->keys);
    page_->last = mine->last;
    page_->stays.assign(page_->keys.size(), false);
    page_->owners = nearest_owners(*now, page_->keyspace, page_->slots.front());
    if (page_->owners.empty()) return give_up();  // nobody could confirm a copy
    begin_owner();
  });
}

void Surplus::begin_owner() {
  if (page_->owners.empty()) return erase();
  page_->there.clear();
  page_->after = page_->from;
  ask_owner();
}

void Surplus::ask_owner() {
  const auto view = world_.view();
  const auto* owner = view == nullptr ? nullptr : view->find(page_->owners.back());
  const auto* keyspace = view == nullptr ? nullptr : keyspace_record(*view, page_->keyspace);
  if (owner == nullptr || keyspace == nullptr) return give_up();
  if (!owner->serves()) {
    owner_failed("it does not serve");
    return give_up();
  }
  const std::size_t max_keys = page_->is_remote
                                   ? std::min(page_->max_keys, wan_list_keys(world_.options))
                                   : world_.options.list_keys();
  const ListRequest request{keyspace->id, page_->slots, page_->after,
                            static_cast<std::uint32_t>(max_keys),
                            static_cast<std::uint32_t>(world_.options.batch_bytes())};
  const NodeId& node = owner->record.node;
  const runtime::Target to{owner->record.peer(), node,
                           call_timeout(world_.options, page_->is_remote),
                           SharedCache::question_tag(*view, node)};
  call_ = kSyncList.send(world_.rpc, to, request,
                         page_->alive.guard(std::bind_front(&Surplus::on_listed, this)));
}

void Surplus::on_listed(const Result<ListReply>& theirs) {
  // The call is still on the stack.
  world_.loop.post(page_->alive.guard([this, theirs] {
    if (!theirs) {
      owner_failed(theirs.error().message);
      return give_up();
    }
    for (const auto& listed : theirs->keys) page_->there[listed.key] = listed.digest;
    const bool more = !theirs->last && !theirs->keys.empty() &&
                      page_->there.size() < kMaxOwnerPages * page_->max_keys &&
                      before(page_->partitioner, theirs->keys.back().key, page_->keys.back().key);
    if (more) {
      page_->after = theirs->keys.back().key;
      return ask_owner();
    }
    for (std::size_t i = 0; i < page_->keys.size(); ++i) {
      const storage::ListedKey& mine = page_->keys[i];
      const auto there = page_->there.find(mine.key);
      if (mine.digest == 0) page_->stays[i] = true;  // damaged: nobody can say what it was
      const bool same = there != page_->there.end() && there->second == mine.digest;
      if (!same && !page_->stays[i]) page_->lacks.push_back(i);
    }
    give();
  }));
}

// As much as fits one message.
void Surplus::give() {
  if (page_->lacks.empty()) {
    page_->owners.pop_back();
    return begin_owner();
  }
  ReadOrder order{page_->keyspace, page_->partitioner, {}, world_.options.batch_bytes()};
  for (const std::size_t i : page_->lacks) order.keys.push_back(page_->keys[i].key);
  read_copies(world_.store, page_->alive, std::move(order),
              [this](Result<std::vector<FetchedCopy>> copies) {
                if (!copies || copies->empty()) return give_up();
                send(std::move(*copies));
              });
}

void Surplus::send(std::vector<FetchedCopy> copies) {
  std::vector<KeyedSet> sets;
  std::vector<std::size_t> sent;
  for (std::size_t n = 0; n < copies.size(); ++n) {
    const std::size_t i = page_->lacks[n];
    page_->stays[i] = copies[n].condition != storage::Condition::Sound;
    if (page_->stays[i]) continue;
    pace_.charge(weight_of_copies(1, copies[n].set.size()));
    sets.push_back({page_->keys[i].key, std::move(copies[n].set)});
    sent.push_back(i);
  }
  page_->lacks.erase(page_->lacks.begin(),
                     page_->lacks.begin() + static_cast<std::ptrdiff_t>(copies.size()));
  if (sets.empty()) return give();
  sender_.send(page_->owners.back(), kSyncStore, page_->keyspace, std::move(sets),
               page_->alive.guard([this, sent](const Result<StoreReply>& reply) {
                 if (!reply) {
                   owner_failed(reply.error().message);
                   return give_up();
                 }
                 for (std::size_t n = 0; n < sent.size(); ++n) {
                   page_->stays[sent[n]] = reply->outcomes[n] != StoreOutcome::Stored;
                   if (page_->stays[sent[n]]) owner_failed(reason_of(reply->outcomes[n]));
                 }
                 give();
               }));
}

void Surplus::erase() {
  JoinAll<Done> join({}, [this](Done) { next_page(); });
  const auto count = [this](Done, const Result<storage::Updated>& gone) {
    if (!gone || !gone->changed) return;
    erased_.add();
    has_erased_ = true;
  };
  for (std::size_t i = 0; i < page_->keys.size(); ++i) {
    const storage::ListedKey& mine = page_->keys[i];
    if (page_->stays[i]) continue;
    world_.store.update({page_->keyspace, page_->partitioner.token_of(mine.key), mine.key},
                        storage::EraseIf{mine.digest}, storage::Durability::Fsync,
                        page_->alive.guard(join.add(count)));
  }
  join.close();
}

void Surplus::next_page() {
  pace_.charge(weight_of_copies(std::max<std::size_t>(page_->keys.size(), 1), 0));
  timer_.after(Duration{0}, [this] { when_paced(); });
}

void Surplus::when_paced() {
  if (const Duration wait = pace_.wait(); wait > Duration{0})
    return timer_.after(wait, [this] { when_paced(); });
  const std::unique_ptr<Page> page = std::move(page_);
  const auto view = world_.view();
  if (page->keys.empty() || page->last || view == nullptr || !is_quiet(*view)) return look();
  list(*view, page->keyspace, page->slots, page->keys.back().key);
}

void Surplus::owner_failed(std::string reason) {
  has_failed_ = true;
  failure_ = CleanupFailure{page_->owners.back(), std::move(reason)};
}

// An owner is away: this slot's turn comes again with the next pass.
void Surplus::give_up() {
  page_->alive.reset();
  timer_.after(kPauseLeast, [this] {
    page_.reset();
    look();
  });
}

}  // namespace parley::repair
