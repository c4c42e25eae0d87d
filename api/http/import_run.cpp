#include "api/http/import_run.h"

#include <utility>

#include "api/http/kv_reply.h"
#include "api/kv/fallback_read.h"
#include "api/rows/kept_values.h"
#include "runtime/kj/later.h"

namespace parley::api {
namespace {

// The read before a write asks all live replicas only where siblings are kept. Elsewhere one
// replica could lack the value, so a majority is asked if it answers.
kv::Plan plan_of_check(const kv::Access& access, const KvJob& job) {
  if (job.plan.keeps_siblings || !kv::needs_one_replica(job.plan.level)) return job.plan;
  kv::Options options = job.plan.options;
  options.level = replication::Level{replication::Level::Kind::LocalQuorum, 0};
  options.or_level = job.plan.level;
  const auto raised = access.plan(*job.caller, job.request.keyspace, kv::Operation::Read, options);
  return raised ? *raised : job.plan;
}

// nullopt: the row is to be written.
std::optional<HttpReply> answer_unwritten(const KvJob& job, const Bytes& value,
                                          const replication::ReadReply& seen) {
  Row row{0, {}, {value}, {}, false, {job.request.expiry}, {job.request.type}};
  for (const kv::FurtherValue& one : job.request.siblings) {
    row.values.push_back(one.value);
    row.expiries.push_back(one.expiry);
    row.types.push_back(one.type);
  }
  const RowMatch match = match_row(row, values_of(seen.values), job.plan.default_expiry, false);
  if (match.difference != nullptr) {
    return conflict_reply(
        std::string("not written: ") + match.difference + ", which stays unless you say replace",
        {{"outcome", "not_written"}});
  }
  if (!match.missing.empty()) return std::nullopt;
  return json_reply({{"outcome", "ok"}, {"unchanged", true}});
}

}  // namespace

kj::Promise<HttpReply> put_unless_different(KvWork& work, KvJob job, Bytes value) {
  auto read = runtime::later<replication::ReadReply>([&](auto done) {
    work.access().read(plan_of_check(work.access(), job), Bytes(job.request.key), std::move(done));
  });
  return read.then([&work, job = std::move(job), value = std::move(value)](
                       replication::ReadReply&& seen) mutable -> kj::Promise<HttpReply> {
    if (seen.error)
      return update_reply(
          {kv::Updated::End::ReadFailed, kv::refused_write(*seen.error, job.plan.level)});
    if (auto answer = answer_unwritten(job, value, seen)) return std::move(*answer);
    const Instant now = work.access().loop().now();
    if (auto late = kv::end_after_read(job.plan, {}, seen, job.plan.begun, now))
      return update_reply(std::move(*late));
    job.plan.timeout = job.plan.deadline - now;
    job.request.context = std::move(seen.context);
    return work.carry_out(std::move(job), std::move(value));
  });
}

}  // namespace parley::api
