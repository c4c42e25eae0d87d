#pragma once

#include "base/option.h"
#include "base/units.h"

namespace parley::api {

// What clients of one node may take.
struct ServeOptions : OptionGroup {
  ServeOptions() : OptionGroup("serve") {}
  CountOption connections_most{*this,
                               "connections_most",
                               1024,
                               {1, 65536},
                               "Most client connections at once; ulimit -n limits them too. A "
                               "further one closes the connection that has been idle longest."};
  CountOption api_connections_most{*this,
                                   "api_connections_most",
                                   256,
                                   {1, 65536},
                                   "Connections of the HTTP API at once, and as many of the Redis "
                                   "port; for one more the longest "
                                   "idle is closed."};
  CountOption calls_most{*this,
                         "calls_most",
                         1024,
                         {1, 65536},
                         "Calls under way on one client connection; past it: overloaded."};
  DurationOption first_message_most{
      *this,
      "first_message_most",
      10s,
      {100ms, 10min},
      "A new client connection without a whole message after this long is closed."};
  DurationOption message_most{*this,
                              "message_most",
                              30s,
                              {100ms, 1h},
                              "A client's message that is not whole this long after its first "
                              "byte closes the connection."};
  DurationOption unread_most{*this,
                             "unread_most",
                             30s,
                             {100ms, 1h},
                             "A client that takes next to none of its waiting answers for this "
                             "long, or has not caught up after four times as long, is "
                             "disconnected."};
  // At least what one reply may bring.
  CountOption unread_bytes_most{
      *this,
      "unread_bytes_most",
      256_MiB,
      {8_MiB, 1024_MiB},
      "A client's reads are refused as overloaded once it leaves this many bytes of answers "
      "unread, or all clients together twice as many."};
  DurationOption timeout_most{
      *this, "timeout_most", 60s, {100ms, 3600s}, "Longest deadline that a client may ask for."};
  DurationOption drain{*this,
                       "drain",
                       3s,
                       {0s, 60s},
                       "How long a node that was told to stop waits for calls under way, and for "
                       "their copies and hints."};
  CountOption io_uring{*this,
                       "io_uring",
                       1,
                       {0, 1},
                       "1: sockets that are ready together share a system call, if io_uring is "
                       "available. 0: the node does not ask for io_uring."};
};

}  // namespace parley::api
