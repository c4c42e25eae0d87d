// Access::delete_range: the driver of a RangeDelete.
#include <algorithm>
#include <utility>

#include "api/kv/access.h"
#include "api/kv/fallback_read.h"
#include "api/kv/range_delete.h"
#include "replication/dc_levels.h"

namespace parley::api::kv {
namespace {

struct DeletingRange {
  Access& access;
  const Lifetime& alive;  // of the Access
  CallerPtr caller;
  Plan plan;
  RangeDelete rows;
  TicketPtr room;
  Access::Then<RangeDeleted> done;
};

void delete_more_rows(const std::shared_ptr<DeletingRange>& it) {
  if (it->caller->has_left) it->rows.fail({ErrorCode::Unavailable, "the client has left"});
  const Instant now = it->access.loop().now();
  while (auto write = it->rows.next(now)) {
    it->access.write(it->plan, std::move(*write),
                     it->alive.guard([it](const replication::WriteReply& reply) {
                       it->rows.answered(reply);
                       delete_more_rows(it);
                     }));
  }
  if (it->rows.open() > 0) return;
  RangeDeleted result = it->rows.result();
  result.level = it->plan.level;
  result.is_degraded = it->rows.is_degraded();
  it->done(std::move(result));
}

// A single replica may lack rows, so it lists alone only if the client has named such a level, or
// if no majority answers.
Plan listing_plan(Plan plan, const membership::ViewPtr& view) {
  const auto* keyspace = view != nullptr ? view->keyspace(plan.keyspace) : nullptr;
  if (needs_one_replica(plan.level) && !plan.options.level) {
    plan.options.or_level = plan.level;
    plan.level = keyspace != nullptr ? replication::nearest_majority(*view, *keyspace)
                                     : replication::Level{};
  }
  plan.operation = Operation::Scan;
  return plan;
}

}  // namespace

void Access::delete_range(CallerPtr caller, const Plan& plan, replication::ScanRequest page,
                          Then<RangeDeleted> done) {
  PARLEY_CHECK(plan.operation == Operation::Write && page.range);
  page.wants = replication::ScanWants::Keys;
  page.with_contexts = true;
  page.scope = read_scope(plan);
  page.rows_most = std::min(page.rows_most, kScanRowsMost);
  // Each delete is a new write of this node, also if the request is a retry.
  Plan deletes = plan;
  deletes.options.retry_age.reset();
  deletes.options.sent.reset();
  deletes.options.others_left = deletes.options.trace = false;
  auto then = [this, caller = std::move(caller), deletes, begun = loop().now(),
               admitted = scan_bytes_of(page),
               done = std::move(done)](replication::ScanReply listed) mutable {
    const std::size_t bytes = memory_of(listed);
    auto room = bytes > admitted ? extend(caller, 0, bytes - admitted) : TicketPtr();
    // The wait for a majority is no sign that the deletes will be slow.
    if (listed.is_degraded) begun = loop().now();
    RangeDelete rows(std::move(listed), begun, deletes.deadline);
    if (!room) rows.fail(room.error());
    delete_more_rows(std::make_shared<DeletingRange>(
        DeletingRange{*this, alive_, std::move(caller), deletes, std::move(rows),
                      room ? *room : nullptr, std::move(done)}));
  };
  scan(listing_plan(plan, world_.view()), std::move(page), alive_.guard(std::move(then)));
}

}  // namespace parley::api::kv
