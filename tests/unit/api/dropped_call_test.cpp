// What a client leaves on a node when it stops waiting for an answer.
#include <capnp/rpc-twoparty.h>

#include <functional>
#include <utility>
#include <vector>

#include "api/capnp/admin/admin_service.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley {
namespace {

using api::schema::Parley;

// Nothing that it is asked has an answer.
class SilentAdmin final : public fake::ClusterAdmin {
 public:
  using fake::ClusterAdmin::ClusterAdmin;
  void status(Duration, Done<client::ClusterStatus> done) override {
    unanswered.push_back(std::move(done));
  }
  std::vector<Done<client::ClusterStatus>> unanswered;
};

// Gives every caller a service of its own, which lives as long as the caller or one of its calls.
class Door final : public Parley::Server {
 public:
  Door(api::ServeStatePtr state, api::ClusterAdmin& admin)
      : state_(std::move(state)), admin_(admin) {}

  bool crowded = false;
  kj::Promise<void> keyValue(KeyValueContext context) override {
    if (crowded) connection_->refusal = [] { return std::nullopt; };
    context.getResults().setService(kj::heap<api::KvService>(state_, connection_));
    return kj::READY_NOW;
  }
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setService(kj::heap<api::AdminService>(admin_, state_, connection_));
    return kj::READY_NOW;
  }

 private:
  const api::ServeStatePtr state_;
  api::ClusterAdmin& admin_;
  const api::kv::CallerPtr connection_ = std::make_shared<api::kv::Caller>();
};

kj::Promise<void> get(Parley::Client& node) {
  auto request = node.keyValueRequest().send().getService().getRequest();
  request.setKey(kj::StringPtr("k").asBytes());
  return request.send().ignoreResult();
}
kj::Promise<void> put_many(Parley::Client& node) {
  auto request = node.keyValueRequest().send().getService().putManyRequest();
  request.initWrites(1)[0].setKey(kj::StringPtr("k").asBytes());
  return request.send().ignoreResult();
}
kj::Promise<void> status(Parley::Client& node) {
  return node.adminRequest().send().getService().statusRequest().send().ignoreResult();
}

TEST_CASE("client calls: a dropped call ends before it has an answer", "[api][client]") {
  runtime::KjPair pair;
  fake::Coordinator coordinator(pair.here.loop());
  coordinator.be_silent();
  std::vector<std::function<void(replication::ReadReply)>> unanswered;
  coordinator.on_read = [&](auto, auto done) { unanswered.push_back(std::move(done)); };
  SilentAdmin admin(pair.here.loop());
  api::ServeOptions options;
  fake::KvParts parts(pair.here.loop(), coordinator, fake::one_keyspace);
  const auto state = std::make_shared<api::ServeState>(parts.world(options), api::CallLimits{});

  kj::Own<kj::AsyncIoStream> near, far;
  pair.connect([&](auto c) { near = runtime::kj_stream(std::move(c), {}); },
               [&](auto c) { far = runtime::kj_stream(std::move(c), {}); });
  auto door = kj::heap<Door>(state, admin);
  door->crowded = GENERATE(false, true);
  capnp::TwoPartyVatNetwork vats(*near, capnp::rpc::twoparty::Side::SERVER);
  // NOLINTNEXTLINE(cppcoreguidelines-slicing): a client of the one interface is a client of any
  const auto server = capnp::makeRpcServer(vats, Parley::Client(kj::mv(door)));
  capnp::TwoPartyClient client(*far);
  auto node = client.bootstrap().castAs<Parley>();

  const auto idle = state.use_count();
  for (const auto ask : {get, put_many, status}) {
    kj::Promise<void> call = ask(node);
    pair.world.run_for(50ms);
    CHECK(state.use_count() > idle);
    call = nullptr;
    pair.world.run_for(50ms);
    CHECK(state.use_count() == idle);
  }
  CHECK(unanswered.size() + coordinator.unanswered.size() + admin.unanswered.size() == 3);
}

}  // namespace
}  // namespace parley
