// Commands that tell which keys there are.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>

#include "api/redis/redis_commands.h"
#include "base/collection.h"
#include "base/last_to_expire.h"
#include "base/text.h"
#include "ring/ring.h"

namespace parley::api {
namespace {

using replication::ScanReply;
using replication::ScanWants;

constexpr std::size_t kKeysMost = 100'000, kKeyBytesMost = 8_MiB;  // of KEYS

// Some clients keep cursors in doubles, which are exact up to 53 bits. So a cursor is the token
// without its lowest bits: all tokens with one cursor belong to the same page.
constexpr int kBitsLeftOut = 11;

std::optional<Token> token_of_cursor(ByteView text) {
  Token cursor = 0;
  const auto end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, cursor);
  if (parsed.ec != std::errc{} || parsed.ptr != end || cursor >> (64 - kBitsLeftOut) != 0) {
    return std::nullopt;
  }
  return cursor << kBitsLeftOut;
}

Token cursor_of_token(Token token) { return token >> kBitsLeftOut; }

// What the options of SCAN say; `keys`: whether there can be any, with this pattern and type.
struct ScanWords {
  replication::ScanRequest request;
  bool keys = true;
  std::optional<ValueType> type;
};
Result<ScanWords> read_scan_words(const std::vector<Bytes>& words) {
  constexpr std::size_t kRowsUsual = 10;  // as in Redis
  ScanWords out;
  const auto invalid = [](const char* why) { return Error{ErrorCode::InvalidArgument, why}; };
  const auto cursor = token_of_cursor(words[1]);
  if (!cursor) return invalid("invalid cursor");
  out.request.from = *cursor;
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
  Listing(RedisCall a_call, const kv::Plan& a_plan) : call(std::move(a_call)), plan(a_plan) {}
  RedisCall call;
  kv::Plan plan;
  replication::ScanRequest request;
  std::optional<ValueType> type;  // only such keys are kept
  std::vector<Bytes> keys;
  std::size_t bytes = 0;  // of them
  std::uint64_t count = 0, max_count = std::numeric_limits<std::uint64_t>::max();
  kv::TicketPtr room;
  std::optional<Token> cursor;  // of SCAN: it has enough once the next page has another one
  std::function<void(Listing& all)> done;    // when it has enough, is full, or the time is over
  std::function<void(const Error&)> failed;  // empty: the call is refused
  bool has_enough() const {
    return request.from == 0 || (cursor && cursor_of_token(request.from) != *cursor);
  }
  bool is_full() const {
    return keys.size() > kKeysMost || bytes > kKeyBytesMost || count >= max_count;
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
    const Duration left = listing->plan.deadline - session.access.loop().now();
    const bool is_late = left < listing->plan.timeout / 2;
    if (listing->has_enough() || is_late || listing->is_full()) return listing->done(*listing);
    list_all(session, listing);
  };
  session.access.scan(listing->plan, listing->request, session.alive.guard(std::move(then)));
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
  const auto room =
      session.access.admit(session.caller, 0, kv::scan_bytes_of(words->request.wants));
  if (!room) return session.refuse(call, error_line(room.error(), ""));
  const auto listing = std::make_shared<Listing>(std::move(call), *plan);
  listing->room = *room;
  listing->request = std::move(words->request);
  listing->type = words->type;
  listing->cursor = cursor_of_token(listing->request.from);
  listing->done = [&session, out = session.answer()](Listing& all) mutable {
    if (!all.has_enough()) {
      return session.refuse(all.call,
                            "UNAVAILABLE SCAN: too many keys share this cursor: use PARLEY.EXPORT");
    }
    // Keys with the cursor of the next page are left to that one.
    const Token next = cursor_of_token(all.request.from);
    while (next != 0 && !all.keys.empty() &&
           cursor_of_token(Partitioner{/*TODO*/}.token_of(all.keys.back())) == next) {
      all.keys.pop_back();
    }
    out.array(2).bytes(std::to_string(next)).array(all.keys.size());
    for (const Bytes& key : all.keys) out.bytes(key);
    all.call.done(out.take());
  };
  list_all(session, listing);
}

void keys_command(RedisSession& session, RedisCall&& call) {
  if (call.words[1].empty()) return call.done(session.answer().array(0).take());
  const auto plan = session.plan(call, kv::Operation::Scan);
  if (!plan) return;
  const auto room = session.access.admit(session.caller, 0, kKeyBytesMost);
  if (!room) return session.refuse(call, error_line(room.error(), ""));
  const auto listing = std::make_shared<Listing>(std::move(call), *plan);
  listing->room = *room;
  const Bytes& pattern = listing->call.words[1];
  listing->request.filter.pattern = pattern == "*" ? Bytes() : pattern;
  listing->request.rows_most = kv::kScanRowsMost;
  listing->done = [&session, out = session.answer()](const Listing& all) mutable {
    if (all.is_full()) {
      return session.refuse(all.call,
                            "TOOLARGE KEYS: there are too many keys for one answer: use SCAN");
    }
    if (all.request.from != 0) {
      return session.refuse(all.call,
                            "UNAVAILABLE KEYS: the keys did not all come in time: use SCAN");
    }
    out.array(all.keys.size());
    for (const Bytes& key : all.keys) out.bytes(key);
    all.call.done(out.take());
  };
  list_all(session, listing);
}

void database_size_command(RedisSession& session, RedisCall&& call) {
  const auto plan = session.plan(call, kv::Operation::Scan);
  if (!plan) return;
  count_keys(session, *plan, std::numeric_limits<std::size_t>::max(),
             [&session, asker = std::move(call)](const Result<std::int64_t>& keys) {
               if (!keys) return session.refuse(asker, error_line(keys.error(), ""));
               asker.done(session.answer().number(*keys).take());
             });
}

}  // namespace

// Tokens are spread evenly. So the keys in one part of them tell how many there are in all.
void count_keys(RedisSession& session, const kv::Plan& plan, std::size_t max_counted,
                const std::function<void(const Result<std::int64_t>&)>& then) {
  const auto listing = std::make_shared<Listing>(RedisCall{}, plan);
  listing->request.wants = ScanWants::Count;
  listing->request.rows_most = listing->max_count = max_counted;
  listing->failed = then;
  listing->done = [then](const Listing& all) {
    auto keys = static_cast<double>(all.count);
    if (all.request.from != 0) keys /= std::ldexp(static_cast<double>(all.request.from), -64);
    then(static_cast<std::int64_t>(std::llround(keys)));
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
