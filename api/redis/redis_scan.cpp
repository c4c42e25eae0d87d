// Commands that tell which keys there are.
#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "api/redis/redis_commands.h"
#include "base/collection.h"
#include "base/last_to_expire.h"
#include "base/text.h"

namespace parley::api {
namespace {

using replication::ScanReply;
using replication::ScanWants;

constexpr std::size_t kMaxListedKeys = 100'000, kMaxListedBytes = 8_MiB;  // of KEYS
constexpr std::size_t kAllKeys = std::numeric_limits<std::size_t>::max();

// What the options of SCAN say; `keys`: whether there can be any, with this pattern and type.
struct ScanWords {
  std::uint64_t cursor = 0;
  replication::ScanRequest request;
  bool keys = true;
  std::optional<ValueType> type;
};
Result<ScanWords> read_scan_words(const std::vector<Bytes>& words) {
  constexpr std::size_t kRowsUsual = 10;  // as in Redis
  ScanWords out;
  const auto invalid = [](const char* why) { return Error{ErrorCode::InvalidArgument, why}; };
  const auto cursor = number_of(words[1]);
  if (!cursor) return invalid("invalid cursor");
  out.cursor = *cursor;
  out.request.rows_most = kRowsUsual;
  for (std::size_t i = 2; i < words.size(); i += 2) {
    const std::string option = capitals(words[i].substr(0, 16));
    if (i + 1 == words.size()) return invalid("syntax error");
    const Bytes& value = words[i + 1];
    if (option == "MATCH") {
      out.request.filter.pattern = value == "*" ? Bytes() : value;
      out.keys = out.keys && !value.empty();
    } else if (option == "COUNT") {
      const auto count = number_of(value);
      if (!count || *count == 0) return invalid("syntax error");
      out.request.rows_most = std::min(*count, kv::kScanRowsMost);
    } else if (option == "TYPE") {
      out.type = parse_value_type(lower_case(value));
      out.keys = out.keys && out.type;
      out.request.wants = ScanWants::Values;  // only these come with their types
    } else {
      return invalid("syntax error");
    }
  }
  return out;
}

// All pages of a command, within its deadline.
struct Listing {
  Listing(const RedisSession& session, RedisCall a_call, const kv::Plan& a_plan,
          replication::ScanRequest a_request)
      : call(std::move(a_call)),
        plan(a_plan),
        partitioner(session.work.partitioner_of(plan)),
        request(std::move(a_request)) {
    request.after.emplace();
    // A pattern such as "ann/*" needs only one partition.
    const Bytes& pattern = request.filter.pattern;
    const ByteView literal = ByteView(pattern).substr(0, pattern.find_first_of("*?[\\"));
    if (partitioner.is_in_one_partition(literal)) request.filter.prefix = literal;
  }

  RedisCall call;
  kv::Plan plan;
  const Partitioner partitioner;
  replication::ScanRequest request;  // of the next page
  std::optional<ValueType> type;     // only such keys are kept
  std::vector<Bytes> keys;
  std::size_t bytes = 0, max_bytes = kMaxListedBytes;  // of them
  std::uint64_t count = 0, max_count = kAllKeys;
  kv::TicketPtr room;
  std::optional<std::uint64_t> first_cursor;  // of the token at which a SCAN has begun
  std::function<void(Listing& all)> done;     // when it has enough, is full, or the time is over
  std::function<void(const Error&)> failed;   // empty: the call is refused

