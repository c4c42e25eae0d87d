// DatagramGuard: lets each sealed datagram through at most once, and only at the process for which
// it was made. It needs no wall clock and no disk. Pure.
//
// Each process draws a session number. A datagram names the sessions and addresses of both ends,
// and has a counter. One that names this process's session was made after this process began, so a
// window of counters for each sender, kept in memory, finds every replay. Any other is not
// delivered, but answered with a Retry, from which its sender learns the session. The sender then
// sends that datagram once more, so a restart costs one round trip and loses nothing.
//
// A Retry also tells the highest counter that was seen. So a machine that was set back to a
// snapshot of its memory is heard again at once.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/random.h"
#include "base/units.h"

namespace parley::runtime {

// What is inside the seal.
struct Envelope {
  enum class Kind : std::uint8_t {
    Data = 1,
    Copy = 2,  // Data that was also sent in plain, under --insecure
    Retry = 3,
  };
  Kind kind = Kind::Data;
  Endpoint from = {}, to = {};  // as advertised; the addresses of the packet prove nothing
  std::uint64_t from_session = 0, to_session = 0, counter = 0;
  std::uint64_t refused = 0, highest = 0;  // of a Retry: counters of its receiver, or 0
  Bytes payload = {};

  Bytes encode() const;
  static std::optional<Envelope> decode(ByteView bytes);
};

class DatagramGuard {
 public:
  static constexpr std::size_t kMaxSessions = 16384;

  // `own`: where this node is reached, the advertised place first.
  DatagramGuard(std::vector<Endpoint> own, Random random);

  Envelope send(Instant now, Envelope::Kind kind, const Endpoint& to, Bytes payload);

  struct Verdict {
    bool is_fresh = false;
    std::optional<Envelope> answer = {};  // to be sent
  };
  Verdict receive(Instant now, const Envelope& in);

  bool is_peer(const Endpoint& at) const { return sessions_.contains(at); }

 private:
  struct Window {
    std::uint64_t highest = 0;
    std::uint64_t seen = 0;  // bit n: highest - n
    Instant told_at{};

    bool take(std::uint64_t counter);
  };
  struct Sent {
    Instant at;
    Envelope envelope;
  };

  Envelope addressed(Envelope::Kind kind, const Endpoint& to, std::uint64_t to_session);
  std::optional<Envelope> retry(const Envelope& in, std::uint64_t refused, std::uint64_t highest);
  std::optional<Envelope> resend(const Envelope& in);
  void forget_old(Instant now);

  const std::vector<Endpoint> own_;
  Random random_;
  std::uint64_t session_, counter_ = 0;
  std::map<Endpoint, std::uint64_t> sessions_;  // of others; 0: not known yet
  std::map<std::uint64_t, Window> windows_;     // by the sender's session
  std::deque<Sent> sent_;
};

}  // namespace parley::runtime
