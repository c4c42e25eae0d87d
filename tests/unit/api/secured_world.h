// All ports for clients of a node with a secret, in the virtual world. Whatever gets past the check
// of rights is counted. Connections pass the real Lobby, and TLS is taken as done.
#pragma once

#include <capnp/dynamic.h>

#include "api/console/console.h"
#include "api/http/http_api.h"
#include "base/hash.h"
#include "runtime/tls/lobby.h"
#include "tests/unit/api/api_world.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/raw_messages.h"
#include "tests/unit/api/redis_world.h"

namespace parley::fake {

class CountedCoordinator final : public replication::Coordinator {
 public:
  explicit CountedCoordinator(runtime::Loop& loop) : store(loop) {}
  void write(replication::WriteRequest request,
             std::function<void(replication::WriteReply)> done) override {
    counted().write(std::move(request), std::move(done));
  }
  void read(replication::ReadRequest request,
            std::function<void(replication::ReadReply)> done) override {
    counted().read(std::move(request), std::move(done));
  }
  void apply(replication::ApplyRequest request,
             std::function<void(replication::ApplyReply)> done) override {
    counted().apply(std::move(request), std::move(done));
  }
  void batch(replication::BatchRequest request,
             std::function<void(replication::BatchReply)> done) override {
    counted().batch(std::move(request), std::move(done));
  }
  void scan(replication::ScanRequest request,
            std::function<void(replication::ScanReply)> done) override {
    counted().scan(std::move(request), std::move(done));
  }
  void inspect(replication::InspectRequest request,
               std::function<void(replication::InspectReply)> done) override {
    counted().inspect(std::move(request), std::move(done));
  }
  std::size_t in_flight() const override { return 0; }
  std::size_t writes_in_flight() const override { return 0; }
  bool is_full() const override { return false; }
  std::size_t writes_here() const override { return 0; }

  fake::Coordinator store;
  int calls = 0;

 private:
  fake::Coordinator& counted() {
    ++calls;
    return store;
  }
};

struct Counted {
  template <typename T = Error>
  T count(T answer = Error{ErrorCode::NotFound, "counted"}) {
    ++calls;
    return answer;
  }
  int calls = 0;
};

struct CountedAdmin final : api::ClusterAdmin, Counted {
  using Text = const std::string&;
  template <typename Row>
  using Rows = Done<client::Gathered<Row>>;

  explicit CountedAdmin(runtime::Loop& loop) : parts(board, loop) {}
  void status(Duration, Done<client::ClusterStatus> done) override { done(count()); }
  void can_stop(const client::StopQuestion&, Duration,
                const Done<client::StopVerdict>& done) override {
    done(count());
  }
  void clear_finding(Text, Duration, const Rows<std::string>& done) override { done(count()); }
  Result<client::RingInfo> ring() override { return count(); }
  api::doctor::Facts own_facts() override { return {}; }
  client::NodeInfo info() override { return count(client::NodeInfo()); }
  std::vector<client::GossipRow> gossip() override { return {count(client::GossipRow())}; }
  Result<std::vector<client::ReplicaAddress>> endpoints(Text, Text) override { return count(); }
  void hints(Duration, Rows<client::HintRow> done) override { done(count()); }
  void drop_hints(Text, Duration, Done<std::uint64_t> done) override { done(count()); }
  void repair(bool, Duration, Done<std::uint64_t> done) override { done(count()); }
  void repair_status(Duration, Rows<client::RepairRow> done) override { done(count()); }
  void conflicts(Text, Bytes, std::size_t, Duration, Done<client::ConflictPage> done) override {
    done(count());
  }
  Result<client::KeyspaceInfo> keyspace(Text) override { return count(); }
  void set_consistency(Text, Text, Text, Duration, Done<client::KeyspaceInfo> done) override {
    done(count());
  }
  Result<std::vector<client::FaultRow>> faults() override { return count(); }
  Result<std::uint64_t> inject_fault(const client::FaultSpec&) override { return count(); }
  Result<std::uint64_t> heal_faults(std::uint64_t, Text, Text) override { return count(); }
  void change_ring(const client::RingOrder&, Duration, Done<client::RingPlan> done) override {
    done(count());
  }
  void ring_change(Duration, Done<client::RingChange> done) override { done(count()); }
  void ring_history(Duration, Rows<client::RingEvent> done) override { done(count()); }
  void purge(WallTime, Duration, Done<client::PurgeStatus> done) override { done(count()); }
  Result<client::NodeLatencies> latencies() override { return count(); }
  void slow_requests(Duration, const Rows<client::SlowRequest>& done) override { done(count()); }
  api::SlotSumService& slot_sums() override { return *count(&parts.slot_sums); }
  api::KeyspaceAdmin& keyspace_admin() override { return *count(&parts.keyspaces); }
  api::DcAdmin& dc_admin() override { return *count(&parts.dcs); }
  api::UserAdmin* user_admin() override { return count(nullptr); }
  api::CompactionService* compactions() override { return count(nullptr); }
  api::SnapshotService* snapshots() override { return count(nullptr); }

