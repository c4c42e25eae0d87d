// ConnectionRoom: how many clients and monitors a node takes, so that its peers and its disk always
// find a free descriptor; and who gives way when one more comes. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/units.h"

namespace parley::api {

struct ConnectionRoom {
  std::size_t clients = 0;
  // More on the client port: who comes when those are full may ask what is wrong, and do no more.
  std::size_t operators = 0;
  std::size_t monitors = 0;  // of the HTTP port
  std::size_t api = 0;       // of the HTTP API
  // Open files with which all that is wanted would fit.
  std::size_t files_wanted = 0;
};

// `files_most`: what the process may have open, 0: no bound. `clients_most`: without the
// operators, whose places come on top where as many files may be open. `api_most`: 0 without the
// HTTP API. A few of each find room also where there is none: then accepting fails.
ConnectionRoom room_for_connections(std::size_t files_most, std::size_t peers,
                                    std::size_t clients_most, std::size_t api_most = 0);

// Of the peers' port, for whoever has not said yet who it is.
std::size_t room_for_strangers(std::size_t files_most);

struct Guest {
  std::uint64_t id = 0;
  std::string host;
  Instant quiet_since{};
  bool busy = false;      // something is under way
  bool has_asked = true;  // false: its first request is still to come
};

// `quiet_least` where idle connections give way at once: a request may have come that nobody has
// read yet.
inline constexpr Duration kQuietAtOnce = 20ms;
// A guest that has not asked yet keeps its place for this long. While there is one, the others may
// be quiet for as long, or a flood of silent connections would push out those that work.
inline constexpr Duration kFirstRequestMost = 1s;
// A request that is still arriving ends the quiet of its connection with each piece of this size.
inline constexpr std::size_t kPieceLeast = 16_KiB;
// What a newcomer is told if nobody gives way.
inline constexpr const char* kNoPlaceReason =
    "too many connections are open here, and none has been idle long enough to give way; try again";
// Whom to close for a newcomer from `host`: the one that has been quiet longest, for `quiet_least`
// at least; nullopt: nobody. A host that has half of the places takes only its own.
std::optional<std::uint64_t> who_gives_way(const std::vector<Guest>& guests,
                                           const std::string& host, Instant now,
                                           Duration quiet_least);

}  // namespace parley::api
