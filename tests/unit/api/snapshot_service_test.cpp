// SnapshotService, over real connections in a simulated network.
#include "api/admin/snapshot_service.h"

#include <array>

#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"
#include "tests/unit/api/view_with_layout.h"

namespace parley::api::snapshot_service_test {

TEST_CASE("snapshot: list and remove name a member that does not serve the call") {
  fake::World world{1};
  const auto view = fake::empty_view();
  const runtime::RpcOptions options;
  std::array<MetricRegistry, 2> metrics;
  std::array<std::unique_ptr<runtime::Rpc>, 2> rpcs;
  for (std::size_t i = 0; i < rpcs.size(); ++i) {
    membership::NodeRecord& record = view->members.emplace_back().record;
    record.node.octets[0] = static_cast<std::uint8_t>(i + 1);
    record.address = "127.0.0." + std::to_string(i + 1);
    record.peer_port = 7401;
    runtime::RpcIdentity identity{record.node, 1, {}, "test"};
    identity.cluster.octets[0] = 1;
    fake::Node& host = world.node(record.address);
    rpcs[i] = std::move(*runtime::make_rpc(options, identity, record.peer(), host.loop(),
                                           host.network(), {}, metrics[i]));
  }
  view->self = view->members.front().record.node;
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  fake::TempStore store(loop);
  // Only the first node has the service, so the second does not know its verb.
  SnapshotService service(
      {loop, *rpcs[0], *store, [view] { return membership::ViewPtr(view); }, nullptr, nullptr}, {},
      Random(1));

  std::vector<std::vector<std::string>> missed;
  const auto note = [&missed](const Result<SnapshotService::Rows>& rows) {
    missed.push_back(rows.value().no_answer);
  };
  service.list(10s, note);
  service.remove("monday", 10s, note);
  world.run_for(1s);
  CHECK(missed == std::vector<std::vector<std::string>>(2, {"127.0.0.2"}));
}

}  // namespace parley::api::snapshot_service_test
