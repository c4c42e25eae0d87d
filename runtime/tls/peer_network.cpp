#include "runtime/tls/peer_network.h"

#include "runtime/rpc/frame.h"
#include "runtime/tls/sealed_socket.h"

namespace parley::runtime {
namespace {

constexpr std::string_view kGossipKey = "gossip";
constexpr Duration kDrainTime = 2s;

}  // namespace

PeerNetwork::PeerNetwork(const TlsWorld& world, const crypto::Secrets& secrets,
                         std::vector<Endpoint> own, Random random)
    : world_(world),
      own_(std::move(own)),
      random_(std::move(random)),
      context_(crypto::peer_context(secrets)),
      seal_(secrets, kGossipKey),
      dropped_(world.metrics, "gossip_unauthenticated_total",
               "Dropped datagrams: plain, forged (altered, or of another secret), stale (replayed, "
               "or for another run or address; a few follow each start), or flood (not opened).",
               {"reason"}),
      acceptor_(world, "peer", [this] { return terms(); }),
      timer_(world.loop) {}

TlsStream::Terms PeerNetwork::terms() {
  const std::uint64_t id = ++streams_made_;
  TlsStream::Terms out{context_};
  out.on_established = lifetime_.guard([this, id](TlsStream& stream) {
    established_[id] = &stream;
    if (const auto login = stream.login_state()) login->on_login();
    // The secrets may have changed during the handshake.
    if (!context_->accepts_peer(stream.peer_key())) close_outdated_later();
  });
  out.on_destroyed = lifetime_.guard([this, id] { established_.erase(id); });
  return out;
}

void PeerNetwork::set_secrets(const crypto::Secrets& secrets) {
  context_ = crypto::peer_context(secrets);
  seal_ = crypto::Seal(secrets, kGossipKey);
  timer_.cancel();
  close_outdated_later();
}

void PeerNetwork::close_outdated_later() {
  if (!timer_.pending()) timer_.after(kDrainTime, [this] { close_outdated(); });
}

void PeerNetwork::close_outdated() {
  std::erase_if(established_, [this](const auto& one) {
    if (context_->accepts_peer(one.second->peer_key())) return false;
    one.second->close("the secret of this connection was removed");
    return true;
  });
}

Result<std::unique_ptr<Listener>> PeerNetwork::listen(
    const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept) {
  return acceptor_.listen(
      at, [this, on_accept = std::move(on_accept)](std::unique_ptr<Connection> peer) {
        if (world_.allows_plain || is_encrypted(peer->login_state()))
          return on_accept(std::move(peer));
        acceptor_.note_refusal(
            peer->remote(), "it does not speak TLS: if it is a node, start it with --secret-file");
        peer->send(Bytes(kSecretRequired));
      });
}

void PeerNetwork::connect(const std::string& local_address, const Endpoint& to, Duration timeout,
                          Connected done) {
  auto dial = lifetime_.guard([this, local_address, to, timeout](Connected then) {
    world_.wire.connect(local_address, to, timeout, std::move(then));
  });
  dial(lifetime_.guard([this, to, dial,
                        done = std::move(done)](Result<std::unique_ptr<Connection>> wire) {
    if (!wire) return done(wire.error());
    TlsStream::Terms dialling = terms();
    dialling.dialled = to.address;
    dialling.on_refused = lifetime_.guard(std::bind_front(&TlsAcceptor::note_refusal, &acceptor_));
    if (world_.allows_plain) dialling.dial_plain = dial;
    done(std::unique_ptr<Connection>(
        std::make_unique<TlsStream>(world_.loop, std::move(*wire), std::move(dialling))));
  }));
}

Result<std::unique_ptr<DatagramSocket>> PeerNetwork::bind_datagrams(
    const Endpoint& at, std::function<void(const Endpoint& from, ByteView)> on_datagram) {
  auto socket =
      std::make_unique<SealedSocket>(SealedSocket::World{world_.loop, seal_, world_.allows_plain,
                                                         dropped_, std::move(on_datagram)},
                                     DatagramGuard(own_, random_.fork("session")));
  if (const Status bound = socket->bind(world_.wire, at); !bound) return bound.error();
  return std::unique_ptr<DatagramSocket>(std::move(socket));
}

}  // namespace parley::runtime
