// MessageDoor: stands before the reader of a Cap'n Proto stream. It sees every message that the
// SegmentGuard has let through, and may keep some and answer them itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/bytes.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::runtime {

class MessageDoor {
 public:
  enum class Fate : std::uint8_t {
    Kept,   // the reader does not get it
    Left,   // the reader's
    Aside,  // the reader's too, but whatever comes after it may be carried out before
  };
  virtual ~MessageDoor() = default;
  // Comes first. `send` takes whole messages for the peer, and works while the door lives. They
  // count as unread like all that the stream writes.
  virtual void open(std::function<void(Bytes)> send) = 0;
  // One whole message, aligned for Cap'n Proto. An error ends the connection. `reader_is_done`: the
  // reader has carried out all that was left to it, so that nothing is overtaken if this one is
  // carried out now. `waited`: how long it has been here while the loop had other work.
  virtual Result<Fate> judge(ByteView message, bool reader_is_done, Duration waited) = 0;
  // True if it would keep this message once the reader is done. The stream may then hold it back.
  virtual bool would_keep(ByteView /*message*/) { return false; }
  // So many whole messages are left for a later turn, because the loop has other work. Comes after
  // each turn. Those that wait until the peer has read its answers do not count.
  virtual void note_backlog(std::size_t /*messages*/) {}
  // Whole messages that the reader's side writes, just before they leave.
  virtual void note_written(ByteView messages) = 0;
};

}  // namespace parley::runtime
