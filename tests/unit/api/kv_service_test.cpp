// Batches, and what counts as under way: a KvService in this process before a fake coordinator.
#include "api/capnp/kv_service.h"

#include <utility>
#include <vector>

#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley::api {
namespace {

struct Service {
  runtime::KjPair pair;
  ServeOptions options;
  fake::Coordinator coordinator{pair.here.loop()};
  const std::shared_ptr<membership::View> view =
      std::make_shared<membership::View>(*fake::one_keyspace());
  fake::KvParts parts{pair.here.loop(), coordinator,
                      [this]() -> membership::ViewPtr { return {view}; }};
  const ServeStatePtr state = std::make_shared<ServeState>(parts.world(options), CallLimits{});
  const kv::CallerPtr connection = std::make_shared<kv::Caller>();
  schema::KeyValue::Client client = kj::heap<KvService>(state, connection);
};

TEST_CASE(
    "kv service: an answered write counts on the node while its callback is kept, and on its "
    "connection no more",
    "[api][client]") {
  Service service;
  std::vector<std::function<void(replication::WriteReply)>> unended;
  service.coordinator.on_write = [&](const auto&, const auto& done) {
    done({});
    unended.push_back(done);
  };
  auto one = service.client.putRequest();
  one.initWrite().setKey(kj::StringPtr("k").asBytes());
  service.pair.await(one.send().ignoreResult());
  CHECK(service.connection->calls == 0);
  CHECK(service.state->access.gate().calls() == 1);
  auto many = service.client.putManyRequest();
  for (auto write : many.initWrites(2)) write.setKey(kj::StringPtr("k").asBytes());
  service.pair.await(many.send().ignoreResult());
  CHECK(service.connection->calls == 0);
  CHECK(service.state->access.gate().calls() == 3);
  unended.clear();
  CHECK(service.state->access.gate().calls() == 0);
}

TEST_CASE("kv service: the reads of a batch may be answered at once", "[api][client]") {
  Service service;
  service.coordinator.on_read = [](const replication::ReadRequest& request, const auto& done) {
    CHECK(request.at_once);
    replication::ReadReply reply;
    reply.values = {{request.key, "v1"}};
    done(std::move(reply));
  };
  auto many = service.client.getManyRequest();
  auto keys = many.initKeys(2);
  keys.set(0, kj::StringPtr("a").asBytes());
  keys.set(1, kj::StringPtr("b").asBytes());
  std::vector<Bytes> read;
  service.pair.await(many.send().then([&](auto&& reply) {
    for (const auto result : reply.getResults()) {
      const auto value = result.getValues()[0].getValue();
      read.emplace_back(value.asChars().begin(), value.size());
    }
  }));
  CHECK(read == std::vector<Bytes>{"a", "b"});
}

TEST_CASE("kv service: a delete without a context deletes all, whatever else it carries",
          "[api][client]") {
  const bool has_flag = GENERATE(false, true), has_op = GENERATE(false, true);
  CAPTURE(has_flag, has_op);
  Service service;
  service.coordinator.on_read = [](const replication::ReadRequest&, const auto& done) {
    replication::ReadReply reply;
    reply.outcome = replication::Outcome::Ok;
    reply.values = {{"old", "v1"}};
    reply.context = "seen";
    done(std::move(reply));
  };
  std::vector<replication::WriteRequest> writes;
  service.coordinator.on_write = [&](const replication::WriteRequest& request, const auto& done) {
    writes.push_back(request);
    replication::WriteReply reply;
    reply.outcome = replication::Outcome::Ok;
    done(std::move(reply));
  };
  auto erase = service.client.deleteRequest();
  auto write = erase.initWrite();
  write.setKey(kj::StringPtr("k").asBytes());
  write.setIsDelete(has_flag);
  if (has_op) write.setOpId(kj::StringPtr("sixteen bytes...").asBytes());
  service.pair.await(erase.send().then(
      [](auto&& reply) { CHECK(reply.getResult().getOutcome() == schema::Outcome::OK); }));
  REQUIRE(writes.size() == 1);
  CHECK_FALSE(writes[0].value);
  CHECK(writes[0].context == "seen");
}

TEST_CASE("kv service: a delete supersedes the earlier items of its key", "[api][client]") {
  Service service;
  service.coordinator.values["k"] = "old";
  auto many = service.client.putManyRequest();
  auto writes = many.initWrites(4);
  for (auto write : writes) write.setKey(kj::StringPtr("k").asBytes());
  writes[1].setIsDelete(true);
  writes[3].setIsDelete(true);
  service.pair.await(many.send().then([](auto&& reply) {
    CHECK(reply.getResults().size() == 4);
    for (const auto result : reply.getResults()) CHECK(result.getOutcome() == schema::Outcome::OK);
  }));
  CHECK(service.coordinator.writes == 1);
  CHECK(service.coordinator.values.empty());
}

TEST_CASE("kv service: a get before a write has the write's level, and reads what that needs",
          "[api][client]") {
  using BeforeWrite = schema::ReadOptions::BeforeWrite;
  const bool is_lww = GENERATE(false, true), wants_values = GENERATE(false, true);
  const replication::Level all{replication::Level::Kind::All, 0};
  Service service;
  membership::KeyspaceRecord& keyspace = service.view->keyspaces.front();
  keyspace.write_level = replication::level_code(all);
  if (is_lww) keyspace.conflict_rule = membership::ConflictRule::LastWriterWins;
  service.coordinator.on_read = [&](const replication::ReadRequest& request, const auto& done) {
    CHECK(request.level == all);
    replication::ReadReply reply;
    reply.outcome = replication::Outcome::Ok;
    reply.values = {{"value", "v1"}};
    done(std::move(reply));
  };
  auto get = service.client.getRequest();
  get.setKey(kj::StringPtr("k").asBytes());
  get.initOptions().setBeforeWrite(wants_values ? BeforeWrite::VALUES : BeforeWrite::CONTEXT);
  service.pair.await(get.send().then([&](auto&& reply) {
    CHECK(reply.getResult().getOutcome() == schema::Outcome::OK);
    const auto values = reply.getResult().getValues();
    CHECK(values.size() == (is_lww && !wants_values ? 0 : 1));
    for (const auto value : values) CHECK(value.getValue().size() == (wants_values ? 5 : 0));
  }));
}

}  // namespace
}  // namespace parley::api
