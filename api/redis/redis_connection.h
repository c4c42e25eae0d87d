// RedisConnection: one connection to the Redis port. It is the driver of a RedisPipeline, which
// orders its commands and replies, and of a RedisMemory, which accounts for what it holds.
//
// Redis clients do not retry. So on a node without capacity a command is not refused but waits,
// and nothing more is read from its connection meanwhile.
#pragma once

#include "api/kv/connection_room.h"
#include "api/redis/redis_commands.h"
#include "api/redis/redis_memory.h"
#include "api/redis/redis_pipeline.h"
#include "runtime/network.h"
#include "runtime/wait_queue.h"

namespace parley::api {

// All connections of a port share these.
struct RedisPortState {
  RedisPortState(const KvWorld& world, const CallLimits& limits, ClusterAdmin& admin,
                 std::size_t max_connections, const Logger& log, MetricRegistry& metrics)
      : message_access(world, limits),
        access(world, limits),
        work(access, admin),
        facts{metrics, 0, max_connections, access.loop().now()},
        meters{metrics, log} {}

  kv::Access message_access, access;  // RedisMemory explains why messages have their own.
  KvWork work;
  RedisPortFacts facts;
  RedisMeters meters;
  RedisScripts scripts = {};
  ScanCursors cursors = {};
  // Connections wait here while the node has no capacity for their next command.
  runtime::WaitQueue queue{access.loop(), [this] { return access.has_room(); }};
};

class RedisConnection {
 public:
  // `on_end` is called at most once, and never inside a call of this class.
  RedisConnection(std::unique_ptr<runtime::Connection> stream, RedisPortState& port,
                  std::uint64_t number, std::function<void()> on_end);

  // A full port chooses by this which connection it closes to accept a new one.
  Guest activity() const;

  // Sends the replies and messages that are ready, and begins the commands that may begin.
  void advance();
  // Sends `+switch-master` if the client has subscribed to it.
  void announce_master(ByteView payload);
  // Closes the connection once no command or transaction is left that has begun to arrive.
  void drain();
  // Begins no further command, and ends after the replies of the others.
  void close();

 private:
  void receive(ByteView bytes);
  bool read_next();
  bool may_begin();
  bool has_capacity();
  void begin_throttled();
  void begin();
  void on_reply(RedisPipeline::Slot& slot, Bytes&& reply);
  bool send_replies();
  std::size_t messages() const { return session_.subscriber ? session_.subscriber->waiting() : 0; }
  std::size_t sendable_messages() const { return pipeline_.sendable_messages(messages()); }
  bool send_messages();
  bool send_next_messages();
  void check_input();
  void check_output();
  std::size_t uncounted_bytes();
  void note_error(std::string_view command, ByteView reply);
  void drop_subscriber(const Error& why);
  void end();

  RedisPortState& port_;
  kv::Access& access_ = port_.access;
  runtime::Loop& loop_ = access_.loop();
  const std::function<void()> on_end_;
  std::unique_ptr<runtime::Connection> stream_;
  RespReader reader_;
  // These tell since when the first and the last bytes in the reader, and the waiting command, may
  // have been on this machine (see Connection::arrived).
  Instant first_arrived_, last_arrived_, next_arrived_;
  Instant idle_since_ = loop_.now();
  std::size_t recent_input_ = 0;          // So many bytes have come since input reset idle_since_.
  std::size_t last_unsent_ = 0;           // So many bytes were unsent at the last check.
  std::optional<Instant> stalled_since_;  // The client has read nothing since then.
  // The waiting command is in the port's queue, or has just left it and need not wait again.
  bool awaits_capacity_ = false, has_waited_ = false;
  bool has_asked_ = false, is_draining_ = false, is_advancing_ = false, has_ended_ = false;
  // With these, the waiting command and the next message wait at a throttle.
  runtime::Throttle::TicketPtr command_ticket_, message_ticket_;
  runtime::Timer input_timer_{loop_}, output_timer_{loop_};
  runtime::Timer transaction_timer_{loop_}, throttle_timer_{loop_};
  RedisSession session_;
  RedisMemory memory_{access_, port_.message_access, session_.caller};
  RedisPipeline pipeline_{[this] { return session_.transaction_keys(); }};
  Lifetime alive_;
};

}  // namespace parley::api
