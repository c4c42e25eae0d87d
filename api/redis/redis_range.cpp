// Commands that read or delete one page of a partition's rows. Their options are the parameters of
// the HTTP API.
#include <map>
#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/http/range_request.h"
#include "api/redis/redis_commands.h"
#include "base/collection.h"
#include "base/text.h"

namespace parley::api {
namespace {

// A range begins and ends at this cursor, as SCAN does. No key has it in base64url.
constexpr const char* kNoRangeCursor = "0";

std::string range_cursor_text(const Bytes& after) {
  return after.empty() ? kNoRangeCursor : to_base64url(after);
}

struct RangeOption {
  const char* parameter;
  const char* value = nullptr;  // null: the next word
};

Result<ListRequest> read_range_words(const RedisTerms& terms, const std::vector<Bytes>& words,
                                     bool deletes) {
  static const std::map<std::string, RangeOption> kOptions = {{"FROM", {"from"}},
                                                              {"TO", {"to"}},
                                                              {"REV", {"reverse", ""}},
                                                              {"REVERSE", {"reverse", ""}},
                                                              {"LIMIT", {"limit"}},
                                                              {"COUNT", {"limit"}},
                                                              {"AFTER", {"after"}},
                                                              {"LEVEL", {"level"}},
                                                              {"TIMEOUT", {"timeout"}},
                                                              {"DURABILITY", {"durability"}},
                                                              {"NOVALUES", {"values", "false"}},
                                                              {"COUNTONLY", {"count", ""}}};
  for (const Bytes& word : words) {
    if (word.size() > kMaxParameterBytes) return invalid("an argument is longer than any key");
  }
  Parameters given = terms.parameters(deletes);
  given["prefix"] = words[1];
  for (std::size_t i = 2; i < words.size(); ++i) {
    const std::string name = capitals(words[i].substr(0, 64));
    const auto found = kOptions.find(name);
    if (found == kOptions.end()) return invalid("there is no option " + name);
    const RangeOption& option = found->second;
    if (option.value == nullptr && i + 1 == words.size()) return invalid(name + " needs a value");
    given[option.parameter] = option.value != nullptr ? Bytes(option.value) : words[++i];
  }
  if (given["after"] == kNoRangeCursor) given.erase("after");
  return read_range_request(terms.keyspace, query_of(http_target("", given)), deletes);
}

struct AdmittedRange {
  kv::Plan plan;
  replication::ScanRequest page;
  kv::TicketPtr room;
};

// The result is nullopt if the call has been refused.
std::optional<AdmittedRange> admit_range(RedisSession& session, const RedisCall& call,
                                         bool deletes) {
  auto request = read_range_words(session.terms, call.words, deletes);
  if (!request) {
    const char* syntax = deletes ? "ERR syntax error written=no: " : "ERR syntax error: ";
    session.refuse(call, syntax + request.error().message);
    return std::nullopt;
  }
  const auto operation = deletes ? kv::Operation::Write : kv::Operation::Scan;
  auto plan = session.access.plan(*session.caller, request->keyspace, operation, request->options);
  const auto room = plan ? session.access.admit(session.caller, 0, kv::scan_bytes_of(request->scan))
                         : plan.error();
  if (!room) {
    session.refuse(call, error_line(room.error(), deletes ? "no" : ""));
    return std::nullopt;
  }
  // A row older than what WATCH has seen would make EXEC overwrite a change.
  if (session.watch && !deletes) session.raise_to_quorum(*plan);
  return AdmittedRange{*plan, std::move(request->scan), *room};
}

// A field with concurrent values gets a list of them.
RespAnswer& encode_fields(const std::vector<ByteView>& strings, RespAnswer& out) {
  std::vector<std::size_t> ends;
  for (std::size_t i = 2; i <= strings.size(); i += 2) {
    if (i == strings.size() || strings[i] != strings[i - 2]) ends.push_back(i);
  }
  out.map(ends.size());
  std::size_t at = 0;
  for (const std::size_t end : ends) {
    out.bytes(strings[at]);
    if (end - at > 2) out.array((end - at) / 2);
    for (; at < end; at += 2) out.bytes(strings[at + 1]);
  }
  return out;
}

RespAnswer& encode_row_value(const replication::ReadValue& value, RespAnswer& out) {
  if (value.type == ValueType::String) return out.bytes(value.value);
  const auto strings = decode_collection(value.type, value.value);
  if (!strings) return out.bytes(value.value);
  if (value.type == ValueType::Counter) return out.number(std::stoll(value.value));
  if (has_fields(value.type)) return encode_fields(*strings, out);
  out.array(strings->size());
  for (const ByteView one : *strings) out.bytes(one);
  return out;
}

Bytes encode_range(const replication::ScanReply& page, replication::ScanWants wants,
                   RespAnswer out) {
  out.array(2).bytes(range_cursor_text(page.after));
  if (wants == replication::ScanWants::Count)
    return out.number(static_cast<std::int64_t>(page.count)).take();
  out.array(page.rows.size());
  for (const replication::ScannedKey& row : page.rows) {
    if (wants == replication::ScanWants::Keys) {
      out.bytes(row.key);
      continue;
    }
    out.array(2 + row.values.size()).bytes(row.key).bytes(to_base64url(row.context));
    for (const replication::ReadValue& value : row.values) encode_row_value(value, out);
  }
  return out.take();
}

void range_command(RedisSession& session, RedisCall&& call) {
  auto range = admit_range(session, call, false);
  if (!range) return;
  auto then = [&session, call = std::move(call), plan = range->plan, wants = range->page.wants,
               room = range->room](replication::ScanReply page) {
    if (page.error && session.was_flushed(plan)) page = {};
    if (page.error) return session.refuse(call, error_line(*page.error, ""));
    call.done(encode_range(page, wants, session.answer()));
  };
  session.access.scan(range->plan, std::move(range->page), session.alive.guard(std::move(then)));
}

void delete_range_command(RedisSession& session, RedisCall&& call) {
  auto range = admit_range(session, call, true);
  if (!range) return;
  // WAIT counts only the disks that the level promises, since the rows leave no receipts.
  const kv::Plan& plan = range->plan;
  const bool syncs = plan.options.durability == storage::Durability::Fsync;
  const std::size_t copies = syncs ? session.min_copies(plan.keyspace, plan.level) : 0;
  auto then = [&session, call = std::move(call), copies,
               room = range->room](const kv::RangeDeleted& page) {
    const replication::WriteReply receipt = receipt_of(page);
    const std::string trouble = error_line(receipt);
    session.keep_receipt(call.number, {}, receipt, trouble);
    if (page.deleted > 0 || page.outcome == replication::Outcome::Unknown)
      session.note_unnamed(trouble.empty() ? copies : 0);
    RespAnswer out = session.answer();
    if (!trouble.empty()) return call.done(out.error(trouble).take());
    out.array(page.is_degraded ? 3 : 2).bytes(range_cursor_text(page.next));
    out.number(static_cast<std::int64_t>(page.deleted));
    if (page.is_degraded) out.bytes("degraded");
    call.done(out.take());
  };
  session.access.delete_range(session.caller, plan, std::move(range->page),
                              session.alive.guard(std::move(then)));
}

}  // namespace

std::vector<RedisRow> range_commands() {
  return {
      {Right::Read,
       {"PARLEY.RANGE", 2, 20, 0, RedisKind::Lists},
       range_command,
       "parley",
       "Reads rows of a partition in order, a page at a time."},
      {Right::Write,
       {"PARLEY.DELRANGE", 2, 20, 0, RedisKind::Imports},
       delete_range_command,
       "parley",
       "Deletes rows of a partition, a page at a time."},
  };
}

}  // namespace parley::api
