#include "api/kv/connection_room.h"

#include <algorithm>

namespace parley::api {
namespace {

// The store with its journals, listeners, the loop, the log, and what is open for a moment only.
constexpr std::size_t kOwnFiles = 40;
// Two connections in each direction, and one that the console asks over.
constexpr std::size_t kFilesOfPeer = 5;
constexpr std::size_t kMonitorsMost = 64, kMonitorsLeast = 4;
constexpr std::size_t kOperatorsMost = 16, kClientsPerOperator = 16;
constexpr std::size_t kClientsLeast = 4, kApiLeast = 4;
constexpr std::size_t kStrangersLeast = 8, kStrangersMost = 128;

}  // namespace

ConnectionRoom room_for_connections(std::size_t files_most, std::size_t peers,
                                    std::size_t clients_most, std::size_t api_most) {
  const std::size_t kept = kOwnFiles + kFilesOfPeer * peers;
  const std::size_t operators = std::min(kOperatorsMost, clients_most / kClientsPerOperator);
  ConnectionRoom room{clients_most, operators, kMonitorsMost, api_most,
                      kept + kMonitorsMost + api_most + clients_most + operators};
  if (files_most > 0 && files_most < room.files_wanted) {
    const std::size_t left = files_most > kept ? files_most - kept : 0;
    room.monitors = std::clamp(left / 4, kMonitorsLeast, kMonitorsMost);
    const std::size_t spare = left - std::min(left, room.monitors + clients_most + operators);
    room.api = std::min(api_most, std::max({spare, left / 8, kApiLeast}));
    const std::size_t others = room.monitors + room.api;
    const std::size_t fit = left > others ? left - others : 0;
    const std::size_t both = std::min(clients_most + operators, std::max(fit, kClientsLeast));
    room.operators = std::min(operators, both / kClientsPerOperator);
    room.clients = both - room.operators;
  }
  return room;
}

std::size_t room_for_strangers(std::size_t files_most) {
  const std::size_t fit = std::clamp(files_most / 8, kStrangersLeast, kStrangersMost);
  return files_most == 0 ? kStrangersMost : fit;
}

std::optional<std::uint64_t> who_gives_way(const std::vector<Guest>& guests,
                                           const std::string& host, Instant now,
                                           Duration quiet_least) {
  const auto of_host = std::count_if(guests.begin(), guests.end(),
                                     [&host](const Guest& guest) { return guest.host == host; });
  const bool crowds = 2 * static_cast<std::size_t>(of_host) >= guests.size();
  const Guest* longest = nullptr;
  Duration least = quiet_least;
  for (const Guest& guest : guests) {
    if (guest.busy || (crowds && guest.host != host)) continue;
    if (!guest.has_asked) least = std::max(least, kFirstRequestMost);
    if (longest == nullptr || guest.quiet_since < longest->quiet_since) longest = &guest;
  }
  if (longest == nullptr || now - longest->quiet_since < least) return std::nullopt;
  return longest->id;
}

}  // namespace parley::api
