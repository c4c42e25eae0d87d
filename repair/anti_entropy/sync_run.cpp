#include "repair/anti_entropy/sync_run.h"

#include <algorithm>
#include <utility>

#include "repair/local_copies.h"
#include "repair/portions.h"
#include "replication/version/purgeable.h"
#include "ring/ring.h"

namespace parley::repair {
namespace {

// What may be on its way to the disk before another batch is asked for. The store takes more than
// four runs can bring.
constexpr std::size_t kMergingMost = 1024, kMergingBytesMost = 4_MiB;
// A write crosses the link as quickly as an answer, but is then committed, passed on and committed.
constexpr Duration kRelayGrace = 100ms;

// How many of the first keys make one question.
std::size_t batch_of(const std::vector<Bytes>& keys, std::size_t max_keys, std::size_t bytes_most) {
  std::size_t count = 0, bytes = 0;
  while (count < keys.size() && count < max_keys) {
    bytes += keys[count].size();
    if (count > 0 && bytes > bytes_most) break;
    ++count;
  }
  return count;
}

void drop_first(std::vector<Bytes>& keys, std::size_t count) {
  keys.erase(keys.begin(), keys.begin() + static_cast<std::ptrdiff_t>(count));
}

}  // namespace

SyncRun::SyncRun(const RepairWorld& world, SlotIndex& index, std::shared_ptr<SharedSlots> shared,
                 SyncPeer peer, std::function<void(SyncOutcome)> done)
    : world_(world),
      index_(index),
      shared_(std::move(shared)),
      peer_(std::move(peer)),
      done_(std::move(done)),
      list_keys_(static_cast<std::uint32_t>(peer_.is_remote ? wan_list_keys(world.options)
                                                            : world.options.list_keys())),
      list_bytes_(static_cast<std::uint32_t>(peer_.is_remote ? wan_batch_bytes(world.options)
                                                             : world.options.batch_bytes())),
      session_(*shared_, index_, peer_.keyspace, peer_.order, rules()),
      pace_(copy_job(world)) {
  if (!peer_.is_remote) return;
  auto ask = [this](const FetchRequest& request, storage::Completion<FetchReply> then,
                    runtime::CallHandle& handle) {
    call(kSyncFetch, request, std::move(then), handle);
  };
  pipeline_ = std::make_unique<FetchPipeline>(world_, peer_.keyspace, ask, [this] { go_on(); });
}

SyncRules SyncRun::rules() const {
  if (!peer_.is_remote) return {.only_pulls = only_pulls()};
  // The sums may take eight batches. Each page names all its slots, so these follow its size.
  const std::size_t groups = list_bytes_ / kGroupSlots, slots = std::size_t{2} * list_keys_;
  SyncRules out{std::min(groups, kMaxWanGroups), std::min(slots, kMaxWanSlots), true};
  if (peer_.recent != nullptr) out.is_recent = std::bind_front(&SyncRun::is_recent, this);
  return out;
}

bool SyncRun::is_recent(std::uint64_t digest) const {
  return peer_.recent != nullptr &&
         peer_.recent->contains(shared_->keyspace(), digest, world_.loop.now());
}

template <typename Reply>
storage::Completion<Reply> SyncRun::after_grace(storage::Completion<Reply> then) {
  if (peer_.recent == nullptr) return then;
  return [this, then = std::move(then)](Result<Reply> reply) {
    grace_timer_.after(kRelayGrace, alive_.guard([then, reply = std::move(reply)]() mutable {
      then(std::move(reply));
    }));
  };
}

template <typename Call>
void SyncRun::call(const Call& described, const typename Call::Request& request,
                   typename Call::Respond then, runtime::CallHandle& handle) {
  const runtime::Target to{peer_.endpoint, peer_.node,
                           call_timeout(world_.options, peer_.is_remote), peer_.ring_digest};
  handle = described.send(world_.rpc, to, request, alive_.guard(std::move(then)));
}

// What is still being moved is of other slots than the next ones.
void SyncRun::step() {
  switch (session_.step()) {
    case SyncSession::Step::Compare: return ask_compare();
    case SyncSession::Step::Ended:
      if (!is_settled()) return;  // the last answer goes on
      outcome_.damaged_there += damaged_there_.size();
      outcome_.went_through = true;
      outcome_.took_needed = !merge_failed_;
      outcome_.took_all = !merge_failed_ && !left_out_;
      outcome_.took_deletes = !missed_delete_ && !left_out_;
      return finish(trouble_);
    case SyncSession::Step::List: break;
  }
  slots_ = session_.take_slots(std::bind_front(&SyncRun::wants_sets_of, this));
  const bool lists_sets = !slots_.empty();
  if (!lists_sets) slots_ = session_.take_slots();
  if (slots_.empty()) return step();
  lists_sets_ = lists_sets;
  join_ = KeyJoin(token_function(peer_.partitioner));
  descent_.reset();
  if (lists_sets_) {
    for (const Slot slot : slots_) index_.set_copied(shared_->keyspace(), slot);
    return go_on();
  }
  const auto on_both = session_.on_both(slots_);
  on_both.empty() ? join() : begin_descent(on_both);
}

// This node's own keys are not listed then. So it must have none, or only what hints and writes
// have brought to a node that pushes nothing. If the slot still differs afterwards, the next
// comparison lists keys and digests, and that corrects a wrong sum. Fetches from another centre
// overlap, which pages cannot, and a purge has to know which keys are absent here.
bool SyncRun::wants_sets_of(Slot slot) const {
  if (peer_.is_remote || peer_.purge_mark.millis > 0) return false;
  const storage::KeyspaceNumber keyspace = shared_->keyspace();
  return index_.is_new(keyspace, slot) && (peer_.eager || index_.sum(keyspace, slot) == 0);
}

void SyncRun::begin_descent(const std::vector<Slot>& on_both) {
  const Descent::Settings settings{peer_.keyspace, list_keys_, list_bytes_,
                                   token_function(peer_.partitioner)};
  auto ask = [this](const IntervalRequest& request, storage::Completion<IntervalReply> done) {
    call(kSyncIntervals, request, std::move(done), list_call_);
  };
  descent_ = std::make_unique<DescentRun>(world_.store, index_, shared_->keyspace(), settings, ask);
  asking_mine_ = true;
  descent_->start(slots_, on_both, [this](const Result<bool>& is_worth_it) {
    asking_mine_ = false;
    if (!is_worth_it) return finish(is_worth_it.error());
    if (!*is_worth_it) descent_.reset();
    join();
  });
}

void SyncRun::descend() {
  asking_theirs_ = true;
  descent_->next([this](Result<std::vector<KeyDifference>> differences) {
    asking_theirs_ = false;
    differences ? settle(std::move(*differences)) : finish(differences.error());
  });
}

void SyncRun::ask_compare() {
  asking_theirs_ = true;
  const CompareRequest request = session_.compare();
  const storage::Completion<CompareReply> take = [this](Result<CompareReply> reply) {
    asking_theirs_ = false;
    if (!reply) return finish(reply.error());
    outcome_.is_incomplete = outcome_.is_incomplete || reply->is_incomplete;
    if (outcome_.next_keyspace == 0) outcome_.next_keyspace = reply->next_keyspace;
    const Status taken = session_.on_reply(*reply);
    if (!taken) return finish(taken.error());
    step();
  };
  call(kSyncCompare, request, request.groups.empty() ? take : after_grace<CompareReply>(take),
       list_call_);
}

// The part of the next differences that is known already goes first: what is listed but not yet
// settled stays within a page of each side.
void SyncRun::join() {
  if (asking_mine_ || asking_theirs_) return;
  if (lists_sets_) return join_.has_taken_theirs() ? step() : ask_sets();
  if (descent_ != nullptr) return descent_->ended() ? step() : descend();
  auto differences = join_.take();
  if (!differences.empty()) return settle(std::move(differences));
  // The rest of this node's keys could only be pushed.
  if (join_.ended() || (peer_.eager && join_.has_taken_theirs())) return step();
  if (join_.wants_mine()) ask_mine();
  if (join_.wants_theirs()) ask_theirs();
}

void SyncRun::ask_mine() {
  asking_mine_ = true;
  ListOrder order{shared_->keyspace(), peer_.partitioner, slots_,
                  join_.mine_after(),  list_keys_,        list_bytes_};
  list_slots(world_.store, index_, alive_, std::move(order), [this](Result<ListReply> mine) {
    asking_mine_ = false;
    on_listed(mine ? join_.add_mine(mine->keys, mine->last) : Status(mine.error()));
  });
}

void SyncRun::ask_theirs() {
  asking_theirs_ = true;
  const ListRequest request{peer_.keyspace, slots_, join_.theirs_after(), list_keys_, list_bytes_};
  call(kSyncList, request, after_grace<ListReply>([this](const Result<ListReply>& theirs) {
         asking_theirs_ = false;
         on_listed(theirs ? add_theirs(*theirs) : Status(theirs.error()));
       }),
       list_call_);
}

Status SyncRun::add_theirs(const ListReply& page) {
  for (const auto& listed : page.keys) {
    if (!std::ranges::binary_search(slots_, slot_of(peer_.partitioner.token_of(listed.key))))
      return Error{ErrorCode::InvalidArgument, "listing has keys of other slots"};
  }
  return join_.add_theirs(page.keys, page.last);
}

void SyncRun::on_listed(const Status& taken) {
  if (!taken) return finish(taken.error());
  join();
}

bool SyncRun::is_full() const {
  return left_out_ || (peer_.is_needed && world_.store.room().is_full());
}

// For a key that the disk has no room for.
bool SyncRun::leaves_out(const Bytes& key) {
  if (!peer_.is_needed || peer_.is_needed(slot_of(peer_.partitioner.token_of(key)))) return false;
  if (!std::exchange(left_out_, true)) note({ErrorCode::DiskFull, "the disk is full"});
  return true;
}

void SyncRun::settle(std::vector<KeyDifference> differences) {
  const bool lacks_room = is_full();
  for (KeyDifference& difference : differences) {
    if (difference.damaged_there) damaged_there_.insert(difference.key);
    if (is_recent(difference.digest_there)) continue;
    const bool push_only = difference.want == KeyDifference::Want::Push;
    if (!push_only && lacks_room && leaves_out(difference.key)) continue;
    if (peer_.purge_mark.millis > 0 && difference.want == KeyDifference::Want::Pull)
      absent_here_.insert(difference.key);
    (push_only ? to_push_ : to_fetch_).push_back(std::move(difference.key));
  }
  go_on();
}

bool SyncRun::is_settled() const {
  return !moving_ && merging_ == 0 && to_fetch_.empty() && to_push_.empty() &&
         (!pipeline_ || pipeline_->is_empty());
}

bool SyncRun::can_merge() const {
  return merging_ <= (peer_.eager ? kMergingMost : 0) && merging_bytes_ <= kMergingBytesMost;
}

// One batch moves at a time. While it is stored the next ones come, and so do listings, as far as
// nobody else waits for this node's disk.
void SyncRun::go_on() {
  if (!moving_ && merging_ == 0) work_ = world_.rpc.fence().token();  // it holds no set now
  if (only_pulls()) to_push_.clear();
  if (moving_) return;
  pace_timer_.cancel();
  if (const Duration wait = pace_.wait(); wait > Duration{0})
    return pace_timer_.after(wait, alive_.guard([this] { go_on(); }));
  if (pipeline_) return run_pipeline();
  if (!can_merge()) return;
  if (!to_fetch_.empty()) return fetch();
  if (!to_push_.empty()) return push();
  join();
}

// Listings and fetches go on while a batch is stored.
void SyncRun::run_pipeline() {
  pipeline_->add(std::exchange(to_fetch_, {}));
  if (auto batch = can_merge() ? pipeline_->take() : std::nullopt) {
    moving_ = true;
    to_fetch_ = std::move(batch->keys);
    asked_ = to_fetch_.size();
    work_ = std::move(batch->work);
    return on_fetched(std::move(batch->reply));
  }
  if (pipeline_->wants_keys()) join();
}

void SyncRun::fetch() {
  moving_ = true;
  asked_ =
      batch_of(to_fetch_, pace_.portion(kMinPortion, kMaxPortion), world_.options.batch_bytes());
  FetchRequest request{peer_.keyspace,
                       {to_fetch_.begin(), to_fetch_.begin() + static_cast<std::ptrdiff_t>(asked_)},
                       static_cast<std::uint32_t>(world_.options.batch_bytes())};
  call(
      kSyncFetch, request, [this](Result<FetchReply> reply) { on_fetched(std::move(reply)); },
      call_);
}

void SyncRun::on_fetched(Result<FetchReply> reply) {
  if (!reply) return finish(reply.error());
  const std::size_t count = reply->copies.size();
  if (count == 0 || count > asked_) {
    return finish(Error{ErrorCode::InvalidArgument, "fetched copies do not fit the keys"});
  }
  // A set that cannot be read is refused inside the call: `moving_` holds the next batch back.
  for (std::size_t i = 0; i < count; ++i) {
    FetchedCopy& copy = reply->copies[i];
    if (copy.condition == storage::Condition::Sound) {
      merge(to_fetch_[i], std::move(copy.set));
    } else {
      to_push_.push_back(to_fetch_[i]);  // found damaged since it was listed
      if (copy.condition == storage::Condition::Damaged) damaged_there_.insert(to_fetch_[i]);
    }
  }
  drop_first(to_fetch_, count);
  moving_ = false;
  go_on();
}

// A page counts as a batch that moves, so it waits for the pace, and a purge waits for it.
void SyncRun::ask_sets() {
  moving_ = true;
  const auto max_keys = static_cast<std::uint32_t>(pace_.portion(kMinPortion, kMaxPortion));
  const ListRequest request{peer_.keyspace, slots_, join_.theirs_after(),
                            std::min(max_keys, list_keys_), list_bytes_};
  call(kSyncListSets, request, std::bind_front(&SyncRun::on_sets, this), call_);
}

void SyncRun::on_sets(Result<ListReply> page) {
  const Status added = page ? add_theirs(*page) : Status(page.error());
  if (!added) return finish(added.error());
  join_.drop_theirs();
  const bool lacks_room = is_full();
  for (std::size_t i = 0; i < page->keys.size(); ++i) {
    const auto& [key, digest] = page->keys[i];
    if (digest == 0) {
      damaged_there_.insert(key);
    } else if (!lacks_room || !leaves_out(key)) {
      merge(key, std::move(page->sets[i]));
    }
  }
  moving_ = false;
  go_on();
}

// A full disk may go without a set that has no old tombstone, or that has nothing to replace here.
bool SyncRun::is_needed_for_purge(const Bytes& key, const Bytes& set) {
  if (peer_.purge_mark.millis == 0 || absent_here_.erase(key) > 0) return false;
  const auto decoded = replication::VersionSet::decode(set);
  return !decoded || has_new_tombstone(*decoded, {}, {}, peer_.purge_mark);
}

void SyncRun::merge(const Bytes& key, Bytes set) {
  const std::size_t bytes = set.size();
  pace_.charge(weight_of_copies(1, bytes));
  ++merging_;
  merging_bytes_ += bytes;
  const std::uint64_t theirs = storage::record_digest(key, set);
  const bool is_needed = is_needed_for_purge(key, set);
  auto done = alive_.guard(
      [this, key, theirs, bytes, is_needed, work = work_](Result<storage::Updated> merged) {
        if (!merged && (is_needed || merged.error().code != ErrorCode::DiskFull))
          missed_delete_ = true;
        // A damaged record takes no copy: it was told, and mends itself.
        if (!merged && merged.error().code != ErrorCode::Damaged) {
          const bool lacks_room = merged.error().code == ErrorCode::DiskFull;
          if (!lacks_room || !leaves_out(key)) merge_failed_ = true;
          note(merged.error());
        }
        if (merged) ++outcome_.pulled;
        // This node knew something that the peer did not.
        if (merged && merged->digest != theirs) to_push_.push_back(key);
        --merging_;
        merging_bytes_ -= bytes;
        go_on();
      });
  const storage::RecordKey record{shared_->keyspace(), peer_.partitioner.token_of(key), key};
  constexpr auto kFsync = storage::Durability::Fsync;
  if (is_needed)
    return world_.replica.merge_urgent(record, std::move(set), kFsync, std::move(done), nullptr);
  world_.replica.merge(record, std::move(set), kFsync, std::move(done));
}

void SyncRun::push() {
  moving_ = true;
  const std::size_t count =
      batch_of(to_push_, pace_.portion(kMinPortion, kMaxPortion), world_.options.batch_bytes());
  ReadOrder order{shared_->keyspace(),
                  peer_.partitioner,
                  {to_push_.begin(), to_push_.begin() + static_cast<std::ptrdiff_t>(count)},
                  world_.options.batch_bytes()};
  read_copies(world_.store, alive_, std::move(order),
              [this](Result<std::vector<FetchedCopy>> copies) {
                if (!copies) return finish(copies.error());
                send(std::move(*copies));
              });
}

void SyncRun::send(std::vector<FetchedCopy> copies) {
  asked_ = copies.size();
  StoreRequest request;
  request.keyspace = peer_.keyspace;
  std::vector<Bytes> sent;
  for (std::size_t i = 0; i < copies.size(); ++i) {
    if (copies[i].condition != storage::Condition::Sound) continue;  // rotted since it was listed
    pace_.charge(weight_of_copies(1, copies[i].set.size()));
    request.copies.push_back({to_push_[i], std::move(copies[i].set)});
    sent.push_back(to_push_[i]);
  }
  if (sent.empty()) return on_sent({}, StoreReply{});
  call(
      kSyncStore, request,
      [this, sent](Result<StoreReply> reply) { on_sent(sent, std::move(reply)); }, call_);
}

void SyncRun::on_sent(const std::vector<Bytes>& sent, Result<StoreReply> reply) {
  if (!reply) return finish(reply.error());
  if (reply->outcomes.size() != sent.size()) {
    return finish(Error{ErrorCode::InvalidArgument, "store outcomes do not fit the copies"});
  }
  drop_first(to_push_, asked_);
  for (std::size_t i = 0; i < sent.size(); ++i) {
    const StoreOutcome outcome = reply->outcomes[i];
    if (outcome == StoreOutcome::Damaged) damaged_there_.insert(sent[i]);
    if (outcome == StoreOutcome::Stored) ++outcome_.pushed;
    if (outcome == StoreOutcome::Stored || outcome == StoreOutcome::Damaged) continue;
    const bool not_owner = outcome == StoreOutcome::NotOwner;
    note({ErrorCode::Unavailable,
          not_owner ? "the peer does not own a key sent to it" : "the peer could not store a key"});
    // A peer that cannot store can still be read from: what only it has must reach us.
    if (outcome == StoreOutcome::Failed) to_push_.clear();
  }
  moving_ = false;
  go_on();
}

// One key's trouble does not keep the others from converging; the run says it at its end.
void SyncRun::note(const Error& error) {
  if (!trouble_) trouble_ = error;
}

void SyncRun::finish(std::optional<Error> error) {
  if (!done_) return;
  outcome_.error = std::move(error);
  outcome_.equal = !outcome_.error && session_.equal();
  alive_.reset();  // whatever is still under way has nobody to tell
  descent_.reset();
  world_.loop.post(
      alive_.guard([done = std::exchange(done_, nullptr), outcome = outcome_] { done(outcome); }));
}

}  // namespace parley::repair
