// What a read at quorum may show of a key with expiring values, which one client writes. It goes by
// values and versions alone, since contexts shrink when a key is purged. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "api/schema/requests.h"

namespace parley::sim {

class SessionModel {
 public:
  static constexpr WallTime kForEver{INT64_MAX / 2};
  // The true time lies between, by every clock that nodes may rely on.
  struct Time {
    WallTime earliest, latest;
  };
  struct Context {
    std::optional<Bytes> token;
    std::set<std::string> versions;
    std::set<Bytes> values;
    std::size_t writes = 0;  // later ones cannot be covered
  };

  // `logs_retries`: as in History.
  SessionModel(bool last_writer_wins, bool logs_retries)
      : last_writer_wins_(last_writer_wins), logs_retries_(logs_retries) {}

  Bytes next_value() const { return "s" + std::to_string(writes_); }
  Context context_of(const client::ReadResult& read) const;
  // `expires`: nullopt for a delete.
  void wrote(const Context& context, std::optional<Time> expires, client::Outcome outcome);
  void touched(Time expires, client::Outcome outcome, Time time);
  // The values that expire may do so at any time. Later ones are judged again.
  void forget_expiry_times();
  // The rule that it breaks, and how.
  std::optional<std::pair<const char*, std::string>> judge(const client::ReadResult& read,
                                                           Time time) const;

 private:
  struct Value {
    std::size_t number = 0;
    bool must_stay = false;  // it is acknowledged, and nothing may have replaced it
    WallTime min_expiry, max_expiry;
  };
  bool is_needed(const Value& value, Time time) const;

  const bool last_writer_wins_, logs_retries_;
  bool has_open_write_ = false;   // it may yet be stamped
  std::set<Bytes> acked_, gone_;  // values; the latter under every version
  std::size_t writes_ = 0;
  std::map<Bytes, Value> values_;
  std::set<std::string> replaced_;                 // versions
  WallTime min_unknown_ = kForEver, max_unknown_;  // of touches that may yet happen
};

}  // namespace parley::sim
