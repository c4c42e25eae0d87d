// What a later version of a client may ask of this one.
#include <optional>

#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/view_with_layout.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley {
namespace {

using api::schema::KeyValue;

TEST_CASE("client calls: what needs more than this version knows is not done", "[api][client]") {
  runtime::KjPair pair;
  fake::Coordinator coordinator(pair.here.loop());
  const api::ServeOptions options;
  const auto view = fake::empty_view();
  view->keyspaces.emplace_back().name = "default";
  fake::KvParts parts(pair.here.loop(), coordinator,
                      [&view]() -> membership::ViewPtr { return {view}; });
  const auto state = std::make_shared<api::ServeState>(parts.world(options), api::CallLimits{});
  KeyValue::Client service(kj::heap<api::KvService>(state, std::make_shared<api::kv::Caller>()));
  const std::uint8_t needs = GENERATE(std::uint8_t{0}, std::uint8_t{1}, std::uint8_t{2},
                                      std::uint8_t{4}, std::uint8_t{8}, std::uint8_t{128});
  std::optional<api::schema::ErrorCode> wrote, read;
  auto put = service.putRequest();
  put.initWrite().setKey(kj::StringPtr("k").asBytes());
  put.initOptions().setNeeds(needs);
  auto get = service.getRequest();
  get.setKey(kj::StringPtr("k").asBytes());
  get.initOptions().setNeeds(needs);
  const auto put_ended =
      put.send()
          .then([&](auto&& answer) { wrote = answer.getResult().getFailure().getCode(); })
          .eagerlyEvaluate(nullptr);
  const auto get_ended =
      get.send()
          .then([&](auto&& answer) { read = answer.getResult().getFailure().getCode(); })
          .eagerlyEvaluate(nullptr);
  pair.world.run_for(50ms);
  const auto expected =
      needs <= 4 ? api::schema::ErrorCode::NONE : api::schema::ErrorCode::UNSUPPORTED;
  CHECK(wrote == expected);
  CHECK(read == expected);
  CHECK(coordinator.ops().size() == (needs <= 4 ? 1 : 0));
}

}  // namespace
}  // namespace parley
