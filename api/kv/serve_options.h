#pragma once

#include "base/option.h"
#include "base/units.h"

namespace parley::api {

// What clients of one node may take.
struct ServeOptions : OptionGroup {
  ServeOptions() : OptionGroup("serve") {}
  CountOption max_connections{
      *this,
      "max_connections",
      1024,
      {1, 65536},
      "The client port takes at most this many connections, or fewer if `ulimit -n` is low. A "
      "further one closes the connection that has been idle longest."};
  CountOption max_api_connections{
      *this,
      "max_api_connections",
      4096,
      {1, 65536},
      "The HTTP API and the Redis port each take at most this many connections, or fewer if "
      "`ulimit -n` is low. A further one closes the connection that has been idle longest."};
  CountOption max_calls{
      *this,
      "max_calls",
      1024,
      {1, 65536},
      "One client connection may have this many calls in progress. Further calls are refused "
      "as overloaded."};
  CountOption max_followers{
      *this,
      "max_followers",
      256,
      {1, 4096},
      "This many clients may follow change feeds at one node. Further ones are refused as "
      "overloaded."};
  DurationOption first_message_timeout{
      *this,
      "first_message_timeout",
      10s,
      {100ms, 10min},
      "A new client connection is closed if it sends no complete message within this time."};
  DurationOption message_timeout{
      *this,
      "message_timeout",
      30s,
      {100ms, 1h},
      "A connection is closed if a message is not complete this long after its first byte."};
  DurationOption send_timeout{
      *this,
      "send_timeout",
      30s,
      {100ms, 1h},
      "A client is disconnected if it reads almost none of its waiting answers for this long, "
      "or has not caught up after four times as long."};
  // At least what one reply may bring.
  CountOption max_unread_bytes{
      *this,
      "max_unread_bytes",
      256_MiB,
      {8_MiB, 1024_MiB},
      "A client's reads are refused as overloaded once it leaves this many bytes of answers "
      "unread, or all clients together twice as many."};
  CountOption max_client_bytes{
      *this,
      "max_client_bytes",
      1024_MiB,
      {32_MiB, 65536_MiB},
      "Requests and unsent answers of all ports together may hold this many bytes. Further large "
      "ones wait, or are refused as overloaded."};
  DurationOption max_timeout{*this,
                             "max_timeout",
                             60s,
                             {100ms, 3600s},
                             "This is the longest timeout that a client may ask for."};
  DurationOption drain{
      *this,
      "drain",
      3s,
      {0s, 60s},
      "A node that is told to stop waits this long for calls in progress, and for their "
      "copies and hints."};
  Option<bool> io_uring{
      *this,
      "io_uring",
      true,
      {false, true},
      "Sockets that are ready together share a system call if io_uring is available."};
};

}  // namespace parley::api
