// ClientListener: the client port. Takes connections, gives each a Parley capability with its own
// limits, and ends them. When all places are taken the client that was quiet longest gives way; if
// none was, the new one may ask what is wrong and do no more. A driver; loop thread only, with a
// KjPort on it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "api/admin/cluster_admin.h"
#include "api/capnp/kv_service.h"
#include "api/kv/connection_room.h"
#include "api/kv/serve_options.h"
#include "base/lifetime.h"
#include "base/log.h"
#include "base/log_pause.h"
#include "base/metric.h"
#include "runtime/kj/kj_port.h"
#include "runtime/network.h"

namespace parley::api {

class ClientListener {
 public:
  // How many there may be now, which changes with the cluster.
  using Room = std::function<ConnectionRoom()>;
  // References outlive it. Without a `room` serve.max_connections alone counts. Error
  // InvalidArgument when `at` cannot be bound.
  static Result<std::unique_ptr<ClientListener>> open(const Endpoint& at, KvWorld world,
                                                      ClusterAdmin& admin,
                                                      runtime::Network& network, Logger log,
                                                      MetricRegistry& metrics, Room room = {});
  // Ends every connection; calls that the Coordinator has go on there.
  ~ClientListener();
  ClientListener(const ClientListener&) = delete;
  ClientListener& operator=(const ClientListener&) = delete;

  // Takes no more connections; new calls are answered NotReady. Those under way go on.
  void drain();
  // Items of batches counted singly.
  std::size_t calls_under_way() const { return state_->access.gate().calls(); }
  std::size_t connections() const { return sessions_.size(); }

 private:
  enum class Place : std::uint8_t {
    None,  // it has not logged in yet
    Served,
    Crowd,  // it came when all places were taken
  };
  struct Session;
  struct Activity;
  using Sessions = std::map<std::uint64_t, std::unique_ptr<Session>>;

  ClientListener(KvWorld world, ClusterAdmin& admin, Logger log, MetricRegistry& metrics,
                 Room room);
  runtime::KjStreamLimits limits_for(const runtime::Connection& connection,
                                     const std::shared_ptr<Activity>& activity);
  void accept(std::unique_ptr<runtime::Connection> connection);
  bool take_place(std::uint64_t id, Activity& activity, const Endpoint& remote);
  void welcome(std::uint64_t id, std::unique_ptr<runtime::Connection> connection,
               const std::shared_ptr<Activity>& activity);
  void forget(std::uint64_t session);
  void end(std::uint64_t session);
  bool make_room(const std::string& host, Place place);
  std::optional<Error> refusal(std::uint64_t session);
  void turned_away(const std::string& from);

  const ServeStatePtr state_;
  ClusterAdmin& admin_;
  const Logger log_;
  const Room room_;
  std::unique_ptr<runtime::Listener> listener_;
  Sessions sessions_;
  std::uint64_t sessions_begun_ = 0;
  std::size_t served_ = 0, crowd_ = 0;  // sessions, by their place
  LogPause refusals_, strangers_;
  Gauge connections_gauge_, most_gauge_, calls_gauge_, unread_gauge_;
  Counter accepted_, displaced_, turned_away_, messages_refused_, given_up_, shed_;
  Lifetime lifetime_;
};

}  // namespace parley::api
