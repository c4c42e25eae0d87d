// RowModel: what a read may show of one row, which is put without a context, expires, and is
// deleted by ranges. It goes by values and times alone, since purges make contexts shrink. Pure.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/history/clock_doubt.h"
#include "tests/sim/history/losses.h"
#include "tests/sim/history/records.h"

namespace parley::sim {

// A put, or one page of a range delete.
struct RowWrite {
  std::optional<Bytes> value;  // nullopt: a delete
  std::string level;
  Instant begun;
  Instant expires = Instant::max();
  Instant acked = Instant::max();
  bool is_void = false;  // it was refused, or its page ended before this row
  std::size_t dc = 0;
  std::optional<Instant> given_up = {};  // when its call ended without being acknowledged
};

struct RowRead {
  std::string level;
  Instant begun, ended;
  ClockDoubt clocks = {};
  bool sums_count = false;  // It meets a write if both together ask more replicas than there are.
  std::size_t dc = 0;
  Duration max_clock_lag{};    // below a majority, values may show for so much longer
  Duration max_clock_error{};  // of any clock so far, since stamps follow earlier stamps
  LostSince is_lost = never_lost;
  // Why an owner may lack a write that began then, so that sums do not hold for it; null: none may.
  std::function<const char*(Instant begun)> excuse_for_miss = [](Instant) { return nullptr; };
};

class RowModel {
 public:
  struct Terms {
    Replicas replicas = {};
    bool is_lww = false;
    // By right clocks, a write that begins this long after another one ended has the later stamp.
    Duration stamp_slack{};
    // The part of `replicas` that calls may have met since then; null: all of it.
    std::function<Replicas(Instant)> replicas_since = {};
  };
  explicit RowModel(Terms terms) : terms_(std::move(terms)) {}

  // The caller fills in how the write ends.
  RowWrite& add(RowWrite write) {
    return *writes_.emplace_back(std::make_unique<RowWrite>(std::move(write)));
  }

  // These name no key. They fail as `lost`, `resurrected`, `expired` or `ghost`.
  std::optional<Violation> judge(const RowRead& read, const std::vector<client::Value>& values,
                                 const Excuses& excuses) const;
  std::optional<Violation> judge_presence(const RowRead& read, bool is_present,
                                          const Excuses& excuses) const;
  // Whether the row is due, but this read may lack it because of a loss or an unknown write.
  bool is_excused(const RowRead& read) const;

 private:
  bool meets(const RowWrite& write, const RowRead& read) const;
  const char* excuse_for_miss(const RowWrite& write, const RowRead& read) const;
  bool is_needed(const RowWrite& put, const RowRead& read, const std::vector<client::Value>& values,
                 const Excuses& excuses) const;
  // The rule that a read breaks by showing this put; null: none.
  const char* forbids(const RowWrite& put, const RowRead& read, const Excuses& excuses) const;

  const Terms terms_;
  std::vector<std::unique_ptr<RowWrite>> writes_;
};

// The bounds of what a page may count.
class RowCount {
 public:
  void add(const RowModel& row, const RowRead& read, bool is_on_old_disk);
  // The violation is `unlisted`.
  std::optional<Violation> judge(std::uint64_t count, const Excuses& excuses) const;

 private:
  struct Margin {
    std::uint64_t fewer = 0, more = 0;
  };
  std::uint64_t min_ = 0, max_ = 0;
  std::map<std::string_view, Margin> margins_;  // beyond these bounds, by excuse
};

}  // namespace parley::sim
