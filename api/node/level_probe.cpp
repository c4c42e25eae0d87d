#include "api/node/level_probe.h"

#include "api/http/query.h"
#include "replication/replica_plan.h"

namespace parley::api {
namespace {

// A probe needs no login, so it looks at a fixed sample of slots, the same on all nodes. Their
// number is odd, and the stride is the golden section of the ring, which spreads them evenly.
constexpr std::size_t kProbedSlots = 255, kProbeStride = 40503;

}  // namespace

Status probe_level(const membership::View& view, const std::string& keyspace,
                   const std::string& level) {
  std::optional<replication::Level> parsed;
  if (Status read = read_level(level, parsed); !read) return read;
  const membership::KeyspaceRecord* record = view.keyspace(keyspace);
  if (record == nullptr || record->is_system()) return invalid("there is no such keyspace");
  std::size_t refused = 0;
  for (std::size_t i = 0; i < kProbedSlots; ++i) {
    const auto plan =
        replication::plan_slot(view, record->id, static_cast<Slot>(i * kProbeStride), *parsed);
    if (!plan) return plan.error();
    if (plan->refusal && ++refused > kProbedSlots / 2) {
      return Error{ErrorCode::Unavailable, "most keys are refused here: " + plan->refusal->message +
                                               replication::failed_owners(*plan, {})};
    }
  }
  return Done{};
}

}  // namespace parley::api
