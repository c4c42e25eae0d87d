// One node's Swim among peers that the test plays.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "membership/swim/swim.h"

namespace parley::membership {

NodeId id(std::uint8_t n);
inline Endpoint at(std::uint8_t n) { return {"127.0.0." + std::to_string(n), 7401}; }
inline constexpr std::uint8_t kMe = 1;
inline constexpr Generation kSettled = 5;  // of our boots 1 to 7; nobody was told of the sixth

struct Bench {
  explicit Bench(std::uint8_t peers = 4, SwimOptions options = {});
  Datagram from(std::uint8_t n, DatagramKind kind = DatagramKind::Gossip,
                std::vector<Claim> updates = {}) const;
  void hear(const Datagram& d) { swim.on_datagram(now, at(d.sender.octets[0]), d, out); }
  // A new boot of a member speaks, and answers what it is asked then.
  void begin_boot(Datagram d);
  // The peers (but those `silent`) ack every ping sent so far.
  void answer_all(const std::vector<std::uint8_t>& silent = {});
  // Ticks on time; peers but the silent answer.
  void run(Duration span, const std::vector<std::uint8_t>& silent = {});
  std::size_t count(DatagramKind kind) const;
  bool told(std::uint8_t whom, const Claim& claim) const;
  Claim belief(std::uint8_t n) const { return swim.peers().at(id(n)).claim; }

  Instant now{Duration(1s)};
  SwimOutbox out;
  Swim swim;
};

Claim claim(std::uint8_t n, Liveness liveness, Incarnation incarnation = 0,
            Generation generation = 1, std::uint8_t accuser = 0);

}  // namespace parley::membership
