// HandledPuts: the last puts that the program of a watch has handled. A position moves by hundreds
// of events at once, so without this a worker that restarts often would never get further. Pure.
#pragma once

#include <deque>
#include <utility>

#include "api/schema/requests.h"

namespace parley::cli {

class HandledPuts {
 public:
  static constexpr std::size_t kMaxKeys = 1024;

  // Whether this is the last state of its key that was handled.
  bool contains(const client::FeedEvent& event) const;
  // Before an event is handled. False: nothing was outdated by it.
  bool forget_for(const client::FeedEvent& event);
  // After that.
  void add(const client::FeedEvent& event);

  Bytes encode() const;
  static HandledPuts decode(ByteView bytes);
  bool operator==(const HandledPuts&) const = default;

 private:
  std::deque<std::pair<std::uint64_t, std::uint64_t>> hashes_;  // of the key, and of its state
};

}  // namespace parley::cli
