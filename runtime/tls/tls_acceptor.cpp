#include "runtime/tls/tls_acceptor.h"

namespace parley::runtime {
namespace {

// Connections that are still in the lobby when it goes are not handed on.
struct LobbyListener final : Listener {
  std::unique_ptr<Listener> wire;
  Lifetime lifetime;
};

}  // namespace

TlsAcceptor::TlsAcceptor(const TlsWorld& world, std::string port,
                         std::function<TlsStream::Terms()> terms)
    : world_(world),
      port_(std::move(port)),
      terms_(std::move(terms)),
      refused_(world.metrics, "tls_connections_refused_total",
               "Connections closed because TLS failed or a limit before the login was reached.",
               {{"port", port_}}),
      strangers_(world.metrics, "unauthenticated_connections",
                 "Connections that have not logged in yet.",
                 [this] { return static_cast<double>(lobby_->size()); }, {{"port", port_}}) {
  lobby_ = std::make_shared<Lobby>(world.loop, world.lobby,
                                   lifetime_.guard([this](const Endpoint& remote, const char* why) {
                                     note_refusal(remote, why);
                                   }));
}

Result<std::unique_ptr<Listener>> TlsAcceptor::listen(
    const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept) {
  auto out = std::make_unique<LobbyListener>();
  const Lobby::Claim claim = out->lifetime.guard(
      [this, on_accept = std::move(on_accept)](std::unique_ptr<Connection> wire, ByteView first) {
        if (first.empty() && !world_.allows_plain)
          return note_refusal(wire->remote(), "it sent nothing within 10 s");
        on_accept(wrap(std::move(wire), first));
      });
  auto wire = world_.wire.listen(at, [this, claim](std::unique_ptr<Connection> accepted) {
    lobby_->enter(std::move(accepted), claim);
  });
  if (!wire) return wire.error();
  out->wire = std::move(*wire);
  return std::unique_ptr<Listener>(std::move(out));
}

std::unique_ptr<Connection> TlsAcceptor::wrap(std::unique_ptr<Connection> wire, ByteView first) {
  if (!first.starts_with(crypto::kTlsHandshake)) {
    if (world_.allows_plain) wire->login_state()->on_login();
    return wire;
  }
  wire->login_state()->is_encrypted = true;
  TlsStream::Terms terms = terms_();
  terms.on_refused = lifetime_.guard(std::bind_front(&TlsAcceptor::note_refusal, this));
  return std::make_unique<TlsStream>(world_.loop, std::move(wire), std::move(terms));
}

void TlsAcceptor::note_refusal(const Endpoint& remote, const std::string& why) {
  refused_.add();
  const auto times = pauses_.try_emplace(why, 10s).first->second.count(world_.loop.now());
  if (!times) return;
  world_.log.warn("tls.refused",
                  {{"port", port_}, {"remote", remote}, {"reason", why}, {"times", *times}});
}

}  // namespace parley::runtime
