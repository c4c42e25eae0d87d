#include "storage/run/merging_source.h"

namespace parley::storage {

MergingSource::MergingSource(std::vector<SourcePtr> sources)
    : sources_(std::move(sources)), given_(sources_.size()) {
  for (std::size_t age = 0; age < sources_.size(); ++age) order_.push_back({nullptr, age});
}

const RunEntry* MergingSource::peek() {
  while (given_ > 0) advance(--given_);
  return order_.empty() ? nullptr : order_.front().entry;
}

void MergingSource::add(SourcePtr source, std::size_t age) {
  sources_[age] = std::move(source);
  order_.insert(order_.begin(), {nullptr, age});
  ++given_;
}

const RunEntry* MergingSource::next() {
  const RunEntry* const newest = peek();
  if (newest == nullptr) return nullptr;
  for (given_ = 1; given_ < order_.size() && order_[given_].entry->key == newest->key;) ++given_;
  if (given_ == 1) return newest;
  merged_ = *newest;
  merged_.replaced = order_[given_ - 1].entry->replaced;
  merged_.replaced_bytes = order_[given_ - 1].entry->replaced_bytes;
  return &merged_;
}

bool MergingSource::Front::is_before(const Front& other, bool is_backward) const {
  const auto order = entry->key <=> other.entry->key;
  return std::is_eq(order) ? age < other.age : std::is_lt(order) != is_backward;
}

// Sources are few, and the largest mostly stays in front, so this is cheaper than a heap.
void MergingSource::advance(std::size_t at) {
  const Front front{sources_[order_[at].age]->next(), order_[at].age};
  for (; at + 1 < order_.size(); ++at) {
    if (front.entry != nullptr && !order_[at + 1].is_before(front, is_backward_)) break;
    order_[at] = order_[at + 1];
  }
  order_[at] = front;
  if (front.entry == nullptr) order_.pop_back();
}

}  // namespace parley::storage
