#include <capnp/common.h>
#include <kj/debug.h>

#include <algorithm>
#include <limits>
#include <optional>

#include "base/check.h"
#include "base/lifetime.h"
#include "runtime/kj/arrivals.h"
#include "runtime/kj/kj_internal.h"
#include "runtime/kj/kj_pending.h"
#include "runtime/kj/kj_port.h"
#include "runtime/kj/read_buffer.h"
#include "runtime/kj/reader_progress.h"
#include "runtime/kj/segment_guard.h"

namespace parley::runtime {

namespace {

constexpr Duration kDrainLookLeast = 1ms, kDrainLookMost = 32ms;
constexpr Duration kLagLook = 1s;
constexpr int kStallsToCatchUp = 4;
// Since version 1 Cap'n Proto writes only when it has nothing to read: a client that asks without a
// pause would get no answer, and nobody would see that it is behind with reading them.
constexpr bool kWritesLast = CAPNP_VERSION >= 1000000;
constexpr std::size_t kAskedAtOnce = 1_KiB;  // by such a client, before what it is due is written
// The door may carry out what it is shown, and others wait for the turn to end. What it only turns
// away takes little time, and should hear so at once.
constexpr int kShownPerTurn = 16, kShownAtEnd = std::numeric_limits<int>::max();
constexpr Duration kShownFor = 500us;
// So much is read while the door is behind: how long a message waits in the kernel cannot be seen.
constexpr std::size_t kReadAheadMost = 256_KiB;
constexpr std::size_t kUnmeteredOutput = 32_KiB;
constexpr Duration kMeterLook = 20ms;

class KjStream final : public kj::AsyncIoStream {
 public:
  KjStream(std::unique_ptr<Connection> connection, KjStreamLimits limits,
           std::unique_ptr<MessageDoor> door)
      : limits_(std::move(limits)),
        loop_(loop_of_kj_port()),
        connection_(std::move(connection)),
        door_(std::move(door)),
        peer_(to_text(connection_->remote())),
        gone_(kj::newPromiseAndFulfiller<void>()),
        gone_promise_(gone_.promise.fork()),
        patience_timer_(loop_),
        drain_timer_(loop_),
        meter_timer_(loop_) {
    if (limits_.capnp_frames) {
      guard_.emplace(limits_.segments_most, limits_.message_bytes_most);
    }
    if (door_ != nullptr) {
      PARLEY_CHECK(guard_ && limits_.answers_first);
      door_->open([this](Bytes bytes) {
        if (connection_ != nullptr && !dead_) pass_out(std::move(bytes));
      });
    }
    connection_->listen_to([this](ByteView bytes) { receive(bytes); },
                           [this](const Error& error) { peer_gone(error); });
    connection_->count_buffers([this] {
      const std::size_t unsent = std::min(connection_->unsent_bytes(), limits_.buffered_bytes_most);
      return (is_input_metered_ ? 0 : received_.trim()) + (is_output_metered_ ? 0 : unsent);
    });
    expect_message();
  }
  KJ_DISALLOW_COPY(KjStream);

  ~KjStream() noexcept(false) {
    if (read_ != nullptr) read_->abandon();
    if (write_ != nullptr) write_->abandon();
    tell_output(0, 0);
  }

  kj::Promise<size_t> tryRead(void* buffer, size_t least, size_t most) override {
    KJ_REQUIRE(read_ == nullptr, "one read at a time");
    if (kWritesLast && limits_.answers_first && !ended_) {
      most = std::min(most, std::max(least, kAskedAtOnce));
      rest();
    }
    const std::span room(static_cast<char*>(buffer), most);
    const std::size_t got = withholding() || resting_ ? 0 : take(room);
    adjust_reading();
    if (got >= least) return got;
    if (ended_) {
      KJ_IF_MAYBE (why, read_failure_) {
        return kj::cp(*why);
      }
      return got;
    }
    return kj::newAdaptedPromise<size_t, PendingRead>(read_, room, got, least);
  }

