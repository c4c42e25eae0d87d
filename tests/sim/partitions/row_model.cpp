#include "tests/sim/partitions/row_model.h"

#include <algorithm>
#include <span>

namespace parley::sim {
namespace {

// The excuses of a row, from the mildest on. All but the first four leave a read unjudged.
constexpr std::string_view kRowExcuses[] = {"clock_slack",    "late_clock",     "far_off_clocks",
                                            "outstamped_row", "unknown_delete", "lone_copy",
                                            "lost_disk",      "lost_key",       "kept_old_disk"};
constexpr std::size_t kMildExcuses = 4;

// Empty: none of them was used.
std::string_view last_used(const Excuses& excuses,
                           std::span<const std::string_view> names = kRowExcuses) {
  const auto found = std::find_if(names.rbegin(), names.rend(),
                                  [&](std::string_view name) { return excuses.uses(name) > 0; });
  return found == names.rend() ? std::string_view() : *found;
}

bool use(const Excuses& excuses, const char* name) {
  return name != nullptr && excuses.use_if(name, true);
}

bool is_shown(const RowWrite& write, const std::vector<client::Value>& values) {
  return write.value && std::ranges::count(values, *write.value, &client::Value::value) > 0;
}

}  // namespace

// Whether the read must know of the write.
bool RowModel::meets(const RowWrite& write, const RowRead& read) const {
  if (write.is_void || write.acked >= read.begun || write.level == "any") return false;
  const Replicas replicas = terms_.replicas;
  const Replicas met = terms_.replicas_since ? terms_.replicas_since(write.begun) : replicas;
  if ((scopes_of(write.level, met.at(write.dc)) & scopes_of(read.level, met.at(read.dc))) != 0)
    return true;
  if (replicas.spreads != nullptr)
    return read.sums_count && (write.level == "all" || read.level == "all");
  const std::size_t acks = replicas_asked(write.level, replicas.max);
  const std::size_t asked = replicas_asked(read.level, replicas.max);
  return read.sums_count && acks + asked > replicas.max &&
         (replicas.min == replicas.max || std::max(acks, asked) == replicas.max);
}

// Two majorities meet even if one owner has lost the write.
const char* RowModel::excuse_for_miss(const RowWrite& write, const RowRead& read) const {
  const bool by_majorities = meets(write, {read.level, read.begun, read.ended, {}, false, read.dc});
  return by_majorities ? nullptr : read.excuse_for_miss(write.begun);
}

// A put is hidden by a delete, and under `lww` by a put that is shown or has expired. A deleted put
// needs no case of its own: if it has won over this one, so has its delete.
bool RowModel::is_needed(const RowWrite& put, const RowRead& read,
                         const std::vector<client::Value>& values, const Excuses& excuses) const {
  if (!meets(put, read)) return false;
  const auto is_live = [&](const RowWrite& write, const ClockDoubt& doubt) {
    return write.expires > read.ended + doubt.during({write.begun, read.ended});
  };
  const auto is_hidden_since = [&](Instant time, const ClockDoubt& doubt) {
    return std::ranges::any_of(writes_, [&](const auto& other) {
      if (other.get() == &put || other->is_void || (other->value && !terms_.is_lww)) return false;
      if (is_shown(*other, values)) return other->acked >= time;
      return (!other->value || !is_live(*other, doubt)) &&
             other->given_up.value_or(other->acked) >= time;
    });
  };
  const auto is_due = [&](const ClockDoubt& doubt) {
    return is_live(put, doubt) && !is_hidden_since(put.begun, doubt);
  };
  if (!read.clocks.judge(excuses, is_due)) return false;
  const Instant outstamped_since = put.begun - terms_.stamp_slack - 2 * read.max_clock_error;
  const auto may_delete_late = [&](const auto& other) {
    return other->given_up && !other->is_void &&
           (!other->value || (terms_.is_lww && !is_live(*other, read.clocks)));
  };
  return !excuses.use_if("outstamped_row",
                         terms_.is_lww && is_hidden_since(outstamped_since, read.clocks)) &&
         !use(excuses, excuse_for_miss(put, read)) &&
         !excuses.use_if("lost_key", read.is_lost(put.begun)) &&
         !excuses.use_if("unknown_delete", std::ranges::any_of(writes_, may_delete_late));
}

const char* RowModel::forbids(const RowWrite& put, const RowRead& read,
                              const Excuses& excuses) const {
  if (put.is_void) return "ghost";
  const bool is_majority = scopes_of(read.level, terms_.replicas.at(read.dc)) != 0;
  const auto has_expired = [&](const ClockDoubt& doubt) {
    return put.expires < read.begun - doubt.during({read.begun, read.ended});
  };
  if (read.clocks.judge(excuses, has_expired) &&
      !excuses.use_if("late_clock",
                      !is_majority && !has_expired({read.clocks.slack + read.max_clock_lag})))
    return "expired";
  // A delete leaves out a row that has expired by its clock.
  const auto has_deleted = [&](const RowWrite& other, const ClockDoubt& doubt) {
    return !other.value && scopes_of(other.level, terms_.replicas.at(other.dc)) != 0 &&
           meets(other, read) &&
           meets(put, {other.level, other.begun, other.acked, {}, false, other.dc}) &&
           put.expires > other.acked + doubt.during({put.begun, other.acked});
  };
  const bool is_deleted = read.clocks.judge(excuses, [&](const ClockDoubt& doubt) {
    return std::ranges::any_of(writes_, [&](const auto& one) { return has_deleted(*one, doubt); });
  });
  if (!is_deleted) return nullptr;
  const char* miss = nullptr;  // The read needs an excuse for each of the deletes.
  for (const auto& other : writes_) {
    if (!has_deleted(*other, read.clocks)) continue;
    miss = excuse_for_miss(*other, read);
    if (miss == nullptr) break;
  }
  if (use(excuses, miss) || excuses.use_if("lost_key", read.is_lost(put.begun))) return nullptr;
  return "resurrected";
}

std::optional<Violation> RowModel::judge(const RowRead& read,
                                         const std::vector<client::Value>& values,
                                         const Excuses& excuses) const {
  for (const client::Value& shown : values) {
    const auto put =
        std::ranges::find_if(writes_, [&](const auto& one) { return one->value == shown.value; });
    if (const char* rule = put == writes_.end() ? "ghost" : forbids(**put, read, excuses))
      return Violation{rule, "", "shows " + shown.value};
  }
  for (const auto& put : writes_) {
    if (put->value && !is_shown(*put, values) && is_needed(*put, read, values, excuses))
      return Violation{"lost", "", "lacks " + *put->value};
  }
  return std::nullopt;
}

std::optional<Violation> RowModel::judge_presence(const RowRead& read, bool is_present,
                                                  const Excuses& excuses) const {
  if (!is_present) return judge(read, {}, excuses);
  const char* rule = "ghost";
  for (const auto& put : writes_) {
    if (!put->value || put->is_void) continue;
    const char* broken = forbids(*put, read, excuses);
    if (broken == nullptr) return std::nullopt;
    // An old disk may excuse that one, and then the row may be there.
    if (std::string_view(rule) != "resurrected") rule = broken;
  }
  return Violation{rule, "", "has the row"};
}

bool RowModel::is_excused(const RowRead& read) const {
  const Excuses if_absent;
  return !judge(read, {}, if_absent) &&
         !last_used(if_absent, std::span(kRowExcuses).subspan(kMildExcuses)).empty();
}

// A count does not tell which rows it has, so each row notes what either answer would need.
void RowCount::add(const RowModel& row, const RowRead& read, bool is_on_old_disk) {
  const Excuses if_absent, if_present;
  if (row.judge_presence(read, false, if_absent)) {
    ++min_;
  } else if (const auto excuse = last_used(if_absent); !excuse.empty()) {
    ++min_;
    ++margins_[excuse].fewer;
  }
  if (const auto violation = row.judge_presence(read, true, if_present)) {
    if (is_on_old_disk && violation->rule == "resurrected") ++margins_["kept_old_disk"].more;
  } else if (const auto excuse = last_used(if_present); !excuse.empty()) {
    ++margins_[excuse].more;
  } else {
    ++max_;
  }
}

std::optional<Violation> RowCount::judge(std::uint64_t count, const Excuses& excuses) const {
  Margin sum;
  const auto fits = [&] { return count + sum.fewer >= min_ && count <= max_ + sum.more; };
  if (fits()) return std::nullopt;
  for (const std::string_view excuse : kRowExcuses) {
    if (!margins_.contains(excuse)) continue;
    sum.fewer += margins_.at(excuse).fewer;
    sum.more += margins_.at(excuse).more;
    if (excuses.use_if(excuse, fits())) return std::nullopt;
  }
  return Violation{"unlisted", "",
                   "counts " + std::to_string(count) + " rows of " + std::to_string(min_) + " to " +
                       std::to_string(max_)};
}

}  // namespace parley::sim
