#include "api/capnp/client_listener.h"

#include <capnp/rpc-twoparty.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include <algorithm>
#include <utility>

#include "api/capnp/admin/admin_service.h"
#include "api/capnp/connection_meter.h"
#include "api/capnp/message_limits.h"
#include "api/capnp/short_way.h"
#include "api/schema/client_codec.h"
#include "base/send_time.h"
#include "runtime/kj/kj_port.h"

namespace parley::api {

namespace {

// A client that asked something so lately will ask again: closing it would only bring it back.
constexpr Duration kQuietLeast = 1s;
constexpr std::int64_t kCrowdedRetryMs = 1000;

// What a connection gets first.
class Bootstrap final : public Guarded<schema::Parley> {
 public:
  Bootstrap(ClusterAdmin& admin, const ServeStatePtr& state, const kv::CallerPtr& caller)
      : Guarded(state, caller),
        state_(state),
        caller_(caller),
        key_value_(kj::heap<KvService>(state, caller)),
        admin_(kj::heap<AdminService>(admin, state, caller)) {}

  // It ends in its own turn, so the calls behind it find the login.
  kj::Promise<void> login(LoginContext context) override {
    state_->require_open();
    const Status done =
        state_->access.log_in(*caller_, client::text_of(context.getParams().getPassword()));
    if (!done) client::write_failure(done.error(), context.getResults().initFailure());
    return kj::READY_NOW;
  }
  kj::Promise<void> keyValue(KeyValueContext context) override {
    auto results = context.getResults();
    results.setService(key_value_);
    results.setKnownNeeds(client::kKnownNeeds);
    if (!state_->open) return kj::READY_NOW;
    results.setClockMs(std::max(travelling_ms(state_->access.loop().now()), 1U));
    if (const auto view = state_->access.view(); view && (*view)->has_dcs())
      results.setDc(client::text_for((*view)->dc_name((*view)->self_dc)));
    return kj::READY_NOW;
  }
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setService(admin_);
    return kj::READY_NOW;
  }

 private:
  const ServeStatePtr state_;
  const kv::CallerPtr caller_;
  schema::KeyValue::Client key_value_;
  schema::Admin::Client admin_;
};

ServeStatePtr make_state(KvWorld world) {
  CallLimits limits;
  limits.connection_calls_most = world.options.max_calls();
  limits.connection_unread_most = world.options.max_unread_bytes();
  limits.unread_most = 2 * limits.connection_unread_most;  // no client alone fills the node
  return std::make_shared<ServeState>(std::move(world), limits);
}

using AbortType = capnp::rpc::Exception::Type;

// What a client is told before its connection is closed; its calls fail with this text.
Bytes farewell(const std::string& reason, AbortType type = AbortType::OVERLOADED) {
  capnp::MallocMessageBuilder message;
  auto why = message.initRoot<capnp::rpc::Message>().initAbort();
  why.setReason(client::text_for(reason));
  why.setType(type);
  const auto words = capnp::messageToFlatArray(message);
  return Bytes(words.asChars().begin(), words.asChars().size());
}

// What would let a node with this room take more clients.
std::string advice(const ConnectionRoom& room, const ServeOptions& options) {
  if (room.clients >= options.max_connections()) {
    return "raise serve.max_connections";
  }
  return "let it open more files: ulimit -n " + std::to_string(room.files_wanted);
}

Error crowded(const ConnectionRoom& room, const ServeOptions& options) {
  return {ErrorCode::Overloaded,
          "this node has as many clients as it may (" + std::to_string(room.clients) +
              ") and all are active: ask another node, try again, or " + advice(room, options),
          kCrowdedRetryMs};
}

}  // namespace

struct ClientListener::Activity {
  std::string host;
  Instant quiet_since;
  Place place = Place::None;
  bool receives = false;  // a message that is not whole yet
  kv::CallerPtr caller = std::make_shared<kv::Caller>();

  bool is_busy() const { return receives || caller->calls > 0 || caller->unread > 0; }
};

struct ClientListener::Session {
  Session(std::unique_ptr<runtime::Connection> connection, const runtime::KjStreamLimits& limits,
          std::shared_ptr<Activity> an_activity, std::unique_ptr<runtime::MessageDoor> door,
          schema::Parley::Client bootstrap)
      : activity(std::move(an_activity)),
        stream(runtime::kj_stream(std::move(connection), limits, std::move(door))),
        last_words(*stream),
        vats(*stream, capnp::rpc::twoparty::Side::SERVER, reader_options()),
        // NOLINTNEXTLINE(cppcoreguidelines-slicing): any client is only a reference to its server
        rpc(capnp::makeRpcServer(vats, kj::mv(bootstrap))) {
    rpc.setFlowLimit(kFlowWordsMost);
  }