  repair::test::Switchboard board;
  api::AdminParts parts;
};

struct CountedConsole final : api::Console, Counted {
  void cluster(Done<std::string> done) override { done(count()); }
  Result<std::string> ring() override { return count(); }
  void key(const api::kv::Caller&, const std::string&, Bytes, Done<std::string> done) override {
    done(count());
  }
  void carry_out(const api::ConsoleOrder&, Done<std::string> done) override { done(count()); }
};

class LobbyNetwork final : public runtime::Network {
 public:
  using Stream = std::unique_ptr<runtime::Connection>;

  explicit LobbyNetwork(Node& node)
      : node_(node),
        lobby_(std::make_shared<runtime::Lobby>(node.loop(), runtime::LobbyLimits(),
                                                [](const Endpoint&, const char*) {})) {}
  ~LobbyNetwork() override { lobby_->stop(); }

  Result<std::unique_ptr<runtime::Listener>> listen(
      const Endpoint& at, std::function<void(Stream)> on_accept) override {
    return node_.network().listen(at, [this, on_accept = std::move(on_accept)](Stream wire) {
      lobby_->enter(std::move(wire), [this, on_accept](Stream stream, ByteView) {
        stream->login_state()->is_encrypted = is_encrypted;
        on_accept(std::move(stream));
      });
    });
  }
  void connect(const std::string&, const Endpoint&, Duration,
               std::function<void(Result<Stream>)>) override {
    PARLEY_UNREACHABLE();
  }
  Result<std::unique_ptr<runtime::DatagramSocket>> bind_datagrams(
      const Endpoint&, std::function<void(const Endpoint&, ByteView)>) override {
    PARLEY_UNREACHABLE();
  }

  bool is_encrypted = true;

 private:
  Node& node_;
  std::shared_ptr<runtime::Lobby> lobby_;
};

inline constexpr std::uint16_t kRpcPort = 7400, kConsolePort = 7402, kRedisPort = 7403,
                               kApiPort = 7404;

// Chooses each edit of the keyspaces, and puts the result into the view.
struct CountedProposer final : membership::LayoutProposer {
  CountedProposer(runtime::Loop& a_loop, membership::View& a_view) : loop(a_loop), view(a_view) {}
  void propose(membership::Proposal proposal, Chosen done) override {
    ++calls;
    loop.start_timer(loop.now() + 20ms,
                     [this, edit = std::move(proposal.edit), done = std::move(done)] {
                       const auto layout = std::make_shared<membership::Layout>();
                       layout->keyspaces = view.keyspaces;
                       layout->redis_compat = view.redis_compat;
                       const Status edited = outcome ? edit(*layout) : outcome;
                       if (!edited) return done(edited.error());
                       view.keyspaces = layout->keyspaces;
                       done(membership::LayoutPtr(layout));
                     });
  }
  void spread(std::function<void(bool)> done) override { done(true); }

  runtime::Loop& loop;
  membership::View& view;
  Status outcome = Done{};
  int calls = 0;
};

struct SecuredWorld {
  World world{3};
  Node& node = world.node("127.0.0.1");
  MetricRegistry registry;
  runtime::KjPort kj{node.loop()};
  LobbyNetwork network{node};
  CountedCoordinator coordinator{node.loop()};
  CountedAdmin admin{node.loop()};
  CountedConsole console;
  const crypto::Secret secret{Bytes(32, 'a')};
  api::auth::UserTable users;
  api::auth::Authenticator authenticator{{secret}, node.loop(), {}, registry};
  api::ServeOptions options;
  std::shared_ptr<membership::View> view = std::make_shared<membership::View>();
  CountedProposer proposer{node.loop(), *view};
  KvParts kv_parts{node.loop(), coordinator, [this] { return view; }, &proposer};
  const api::KvWorld kv = kv_parts.world(options, "its seeds", &authenticator);
  api::kv::Access access{kv, {}};
  std::unique_ptr<api::ClientListener> rpc;
  std::unique_ptr<api::RedisPort> redis;
  std::unique_ptr<api::HttpApi> http;
  std::unique_ptr<api::HttpService> pages;

