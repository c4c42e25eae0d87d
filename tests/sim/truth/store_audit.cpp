#include "tests/sim/truth/store_audit.h"

#include <utility>

#include "storage/forwarding_store.h"

namespace parley::sim {
namespace {

class AuditedStore final : public storage::ForwardingStore {
 public:
  AuditedStore(std::unique_ptr<storage::Store> store, Audit audit)
      : ForwardingStore(std::move(store)), audit_(std::move(audit)) {
    if (audit_.sums) audit_.counts.count("storage", "audited starts");
    if (audit_.sums) check_inventory();
  }
  ~AuditedStore() override { count_engine(audit_.metrics, audit_.counts); }

  std::vector<storage::SlotDigest> take_slot_digests(storage::KeyspaceNumber keyspace) override {
    auto reported = ForwardingStore::take_slot_digests(keyspace);
    if (!audit_.sums) return reported;
    const std::string wrong = wrong_sums(std::exchange((*audit_.sums)[keyspace], {}), reported);
    if (!wrong.empty()) audit_.fail("in keyspace " + std::to_string(keyspace) + ", " + wrong);
    return reported;
  }

  void get(storage::RecordKey key, storage::Completion<storage::Found> done) override {
    auto counted = [this, number = ++asked_, done = std::move(done)](Result<storage::Found> found) {
      if (std::exchange(answered_, number) > number)
        audit_.counts.count("storage", "overtaken reads");
      done(std::move(found));
    };
    ForwardingStore::get(std::move(key), std::move(counted));
  }

 private:
  // The node asks only for the sums of the keyspaces that are named there.
  void check_inventory() {
    for (const auto& [keyspace, sums] : *audit_.sums) {
      if (inventory().with_records.contains(keyspace) || wrong_sums(sums, {}).empty()) continue;
      audit_.fail("the inventory lacks keyspace " + std::to_string(keyspace));
    }
  }

  Audit audit_;
  std::uint64_t asked_ = 0, answered_ = 0;  // the numbers of the last gets
};

}  // namespace

ExpectedSums sums_of(const DiskContents::Records& records) {
  ExpectedSums out;
  for (const auto& [key, copy] : records) {
    auto& sum = out[key.keyspace].try_emplace(slot_of(key.token), 0).first->second;
    if (copy.condition == storage::Condition::Damaged && copy.digest != 0) sum.reset();
    if (sum) *sum += share_of_sum(key, copy.digest);
  }
  return out;
}

std::string wrong_sums(ExpectedSums::mapped_type expected,
                       const std::vector<storage::SlotDigest>& reported) {
  for (const auto& [slot, sum] : reported) {
    if (auto& rest = expected.try_emplace(slot, 0).first->second) *rest -= sum;
  }
  for (const auto& [slot, rest] : expected) {
    if (rest.value_or(0) != 0)
      return "the sum of slot " + std::to_string(slot) + " is not that of its records";
  }
  return {};
}

void count_engine(const MetricRegistry& metrics, TopicCounts& counts) {
  static constexpr std::pair<const char*, const char*> kCounted[] = {
      {"flushes", "store_flushes_total"},
      {"compactions", "store_compactions_total"},
      {"scrub passes", "store_scrub_passes_total"},
      {"damaged records", "store_damaged_total"}};
  for (const auto& [what, metric] : kCounted) {
    counts.count("storage", what, static_cast<std::uint64_t>(metrics.total(metric).value()));
  }
}

std::unique_ptr<storage::Store> audit_store(std::unique_ptr<storage::Store> store, Audit audit) {
  return std::make_unique<AuditedStore>(std::move(store), std::move(audit));
}

}  // namespace parley::sim
