// Wire: what a load generator says on one connection, and what it hears there. Pure: the bytes go
// through buffers of the caller's. One for each protocol, and one that calls the client library.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/units.h"

namespace parley::bench {

enum class Verdict : std::uint8_t { Ok, Refused, Unknown };

// What a write does. The context of a compare-and-set is the version that it expects.
enum class WriteKind : std::uint8_t { Put, CompareAndSet, Increment };

// Keys and values have the sizes that the wire was made for.
struct Request {
  std::uint32_t slot = 0;  // names it among those that are under way on this connection
  bool write = false;
  ByteView key, value;
  ByteView context;  // of a write: what it replaces; empty: nothing
  WriteKind kind = WriteKind::Put;
};

// The views hold until the next call of the wire or change of the bytes.
struct Reply {
  std::uint32_t slot = 0;
  Verdict verdict = Verdict::Ok;
  std::string_view why;              // unless Ok: one or a few words, the same for equal causes
  Duration wait{};                   // before this place asks again, as the server wishes
  std::span<const ByteView> values;  // of a read; none: the key has no value
  ByteView context;                  // for the next write of this key
  std::uint64_t count = 0;           // after an increment
};

class Wire {
 public:
  enum class Heard : std::uint8_t {
    Part,    // no whole message: come back with more bytes
    Answer,  // `reply` is one
    Other,   // nothing that a request waits for
    End,     // the connection is of no use any more; `reply.why` tells the cause
  };

  virtual ~Wire() = default;
  // A wire that needs no connection returns a socket on which bytes come when there is something to
  // hear. The caller closes it.
  virtual int own_socket() { return -1; }
  // The first words on a new connection. Requests may follow once is_open().
  virtual void open(Bytes& out) = 0;
  virtual bool is_open() const = 0;
  virtual void ask(const Request& request, Bytes& out) = 0;
  // What was asked since the last time leaves now, together.
  virtual void end_batch(Bytes& out) = 0;
  // Takes one message from the front of `in`, which begins at a multiple of 8 bytes in memory.
  virtual Heard hear(ByteView& in, Reply& reply) = 0;
};

}  // namespace parley::bench
