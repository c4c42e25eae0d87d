#include "tests/sim/partitions/row_model.h"

#include <algorithm>

namespace parley::sim {

// Whether the read must know of the write.
bool RowModel::meets(const RowWrite& write, const RowRead& read) const {
  if (write.is_void || write.acked >= read.begun || write.level == "any") return false;
  const Replicas replicas = terms_.replicas;
  if ((scopes_of(write.level, replicas.at(write.dc)) &
       scopes_of(read.level, replicas.at(read.dc))) != 0)
    return true;
  if (replicas.spreads != nullptr)
    return read.sums_count && (write.level == "all" || read.level == "all");
  const std::size_t acks = replicas_asked(write.level, replicas.max);
  const std::size_t asked = replicas_asked(read.level, replicas.max);
  return read.sums_count && acks + asked > replicas.max &&
         (replicas.min == replicas.max || std::max(acks, asked) == replicas.max);
}

bool RowModel::may_replace(const RowWrite& other, const RowWrite& put) const {
  if (&other == &put || other.is_void) return false;
  if (!terms_.is_lww) return !other.value && other.acked >= put.begun;
  return !terms_.stamp_slack || other.acked >= put.begun - *terms_.stamp_slack;
}

bool RowModel::is_needed(const RowWrite& put, const RowRead& read) const {
  return put.value && meets(put, read) && put.expires > read.ended + read.clock_slack &&
         std::ranges::none_of(writes_, [&](const auto& other) { return may_replace(*other, put); });
}

const char* RowModel::forbids(const RowWrite& put, const RowRead& read) const {
  if (put.is_void) return "ghost";
  const bool is_majority = scopes_of(read.level, terms_.replicas.at(read.dc)) != 0;
  const Duration lag = is_majority ? Duration{} : read.max_clock_lag;
  if (put.expires < read.begun - read.clock_slack - lag) return "expired";
  // A delete leaves out a row that has expired by its clock.
  const auto has_deleted = [&](const auto& other) {
    return !other->value && scopes_of(other->level, terms_.replicas.at(other->dc)) != 0 &&
           meets(*other, read) &&
           meets(put, {other->level, other->begun, other->acked, {}, false, other->dc}) &&
           put.expires > other->acked + read.clock_slack;
  };
  return std::ranges::any_of(writes_, has_deleted) ? "resurrected" : nullptr;
}

std::optional<Violation> RowModel::judge(const RowRead& read,
                                         const std::vector<client::Value>& values) const {
  for (const client::Value& shown : values) {
    const auto put =
        std::ranges::find_if(writes_, [&](const auto& one) { return one->value == shown.value; });
    if (const char* rule = put == writes_.end() ? "ghost" : forbids(**put, read))
      return Violation{rule, "", "shows " + shown.value};
  }
  for (const auto& put : writes_) {
    if (is_needed(*put, read) &&
        std::ranges::count(values, *put->value, &client::Value::value) == 0)
      return Violation{"lost", "", "lacks " + *put->value};
  }
  return std::nullopt;
}

std::optional<Violation> RowModel::judge_presence(const RowRead& read, bool is_present) const {
  if (!is_present) return judge(read, {});
  const char* rule = "ghost";
  for (const auto& put : writes_) {
    if (!put->value || put->is_void) continue;
    const char* broken = forbids(*put, read);
    if (broken == nullptr) return std::nullopt;
    // A loss may excuse that one, and then the row may be there.
    if (std::string_view(rule) != "resurrected") rule = broken;
  }
  return Violation{rule, "", "has the row"};
}

}  // namespace parley::sim
