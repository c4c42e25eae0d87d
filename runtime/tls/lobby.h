// Lobby: bounds what connections may cost until somebody has logged in on them. It lies below TLS
// and knows no protocol above it. It hands their bytes on in small steps, measures how long each
// step takes, and pauses in proportion. So handshakes, parsers and refusals together get a fixed
// share of the loop, whatever is sent. A driver; loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/tls/fair_queue.h"
#include "runtime/tls/login_state.h"

namespace parley::runtime {

inline constexpr Duration kLoginTimeout = 10s;
inline constexpr std::size_t kMaxBytesBeforeLogin = 64_KiB;  // in each direction

struct LobbyLimits {
  std::size_t max_connections = 1024;
  int pause_factor = 1;  // 1: half of the loop's time; 3: a quarter
};

// Its connections keep it alive.
class Lobby : public std::enable_shared_from_this<Lobby> {
 public:
  // `first`: the bytes that will be read first; empty if none came within the timeout.
  using Claim = std::function<void(std::unique_ptr<Connection>, ByteView first)>;
  // A connection is closed for this reason.
  using Closed = std::function<void(const Endpoint& remote, const char* why)>;

  Lobby(Loop& loop, const LobbyLimits& limits, Closed closed);
  ~Lobby();

  // `claim` comes in a later turn, or never if the connection ends first.
  void enter(std::unique_ptr<Connection> wire, Claim claim);
  // Closes those that nobody has claimed. Its owner must call this in the end.
  void stop();
  std::size_t size() const { return strangers_.size(); }

 private:
  class Stranger;

  void schedule();
  void work(Instant due);

  Loop& loop_;
  const LobbyLimits limits_;
  const Closed closed_;
  FairQueue queue_;
  FairQueue::Id entered_ = 0;
  std::map<FairQueue::Id, Stranger*> strangers_;
  std::map<FairQueue::Id, std::unique_ptr<Connection>> unclaimed_;
  Instant paused_until_{};
  Timer timer_;
};

}  // namespace parley::runtime
