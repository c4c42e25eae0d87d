#include "tests/sim/truth/ledger_tap.h"

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "storage/forwarding_store.h"
#include "storage/holding_decide.h"

namespace parley::sim {
namespace {

using replication::VersionSet;

// Format u8, then the node's id (node/start/node_identity.cpp).
constexpr ByteView kIdentity = "identity";
constexpr std::size_t kIdAt = 1, kIdBytes = 16;
constexpr ByteView kStorage = "storage_id";

VersionSet set_of(const storage::Found& found) {
  if (found.condition != storage::Condition::Sound) return {};
  auto set = VersionSet::decode(found.value);
  return set.ok() ? std::move(*set) : VersionSet{};
}

storage::HintKey with_full_key(storage::HintKey key) {
  key.record.key = full_key(key.record.keyspace, key.record.key);
  return key;
}

class LedgerTap final : public storage::ForwardingStore {
 public:
  LedgerTap(std::unique_ptr<storage::Store> store, TappedNode node, Ledger& ledger)
      : storage::ForwardingStore(std::move(store)), node_(std::move(node)), ledger_(ledger) {
    if (const auto identity = named(kIdentity)) learn(*identity);
    const auto purge = repair::PurgeState::of(*this);
    if (purge) ledger_.purges.on_state(node_.address, *purge);
  }
  ~LedgerTap() override {
    for (const std::string& place : dropped_)
      ledger_.excuses().end("dropped_hints", place, node_.now());
  }

  void update(storage::RecordKey key, storage::Decide decide, storage::Durability durability,
              storage::Completion<storage::Updated> done) override {
    const auto change =
        std::make_shared<Change>(Change{full_key(key.keyspace, key.key), durability});
    const auto purpose = storage::HoldingDecide::purpose_of(decide);
    auto judged = [this, change, decide = std::move(decide)](const storage::Found& current) {
      auto next = decide(current);
      judge(change, set_of(current), next);
      return next;
    };
    storage::ForwardingStore::update(
        std::move(key), storage::HoldingDecide(std::move(judged), 0).with_purpose(purpose),
        durability, told(change, std::move(done)));
  }

  // Judged against what this life stored last, or else what the store takes itself to hold.
  void replace(storage::RecordKey key, std::uint64_t digest, Bytes value,
               storage::Durability durability,
               storage::Completion<storage::Updated> done) override {
    const auto change =
        std::make_shared<Change>(Change{full_key(key.keyspace, key.key), durability});
    const std::shared_ptr<const Change> last = last_[change->key];
    const VersionSet before =
        last && last->is_durable ? last->after : ledger_.set_with(known_digest(key));
    storage::ForwardingStore::replace(key, digest, value, durability,
                                      told(change, std::move(done)));
    // Otherwise it was refused at once, and the record is as it was.
    if (known_digest(key) == 0) judge(change, before, value);
  }

  void update_hint(storage::HintKey key, bool sole, WallTime now, storage::Decide decide,
                   storage::Completion<storage::Updated> done) override {
    if (key.record.key == kScratchKey || ledger_.ignores(key.record.keyspace))
      return storage::ForwardingStore::update_hint(std::move(key), sole, now, std::move(decide),
                                                   std::move(done));
    const auto totals = hint_totals().find(key.target);
    const auto bytes = totals == hint_totals().end() ? 0 : totals->second.bytes;
    ledger_.hint_begun(node_.address, with_full_key(key), bytes, node_.max_hint_bytes);
    auto after = std::make_shared<std::optional<VersionSet>>();
    // A hint of an earlier life is as old as it is, which nobody here has seen: it may expire.
    auto since = std::make_shared<WallTime>(now);
    const auto purpose = storage::HoldingDecide::purpose_of(decide);
    auto judged = [this, key = with_full_key(key), after, since,
                   decide = std::move(decide)](const storage::Found& current) {
      if (current.condition != storage::Condition::Missing) *since = WallTime{};
      auto next = decide(current);
      if (next) {
        *after = decoded(*next);
        ledger_.judge_hint(node_.address, key, set_of(current), **after);
        ledger_.siblings.hinted(key.record.key, **after);
      } else {
        ledger_.siblings.left_hint_unchanged(key.record.key, node_.limits, node_.now());
      }
      return next;
    };
    auto told = [this, key = with_full_key(key), sole, after, since,
                 done = std::move(done)](Result<storage::Updated> result) {
      if (result.ok() && *after) {
        if (sole) sole_.insert(key);
        ledger_.hint_kept(node_.address, key, **after);
        kept_.try_emplace(key, *since);
      }
      done(std::move(result));
    };
    storage::ForwardingStore::update_hint(
        std::move(key), sole, now,
        storage::HoldingDecide(std::move(judged), 0).with_purpose(purpose), std::move(told));
  }

  void erase_hint(storage::HintKey key, std::uint64_t digest,
                  storage::Completion<bool> done) override {
    const std::string place =
        hint_place(node_.address, ledger_.address_of(key.target), with_full_key(key).record.key);
    ledger_.excuses().grant("erased_hint", place, Period::at(node_.now()));
    const auto since = kept_.find(with_full_key(key));
    const bool young = since != kept_.end() &&
                       node_.wall().millis - since->second.millis < to_millis(node_.max_hint_age);
    // An `any` write may have nothing else: age takes no such hint.
    const bool can_be_read = digest != 0;  // one that has rotted goes with a node that leaves
    const bool stays = can_be_read && (young || sole_.contains(with_full_key(key)));
    auto told = [this, key = with_full_key(key), stays,
                 done = std::move(done)](Result<bool> erased) {
      if (erased.ok() && *erased) {
        kept_.erase(key);
        sole_.erase(key);
        stays ? ledger_.hint_erased(node_.address, key) : ledger_.hint_gone(node_.address, key);
      }
      done(std::move(erased));
    };
    storage::ForwardingStore::erase_hint(std::move(key), digest, std::move(told));
  }

