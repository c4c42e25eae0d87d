// What each level would answer for one key at this moment, and why, from what its replicas said
// when they were asked just now. Pure. A forecast: the next request may meet another moment.
#pragma once

#include <string>
#include <vector>

#include "api/client.h"

namespace parley::cli {

struct ReplicaNow {
  std::string address;
  bool up = false;       // to the node asked
  bool answers = false;  // it did, just now, and serves, with a sound record or none
  bool exists = false;
  std::string digest;
  std::uint64_t hints = 0;
  bool is_serial = false;
  std::string dc = {};  // empty without centres
};

struct Forecast {
  std::string level;
  std::size_t required = 0;
  // ok; unavailable: refused at once, nothing is sent; doubtful: enough are up to the node asked,
  // and too few of them answered just now: unavailable or unknown when the time is over; refused:
  // the level does not suit this key, whoever is up; degraded: a get in a session is answered, and
  // marked.
  std::string get, put;
  std::string get_why, put_why;
};

// In preference order; the rows of `inspect` and the nodes of `status`, as one node gave them.
std::vector<ReplicaNow> replicas_now(const client::InspectResult& inspected,
                                     const client::ClusterStatus& status);

// all, quorum, one, any, each number from 1 to N, and serial.
std::vector<Forecast> forecast(const std::vector<ReplicaNow>& replicas);

// The rest holds with data centres too.
//
// What a read may return, which `merges` the answers of a majority or takes fewer.
std::string freshness_of(const std::vector<ReplicaNow>& replicas, bool merges);
// Makes the forecast of `any` from that of a single replica.
Forecast with_hints(Forecast out, const std::vector<ReplicaNow>& replicas);
// A put of a serial key needs at least `quorum`.
Forecast raised_to(Forecast out, const Forecast& quorum);
// Makes the forecast of `serial` from that of a majority.
Forecast as_serial_level(Forecast out, bool is_serial_key);
// Makes the forecast of a get in a session from that of a plain one, and the node's own.
Forecast in_session(Forecast out, const client::SessionRead& read, std::size_t replicas);

}  // namespace parley::cli