  std::uint64_t cursor_of(Token token) const { return ScanCursors::of_token(partitioner, token); }
  bool is_inside_partition() const { return request.after != Bytes(); }
  bool has_ended() const { return request.from == 0 && !is_inside_partition(); }
  bool has_new_cursor() const { return first_cursor && cursor_of(request.from) != *first_cursor; }
  bool has_enough() const { return has_ended() || (has_new_cursor() && !is_inside_partition()); }
  bool is_full() const {
    return keys.size() > kMaxListedKeys || bytes > max_bytes || count >= max_count;
  }
  // SCAN exceeds its COUNT to finish a partition, since every node takes the cursor behind it.
  void finish_partition() {
    max_count = kv::kScanRowsMost;
    max_bytes = kv::scan_bytes_of(ScanWants::Keys);
    request.rows_most = max_count - std::min(count, max_count);
    request.last = ScanCursors::last_alike(partitioner, request.from);
  }
};

void list_all(RedisSession& session, const std::shared_ptr<Listing>& listing) {
  auto then = [&session, listing](ScanReply page) {
    if (page.error && session.was_flushed(listing->plan)) {
      page = {};
      listing->keys.clear();
      listing->count = 0;
    }
    if (page.error && listing->failed) return listing->failed(*page.error);
    if (page.error) return session.refuse(listing->call, error_line(*page.error, ""));
    listing->count += page.count;
    for (auto& row : page.rows) {
      if (!row.values.empty() && last_to_expire(row.values).type != listing->type) continue;
      listing->bytes += row.key.size();
      listing->keys.push_back(std::move(row.key));
    }
    listing->request.from = page.next;
    listing->request.after = std::move(page.after);
    if (listing->first_cursor && listing->is_inside_partition()) listing->finish_partition();
    const Duration left = listing->plan.deadline - session.access.loop().now();
    const bool is_late = left < listing->plan.timeout / 2;
    if (listing->has_enough() || is_late || listing->is_full()) return listing->done(*listing);
    list_all(session, listing);
  };
  session.access.scan(listing->plan, listing->request, session.alive.guard(std::move(then)));
}

void answer_scan(RedisSession& session, Listing& all) {
  std::uint64_t next = 0;
  if (!all.has_ended() && all.has_new_cursor()) {
    // Keys with the cursor of the next page are left to that one.
    next = all.cursor_of(all.request.from);
    while (!all.keys.empty() && all.cursor_of(all.partitioner.token_of(all.keys.back())) == next)
      all.keys.pop_back();
  } else if (all.is_inside_partition()) {
    next = session.cursors.remember(session.terms.keyspace, all.request.after.value_or(""));
  } else if (!all.has_ended()) {
    return session.refuse(all.call,
                          "UNAVAILABLE SCAN: too many keys share this cursor: use PARLEY.EXPORT");
  }
  RespAnswer out = session.answer();
  out.array(2).bytes(std::to_string(next)).array(all.keys.size());
  for (const Bytes& key : all.keys) out.bytes(key);
  all.call.done(out.take());
}

void scan_command(RedisSession& session, RedisCall&& call) {
  auto words = read_scan_words(call.words);
  if (!words) return session.refuse(call, "ERR " + words.error().message);
  if (!words->keys) {
    RespAnswer none = session.answer();
    none.array(2).bytes("0").array(0);
    return call.done(none.take());
  }
  const auto plan = session.plan(call, kv::Operation::Scan);
  if (!plan) return;
  const auto start = session.cursors.find(session.terms.keyspace,
                                          session.work.partitioner_of(*plan), words->cursor);
  if (!start) return session.refuse(call, "ERR " + start.error().message);
  const auto room =
      session.access.admit(session.caller, 0, kv::scan_bytes_of(words->request.wants));
  if (!room) return session.refuse(call, error_line(room.error(), ""));
  const auto listing =
      std::make_shared<Listing>(session, std::move(call), *plan, std::move(words->request));
  listing->room = *room;
  listing->request.from = start->from;
  listing->request.after = start->after;
  listing->type = words->type;
  listing->first_cursor = listing->cursor_of(start->from);
  listing->done = [&session](Listing& all) { answer_scan(session, all); };
  list_all(session, listing);
}

void keys_command(RedisSession& session, RedisCall&& call) {
  if (call.words[1].empty()) return call.done(session.answer().array(0).take());
  const auto plan = session.plan(call, kv::Operation::Scan);
  if (!plan) return;
  const auto room = session.access.admit(session.caller, 0, kMaxListedBytes);
  if (!room) return session.refuse(call, error_line(room.error(), ""));
  replication::ScanRequest request;
  if (call.words[1] != "*") request.filter.pattern = call.words[1];
  request.rows_most = kv::kScanRowsMost;
  const auto listing =
      std::make_shared<Listing>(session, std::move(call), *plan, std::move(request));
  listing->room = *room;
  listing->done = [&session, out = session.answer()](const Listing& all) mutable {
    if (all.is_full()) {
      return session.refuse(all.call,
                            "TOOLARGE KEYS: there are too many keys for one answer: use SCAN");
    }
    if (!all.has_ended()) {
      return session.refuse(all.call,
                            "UNAVAILABLE KEYS: the keys did not all come in time: use SCAN");
    }
    out.array(all.keys.size());
    for (const Bytes& key : all.keys) out.bytes(key);
    all.call.done(out.take());
  };
  list_all(session, listing);
}

std::shared_ptr<Listing> count_listing(const RedisSession& session, RedisCall call,
                                       const kv::Plan& plan, std::size_t max_counted) {
  auto listing =
      std::make_shared<Listing>(session, std::move(call), plan, replication::ScanRequest{});
  listing->request.wants = ScanWants::Count;
  listing->request.rows_most = listing->max_count = max_counted;
  return listing;
}

// Keys are spread evenly over the tokens, so a part of these tells how many there are in all. With
// a separator it tells nothing, as one partition may hold most of the keys.
std::optional<std::int64_t> estimated_keys(const Listing& all) {
  if (all.has_ended()) return static_cast<std::int64_t>(all.count);
  if (all.partitioner.separator) return std::nullopt;
  const double share = std::ldexp(static_cast<double>(all.request.from), -64);
  return static_cast<std::int64_t>(std::llround(static_cast<double>(all.count) / share));
}

void database_size_command(RedisSession& session, RedisCall&& call) {
  const auto plan = session.plan(call, kv::Operation::Scan);
  if (!plan) return;
  const auto listing = count_listing(session, std::move(call), *plan, kAllKeys);
  listing->done = [&session](const Listing& all) {
    if (const auto keys = estimated_keys(all))
      return all.call.done(session.answer().number(*keys).take());
    session.refuse(all.call,
                   "UNAVAILABLE DBSIZE: the keys were not all counted in time, and partitions "
                   "allow no estimate: use PARLEY.COUNT");
  };
  list_all(session, listing);
}

}  // namespace

void count_keys(RedisSession& session, const kv::Plan& plan, std::size_t max_counted,
                const std::function<void(const Result<std::int64_t>&)>& then) {
  const auto listing = count_listing(session, {}, plan, max_counted);
  listing->failed = then;
  listing->done = [then](const Listing& all) {
    then(estimated_keys(all).value_or(static_cast<std::int64_t>(all.count)));
  };
  list_all(session, listing);
}

std::vector<RedisRow> scan_commands() {
  return {
      {Right::Read,
       {"SCAN", 2, 8, 0, RedisKind::Lists},
       scan_command,
       "generic",
       "Lists keys, a page at a time."},
      {Right::Read,
       {"KEYS", 2, 2, 0, RedisKind::Lists},
       keys_command,
       "generic",
       "Lists all keys that match a pattern."},
      {Right::Read,
       {"DBSIZE", 1, 1, 0, RedisKind::Lists},
       database_size_command,
       "server",
       "Counts the keys, or estimates their number."},
  };
}

}  // namespace parley::api
