// MergingSource: for each key the entry of the newest source that has it, with the `replaced` of
// the oldest. The newest source has the age 0.
#pragma once

#include "storage/run/run_cursor.h"

namespace parley::storage {

class MergingSource final : public EntrySource {
 public:
  explicit MergingSource(std::vector<SourcePtr> sources);
  // For so many sources, which add() brings. If it `is_backward`, their keys descend.
  MergingSource(std::size_t ages, bool is_backward) : sources_(ages), is_backward_(is_backward) {}

  // An entry with the key that next() would give. It ends the life of the last one, as next() does.
  const RunEntry* peek();
  // The source must have no key that was passed already.
  void add(SourcePtr source, std::size_t age);

  const RunEntry* next() override;
  std::optional<ByteView> value(Detail detail) override {
    return sources_[order_.front().age]->value(detail);
  }

 private:
  struct Front {
    const RunEntry* entry;
    std::size_t age;
    bool is_before(const Front& other, bool is_backward) const;
  };
  void advance(std::size_t at);

  std::vector<SourcePtr> sources_;
  const bool is_backward_ = false;
  std::vector<Front> order_;  // by key, and then from new to old
  std::size_t given_ = 0;     // so many at its front are yet to be advanced
  RunEntry merged_;
};

}  // namespace parley::storage
