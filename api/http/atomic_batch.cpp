#include "api/http/atomic_batch.h"

#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/rows/batch_rows.h"
#include "api/server/later.h"
#include "base/text.h"

namespace parley::api {

Status check_atomic_batch_header(std::string_view name) {
  const std::string known = lower_case(name);
  if (!known.starts_with("parley-")) return check_header(name, std::nullopt);
  if (known == "parley-op-id" || known == "parley-retry-age") return Done{};
  return invalid("an atomic batch takes Parley-Op-Id, but no " + std::string(name.substr(0, 64)));
}

Result<AtomicBatchRequest> read_atomic_batch(std::string keyspace, std::string_view query,
                                             const KvHeaders& headers) {
  AtomicBatchRequest out{std::move(keyspace)};
  Status read =
      read_parameters(query, {"level", "timeout", "priority", "dc"},
                      [&options = out.options](const std::string& name, const std::string& text) {
                        if (name == "level") return read_level(text, options.level);
                        if (name == "dc") return read_dc(text, options.dc);
                        if (name == "timeout") return read_timeout(text, options.timeout);
                        return read_priority(text, options.is_background);
                      });
  if (read && headers.op_id) read = read_op_id(*headers.op_id, out.op);
  // A batch has no use for the age, but one loop shall be able to repeat any write.
  RetryAge unused;
  if (read && headers.retry_age) read = read_retry_age(*headers.retry_age, out.op, unused);
  if (!read) return read.error();
  return out;
}

kj::Promise<HttpReply> run_atomic_batch(kv::Access& access, const kv::CallerPtr& caller,
                                        const AtomicBatchRequest& request, ByteView body) {
  auto rows = read_batch_rows(body, request.keyspace);
  if (!rows) return refusal_reply(rows.error(), true);
  // Nothing tells whether an op-id of the client has been sent before.
  kv::Batch wanted{{}, request.op, !request.op.is_nil()};
  wanted.writes.reserve(rows->size());
  for (client::BatchWrite& row : *rows) {
    wanted.writes.push_back({std::move(row.keyspace), std::move(row.key), std::move(row.value),
                             row.expiry, row.type, row.is_touch});
  }
  return later<replication::BatchReply>([&](auto done) {
           access.batch(caller, request.options, std::move(wanted), std::move(done));
         })
      .then([op = request.op](replication::BatchReply&& reply) {
        if (reply.op.is_nil()) reply.op = op;
        return atomic_batch_reply(reply);
      });
}

}  // namespace parley::api
