// RedisSession: receipts, contexts and levels, for programs that know Parley.
#include <algorithm>
#include <utility>

#include "api/http/batch.h"
#include "api/http/kv_reply.h"
#include "api/json/result_json.h"
#include "api/json/row_json.h"
#include "api/redis/redis_session.h"
#include "api/server/kv_codec.h"
#include "base/option.h"
#include "base/text.h"

namespace parley::api {
namespace {

using replication::Outcome;
using replication::WriteReply;

class Ignored final : public kj::TaskSet::ErrorHandler {
  void taskFailed(kj::Exception&&) override {}  // whoever asked is gone
};

}  // namespace

void RedisSession::keep_receipt(std::uint64_t number, const Bytes& key, const WriteReply& reply,
                                std::string_view trouble) {
  const bool is_next = !last_write_ || last_write_->number < number;
  const bool is_worse = !is_next && last_write_->number == number &&
                        last_write_->reply.outcome == Outcome::Ok && reply.outcome != Outcome::Ok;
  if (is_next || is_worse) last_write_ = Receipt{number, key, reply, std::string(trouble)};
}

void RedisSession::note(std::uint64_t number, const Bytes& key, const WriteReply& reply) {
  keep_receipt(number, key, reply, error_line(reply));
  if (reply.outcome == Outcome::NotWritten) return;  // its client was told
  if (std::exchange(was_waited_, false)) copies_ = {};
  copies_.add(key, reply);
}

void RedisSession::receipt(Call&& call) {
  if (!last_write_) return call.done(answer().nothing().take());
  Json json;
  if (!last_write_->key.empty()) put_bytes(json, "key", last_write_->key);
  json.update(put_json(result_of(last_write_->reply)));
  if (!last_write_->trouble.empty()) json["error"] = last_write_->trouble;
  call.done(answer().bytes(json_text(json)).take());
}

void RedisSession::level(Call&& call) {
  RedisTerms terms = terms_;
  if (call.words.size() % 2 == 0) return refuse(call, "ERR syntax error in PARLEY.LEVEL");
  for (std::size_t i = 1; i < call.words.size(); i += 2) {
    const std::string what = lower_case(call.words[i]), value = lower_case(call.words[i + 1]);
    if (what == "durability" && (value == "fsync" || value == "memory")) {
      terms.durability =
          value == "memory" ? storage::Durability::Memory : storage::Durability::Fsync;
      continue;
    }
    const auto level = replication::parse_level(value);
    if (!level || (what != "read" && what != "write")) {
      return refuse(call, "ERR PARLEY.LEVEL [READ level] [WRITE level] [DURABILITY fsync|memory]");
    }
    (what == "read" ? terms.read : terms.write) = *level;
  }
  terms_ = std::move(terms);
  call.done(answer().text("OK").take());
}

void RedisSession::parley_get(Call&& call) { carry_out({{"method", "GET"}}, 2, std::move(call)); }

void RedisSession::parley_set(Call&& call) {
  const std::string value = to_base64(call.words[2]);
  carry_out({{"method", "PUT"}, {"value_base64", value}}, 3, std::move(call));
}

void RedisSession::parley_del(Call&& call) {
  carry_out({{"method", "DELETE"}}, 2, std::move(call));
}

void RedisSession::parley_inspect(Call&& call) {
  carry_out({{"method", "GET"}, {"inspect", true}}, 2, std::move(call));
}

// As a request of the HTTP API: what follows are its fields.
void RedisSession::carry_out(Json request, std::size_t options_from, Call&& call) {
  request["key_base64"] = to_base64(call.words[1]);
  const bool writes = request["method"] != "GET";
  const std::string no = writes ? " written=no" : "";
  for (std::size_t i = options_from; i < call.words.size(); ++i) {
    std::string name = lower_case(call.words[i]);
    if (name == "opid") name = "op_id";
    const bool is_switch = name == "blind" || name == "replace";
    const bool is_known = is_switch || name == "level" || name == "timeout" || name == "context" ||
                          name == "op_id" || name == "durability";
    if (!is_known) {
      return refuse(call, "ERR syntax error" + no + ": there is no option " + name.substr(0, 64));
    }
    if (!is_switch && i + 1 == call.words.size()) {
      return refuse(call, "ERR syntax error" + no + ": " + name.substr(0, 64) + " needs a value");
    }
    request[name] = is_switch ? Json(true) : Json(call.words[++i]);
  }
  const auto& level = writes ? terms_.write : terms_.read;
  if (level && !request.contains("level")) request["level"] = to_text(*level);
  const bool in_memory = terms_.durability == storage::Durability::Memory;
  if (writes && in_memory && !request.contains("durability")) request["durability"] = "memory";
  auto item = read_batch_item("default", request);
  auto job =
      item.request ? work_.plan(std::move(*item.request)) : Result<KvJob>(item.request.error());
  if (!job) return refuse(call, error_line(job.error(), writes ? "no" : ""));
  job->wrote = alive_.guard([this, number = call.number, key = call.words[1]](
                                const WriteReply& reply) { note(number, key, reply); });
  call.words.resize(2);  // the value is in the job
  keep(work_.carry_out(std::move(*job), std::move(item.value))
           .then([this, out = answer(), call = std::move(call), writes](HttpReply&& reply) mutable {
             const std::string trouble = error_line(reply, writes);
             if (!trouble.empty()) return refuse(call, trouble);
             call.done(out.bytes(trimmed(reply.body)).take());
           }));
}

void RedisSession::keep(kj::Promise<void> work) {
  if (!tasks_) {
    errors_ = std::make_unique<Ignored>();
    tasks_ = std::make_unique<kj::TaskSet>(*errors_);
  }
  tasks_->add(std::move(work));
}

}  // namespace parley::api
