#include "api/http/kv_work.h"

#include <algorithm>
#include <optional>

#include "api/http/kv_reply.h"
#include "api/json/cluster_json.h"
#include "api/server/kv_codec.h"

namespace parley::api {
namespace {

using replication::ReadReply;
using replication::ScanWants;
using replication::WriteReply;

// A write with less left than this would most likely end as "may have been written".
constexpr Duration kWriteTimeLeast = 50ms;

replication::ReadRequest read_request(const KvJob& job) {
  replication::ReadRequest request{job.keyspace.id, job.request.key, job.level, job.deadline};
  request.at_once = true;
  return request;
}

HttpReply json_reply(const Json& json) { return {200, kJsonType, json_text(json) + "\n"}; }

}  // namespace

Result<membership::KeyspaceRecord> KvWork::keyspace(const std::string& name) const {
  const auto view = ready_view(world_);
  if (!view) return view.error();
  const auto found = find_keyspace(**view, name);
  if (!found) return found.error();
  return **found;
}

Duration KvWork::time_of(const std::optional<Duration>& timeout) const {
  return std::min<Duration>(timeout.value_or(kTimeoutUsual), world_.options.timeout_most());
}

Result<KvJob> KvWork::plan(KvRequest request) const {
  auto found = keyspace(request.keyspace);
  if (!found) return found.error();
  if (!request.siblings.empty() && found->conflict_rule != membership::ConflictRule::Siblings) {
    return Error{ErrorCode::Unsupported,
                 "the last writer wins here: a key cannot have several values"};
  }
  KvJob job{std::move(request), std::move(*found), {}};
  const bool reads = job.request.verb == KvVerb::Get;
  const auto usual =
      replication::level_from_code(reads ? job.keyspace.read_level : job.keyspace.write_level);
  job.level = job.request.level.value_or(usual.value_or(replication::Level{}));
  return job;
}

kj::Promise<HttpReply> KvWork::carry_out(KvJob job, Bytes value) {
  job.deadline = world_.loop.now() + time_of(job.request.timeout);
  switch (job.request.asks) {
    case KvAsks::Inspection: return inspect(job);
    case KvAsks::Endpoints: return endpoints(job);
    case KvAsks::Value: break;
  }
  if (job.request.verb == KvVerb::Get) return read(job);
  const bool merges = job.keyspace.conflict_rule == membership::ConflictRule::Siblings;
  if (job.request.reads_first() && merges)
    return write_after_read(std::move(job), std::move(value));
  return write(std::move(job), std::move(value));
}

kj::Promise<HttpReply> KvWork::read(const KvJob& job) {
  return later<ReadReply>(
             [&](auto done) { world_.coordinator.read(read_request(job), std::move(done)); })
      .then([json = job.request.json](ReadReply&& seen) { return read_reply(seen, json); });
}

// The read is made at the write's level.
kj::Promise<HttpReply> KvWork::write_after_read(KvJob job, Bytes value) {
  const Instant begun = world_.loop.now();
  auto seen = later<ReadReply>(
      [&](auto done) { world_.coordinator.read(read_request(job), std::move(done)); });
  return seen.then([this, begun, job = std::move(job),
                    value = std::move(value)](ReadReply&& reply) mutable -> kj::Promise<HttpReply> {
    Replaced replaced = replaced_by(reply, job.level, job.request.replace);
    if (replaced.refusal) return std::move(*replaced.refusal);
    const Duration left = job.deadline - world_.loop.now();
    if (left < kWriteTimeLeast && left < (job.deadline - begun) / 2) {
      return write_reply(refused_write(
          {ErrorCode::Unavailable, "not written: the read before it left no time"}, job.level));
    }
    job.request.context = std::move(replaced.context);
    return write(std::move(job), std::move(value));
  });
}

kj::Promise<WriteReply> KvWork::write_one(const KvJob& job, Bytes value) {
  replication::WriteRequest request;
  request.keyspace = job.keyspace.id;
  request.key = job.request.key;
  if (job.request.verb == KvVerb::Put) request.value = std::move(value);
  request.level = job.level;
  if (job.request.context && !job.request.context->empty()) request.context = job.request.context;
  request.durability = job.request.durability;
  request.op = job.request.op;
  request.deadline = job.deadline;
  return later<WriteReply>(
      [&](auto done) { world_.coordinator.write(std::move(request), std::move(done)); });
}

kj::Promise<HttpReply> KvWork::write(KvJob job, Bytes value) {
  auto first = write_one(job, std::move(value));
  return first.then(
      [this, job = std::move(job)](WriteReply&& written) mutable -> kj::Promise<HttpReply> {
        if (job.wrote) job.wrote(written);
        const bool is_ok = written.outcome == replication::Outcome::Ok;
        if (!is_ok || job.request.siblings.empty()) return write_reply(written);
        return write_siblings(std::move(job), 0);
      });
}

// They carry the context of the first value, so none replaces another. As that one is written, the
// request can no longer end as not_written.
kj::Promise<HttpReply> KvWork::write_siblings(KvJob job, std::size_t next) {
  auto one = write_one(job, std::move(job.request.siblings[next]));
  return one.then(
      [this, next, job = std::move(job)](WriteReply&& written) mutable -> kj::Promise<HttpReply> {
        const bool is_ok = written.outcome == replication::Outcome::Ok;
        if (!is_ok) {
          const std::string why = written.error ? written.error->message : "it failed";
          written.outcome = replication::Outcome::Unknown;
          written.error = Error{ErrorCode::Unknown,
                                "written in part; value " + std::to_string(next + 2) + ": " + why};
        }
        if (job.wrote) job.wrote(written);
        if (is_ok && next + 1 < job.request.siblings.size()) {
          return write_siblings(std::move(job), next + 1);
        }
        return write_reply(written);
      });
}

kj::Promise<HttpReply> KvWork::inspect(const KvJob& job) {
  return later<Result<client::InspectResult>>([&](auto done) {
           admin_.inspect(job.request.keyspace, job.request.key, job.deadline - world_.loop.now(),
                          std::move(done));
         })
      .then([](Result<client::InspectResult>&& seen) {
        return seen ? json_reply(inspect_json(*seen)) : refusal_reply(seen.error());
      });
}

HttpReply KvWork::endpoints(const KvJob& job) {
  const auto replicas = admin_.endpoints(job.request.keyspace, job.request.key);
  return replicas ? json_reply(endpoints_json(*replicas)) : refusal_reply(replicas.error());
}

kj::Promise<HttpReply> KvWork::status(std::optional<Duration> timeout) {
  return later<Result<client::ClusterStatus>>(
             [&](auto done) { admin_.status(time_of(timeout), std::move(done)); })
      .then([](Result<client::ClusterStatus>&& status) {
        return status ? json_reply(status_json(*status)) : refusal_reply(status.error());
      });
}

kj::Promise<HttpReply> KvWork::list(ListRequest request) {
  const auto listed = keyspace(request.keyspace);
  if (!listed) return refusal_reply(listed.error());
  replication::ScanRequest scan = request.scan;
  scan.keyspace = listed->id;
  auto usual = replication::level_from_code(listed->read_level).value_or(replication::Level{});
  // An export shall have every key, and a single replica may lack some.
  const bool is_single = replication::required_replicas(usual, listed->replication_factor) <= 1;
  if (is_single && scan.wants == ScanWants::Values) usual = {replication::Level::Kind::Quorum, 0};
  scan.level = request.level.value_or(usual);
  scan.deadline = world_.loop.now() + time_of(request.timeout);
  return later<replication::ScanReply>(
             [&](auto done) { world_.coordinator.scan(std::move(scan), std::move(done)); })
      .then([this, request = std::move(request)](replication::ScanReply&& page) {
        return write_out(std::make_shared<ListAnswer>(std::move(page), request));
      });
}

// Others have their turns between the parts.
kj::Promise<HttpReply> KvWork::write_out(std::shared_ptr<ListAnswer> answer) {
  if (answer->write_part()) return answer->take();
  return later<bool>(
             [this](auto done) { world_.loop.post([done = std::move(done)] { done(true); }); })
      .then([this, answer = std::move(answer)](bool) mutable {
        return write_out(std::move(answer));
      });
}

}  // namespace parley::api
