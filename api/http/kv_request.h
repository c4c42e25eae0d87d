// What an HTTP request asks of a key: /v1/KEYSPACE/KEY?level=quorum. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/http/preconditions.h"
#include "api/json/context_text.h"
#include "api/kv/request.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api {

// What the path of every key begins with.
inline constexpr std::string_view kKeysPath = "/v1/";

// A Patch changes only the expiry, and a Post runs commands.
enum class KvVerb : std::uint8_t { Get, Put, Delete, Patch, Post };
// What a Post runs: the commands in its body, or what a parameter names.
enum class KvAction : std::uint8_t { Commands, Increment, Ids, Lock, Renew, Unlock };
// What a Get is to answer: the value, what each replica has, or which nodes are the replicas.
enum class KvAsks : std::uint8_t { Value, Inspection, Endpoints };
// The write that a Get prepares. All but Update need only the context.
enum class BeforeWrite : std::uint8_t { No, Put, Replace, Delete, Update };

// nullopt: there is no such header.
struct KvHeaders {
  std::optional<std::string> accept = {}, context = {}, op_id = {};
  std::optional<std::string> if_match = {}, if_none_match = {}, fence = {}, first_sent = {};
  // Parley-Context came without a value. Some programs send that with every request, so it counts
  // only where nothing else says what to replace.
  bool has_empty_context = false;
  std::optional<std::string> retry_age = {};
  bool may_have_body = false;  // of HTTP; the other users of this struct bring only a value
  std::optional<std::string> at_least = {};
  std::optional<std::string> content_type = {}, last_event_id = {};
};

struct KvRequest {
  KvVerb verb = KvVerb::Get;
  KvAsks asks = KvAsks::Value;
  BeforeWrite before_write = BeforeWrite::No;
  std::string keyspace;
  Bytes key;
  kv::Options options;
  bool json = false;  // the answer to a Get, also where it is one value
  // Of writes. Empty: of a key that was never seen, so there is nothing to replace.
  std::optional<Bytes> context;
  bool has_context_header = false;  // with a value
  bool has_json_body = false;       // The request is complete only after read_json_body().
  OpId op;                          // nil: none was given
  WallTime first_sent;              // of commands with an op-id; 0: none was given
  bool blind = false, replace = false;
  bool is_plain = false;  // The client's library has read the context, and not the program.
  // Of a Put in a batch: further values, which are to stand beside its first one.
  std::vector<kv::FurtherValue> siblings;
  std::optional<Expiry> expiry;
  ValueType type = ValueType::String;  // of a Put in JSON
  Preconditions conditions;
  KvAction action = KvAction::Commands;
  std::string argument;                                   // of the action's parameter
  bool is_read_only = false, has_tagged_replies = false;  // These are for a list of commands.

  bool runs_commands() const {
    return verb == KvVerb::Post || (verb != KvVerb::Get && !conditions.empty());
  }
  bool reads_value() const { return verb == KvVerb::Get && asks == KvAsks::Value; }
  // Whether it replaces what a read before it finds.
  bool reads_first() const {
    return verb != KvVerb::Get && verb != KvVerb::Patch && !context && !blind && !runs_commands();
  }
};

// A header that would have to be ignored, although its sender relies on it, is refused. `verb`:
// nullopt of a batch.
Status check_header(std::string_view name, std::optional<KvVerb> verb);
// The same for a write that takes no condition, context or op-id, for the reason that is given.
Status check_unconditional_header(std::string_view name, std::string_view why);
// For a context or `blind` beside a condition or command.
Error context_beside_commands();
Status read_context(std::string_view text, KvRequest& out);
// Whether the context, the op-id, `blind` and `replace` of a write go together.
Status check_replacement(const KvRequest& request);
Status read_op_id(std::string_view text, OpId& out);
// Takes milliseconds, or a duration with its unit.
Status read_retry_age(std::string_view text, RetryAge& out);
// The same for a single write, which needs an op-id for it.
Status read_retry_age(std::string_view text, const OpId& op, RetryAge& out);
// Unless a client promises to mark its retries, nothing tells whether it has sent its op-id before.
// A proxy may have done so too.
inline bool may_be_retry(const OpId& op, bool marks_retries, const RetryAge& age) {
  return !op.is_nil() && (!marks_retries || age.has_value());
}
// NotFound: there is no such path. InvalidArgument, BadContext: with one line that says what is
// wrong with it.
Result<KvRequest> read_kv_request(KvVerb verb, std::string_view target, const KvHeaders& headers);

}  // namespace parley::api
