// Commands for export, count and import. They are requests of the HTTP API, and take its
// parameters.
#include <algorithm>
#include <array>
#include <utility>

#include "api/http/batch_run.h"
#include "api/http/kv_reply.h"
#include "api/kv/fallback_read.h"
#include "api/redis/redis_commands.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr std::size_t kOptionBytesMost = 1_KiB;

// The parameters of the HTTP request. The options of the command overrule the `given` ones.
Result<Parameters> transfer_parameters(const std::vector<Bytes>& words, Parameters given,
                                       const std::vector<std::string>& known) {
  for (std::size_t i = 2; i < words.size(); ++i) {
    const std::string name = lower_case(words[i].substr(0, 64));
    if (std::find(known.begin(), known.end(), name) == known.end()) {
      return invalid("there is no option " + name);
    }
    constexpr std::array kSwitches = {"exact",       "last_wins", "replace",     "skip_siblings",
                                      "spreadsheet", "strict",    "with_expiry", "with_types"};
    const bool is_switch = std::ranges::contains(kSwitches, name);
    if (!is_switch && i + 1 == words.size()) return invalid(name + " needs a value");
    const Bytes value = is_switch ? Bytes() : words[++i];
    if (value.size() > kOptionBytesMost) return invalid(name + " is too long");
    if (name == "match" && value.empty()) return invalid("match needs a pattern");
    given[name == "count" ? "limit" : name] = name == "format" ? lower_case(value) : value;
  }
  if (!row_format_of(given["format"])) return invalid("format must be jsonl, csv or tsv");
  return given;
}

std::string header_in(const HttpReply& reply, std::string_view name) {
  for (const auto& [known, value] : reply.headers) {
    if (known == name) return value;
  }
  return "0";
}

// What became of the rows of an import.
struct Imported {
  std::vector<std::pair<std::size_t, Bytes>> rows;  // their lines and keys
  std::size_t ok = 0, not_written = 0, unknown = 0;
  std::string first;  // the error line of the first one that is not ok
  Bytes first_key;

  void add(const HttpReply& reply) {
    const auto& [line, key] = rows.at(ok + not_written + unknown);
    ++(reply.status == 200 ? ok : may_be_written(reply) ? unknown : not_written);
    if (reply.status == 200 || !first.empty()) return;
    first = "line " + std::to_string(line) + ": " + error_line(reply, true);
    first_key = key;
  }
};

// A list reads a majority unless LEVEL is given, since at `one` keys could be missing. That is the
// local one if the connection's exports would be local.
const char* default_list_level(const RedisSession& session) {
  const auto plan = session.access.plan(*session.caller, session.terms.keyspace,
                                        kv::Operation::Export, {.level = session.terms.read});
  const bool is_local = plan && plan->level.kind == replication::Level::Kind::LocalQuorum;
  return is_local ? "local_quorum" : "quorum";
}

// A count falls back to the connection's level for reads, if one replica is enough for that.
std::optional<replication::Level> fallback_of_count(const RedisSession& session) {
  const auto plan = session.access.plan(*session.caller, session.terms.keyspace,
                                        kv::Operation::Scan, {.level = session.terms.read});
  return plan && kv::needs_one_replica(plan->level) ? std::optional(plan->level) : std::nullopt;
}

