// The calls on one serial key, and what stores were given of it, as operations of key_spec.h.
//
// A plain write is *unled* if an owner that knew of no promise minted it. Stores tell which those
// are. They keep the guarantees of plain keys, which are weaker in just these ways:
//  - Beyond the bounds of the retry log, each version of a put or delete is a write of its own.
//    Only the one that a majority acknowledged has to take effect, and before its answer.
//  - A touch reads, and later changes the versions that it has read.
//  - A put that replaces all may spare other unled values, and any value if it comes late.
// Until a command has been answered, and again after a purge, the key may be plain. Only then:
//  - Where the last writer wins, it may lose to an earlier unled write with no lower stamp.
//  - Where siblings are kept, a read amid two or more of them may see any of them.
// A leader may repeat a plain put or delete after a purge, and a caller's repetition once it can
// have forgotten the op-id. Pure.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "tests/sim/history/clock_doubt.h"
#include "tests/sim/history/records.h"
#include "tests/sim/run/told.h"
#include "tests/sim/serial/key_spec.h"

namespace parley::sim {

// With all attempts under its op-id.
struct KeyCall {
  KeyOp op;
  std::string level, text = {};
  OpId id = {};                        // nil: the library mints it
  const KeyCall* read = nullptr;       // whose context or versions it uses
  client::ApplyResult result = {};     // of the attempt that answered it
  std::size_t open_attempts = 0;       // that were not refused
  bool was_led = false;                // a leader's result log has had its op-id
  bool is_on_serial_key = false;       // from its beginning to its answer
  std::vector<Command> commands = {};  // of reads and plain writes: only for the story
  bool has_expired_id = false;         // of a command: a purge may have erased its caller's op-id

  bool implies_quorum() const {
    return level != "one" && level != "any" && level != "local_quorum";
  }
  bool is_plain_write() const {
    return op.kind >= KeyOp::Kind::Put && op.kind <= KeyOp::Kind::Delete;
  }
  bool is_answered() const { return op.answer != KeyOp::Answer::None; }
};

class KeyHistory {
 public:
  explicit KeyHistory(bool last_writer_wins) : last_writer_wins_(last_writer_wins) {}

  KeyCall& add(KeyCall call);
  void attempt_began(KeyCall& call, const std::string& node, Instant now);
  // To be called when an attempt ends.
  void note_expired_id(KeyCall& call, const ClockDoubt& clocks) const;
  // False: an earlier attempt got another answer.
  bool attempt_ended(KeyCall& call, const client::ApplyResult& result, Instant now);
  // As a record or a hint, on any node. Empty: a purge has erased the record.
  void stored(const replication::VersionSet& set, Instant now);
  // Until then a full disk may undo it.
  void committed(const replication::VersionVector& context) { committed_.merge(context); }
  // The key has lost what a majority had. All is excused from its first loss on.
  void lose() {
    first_after_loss_.reset();
    if (!before_loss_) before_loss_ = std::make_shared<const KeyHistory>(*this);
  }
  // The history as it was then, or all of it. Calls that were under way have no answer there.
  const KeyHistory& before_loss() const { return before_loss_ ? *before_loss_ : *this; }
  // The loss ends, and no earlier call can still take effect. The key's state is unknown, so the
  // next calls have to clear it and lift its fence.
  void end_loss() { first_after_loss_ = calls_.size(); }
  bool is_lost() const { return before_loss_ && !first_after_loss_; }
  std::optional<std::size_t> first_after_loss() const { return first_after_loss_; }

  std::vector<KeyOp> operations(const ClockDoubt& clocks) const;
  // A call that was refused for certain, and that a store has committed; null: there is none.
  const KeyCall* ghost() const;

  const std::deque<KeyCall>& calls() const { return calls_; }
  const std::vector<Told>& story() const { return story_; }
  bool is_lww() const { return last_writer_wins_; }
  bool is_purged() const { return !calls_.empty() && purged_ > calls_.back().op.begun; }

 private:
  struct Version {
    VersionNumber number = 0;
    Instant first_seen;
    Instant last_purge;  // before that
    OpId id = {};
    std::int64_t value = 0;
    bool is_stored = false, is_outstamped = false;
    bool was_replaced_unlogged = false;  // in a record that knew of no retry
    replication::Stamp stamp = 0;
  };
  struct Logged {
    OpId id;
    Instant last_seen;
  };
  struct UnledTouch {
    VersionNumber version;
    std::int64_t expires;
    auto operator<=>(const UnledTouch&) const = default;
  };
  Version& version(const replication::Dot& dot, Instant now);
  VersionNumber number_of(const std::string& text, Instant now);
  void note(const replication::Sibling& sibling, Instant now);
  void note_replaced(const replication::VersionSet& set);

  bool counts_once(const KeyCall& call) const;
  VersionNumber counts_as(VersionNumber number) const;
  void unite_attempts(std::vector<KeyOp>& ops) const;
  bool was_not_chosen(const replication::Dot& dot, const KeyCall& read) const;
  std::set<VersionNumber> covered_by(const KeyCall* read) const;
  bool may_be_forgotten(const KeyCall& call, Instant when, const ClockDoubt& clocks) const;
  void add_write(const KeyCall& call, const ClockDoubt& clocks, std::vector<KeyOp>& led,
                 std::vector<KeyOp>& unled) const;
  void let_spare(KeyOp& mint, const ClockDoubt& clocks) const;
  void add_touch(const KeyCall& call, std::vector<KeyOp>& unled) const;
  void loosen(KeyOp& op, const std::vector<KeyOp>& unled) const;

  const bool last_writer_wins_;
  std::deque<KeyCall> calls_;
  std::map<replication::Dot, Version> versions_;
  std::map<replication::Dot, Logged> logged_;  // in a retry log
  std::map<UnledTouch, bool> touches_;         // true: an earlier one has no lower stamp
  replication::Stamp max_touch_stamp_ = 0;
  replication::VersionVector committed_;
  Instant purged_{};
  bool is_serial_ = false;  // for certain
  std::vector<Told> story_;
  std::shared_ptr<const KeyHistory> before_loss_;
  std::optional<std::size_t> first_after_loss_;  // the number of a call
};

}  // namespace parley::sim