  // Written when nothing else writes to the stream any more, and before that closes.
  struct LastWords {
    explicit LastWords(kj::AsyncIoStream& to) : stream(to) {}
    KJ_DISALLOW_COPY(LastWords);
    ~LastWords() {
      // Such a stream takes them at once.
      if (!bytes.empty()) const auto taken = stream.write(bytes.data(), bytes.size());
    }
    kj::AsyncIoStream& stream;
    Bytes bytes;
  };

  const std::shared_ptr<Activity> activity;
  bool refused = false;
  kj::Own<kj::AsyncIoStream> stream;
  LastWords last_words;
  capnp::TwoPartyVatNetwork vats;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
  kj::Promise<void> watch = nullptr;
};

ClientListener::ClientListener(KvWorld world, ClusterAdmin& admin, Logger log,
                               MetricRegistry& metrics, Room room_now)
    : state_(make_state(std::move(world))),
      admin_(admin),
      log_(log.on_floor("api")),
      room_(room_now ? std::move(room_now) : [state = state_] {
        return room_for_connections(0, 0, state->access.options().max_connections());
      }),
      connections_gauge_(metrics, "client_connections", "Client connections open.",
                         [this] { return static_cast<double>(served_ + crowd_); }),
      most_gauge_(metrics, "client_connections_most",
                  "The maximum number of client connections at present.",
                  [this] {
                    const ConnectionRoom room = room_();
                    return static_cast<double>(room.clients + room.operators);
                  }),
      calls_gauge_(metrics, "client_calls_in_flight",
                   "Client calls under way. Each item of a bulk request or batch counts.",
                   [this] { return static_cast<double>(state_->access.gate().calls()); }),
      unread_gauge_(metrics, "client_unread_bytes",
                    "Answers unread by clients that are behind with reading.",
                    [this] { return static_cast<double>(state_->access.gate().unread()); }),
      accepted_(metrics, "client_connections_total", "Client connections taken."),
      displaced_(metrics, "client_connections_displaced_total",
                 "Client connections closed for a new one, after a while without a call."),
      turned_away_(metrics, "client_connections_refused_total",
                   "New client connections that came at the maximum, and could displace none."),
      messages_refused_(metrics, "client_messages_refused_total",
                        "Client messages over a limit or with a hostile segment table."),
      given_up_(metrics, "client_connections_given_up_total",
                "Connections of slow clients that were closed after a timeout."),
      shed_(metrics, "client_calls_shed_total",
            "Client calls refused because more came than the node could read in time.") {
  state_->access.on_shed = lifetime_.guard([this] { shed_.add(); });
}

ClientListener::~ClientListener() {
  state_->open = false;
  state_->end_streams();
}

Result<std::unique_ptr<ClientListener>> ClientListener::open(const Endpoint& at, KvWorld world,
                                                             ClusterAdmin& admin,
                                                             runtime::Network& network, Logger log,
                                                             MetricRegistry& metrics, Room room) {
  std::unique_ptr<ClientListener> out(
      new ClientListener(std::move(world), admin, log, metrics, std::move(room)));
  auto listener = network.listen(
      at, out->lifetime_.guard([self = out.get()](std::unique_ptr<runtime::Connection> incoming) {
        self->accept(std::move(incoming));
      }));
  if (!listener) return listener.error();
  out->listener_ = std::move(*listener);
  return out;
}

runtime::KjStreamLimits ClientListener::limits_for(const runtime::Connection& connection,
                                                   const std::shared_ptr<Activity>& activity) {
  const ServeOptions& options = state_->access.options();
  const std::string from = to_text(connection.remote());
  runtime::KjStreamLimits limits;
  limits.answers_first = true;
  limits.first_message_timeout = options.first_message_timeout();
  limits.message_most = options.message_timeout();
  limits.write_stall_most = options.send_timeout();
  limits.on_refused = lifetime_.guard([this, from, activity](const Error& error) {
    messages_refused_.add();
    if (activity->place == Place::None && !strangers_.count(state_->access.loop().now())) return;
    log_.info("client.message_refused", {{"from", from}, {"reason", error.message}});
  });
  limits.on_given_up = lifetime_.guard([this, from, activity](const Error& error) {
    given_up_.add();
    if (activity->place == Place::None && !strangers_.count(state_->access.loop().now())) return;
    log_.info("client.given_up", {{"from", from}, {"reason", error.message}});
  });
  limits.on_input = [state = state_, activity](bool partial) {
    activity->receives = partial;
    activity->quiet_since = state->access.loop().now();
  };
  limits.on_taken = [caller = activity->caller](const runtime::TakenBytes& message) {
    caller->arrived = message.arrived;
  };
  limits.on_output = [state = state_, activity](std::size_t written, std::size_t unread) {
    state->access.note_output(*activity->caller, written, unread);
    if (written > 0) activity->quiet_since = state->access.loop().now();
  };
  return limits;
}