  kj::Promise<void> write(const void* buffer, size_t size) override {
    return send(Bytes(static_cast<const char*>(buffer), size));
  }

  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    std::size_t size = 0;
    for (const auto& piece : pieces) size += piece.size();
    Bytes gathered;
    gathered.reserve(size);
    for (const auto& piece : pieces) gathered.append(piece.asChars().begin(), piece.size());
    return send(std::move(gathered));
  }

  kj::Promise<void> whenWriteDisconnected() override { return gone_promise_.addBranch(); }

  void shutdownWrite() override {
    drop_connection();  // which flushes
    end(nullptr);
  }

  void abortRead() override {
    received_.clear();
    arrivals_.forget();
    discarding_ = true;
    // Whatever still comes is thrown away, so that the peer's closing is still seen.
    if (connection_ != nullptr) connection_->set_reading(true);
    finish_reading(nullptr);
  }

 private:
  // --- reading -----------------------------------------------------------------------------------

  void receive(ByteView bytes) {
    if (discarding_ || ended_) return;
    arrived_ = connection_->arrived();
    if (guard_) {
      const Status verdict = guard_->feed(bytes, received_.tail());
      if (limits_.on_input) limits_.on_input(!guard_->between_messages());
      // A stream that waits for its turn gets no second one by sending more.
      if (shows_later_ && verdict) {
        arrivals_.note(received_.unseen().size(), loop_.now(), arrived_);
      } else {
        show(kShownPerTurn);
      }
      hand_over();
      if (!verdict && !ended_) return refuse(verdict.error());
    } else {
      received_.tail().append(bytes);
      show(kShownPerTurn);
      hand_over();
    }
    adjust_reading();
    expect_message();
  }

  // Whole messages go past the door, if there is one, and the reader gets what it leaves.
  void show(int most) {
    if (door_ == nullptr) {
      received_.give(received_.unseen().size());
      if (limits_.on_taken) arrivals_.note(received_.size(), loop_.now(), arrived_);
      return;
    }
    const bool may_wait = most != kShownAtEnd;
    const Instant begun = loop_.now(), end = begun + kShownFor;
    arrivals_.note(received_.unseen().size(), begun, arrived_);
    while (!withholding() && !ended_) {
      const std::size_t size = whole_message(received_.unseen());
      if (size == 0) break;
      if (most-- <= 0 && loop_.now() >= end) return show_later();
      // At its flow limit the library asks for no bytes, and may hold calls that it has read ahead.
      if (reader_.is_behind() && read_ != nullptr) reader_.look(received_.size(), kj_activity());
      if (reader_.is_behind() && may_wait && waits_for_reader(size)) return show_later();
      ++shown_;
      const Duration waited = begun - note_taken(size);
      const auto fate =
          door_->judge(received_.unseen().substr(0, size), !reader_.is_behind(), waited);
      if (!fate) return refuse(fate.error());
      if (*fate == MessageDoor::Fate::Kept) {
        received_.drop(size);
      } else {
        received_.give(size);
        if (*fate == MessageDoor::Fate::Left) reader_.left_call();
      }
    }
    door_->note_backlog(0);
  }

  // Returns when the last of these bytes was read. Calls that the reader has not dispatched go by
  // the date that is told last, so a message from after a standstill waits for them or gets theirs.
  Instant note_taken(std::size_t bytes) {
    if (!reader_.is_behind() || !arrivals_.follows_standstill(taken_arrived_, loop_))
      taken_arrived_ = arrivals_.next_arrived();
    const TakenBytes taken{taken_arrived_, arrivals_.take(bytes)};
    if (limits_.on_taken) limits_.on_taken(taken);
    return taken.came;
  }

  void show_later() {
    door_->note_backlog(guard_->messages() - shown_);
    if (std::exchange(shows_later_, true)) return;
    loop_.post(lifetime_.guard([this] {
      if (std::exchange(shows_later_, false)) show_more();
    }));
  }

