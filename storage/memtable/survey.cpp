#include "storage/memtable/survey.h"

namespace parley::storage {
namespace {

// Sums are kept in blocks, so that a store with few records has few.
constexpr std::size_t kBlockSlots = 256;

}  // namespace

double Survey::share_passed() const {
  if (is_over_) return 1;
  return last_ ? static_cast<double>(slot_of(last_->token)) / kSlotCount : 0;
}

std::uint64_t& Survey::sum_of(const KeyView& key) {
  const Slot slot = slot_of(key.token);
  auto& block = sums_[{key.keyspace, slot / kBlockSlots}];
  block.resize(kBlockSlots);
  return block[slot % kBlockSlots];
}

void Survey::marked(const RecordKey& key, std::uint64_t digest_before) {
  if (!is_ahead(key)) return;
  sum_of(key) += slot_term(key.token, key.key, digest_before);
  marked_.insert(key);
}

bool Survey::count(const KeyView& key, std::uint64_t digest) {
  if (!marked_.empty() && marked_.contains(key.copy())) return false;
  sum_of(key) += slot_term(key.token, key.key, digest);
  return true;
}

void Survey::passed(const SurveyPage& page) {
  is_over_ = page.is_last;
  if (!is_over_) last_ = page.back().copy();
  if (!page.keeps_snapshot) marked_.clear();
}

std::vector<SlotDigest> Survey::take_sums(KeyspaceNumber keyspace) {
  PARLEY_CHECK(is_over_);
  std::vector<SlotDigest> out;
  auto block = sums_.lower_bound({keyspace, 0});
  for (; block != sums_.end() && block->first.first == keyspace; block = sums_.erase(block)) {
    for (std::size_t i = 0; i < kBlockSlots; ++i) {
      const auto slot = static_cast<Slot>(block->first.second * kBlockSlots + i);
      if (block->second[i] != 0) out.push_back({slot, block->second[i]});
    }
  }
  return out;
}

}  // namespace parley::storage