void ClientListener::accept(std::unique_ptr<runtime::Connection> connection) {
  const std::uint64_t id = ++sessions_begun_;
  const auto activity = std::make_shared<Activity>();
  const Endpoint remote = connection->remote();
  const auto login = activity->caller->login.connection = connection->login_state();
  activity->host = activity->caller->address = remote.address;
  activity->quiet_since = state_->access.loop().now();
  if (runtime::is_stranger(login)) {
    login->take_place = [this, id, remote] {
      return take_place(id, *sessions_.at(id)->activity, remote);
    };
    login->on_limit = [&to = *connection](const char* why) {
      to.send(farewell(std::string(why) + ", and did nothing: log in first", AbortType::FAILED));
    };
  } else if (!take_place(id, *activity, remote)) {
    return connection->send(farewell(crowded(room_(), state_->access.options()).message));
  }
  welcome(id, std::move(connection), activity);
}

bool ClientListener::take_place(std::uint64_t id, Activity& activity, const Endpoint& remote) {
  const ConnectionRoom room = room_();
  // More than one when there is less room than there was.
  while (served_ >= room.clients && make_room(activity.host, Place::Served)) {
  }
  if (served_ < room.clients) {
    activity.place = Place::Served;
    ++served_;
    return true;
  }
  if (crowd_ >= room.operators) make_room(activity.host, Place::Crowd);
  if (crowd_ >= room.operators) {
    turned_away(to_text(remote));
    return false;
  }
  activity.place = Place::Crowd;
  ++crowd_;
  // Asked only while the state is open, so while this lives.
  activity.caller->refusal = [this, id] { return refusal(id); };
  return true;
}

void ClientListener::welcome(std::uint64_t id, std::unique_ptr<runtime::Connection> connection,
                             const std::shared_ptr<Activity>& activity) {
  accepted_.add();
  connection->count_buffers([] { return 12_KiB; });  // the RPC library's state
  runtime::KjStreamLimits limits = limits_for(*connection, activity);
  limits.meter = std::make_shared<ConnectionMeter>(state_, [this, id, tell = limits.on_given_up] {
    tell({ErrorCode::NoAnswer, "it paused within a large message while memory was short"});
    forget(id);
  });
  schema::Parley::Client bootstrap = kj::heap<Bootstrap>(admin_, state_, activity->caller);
  auto door = std::make_unique<ShortWay>(KvCalls(state_, activity->caller),
                                         [activity] { return activity->place == Place::Served; });
  auto session = std::make_unique<Session>(std::move(connection), limits, activity, std::move(door),
                                           kj::mv(bootstrap));
  auto ended = lifetime_.guard([this, id] { forget(id); });
  session->watch =
      session->vats.onDisconnect()
          .then([ended]() mutable { ended(); }, [ended](kj::Exception&&) mutable { ended(); })
          .eagerlyEvaluate(nullptr);
  sessions_.emplace(id, std::move(session));
}

void ClientListener::end(std::uint64_t id) {
  const auto session = sessions_.extract(id);
  const Place place = session.empty() ? Place::None : session.mapped()->activity->place;
  if (place == Place::Served) --served_;
  if (place == Place::Crowd) --crowd_;
}

bool ClientListener::make_room(const std::string& host, Place place) {
  std::vector<Guest> guests;
  for (const auto& [id, session] : sessions_) {
    const Activity& activity = *session->activity;
    if (activity.place != place) continue;
    guests.push_back({id, activity.host, activity.quiet_since, activity.is_busy()});
  }
  const auto id = who_gives_way(guests, host, state_->access.loop().now(), kQuietLeast);
  if (!id) return false;
  sessions_.at(*id)->last_words.bytes =
      farewell("closed for another client after a while without a call; connect again");
  end(*id);
  displaced_.add();
  return true;
}

// At each request of a client that came when all places were taken.
std::optional<Error> ClientListener::refusal(std::uint64_t id) {
  const ConnectionRoom room = room_();
  const auto found = sessions_.find(id);
  // capnp may dispatch a call that it took before the session ended.
  if (found == sessions_.end()) return crowded(room, state_->access.options());
  Session& session = *found->second;
  if (session.activity->place == Place::Served) return std::nullopt;
  if (served_ < room.clients) {
    session.activity->place = Place::Served;
    ++served_;
    --crowd_;
    return std::nullopt;
  }
  if (!std::exchange(session.refused, true)) turned_away(session.activity->host);
  return crowded(room, state_->access.options());
}

void ClientListener::turned_away(const std::string& from) {
  turned_away_.add();
  const auto times = refusals_.count(state_->access.loop().now());
  if (!times) return;
  log_.warn("client.no_place", {{"from", from},
                                {"times", *times},
                                {"connections", sessions_.size()},
                                {"advice", advice(room_(), state_->access.options())}});
}

void ClientListener::forget(std::uint64_t session) {
  // A session cannot be destroyed inside one of its own promises.
  state_->access.loop().post(lifetime_.guard([this, session] { end(session); }));
}

void ClientListener::drain() {
  listener_.reset();
  state_->access.drain();
  state_->end_streams();
}

}  // namespace parley::api