  void show_more() {
    show(kShownPerTurn);
    hand_over();
    adjust_reading();
    if (dead_ && !ended_) end_after_peer();
  }

  // Gives the reader what is its own, and tells whether the next message waits until that is done.
  bool waits_for_reader(std::size_t size) {
    hand_over();
    if (!resting_ && kj_activity().is_idle) return false;  // it is at its flow limit
    if (arrivals_.follows_standstill(taken_arrived_, loop_)) return reader_.may_wait(loop_.now());
    return reader_.is_worth_waiting(guard_->messages() - shown_, loop_.now()) &&
           door_->would_keep(received_.unseen().substr(0, size));
  }

  bool withholding() const { return draining_ && limits_.answers_first; }

  void hand_over() {
    if (read_ != nullptr && !withholding() && !resting_) read_->add(take(read_->room()));
  }

  std::size_t take(std::span<char> room) {
    const bool is_dated = door_ == nullptr && limits_.on_taken;
    if (is_dated) room = room.first(std::min(room.size(), arrivals_.next_piece_bytes()));
    const std::size_t got = received_.take(room.data(), room.size());
    if (got > 0 && is_dated) note_taken(got);
    if (got > 0 && reader_.is_behind()) reader_.took_bytes(kj_activity(), loop_.now());
    return got;
  }

  // Until KJ has written whatever it has.
  void rest() {
    resting_ = true;
    end_rest_later();
  }

  void end_rest_later() {
    loop_.post(lifetime_.guard([this] {
      if (!kj_activity().is_idle) return end_rest_later();
      resting_ = false;
      hand_over();
      adjust_reading();
    }));
  }

  // Reading stops above the limit and goes on at half of it.
  void adjust_reading() {
    if (connection_ == nullptr || dead_ || discarding_) return;
    const std::size_t most = limits_.buffered_bytes_most / (reading_ ? 1 : 2);
    const bool is_far_ahead = shows_later_ && received_.unseen().size() > kReadAheadMost;
    const bool has_room = (received_.extra_bytes() == 0 && !is_input_metered_) || meter_input();
    const bool wanted = has_room && !withholding() && !is_far_ahead && received_.size() <= most;
    if (wanted == reading_) return;
    reading_ = wanted;
    connection_->set_reading(wanted);
    expect_message();
  }

  bool meter_input() {
    if (!limits_.meter || !guard_) return true;
    is_input_metered_ = received_.extra_bytes() > 0;
    const bool has_work = shows_later_ || withholding() || received_.size() > 0;
    const std::size_t missing = has_work ? 0 : std::max<std::size_t>(guard_->missing_bytes(), 1);
    const bool has_room =
        limits_.meter->hold_input({received_.extra_bytes(), missing, guard_->messages()},
                                  lifetime_.guard([this] { adjust_reading(); }));
    awaits_room_ = !has_room && !has_work;
    if (!has_room) expect_message();
    return has_room;
  }

  // The clock runs while the peer owes a message, its first or the rest of one that it began, and
  // nothing but the peer or the lack of memory holds it up.
  void expect_message() {
    if (!guard_) return;
    const bool first = guard_->messages() == 0;
    const bool owed = first || !guard_->between_messages();
    if (!owed || (!reading_ && !awaits_room_) || discarding_ || dead_)
      return patience_timer_.cancel();
    const Duration most = first ? limits_.first_message_timeout : limits_.message_most;
    if (most <= 0s) return;
    if (patience_timer_.pending() && expected_ == guard_->messages()) return;
    expected_ = guard_->messages();
    patience_timer_.after(most, [this, most, first] { lose_patience(most, first); });
  }

  void lose_patience(Duration most, bool first) {
    // When this very process was away, the rest may be waiting in the kernel.
    if (loop_.lag() > most / 4) {
      return patience_timer_.after(kLagLook, [this, most, first] { lose_patience(most, first); });
    }
    give_up((first ? "no first message within " : "no complete message within ") +
            std::to_string(to_millis(most)) + " ms");
  }

