#include "tests/sim/partitions/row_model.h"

#include <algorithm>

namespace parley::sim {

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

bool RowModel::is_needed(const RowWrite& put, const RowRead& read, const Excuses& excuses) const {
  if (!meets(put, read)) return false;
  const auto has_rival_since = [&](Instant time) {
    return std::ranges::any_of(writes_, [&](const auto& other) {
      return other.get() != &put && !other->is_void && (terms_.is_lww || !other->value) &&
             other->acked >= time;
    });
  };
  const auto is_live = [&](const ClockDoubt& doubt) {
    return put.expires > read.ended + doubt.during({put.begun, read.ended});
  };
  if (has_rival_since(put.begun) || !read.clocks.judge(excuses, is_live)) return false;
  const Instant outstamped_since = put.begun - terms_.stamp_slack - 2 * read.max_clock_error;
  return !excuses.use_if("outstamped_row", terms_.is_lww && has_rival_since(outstamped_since)) &&
         !excuses.use_if("lost_key", read.is_lost(put.begun));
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
  const bool is_deleted = read.clocks.judge(excuses, [&](const ClockDoubt& doubt) {
    // A delete leaves out a row that has expired by its clock.
    const auto has_deleted = [&](const auto& other) {
      return !other->value && scopes_of(other->level, terms_.replicas.at(other->dc)) != 0 &&
             meets(*other, read) &&
             meets(put, {other->level, other->begun, other->acked, {}, false, other->dc}) &&
             put.expires > other->acked + doubt.during({put.begun, other->acked});
    };
    return std::ranges::any_of(writes_, has_deleted);
  });
  return is_deleted && !excuses.use_if("lost_key", read.is_lost(put.begun)) ? "resurrected"
                                                                            : nullptr;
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
    if (put->value && std::ranges::count(values, *put->value, &client::Value::value) == 0 &&
        is_needed(*put, read, excuses))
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

void RowCount::add(const RowModel& row, const RowRead& read, bool is_on_old_disk) {
  const Excuses uncounted;  // A count does not tell which rows it has.
  RowRead without_loss = read;
  without_loss.is_lost = never_lost;
  if (row.judge_presence(without_loss, false, uncounted)) {
    ++min_;
    if (!row.judge_presence(read, false, uncounted)) ++may_lack_;
  }
  const auto violation = row.judge_presence(without_loss, true, uncounted);
  if (!violation) {
    ++max_;
  } else if (!row.judge_presence(read, true, uncounted)) {
    ++may_return_;
  } else if (is_on_old_disk && violation->rule == "resurrected") {
    ++on_old_disk_;
  }
}

std::optional<Violation> RowCount::judge(std::uint64_t count, const Excuses& excuses) const {
  const auto fits = [&](std::uint64_t fewer, std::uint64_t more) {
    return count + fewer >= min_ && count <= max_ + more;
  };
  if (fits(0, 0) || excuses.use_if("lost_key", fits(may_lack_, may_return_)) ||
      excuses.use_if("kept_old_disk", fits(may_lack_, may_return_ + on_old_disk_)))
    return std::nullopt;
  return Violation{"unlisted", "",
                   "counts " + std::to_string(count) + " rows of " + std::to_string(min_) + " to " +
                       std::to_string(max_)};
}

}  // namespace parley::sim
