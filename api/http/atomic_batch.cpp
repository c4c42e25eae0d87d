#include "api/http/atomic_batch.h"

#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/rows/batch_rows.h"
#include "api/rows/text_decoder.h"
#include "base/text.h"
#include "runtime/kj/later.h"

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
  Status read = read_parameters(
      query, {"level", "timeout", "priority", "dc", "marks_retries", "encoding"},
      [&out, &options = out.options](const std::string& name, const std::string& text) -> Status {
        if (name == "encoding") {
          out.encoding = text;
          return Done{};
        }
        if (name == "level") return read_level(text, options.level);
        if (name == "dc") return read_dc(text, options.dc);
        if (name == "timeout") return read_timeout(text, options.timeout);
        if (name == "marks_retries") return read_switch(name, text, options.is_op_drawn);
        return read_priority(text, options.is_background);
      });
  if (read && headers.op_id) read = read_op_id(*headers.op_id, out.op);
  RetryAge age;
  if (read && headers.retry_age) read = read_retry_age(*headers.retry_age, out.op, age);
  if (!read) return read.error();
  out.is_retry = may_be_retry(out.op, out.options.is_op_drawn, age);
  return out;
}

kj::Promise<HttpReply> run_atomic_batch(kv::Access& access, const kv::CallerPtr& caller,
                                        const AtomicBatchRequest& request, ByteView body) {
  ImportOptions options{.before_name = "", .after_name = "="};
  const Status known = options.read({.encoding = request.encoding});
  const auto text = known ? decode_text(body, kMaxImportBytes, options) : known.error();
  auto rows = text ? read_batch_rows(*text, request.keyspace) : text.error();
  if (!rows) return refusal_reply(rows.error(), true);
  kv::Batch wanted{{}, request.op, request.is_retry};
  wanted.writes.reserve(rows->size());
  for (client::BatchWrite& row : *rows) {
    wanted.writes.push_back({std::move(row.keyspace), std::move(row.key), std::move(row.value),
                             row.expiry, row.type, row.is_touch});
  }
  return runtime::later<replication::BatchReply>([&](auto done) {
           access.batch(caller, request.options, std::move(wanted), std::move(done));
         })
      .then([op = request.op](replication::BatchReply&& reply) {
        if (reply.op.is_nil()) reply.op = op;
        return atomic_batch_reply(reply, {.first_sent = op.is_nil() ? WallTime{} : reply.now});
      });
}

}  // namespace parley::api