  void refuse(const Error& error) {
    if (limits_.on_refused) limits_.on_refused(error);
    drop_connection();
    end(KJ_EXCEPTION(FAILED, "bytes from client refused", peer_, error.message));
  }

  void give_up(const std::string& why) {
    gone_reason_ = why;
    if (limits_.on_given_up) limits_.on_given_up(Error{ErrorCode::NoAnswer, why});
    drop_connection();
    end(disconnected());
  }

  void peer_gone(const Error& error) {
    // Inside the Connection's own callback: it is dead, and destroyed with the stream.
    dead_ = true;
    gone_reason_ = error.message;
    patience_timer_.cancel();
    end_after_peer();
  }

  // Once the door has seen, turn by turn, what came before the end.
  void end_after_peer() {
    if (shows_later_ && !ended_) return;
    if (!guard_ || guard_->between_messages()) return end(nullptr);
    end(KJ_EXCEPTION(DISCONNECTED, "stream cut within a message", peer_));
  }

  // --- writing -----------------------------------------------------------------------------------

  kj::Promise<void> send(Bytes bytes) {
    KJ_REQUIRE(write_ == nullptr, "one write at a time");
    if (connection_ == nullptr || dead_) return disconnected();
    if (bytes.empty()) return kj::READY_NOW;
    if (door_ != nullptr) door_->note_written(bytes);
    if (pass_out(std::move(bytes)) || limits_.answers_first) return kj::READY_NOW;
    return kj::newAdaptedPromise<void, PendingWrite>(write_);
  }

  // False: too much is unsent now.
  bool pass_out(Bytes bytes) {
    const std::size_t size = bytes.size();
    connection_->send(std::move(bytes));
    return check_unsent(size);
  }

  bool may_leave_unsent(std::size_t unsent) {
    if (limits_.meter && (unsent > kUnmeteredOutput || is_output_metered_)) {
      is_output_metered_ = unsent > kUnmeteredOutput;
      if (is_output_metered_ && !meter_timer_.pending()) {
        meter_timer_.after(kMeterLook, [this] {
          if (!dead_ && !draining_) check_unsent(0);
        });
      }
      if (!limits_.meter->hold_output(is_output_metered_ ? unsent : 0)) return false;
    }
    return unsent <= limits_.buffered_bytes_most;
  }

  // `size`: what has just been written.
  bool check_unsent(std::size_t size) {
    if (may_leave_unsent(connection_->unsent_bytes())) {
      tell_output(size, 0);
      return true;
    }
    if (std::exchange(draining_, true)) {
      unsent_at_mark_ += size;
    } else {
      mark_progress(connection_->unsent_bytes());
      behind_since_ = loop_.now();
      drain_timer_.after(0ns, [this] { look_at_drain(); });
    }
    tell_output(size, connection_->unsent_bytes());
    adjust_reading();
    return false;
  }

  void tell_output(std::size_t written, std::size_t backlog) {
    if (limits_.on_output) limits_.on_output(written, backlog);
  }

  void mark_progress(std::size_t unsent) {
    unsent_at_mark_ = unsent;
    unsent_seen_ = unsent;
    marked_at_ = loop_.now();
    drain_look_ = kDrainLookLeast;
  }

  // A Connection does not say when it has drained. Looked at only while too much is unsent: every
  // millisecond while it drains, ever more rarely while it does not.
  void look_at_drain() {
    if (connection_ == nullptr || dead_) return;
    const std::size_t unsent = connection_->unsent_bytes();
    if (may_leave_unsent(unsent)) return end_drain();
    tell_output(0, unsent);
    if (loop_.now() - behind_since_ >= limits_.write_stall_most * kStallsToCatchUp) {
      return give_up("peer is behind with reading for too long");
    }
    if (unsent + limits_.write_progress_least <= unsent_at_mark_) {
      mark_progress(unsent);
    } else if (loop_.now() - marked_at_ >= limits_.write_stall_most) {
      return give_up("peer takes no bytes");
    }
    drain_look_ =
        unsent < unsent_seen_ ? kDrainLookLeast : std::min(drain_look_ * 2, kDrainLookMost);
    unsent_seen_ = unsent;
    drain_timer_.after(drain_look_, [this] { look_at_drain(); });
  }

