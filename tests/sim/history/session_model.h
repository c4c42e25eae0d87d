// What a read at a majority may show of a key with expiring values, which one client changes, one
// call after the other. It goes by values and versions, since contexts shrink in a purge. Pure.
//
// An acknowledged value shows until it is replaced or expires, and not afterwards. It expires when
// its put says, or the last acknowledged touch that met it. A call that ended as `unknown`, or was
// sent twice, may take effect later. That excuses only what the stores show that it has done.
// The same holds for a touch at `one`, unless an acknowledged touch at a majority outranks it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/history/history.h"

namespace parley::sim {

class SessionModel {
 public:
  struct Context {
    std::optional<Bytes> token;
    std::set<std::string> versions;
    std::set<Bytes> acked;    // the values among them whose put was acknowledged
    std::size_t changes = 0;  // later ones cannot be covered
  };
  enum class Kind : std::uint8_t { Put, Delete, Touch };

  // `history` knows the key's rule and the losses of disks, and takes the violations.
  SessionModel(History& history, std::string key, Scope scope)
      : history_(history), key_(std::move(key)), scope_(scope) {}

  // The clocks on which nodes rely differ from the true time by so much, or by anything.
  void set_clocks(std::int64_t slack_ms, bool are_far_off);
  Bytes next_value() const { return "s" + std::to_string(changes_.size()); }
  Context context_of(const client::ReadResult& read) const;
  void begin(Kind kind, const OpId& op, const Context& context, Expiry expiry, Instant now);
  void end(client::Outcome outcome, Instant now);
  // Call these between begin() and end() of a touch. It goes at `one`, and its node reaches no
  // other node all the while.
  void set_at_one() { changes_.back().is_at_one = true; }
  void set_cut_off() { changes_.back().is_cut_off = true; }
  // A node stores this record of the key.
  void stored(const replication::VersionSet& set, Instant now);
  // `is_kept`: a node has kept the keyspace of a disk from before a purge.
  void judge(const client::ReadResult& read, Period call, bool is_kept);

 private:
  struct Time {
    WallTime earliest, latest;
    void include(const Time& other);
  };
  struct Change {
    Kind kind = Kind::Put;
    OpId op;
    Context context;
    Expiry expiry;
    Instant begun{};
    std::optional<client::Outcome> outcome = {};
    std::map<replication::Dot, replication::Stamp> attempts = {};  // that nodes have stored
    bool is_at_one = false, is_cut_off = false;

    const char* excuse() const { return is_at_one ? "touch_at_one" : "unknown_touch"; }
    bool is_ok() const { return outcome == client::Outcome::Ok; }
    bool is_open() const { return !outcome || outcome == client::Outcome::Unknown; }
  };
  using Rank = std::pair<replication::Stamp, WallTime>;  // of a touch: its stamp, then its expiry
  // Another time at which a value may expire.
  struct Doubt {
    const char* excuse = nullptr;
    Time expiry;
    std::size_t change = SIZE_MAX;              // the touch that has caused it
    Rank rank = {replication::kStampMost, {}};  // a touch of this rank or more ends it
    bool has_new_stamp = false;                 // compared with all that was stored before
  };
  struct Value {
    std::size_t put = 0;
    Time expiry;
    bool is_at_majority = false, may_be_replaced = false;
    std::vector<Doubt> doubts = {};
    std::set<Rank> touches = {};               // that nodes have stored
    Rank acked = {};                           // of the last touch that a majority is known to have
    std::set<replication::Stamp> stamps = {};  // of its stored copies, made odd

    Time widest() const;
  };

  Time time_of(Period call) const;
  Time expiry_of(const Change& change, Instant done) const;
  void doubt_all_times();
  void let_replace(std::size_t write);
  void end_touch(Value& value, Instant now);
  void judge_cut_off_touch();
  void stored_attempt(std::size_t number, Instant now);
  void stored_touch(Value& value, const replication::Sibling& sibling, bool is_retried,
                    Instant now);
  const char* loss_since(const Change& change) const;
  const char* excuse_for_absence(const Value& value, Time time) const;
  void judge_shown(const client::Value& shown, Time time, bool is_kept, std::vector<Finding>& out);

  History& history_;
  const std::string key_;
  const Scope scope_;
  std::int64_t slack_ms_ = 0;
  bool are_clocks_far_off_ = false;
  std::vector<Change> changes_;
  std::map<Bytes, Value> values_;
};

}  // namespace parley::sim
