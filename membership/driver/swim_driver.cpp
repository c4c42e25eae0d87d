#include "membership/driver/swim_driver.h"

#include <algorithm>
#include <utility>

#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr Duration kGoodbyePause = 30ms;
constexpr std::size_t kMaxStreamAnswers = 3;
constexpr Duration kLossLogInterval = 60s;

}  // namespace

SwimOptions swim_options(const MembershipOptions& options) {
  SwimOptions out;
  out.probe_interval = options.probe_interval();
  out.probe_timeout = options.probe_timeout();
  out.indirect_probes = options.indirect_probes();
  out.suspicion_factor = options.suspicion_factor();
  out.max_suspicion_factor = options.max_suspicion_factor();
  out.max_health_score = static_cast<int>(options.max_health_score());
  out.dead_probe_interval = options.dead_probe_interval();
  return out;
}

SwimDriver::SwimDriver(const GossipWorld& world, runtime::Network& network, Swim& swim,
                       const RecordExchange& exchange, CopyGuard& guard, FormerClusterCheck& former,
                       ClockCheck& clocks, MetricRegistry& metrics)
    : world_(world),
      network_(network),
      swim_(swim),
      exchange_(exchange),
      guard_(guard),
      former_(former),
      clocks_(clocks),
      sent_(metrics, "gossip_datagrams_total", "Gossip datagrams.", {{"direction", "sent"}}),
      received_(metrics, "gossip_datagrams_total", "Gossip datagrams.",
                {{"direction", "received"}}),
      foreign_(metrics, "gossip_foreign_total", "Datagrams of another cluster, refused."),
      damaged_(metrics, "gossip_damaged_total", "Datagrams that failed their checksum, refused."),
      malformed_(metrics, "gossip_malformed_total",
                 "Datagrams that are no gossip of ours, refused."),
      probe_failures_(metrics, "probe_failures_total",
                      "Probes of members believed up that failed."),
      send_failures_(metrics, "gossip_send_failures_total", "Datagrams that the kernel refused."),
      goodbye_timer_(world.loop) {}

std::string SwimDriver::bind_address() const {
  return world_.start.bind_address.empty() ? world_.local.self.address : world_.start.bind_address;
}

Status SwimDriver::bind() {
  const std::uint16_t port = world_.start.bind_port;
  auto bound = network_.bind_datagrams(
      {bind_address(), port == 0 ? world_.local.self.peer_port : port},
      lifetime_.guard([this](const Endpoint& from, ByteView bytes) { on_datagram(from, bytes); }));
  if (!bound.ok()) return bound.error();
  socket_ = std::move(*bound);
  return Done{};
}

void SwimDriver::serve() {
  world_.rpc.serve(kTcpProbe, std::bind_front(&SwimDriver::serve_stream_probe, this));
}

void SwimDriver::tick() {
  if (!world_.local.takes_part()) return;
  SwimOutbox out;
  swim_.on_tick(world_.loop.now(), world_.loop.lag(), out);
  world_.carry_out(std::move(out));
  if (world_.local.is_stopping) return;
  if (swim_.remembers_copies(world_.loop.now())) return guard_.restart_as_old_copy();
  for (const NodeId& node : swim_.forget_contradicted(world_.loop.now()))
    world_.local.records.forget_age(node);
}

void SwimDriver::on_datagram(const Endpoint& from, ByteView bytes) {
  const LocalMember& local = world_.local;
  received_.add();
  if ((!local.is_member && !guard_.acceptance().expects_rival()) || local.is_stopping) return;
  const auto datagram = decode_datagram(local.cluster, bytes);
  if (!datagram.ok()) {
    switch (datagram.error().code) {
      case ErrorCode::WrongCluster:
        foreign_.add();
        if (const auto caller = namesake_that_pings(local.cluster, bytes))
          former_.on_called_by(*caller, from);
        break;
      case ErrorCode::Damaged: damaged_.add(); break;
      default: malformed_.add(); break;
    }
    return;
  }
  if (!local.is_member && datagram->sender != local.self.node) return;
  SwimOutbox out;
  const Instant now = world_.loop.now();
  swim_.on_datagram(now, from, *datagram, out);
  if (out.round_trip) clocks_.on_answer(datagram->sender, datagram->wall, now, *out.round_trip);
  if (out.own_address) guard_.on_own_address(*out.own_address);
  const std::uint64_t commits_known = out.commits_known;
  // A member that takes another boot for this node says so in its answer to a ping.
  const bool is_accepted = out.accepted_by || (out.round_trip && out.other_boots.empty());
  const Instant asked = now - out.round_trip.value_or(Duration(0));
  world_.carry_out(std::move(out));
  if (commits_known > world_.saver.commits()) return guard_.on_rollback(commits_known);
  if (is_accepted) guard_.on_accepted_by(datagram->sender, asked);
}

bool SwimDriver::send_datagram(const SwimOutbox::Send& send) {
  Datagram datagram = send.datagram;
  datagram.wall = world_.loop.wall();
  datagram.commits = world_.saver.commits();
  return socket_->send(send.to, encode_datagram(world_.local.cluster, datagram));
}