  // Only an operator drops the hints of all targets, and no run has one who does.
  void drop_hints(std::optional<NodeId> target, storage::Completion<std::uint64_t> done) override {
    const std::string place =
        hint_place(node_.address, ledger_.address_of(target.value_or(NodeId{})));
    dropped_.insert(place);
    ledger_.excuses().grant("dropped_hints", place, Period::since(node_.now()));
    storage::ForwardingStore::drop_hints(
        target, [this, place, done = std::move(done)](Result<std::uint64_t> dropped) {
          ledger_.excuses().end("dropped_hints", place, node_.now());
          done(std::move(dropped));
        });
  }

  void put_named(Bytes name, Bytes value, storage::Completion<Done> done) override {
    if (name == kIdentity) learn(value);
    if (name == repair::PurgeState::kName)
      ledger_.purges.on_state(node_.address, *repair::PurgeState::decode(value));
    if (name == "membership" && ledger_.on_membership) ledger_.on_membership(node_.address, value);
    storage::ForwardingStore::put_named(std::move(name), std::move(value), std::move(done));
  }

 private:
  // Filled by the decision, told of by the completion.
  struct Change {
    Bytes key;
    storage::Durability durability;
    VersionSet after = {};
    bool erases = false, is_durable = false;
  };
  bool is_ignored(const Change& change) const { return ledger_.ignores(change.key); }
  void judge(const std::shared_ptr<Change>& decided, const VersionSet& before,
             const std::optional<Bytes>& next) {
    Change& change = *decided;
    if (change.key.starts_with(kScratchKey) || is_ignored(change)) return;
    change.after = next ? decoded(*next) : VersionSet();
    count_siblings(change, before, next.has_value());
    if (ledger_.is_purgeable(change.key)) {
      if (!next) return;
      return ledger_.judge_session({node_.address, change.key, own(), before, change.after},
                                   *repair::PurgeState::of(*this), node_.now());
    }
    last_[change.key] = decided;
    change.erases = next && next->empty();
    if (change.erases) return ledger_.judge_erased(node_.address, change.key, before, node_.now());
    if (!next) change.after = before;
    // Now: a power cut may leave on the disk what nobody was told of any more.
    ledger_.came(node_.address, change.key, change.after.context());
    if (!next) return;
    ledger_.judge({node_.address, change.key, own(), before, change.after,
                   undone() == 0 ? &recent_ : nullptr, started_},
                  node_.now());
    ledger_.has_digest(change.after, storage::record_digest(bare_key(change.key), *next));
  }
  void count_siblings(const Change& change, const VersionSet& before, bool is_changed) {
    if (ledger_.is_batch_log(change.key)) return;
    SiblingLedger& siblings = ledger_.siblings;
    is_changed ? siblings.stored(change.key, change.after, own(), node_.limits)
               : siblings.left_unchanged(change.key, before, node_.limits, node_.now());
  }
  storage::Completion<storage::Updated> told(std::shared_ptr<Change> change,
                                             storage::Completion<storage::Updated> done) {
    if (is_ignored(*change)) return done;
    if (ledger_.is_purgeable(change->key) && !is_serial_key(change->key)) return done;
    return [this, change = std::move(change),
            done = std::move(done)](Result<storage::Updated> result) {
      auto& [key, durability, after, erases, is_durable] = *change;
      is_durable = result.ok() && durability == storage::Durability::Fsync;
      if (result.ok() && erases) {
        ledger_.erased(node_.address, key, node_.now());
      } else if (result.ok()) {
        if (ledger_.on_commit) ledger_.on_commit(node_.address, key, after.context());
        if (is_durable) ledger_.stored(node_.address, key, after.context(), node_.now());
      }
      done(std::move(result));
    };
  }

  static VersionSet decoded(const Bytes& bytes) {
    auto set = VersionSet::decode(bytes);
    return set.ok() ? std::move(*set) : VersionSet{};
  }
  StorageId own() const {
    const auto bytes = named(kStorage);
    return bytes ? StorageId::from_bytes(*bytes).value_or(StorageId{}) : StorageId{};
  }
  void learn(ByteView identity) {
    if (identity.size() < kIdAt + kIdBytes) return;
    if (const auto id = NodeId::from_bytes(identity.substr(kIdAt, kIdBytes))) {
      ledger_.node_is(*id, node_.address);
    }
  }

  const TappedNode node_;
  const Instant started_ = node_.now();
  Ledger& ledger_;
  std::multimap<OpId, replication::Dot> recent_;
  std::map<Bytes, std::shared_ptr<const Change>> last_;  // in this life, by key
  std::set<std::string> dropped_;                        // in this life, by hint_place()
  std::set<storage::HintKey> sole_;                      // in this life
  std::map<storage::HintKey, WallTime> kept_;            // in this life; when first
};

}  // namespace

std::unique_ptr<storage::Store> keep_ledger(std::unique_ptr<storage::Store> store, TappedNode node,
                                            Ledger& ledger) {
  // A life that erases an old disk in place does what a start otherwise does to the closed file.
  if (const auto purge = repair::PurgeState::of(*store); purge && purge->sets_aside) return store;
  return std::make_unique<LedgerTap>(std::move(store), std::move(node), ledger);
}

}  // namespace parley::sim
