// RedisSession: export and import. They are requests of the HTTP API, and take its parameters.
#include <algorithm>
#include <map>
#include <utility>

#include "api/http/batch_run.h"
#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/redis/redis_session.h"
#include "api/server/kv_scan.h"
#include "base/text.h"

namespace parley::api {
namespace {

using Parameters = std::map<std::string, std::string>;

// `given` holds what counts unless an option behind the second word says something else.
Result<std::string> target_of(const std::vector<Bytes>& words, Parameters given,
                              const std::vector<std::string>& known) {
  for (std::size_t i = 2; i < words.size(); ++i) {
    const std::string name = lower_case(words[i].substr(0, 64));
    if (std::find(known.begin(), known.end(), name) == known.end()) {
      return invalid("there is no option " + name);
    }
    const bool is_switch = name == "replace" || name == "skip_siblings";
    if (!is_switch && i + 1 == words.size()) return invalid(name + " needs a value");
    const Bytes value = is_switch ? Bytes() : words[++i];
    given[name == "count" ? "limit" : name] = name == "format" ? lower_case(value) : value;
  }
  std::string target = std::string(kKeysPath) + "default?";
  for (const auto& [name, value] : given) target += name + "=" + uri_encoded(value) + "&";
  return target;
}

std::string header_in(const HttpReply& reply, std::string_view name) {
  for (const auto& [known, value] : reply.headers) {
    if (known == name) return value;
  }
  return "0";
}

// What became of the rows of an import.
struct Imported {
  std::size_t ok = 0, not_written = 0, unknown = 0;
  std::string first;  // the error line of the first one that is not ok

  void add(const HttpReply& reply, std::size_t line) {
    ++(reply.status == 200 ? ok : may_be_written(reply) ? unknown : not_written);
    if (reply.status == 200 || !first.empty()) return;
    first = "line " + std::to_string(line) + ": " + error_line(reply, true);
  }
};

}  // namespace

void RedisSession::parley_export(Call&& call) {
  Parameters usual = {{"from", call.words[1]}, {"values", ""}, {"format", "jsonl"}};
  if (!number_of(call.words[1])) return refuse(call, "ERR invalid cursor");
  if (terms_.read) usual["level"] = to_text(*terms_.read);
  const auto target = target_of(call.words, std::move(usual),
                                {"match", "count", "format", "skip_siblings", "level", "timeout"});
  auto list = target ? read_list_request(*target) : target.error();
  if (list && list->format == ListFormat::Json) list = invalid("format must be jsonl or csv");
  if (!list) return refuse(call, "ERR syntax error: " + list.error().message);
  const auto room = gate_.enter(calls_, 0, scan_bytes_of(list->scan.wants));
  if (!room) return refuse(call, error_line(room.error(), ""));
  keep(work_.list(std::move(*list))
           .then([this, out = answer(), call = std::move(call),
                  room = *room](HttpReply&& page) mutable {
             if (page.status != 200) return refuse(call, error_line(page, false));
             out.array(3).bytes(header_in(page, kNextHeader)).bytes(page.body);
             call.done(out.number(std::stoll(header_in(page, kSkippedHeader))).take());
           }));
}

void RedisSession::parley_import(Call&& call) {
  if (call.words[1].size() > kBatchBytesMost) {
    return refuse(call, "TOOLARGE written=no: an import has at most 8 MiB");
  }
  Parameters usual = {{"format", "jsonl"}};
  if (terms_.write) usual["level"] = to_text(*terms_.write);
  if (terms_.durability == storage::Durability::Memory) usual["durability"] = "memory";
  const auto target = target_of(call.words, std::move(usual),
                                {"format", "columns", "replace", "level", "timeout", "durability"});
  if (!target) return refuse(call, "ERR syntax error written=no: " + target.error().message);
  auto items = read_batch(*target, call.words[1]);
  if (!items) return refuse(call, error_line(items.error(), "no"));
  for (BatchItem& item : *items) {
    if (item.request && item.request->verb != KvVerb::Put)
      item.request = invalid("there is no value");
  }
  call.words.resize(1);  // the values are in the items
  const auto all = std::make_shared<Imported>();
  // The coordinator refuses a value that is too large.
  BatchTerms terms{work_, gate_, kBatchBytesMost};
  terms.wrote = std::bind_front(&RedisSession::note, this, call.number);
  terms.answered = std::bind_front(&Imported::add, all);
  keep(run_batch(std::move(terms), std::move(*items))
           .then([this, out = answer(), call = std::move(call), all](HttpReply&&) mutable {
             if (all->first.empty())
               return call.done(out.number(static_cast<std::int64_t>(all->ok)).take());
             refuse(call, partial_line(all->ok, all->not_written, all->unknown, all->first));
           }));
}

}  // namespace parley::api