void SwimDriver::send(SwimOutbox& out) {
  for (std::size_t i = 0; i < out.sends.size(); ++i) {
    sent_.add();
    if (send_datagram(out.sends[i])) continue;
    send_failures_.add();
    const Endpoint to = out.sends[i].to;
    swim_.on_send_failed(world_.loop.now(), to, out);  // asks others, once per probe
  }
  probe_failures_.add(out.probe_failures);
  for (const auto& probe : out.stream_probes) probe_over_stream(probe);
  for (const auto& knock : out.knocks) dial(knock);
}

void SwimDriver::suspect_evidence(const NodeId& node) {
  world_.loop.post(lifetime_.guard([this, node] {
    if (!world_.local.takes_part()) return;
    SwimOutbox out;
    swim_.on_evidence(world_.loop.now(), node, out);
    world_.carry_out(std::move(out));
  }));
}

void SwimDriver::repeat_goodbye(Duration timeout, std::function<void()> done) {
  goodbye_timer_.after(std::min(timeout, kGoodbyePause), [this, done = std::move(done)] {
    SwimOutbox out;
    swim_.leave(world_.loop.now(), out);
    for (const auto& goodbye : out.sends) send_datagram(goodbye);
    done();
  });
}

void SwimDriver::probe_over_stream(const SwimOutbox::StreamProbe& probe) {
  const auto peer = swim_.peers().find(probe.node);
  if (peer == swim_.peers().end()) return;
  const Claim& known = peer->second.claim;
  const auto on_answer = [this, probe, generation = known.generation](const Result<Claim>& answer) {
    if (world_.local.is_stopping) return;
    SwimOutbox out;
    if (!answer.ok()) {
      if (answer.error().code == ErrorCode::WrongCluster) return former_.greet_stranger(probe.at);
      // Another node has the address now, which is as good as a refused connection.
      if (answer.error().code != ErrorCode::NotFound) return;
      swim_.on_refused(world_.loop.now(), {probe.node, probe.at, generation}, out);
      return world_.carry_out(std::move(out));
    }
    if (answer->node != probe.node) return;
    swim_.on_stream_answer(world_.loop.now(), probe.probe, *answer, out);
    world_.carry_out(std::move(out));
    log_lost_datagrams();
  };
  world_.rpc.call(kTcpProbe, {probe.at, {}, world_.options.probe_timeout()}, known, on_answer);
}

void SwimDriver::serve_stream_probe(const runtime::RpcRequest& request, const Claim& claim,
                                    const std::function<void(Result<Claim>)>& respond) {
  if (!world_.local.is_member) return respond(no_member_yet());
  if (claim.node != world_.local.self.node) {
    return respond(Error{ErrorCode::NotFound, "another node has this address now"});
  }
  SwimOutbox out;
  swim_.on_claims(world_.loop.now(), request.from, {claim}, out);
  for (OtherBoot& boot : out.other_boots)
    boot.by_member = swim_.is_current(boot_of(request.caller));
  // This node does not answer for a boot that its disk does not include.
  const bool is_meant = std::ranges::none_of(out.other_boots, [this](const OtherBoot& boot) {
    return guard_.acceptance().is_missed(boot);
  });
  if (is_meant) {
    respond(exchange_.own_claim());
  } else {
    respond(Error{ErrorCode::NotReady, "another boot of this node is meant"});
  }
  world_.carry_out(std::move(out));
  if (is_meant) guard_.on_accepted_by(request.from, world_.loop.now());
}

// Some members answer streams and never datagrams. All goes on then, but every probe takes longer,
// and a member that stands still is found late.
void SwimDriver::log_lost_datagrams() {
  const Instant now = world_.loop.now();
  if (loss_logged_at_ && now - *loss_logged_at_ < kLossLogInterval) return;
  std::string silent;
  for (const auto& [node, peer] : swim_.peers()) {
    if (peer.stream_answers < kMaxStreamAnswers || !is_up(peer.claim.liveness)) continue;
    silent += (silent.empty() ? "" : ", ") + to_text(peer.endpoint);
  }
  if (silent.empty()) return;
  loss_logged_at_ = now;
  world_.log.warn("membership.datagrams_lost",
                  {{"peers", silent},
                   {"udp_port", world_.local.self.peer_port},
                   {"reason", "they answer streams alone: does a firewall drop UDP?"}});
}

// A call would not do here: its channel may answer from memory while it waits to dial again.
void SwimDriver::dial(const SwimOutbox::Knock& knock) {
  const std::string from = bind_address();
  const bool is_wildcard = from == "0.0.0.0" || from == "::";
  network_.connect(
      is_wildcard ? std::string() : from, knock.at, world_.options.probe_timeout(),
      lifetime_.guard([this, knock](const Result<std::unique_ptr<runtime::Connection>>& outcome) {
        const bool is_refused = !outcome.ok() && outcome.error().code == ErrorCode::Refused;
        if (world_.local.is_stopping || !is_refused) return;
        SwimOutbox out;
        swim_.on_refused(world_.loop.now(), knock, out);
        world_.carry_out(std::move(out));
      }));
}

}  // namespace parley::membership