  void end_drain() {
    draining_ = false;
    tell_output(0, 0);
    if (write_ != nullptr) write_->finish(nullptr);
    arrivals_.renew(loop_.now());  // They have waited for the peer, and not for this node.
    show_more();
  }

  kj::Exception disconnected() const {
    return KJ_EXCEPTION(DISCONNECTED, "connection is closed", peer_, gone_reason_);
  }

  // --- ending ------------------------------------------------------------------------------------

  // No bytes come or go from here on; what was received stays readable.
  void end(kj::Maybe<kj::Exception> failure) {
    gone_.fulfiller->fulfill();
    patience_timer_.cancel();
    drain_timer_.cancel();
    tell_output(0, 0);
    if (write_ != nullptr) write_->finish(disconnected());
    finish_reading(kj::mv(failure));
  }

  void finish_reading(kj::Maybe<kj::Exception> failure) {
    if (!ended_ && std::exchange(shows_later_, false)) show(kShownAtEnd);
    if (ended_) return;
    resting_ = false;
    hand_over();
    ended_ = true;
    if (door_ != nullptr) door_->note_backlog(0);
    KJ_IF_MAYBE (why, failure) {
      read_failure_ = kj::cp(*why);
    }
    if (read_ != nullptr) read_->finish(kj::mv(failure));
  }

  // Safe from the Connection's on_bytes.
  void drop_connection() {
    dead_ = true;
    const std::unique_ptr<Connection> dropped = std::move(connection_);
  }

  const KjStreamLimits limits_;
  Loop& loop_;
  std::unique_ptr<Connection> connection_;
  const std::unique_ptr<MessageDoor> door_;
  const std::string peer_;
  kj::PromiseFulfillerPair<void> gone_;
  kj::ForkedPromise<void> gone_promise_;

  std::optional<SegmentGuard> guard_;
  ReadBuffer received_;
  Arrivals arrivals_;        // of what the door has not seen, or else the reader
  Instant arrived_;          // of the bytes received last
  Instant taken_arrived_;    // of those taken last
  std::uint64_t shown_ = 0;  // messages
  PendingRead* read_ = nullptr;
  bool reading_ = true;
  bool discarding_ = false;
  bool is_input_metered_ = false, awaits_room_ = false;
  std::uint64_t expected_ = 0;  // the number of the message that the timer waits for
  Timer patience_timer_;
  ReaderProgress reader_;
  bool shows_later_ = false;
  bool resting_ = false;
  bool ended_ = false;  // for readers
  kj::Maybe<kj::Exception> read_failure_;

  PendingWrite* write_ = nullptr;
  bool dead_ = false;  // for writers
  std::string gone_reason_ = "closed here";
  bool draining_ = false;  // too much is unsent
  std::size_t unsent_at_mark_ = 0, unsent_seen_ = 0;
  Instant marked_at_;     // when the peer had last taken write_progress_least
  Instant behind_since_;  // when it began to drain
  Duration drain_look_ = kDrainLookLeast;
  bool is_output_metered_ = false;
  Timer drain_timer_, meter_timer_;
  Lifetime lifetime_;
};

}  // namespace

kj::Own<kj::AsyncIoStream> kj_stream(std::unique_ptr<Connection> connection,
                                     const KjStreamLimits& limits,
                                     std::unique_ptr<MessageDoor> door) {
  PARLEY_CHECK(connection != nullptr);
  return kj::heap<KjStream>(std::move(connection), limits, std::move(door));
}

}  // namespace parley::runtime