void list_page(RedisSession& session, RedisCall&& call, const std::string& wanted) {
  replication::ScanRequest position;
  if (call.words[1].size() > kMaxParameterBytes || !read_scan_cursor(call.words[1], position))
    return session.refuse(call, "ERR invalid cursor");
  const bool counts = wanted == "count";
  Parameters usual = {{"from", call.words[1]}, {wanted, ""}, {"format", "jsonl"}};
  if (!session.terms.dc.empty()) usual["dc"] = session.terms.dc;
  std::vector<std::string> known = {"match", "level", "timeout"};
  if (!counts)
    known.insert(known.end(), {"count", "format", "skip_siblings", "spreadsheet", "exact",
                               "with_expiry", "with_types"});
  auto given = transfer_parameters(call.words, std::move(usual), known);
  const bool is_default = given && given->emplace("level", default_list_level(session)).second;
  auto list =
      given ? read_list_request(http_target(session.terms.keyspace, *given)) : given.error();
  if (!list) return session.refuse(call, "ERR syntax error: " + list.error().message);
  if (counts && is_default) list->or_level = fallback_of_count(session);
  const auto room = session.access.admit(session.caller, 0, kv::scan_bytes_of(list->scan.wants));
  if (!room) return session.refuse(call, error_line(room.error(), ""));
  session.keep(session.work.list(session.caller, std::move(*list))
                   .then([&session, out = session.answer(), call = std::move(call), counts,
                          room = *room](HttpReply&& page) mutable {
                     if (page.status != 200) return session.refuse(call, error_line(page, false));
                     const Json count = counts ? Json::parse(page.body) : Json();
                     const bool is_degraded = count.contains("degraded");
                     out.array(counts && !is_degraded ? 2 : 3).bytes(header_in(page, kNextHeader));
                     if (counts) {
                       out.number(count.at("count").get<std::int64_t>());
                       if (is_degraded) out.bytes("degraded");
                     } else {
                       out.bytes(page.body).number(std::stoll(header_in(page, kSkippedHeader)));
                     }
                     call.done(out.take());
                   }));
}

void parley_export_command(RedisSession& session, RedisCall&& call) {
  list_page(session, std::move(call), "values");
}

void parley_count_command(RedisSession& session, RedisCall&& call) {
  list_page(session, std::move(call), "count");
}

void parley_import_command(RedisSession& session, RedisCall&& call) {
  if (call.words[1].size() > kBatchBytesMost) {
    return session.refuse(call, "TOOLARGE written=no: an import has at most 8 MiB");
  }
  Parameters usual = session.terms.parameters(true);
  usual["format"] = "jsonl";
  auto given = transfer_parameters(
      call.words, std::move(usual),
      {"format", "columns", "separator", "quoting", "header", "encoding", "null", "expiry", "db",
       "strict", "last_wins", "replace", "level", "timeout", "durability", "ttl"});
  if (!given) return session.refuse(call, "ERR syntax error written=no: " + given.error().message);
  given->erase("strict");  // Every import is strict.
  auto batch =
      read_batch(http_target(session.terms.keyspace, *given), call.words[1], {.is_redis = true});
  const auto room =
      batch ? session.access.extend(session.caller, 0, batch->unpacked_bytes) : batch.error();
  if (!room) return session.refuse(call, error_line(room.error(), "no"));
  const auto all = std::make_shared<Imported>();
  for (BatchItem& item : batch->items) {
    all->rows.emplace_back(
        item.line, item.request ? item.request->key.substr(0, RedisSession::kKeyKeptMost) : "");
    if (item.request && item.request->verb != KvVerb::Put)
      item.request = invalid("there is no value");
  }
  call.words.resize(1);  // the values are in the items
  // The coordinator refuses a value that is too large.
  BatchTerms terms{session.work, session.caller, kBatchBytesMost};
  terms.wrote = std::bind_front(&RedisSession::note, &session, call.number, call.database);
  terms.answered = std::bind_front(&Imported::add, all);
  session.keep(
      run_batch(std::move(terms), std::move(*batch))
          .then([&session, out = session.answer(), call = std::move(call), all,
                 room = *room](HttpReply&&) mutable {
            if (all->first.empty())
              return call.done(out.number(static_cast<std::int64_t>(all->ok)).take());
            session.keep_receipt(call.number, all->first_key, kv::refused_write({}, std::nullopt),
                                 all->first);
            call.done(out.error(partial_line(all->ok, all->not_written, all->unknown, all->first))
                          .take());
          }));
}

}  // namespace

std::vector<RedisRow> transfer_commands() {
  return {
      {Right::Read,
       {"PARLEY.EXPORT", 2, 17, 0, RedisKind::Lists},
       parley_export_command,
       "parley",
       "Gives keys and values as JSON Lines or CSV, a page at a time."},
      {Right::Read,
       {"PARLEY.COUNT", 2, 8, 0, RedisKind::Lists},
       parley_count_command,
       "parley",
       "Counts keys exactly, a page at a time."},
      {Right::Write,
       {"PARLEY.IMPORT", 2, 31, 0, RedisKind::Imports},
       parley_import_command,
       "parley",
       "Writes the rows of JSON or CSV."},
  };
}

}  // namespace parley::api