  SecuredWorld() {
    view->keyspaces.resize(2);
    view->keyspaces[0].name = "default";
    view->keyspaces[1].name = "other";
    view->ring = ring::Ring::build({});
    view->layout = std::make_shared<membership::Layout>();
    const KeyspaceId usual = view->keyspaces[0].id = {{1}}, other = view->keyspaces[1].id = {{2}};
    for (const auto& user : std::vector<api::auth::User>{{.name = "reader", .read = {usual}},
                                                         {.name = "writer", .write = {usual}},
                                                         {.name = "neighbour", .write = {other}},
                                                         {.name = "observer", .observe = true},
                                                         {.name = "admin", .admin = true},
                                                         {.name = "removed", .admin = true}}) {
      REQUIRE(users.add(sha256(password(user.name)), user).ok());
    }
    authenticator.set_users(&users);
    const std::string& host = node.address();
    rpc = std::move(*api::ClientListener::open({host, kRpcPort}, kv, admin, network, {}, registry));
    redis =
        std::move(*api::open_redis_port({host, kRedisPort}, kv, admin, 8, network, {}, registry));
    http = std::move(*api::open_http_api({host, kApiPort}, kv, admin,
                                         {8, [] { return 1000; }, [this] { admin.count(); }}, kj,
                                         network, {}, registry));
    pages = std::move(*api::make_http_service(kj, network, {host, kConsolePort},
                                              {[this] { return console.count("metrics"); },
                                               [] { return "its seeds"; },
                                               &console,
                                               "0123456789abcdef",
                                               {},
                                               &access},
                                              {}, registry));
  }

  std::string password(const std::string& user) const {
    return user == "operator" ? secret.operator_password() : crypto::make_password(sha256(user));
  }
  int calls() const { return coordinator.calls + admin.calls + console.calls + proposer.calls; }
  std::unique_ptr<Visitor> visit(std::uint16_t port) {
    return fake::visit(world, world.node("127.0.0.9"), {node.address(), port});
  }
  Bytes ask(Visitor& visitor, const Bytes& bytes) {
    if (!bytes.empty() && !visitor.closed) visitor.connection->send(bytes);
    world.run_for(200ms);
    return std::exchange(visitor.received, {});
  }
};

// Enough for any method to be carried out.
inline void fill_params(capnp::DynamicStruct::Builder params, const std::string& keyspace) {
  const capnp::Data::Reader key = kj::StringPtr("k").asBytes();
  for (const auto field : params.getSchema().getNonUnionFields()) {
    const kj::StringPtr name = field.getProto().getName();
    if (name == "keyspace") params.set(field, keyspace.c_str());
    if (name == "key") params.set(field, key);
    if (name == "keys") params.init(field, 1).as<capnp::DynamicList>().set(0, key);
    if (name == "writes") {
      fill_params(params.init(field, 1).as<capnp::DynamicList>()[0].as<capnp::DynamicStruct>(),
                  keyspace);
    }
    if (field.getType().isStruct())
      fill_params(params.init(field).as<capnp::DynamicStruct>(), keyspace);
  }
}

inline constexpr Target kBootstrapped{0, true, false};

inline Bytes call_of(std::uint32_t question, capnp::InterfaceSchema::Method method,
                     const Target& target, const std::string& keyspace = "") {
  return rpc_message([&](RpcMessage::Builder out) {
    auto call = begin_call<api::schema::Parley>(out, question, method.getOrdinal(), target);
    call.setInterfaceId(method.getContainingInterface().getProto().getId());
    fill_params(call.initParams().getContent().initAs<capnp::DynamicStruct>(method.getParamType()),
                keyspace);
  });
}

inline Bytes login_call(std::uint32_t question, const std::string& password) {
  return rpc_message([&](RpcMessage::Builder out) {
    auto params = begin_call<api::schema::Parley>(out, question, 2, kBootstrapped).initParams();
    params.getContent().initAs<api::schema::Parley::LoginParams>().setPassword(password.c_str());
  });
}

struct ServiceMethod {
  capnp::InterfaceSchema::Method method;
  Bytes opening;  // questions 0 and 1, of which the latter brings the service

  Bytes call(std::uint32_t question, const std::string& keyspace = "") const {
    return call_of(question, method, {1, true}, keyspace);
  }
};

// By name: all methods of all services that the bootstrap capability hands out.
inline std::map<std::string, ServiceMethod> service_methods() {
  std::map<std::string, ServiceMethod> out;
  for (const auto getter : capnp::Schema::from<api::schema::Parley>().getMethods()) {
    if (getter.getProto().getName() == "login") continue;
    const Bytes opening = bootstrap(0) + call_of(1, getter, kBootstrapped);
    const auto service = getter.getResultType().getFieldByName("service").getType().asInterface();
    for (const auto method : service.getMethods()) {
      REQUIRE(
          out.emplace(method.getProto().getName().cStr(), ServiceMethod{method, opening}).second);
    }
  }
  return out;
}

inline Bytes http_request(const std::string& line, const std::string& authorization,
                          const std::string& body = "") {
  return line + " HTTP/1.1\r\nHost: localhost\r\n" +
         (authorization.empty() ? "" : "Authorization: " + authorization + "\r\n") +
         (has(line, "/fault") ? "Origin: https://localhost\r\n" : "") +
         (body.empty() ? "" : "Content-Type: application/json\r\n") + with_text(body);
}

}  // namespace parley::fake
