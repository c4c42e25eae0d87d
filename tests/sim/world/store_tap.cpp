#include "tests/sim/world/store_tap.h"

#include <utility>

#include "replication/version/serial_record.h"
#include "storage/forwarding_store.h"
#include "storage/holding_decide.h"
#include "tests/sim/history/history.h"

namespace parley::sim {
namespace {

using storage::Condition;

// "{w12 w15}"; a deleted value has no name.
std::string text_of_values(const replication::VersionSet& set) {
  std::string out = "{";
  for (const auto& sibling : set.siblings()) {
    const auto write = write_of(sibling.value);
    const bool is_number = sibling.value.find_first_not_of("0123456789") == Bytes::npos;
    const std::string name = is_number ? sibling.value : "?";
    if (out.size() > 1) out += " ";
    out += sibling.tombstone ? "deleted" : write ? "w" + std::to_string(*write) : name;
    if (sibling.stamp != 0) out += " of " + std::to_string(sibling.stamp);
  }
  return out + "}";
}

// Its last digits.
std::string text_of_ballot(const replication::Ballot& ballot) {
  return std::to_string(ballot.time.millis % 1'000'000) + "." + std::to_string(ballot.nonce % 100);
}

std::string text_of_set(ByteView bytes) {
  const auto set = replication::VersionSet::decode(bytes);
  if (!set.ok()) return "no version set";
  if (set->serial() == nullptr) return text_of_values(*set);
  const auto& [promise, proposal, plain] = *set->serial();
  return "promise " + text_of_ballot(promise) + ", proposal " + text_of_ballot(proposal.id.ballot) +
         "/" + std::to_string(proposal.id.sequence) + " " + text_of_values(proposal.set) +
         (plain.empty() ? "" : ", plain " + text_of_values(plain));
}

std::string text_of(const storage::Found& found) {
  switch (found.condition) {
    case Condition::Missing: return "nothing";
    case Condition::Damaged: return "damaged";
    case Condition::Sound: break;
  }
  return text_of_set(found.value);
}

std::string text_of(storage::Durability durability) {
  return durability == storage::Durability::Fsync ? "durable" : "in memory";
}

class StoreTap final : public storage::ForwardingStore {
 public:
  StoreTap(std::unique_ptr<storage::Store> store, std::string node, Bytes key, Tell tell)
      : storage::ForwardingStore(std::move(store)),
        node_(std::move(node)),
        key_(std::move(key)),
        tell_(std::move(tell)) {}

  void update(storage::RecordKey key, storage::Decide decide, storage::Durability durability,
              storage::Completion<storage::Updated> done) override {
    if (is_watched(key)) {
      decide = listen(std::move(decide), "record");
      done = listen(std::move(done), "record " + text_of(durability));
    }
    storage::ForwardingStore::update(std::move(key), std::move(decide), durability,
                                     std::move(done));
  }
  void replace(storage::RecordKey key, std::uint64_t digest, Bytes value,
               storage::Durability durability,
               storage::Completion<storage::Updated> done) override {
    if (is_watched(key)) {
      tell_(node_ + " record: unread -> " + text_of_set(value));
      done = listen(std::move(done), "record " + text_of(durability));
    }
    storage::ForwardingStore::replace(std::move(key), digest, std::move(value), durability,
                                      std::move(done));
  }
  void update_hint(storage::HintKey key, bool sole, WallTime now, storage::Decide decide,
                   storage::Completion<storage::Updated> done) override {
    if (is_watched(key.record)) {
      const std::string what = (sole ? "sole hint for " : "hint for ") + to_text(key.target);
      decide = listen(std::move(decide), what);
      done = listen(std::move(done), what + " durable");
    }
    storage::ForwardingStore::update_hint(std::move(key), sole, now, std::move(decide),
                                          std::move(done));
  }
  void erase_hint(storage::HintKey key, std::uint64_t digest,
                  storage::Completion<bool> done) override {
    if (is_watched(key.record)) tell_(node_ + " erases its hint for " + to_text(key.target));
    storage::ForwardingStore::erase_hint(std::move(key), digest, std::move(done));
  }

 private:
  bool is_watched(const storage::RecordKey& key) const {
    return full_key(key.keyspace, key.key) == key_;
  }
  storage::Decide listen(storage::Decide decide, std::string what) const {
    const auto purpose = storage::HoldingDecide::purpose_of(decide);
    auto heard = [decide = std::move(decide), what = std::move(what), node = node_,
                  tell = tell_](const storage::Found& current) {
      auto next = decide(current);
      if (next) tell(node + " " + what + ": " + text_of(current) + " -> " + text_of_set(*next));
      return next;
    };
    return storage::HoldingDecide(std::move(heard), 0).with_purpose(purpose);
  }
  storage::Completion<storage::Updated> listen(storage::Completion<storage::Updated> done,
                                               std::string what) const {
    return [done = std::move(done), what = std::move(what), node = node_,
            tell = tell_](Result<storage::Updated> result) {
      if (!result.ok()) {
        tell(node + " " + what + ": failed: " + result.error().message);
      } else if (result->changed) {
        tell(node + " " + what);
      }
      done(std::move(result));
    };
  }

  const std::string node_;
  const Bytes key_;
  const Tell tell_;
};

}  // namespace

std::unique_ptr<storage::Store> tap_store(std::unique_ptr<storage::Store> store, std::string node,
                                          Bytes key, Tell tell) {
  return std::make_unique<StoreTap>(std::move(store), std::move(node), std::move(key),
                                    std::move(tell));
}

}  // namespace parley::sim
