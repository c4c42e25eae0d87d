// Somebody on the virtual network who lacks the secret. It records datagrams and streams, and
// repeats, delays, redirects and alters them, under any source address. That must change nothing.
//
// `datagram`: membership hears only what a node has sent, at most once, at the address for which it
// was meant, and in a process that ran then (runtime/tls/datagram_guard.h).
// `intruder`: a stream of the outsider gets a node's part of the handshake, an alert, and no more.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/crypto/tls_session.h"
#include "tests/sim/security/wiretap.h"

namespace parley::sim {

class Outsider {
 public:
  using Fail = std::function<void(const std::string& rule, const std::string& what)>;
  // The beginning of what the end that dialled has sent.
  struct Tape {
    Endpoint from, to;
    bool may_alter = false;
    Bytes bytes = {};

    void record(ByteView more);
  };
  struct Counts {
    std::uint64_t injected = 0, delivered = 0;  // datagrams; the latter are all that nodes heard
    std::uint64_t replays_refused = 0, impostors_refused = 0;  // streams that got an alert
  };

  Outsider(fake::World& world, Random random, Fail fail);

  // From now on it also dials with the key of this secret, and takes nodes with these keys.
  void pose_with(const crypto::Secret& secret, const std::vector<Bytes>& public_keys);
  // Repeats every datagram that was ever sent from this address.
  void replay_all_from(const std::string& address);
  const Counts& counts() const { return counts_; }

  // For wiretaps. A socket was bound, at the time that is returned.
  Instant greet(const Endpoint& at);
  // False: it holds this datagram back for a while.
  bool lets_pass(const Endpoint& from, const Endpoint& to, ByteView datagram);
  void judge_delivery(const Endpoint& at, Instant bound, ByteView datagram);
  std::shared_ptr<Tape> begin_tape(const Endpoint& from, const Endpoint& to);
  // What arrives of these bytes.
  Bytes carry(const Tape& tape, Bytes bytes);

  std::map<std::string, Wiretap*> taps;  // of the processes that run, by address
  // It also holds datagrams back and damages the streams of others, as a bad network may.
  bool obstructs = false;

 private:
  struct Packet {
    Endpoint from, to;
    Bytes bytes;
    Instant sent;
    bool was_delivered = false;
  };
  struct Visit {
    Endpoint to;
    Bytes tape = {}, answer = {};
    std::unique_ptr<crypto::TlsSession> session = {};  // null: it plays the tape
    Wiretap::Stream stream = {};
  };

  void within(Duration span, std::function<void()> task);
  void act();
  void replay(const Packet& packet, const Endpoint& source);
  void inject(const std::string& address, const Endpoint& source, const Bytes& datagram);
  void send_datagram();
  void dial();
  void judge_replay(Visit& visit, ByteView bytes);
  void judge_impostor(Visit& visit, ByteView bytes);
  Bytes altered(Bytes bytes);
  Endpoint any_node();

  fake::World& world_;
  fake::Node& host_;
  Random random_;
  const Fail fail_;
  crypto::TlsContextPtr pose_;
  std::deque<Packet> packets_;
  std::unordered_map<ByteView, Packet*> by_bytes_;
  std::vector<std::shared_ptr<Tape>> tapes_;
  std::deque<Visit> visits_;
  Counts counts_;
  Lifetime alive_;
};

}  // namespace parley::sim
