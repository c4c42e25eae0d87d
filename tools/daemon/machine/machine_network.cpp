#include "tools/daemon/machine/machine_network.h"

#include <sys/socket.h>

namespace parley::daemon {
namespace {

struct PortShare final : runtime::Listener {
  ~PortShare() override {
    if (!inbox) return;
    shutdown(inbox.get(), SHUT_WR);
    runtime::send_local(supervisor, kInboxClosed, {}, MSG_DONTWAIT);
  }

  int supervisor = -1;
  runtime::Descriptor inbox;
  std::unique_ptr<runtime::Listener> shared, own;
};

constexpr Duration kPortTimeout = 60s;

}  // namespace

Result<runtime::Descriptor> request_port(int supervisor, const PortRequest& request,
                                         Duration timeout) {
  auto inbox = runtime::SocketPair::create(), reply = runtime::SocketPair::create();
  if (!inbox || !reply) return (inbox ? reply : inbox).error();
  // A socket's timeout begins again after a pause of this process, while that of poll runs on.
  const auto millis = to_millis(timeout);
  const timeval limit{millis / 1000, millis % 1000 * 1000};
  setsockopt(reply->receiver.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  runtime::send_local(supervisor, request.encode(),
                      {inbox->sender.get(), inbox->receiver.get(), reply->sender.get()});
  reply->sender = runtime::Descriptor();  // so the wait ends if the request is lost
  const auto answer = runtime::receive_local(reply->receiver.get());
  if (!answer) {
    shutdown(inbox->receiver.get(), SHUT_WR);  // the supervisor may still read the request
    return invalid("the supervisor does not answer");
  }
  if (answer->bytes.empty()) return invalid("the supervisor has too many open files");
  if (answer->bytes != kPortGranted) return invalid(answer->bytes);
  return std::move(inbox->receiver);
}

// Operators and monitors are served by one node as long as possible, so that answers fit together.
Result<std::unique_ptr<runtime::Listener>> MachineNetwork::listen(const Endpoint& at,
                                                                  OnAccept on_accept) {
  if (at.port == config_.peer_port) return world_.network().listen(at, std::move(on_accept));
  PortRequest request{config_.seat.number, at, at.port != config_.http_port};
  auto share = std::make_unique<PortShare>();
  if (at.port == config_.client_port) {
    auto own = world_.network().listen(at, on_accept);
    if (!own) return own.error();
    share->own = std::move(*own);
    request.at.port = config_.configured_client_port();
    request.is_round_robin = false;
  }
  auto inbox = request_port(supervisor_, request, kPortTimeout);
  if (!inbox)
    return invalid("cannot listen on " + to_text(request.at) + ": " + inbox.error().message);
  share->supervisor = supervisor_;
  share->inbox = std::move(*inbox);
  auto shared = world_.receive_connections(share->inbox.get(), std::move(on_accept));
  if (!shared) return shared.error();
  share->shared = std::move(*shared);
  return std::unique_ptr<runtime::Listener>(std::move(share));
}

}  // namespace parley::daemon
