#include "tools/cli/line/shared_options.h"

#include "api/json/context_text.h"
#include "api/schema/commands.h"
#include "base/parse_number.h"
#include "tools/cli/line/level_word.h"

namespace parley::cli {

void add_keyspace(Verb& verb, const char* help) {
  verb.option("-k,--keyspace", "KEYSPACE", &CommandLine::keyspace, help);
}

void add_level_and_trace(Verb& verb) {
  verb.option("-c,--consistency", "LEVEL", &CommandLine::level,
              "Use this level: serial, all, quorum, local_quorum, each_quorum, one, any or a "
              "number of replicas [the keyspace's default]");
  add_trace(verb);
}

void add_trace(Verb& verb) {
  verb.flag("--trace", &CommandLine::trace,
            "Show which replicas were asked, and when each answered");
}

void add_level_and_keyspace(Verb& verb) {
  verb.option("-c,--consistency", "LEVEL", &CommandLine::level,
              "Wait for this many replicas: all, quorum, local_quorum, each_quorum, one, any or a "
              "number [the keyspace's default]");
  add_keyspace(verb);
}

UsageError check_level(const char* option, std::string& level) {
  if (level.empty()) return std::nullopt;
  auto word = level_word(level);
  if (!word) return option + (": " + word.error().message);
  level = std::move(*word);
  return std::nullopt;
}

void add_at_least(Verb& verb, const char* or_help) {
  verb.option("--at-least", "TOKEN", &CommandLine::at_least_texts,
              "See no older state of the key than the read or write that printed this context; "
              "give up to four")
      .target.is_list = true;
  if (or_help != nullptr) verb.option("--or", "LEVEL", &CommandLine::or_level, or_help);
}

UsageError check_at_least(CommandLine& line) {
  for (const std::string& text : line.at_least_texts) {
    if (const Status read = api::read_at_least_text(text, line.at_least); !read) {
      return read.error().code == ErrorCode::BadContext
                 ? "--at-least is malformed: it is not a context that a read or write printed"
                 : "--" + read.error().message;
    }
  }
  // With `none` the request is still one of a session.
  if (line.at_least.empty() && !line.at_least_texts.empty()) line.at_least.emplace_back();
  if (auto wrong = check_level("--or", line.or_level)) return wrong;
  if (line.or_level.empty() || !line.at_least_texts.empty() || line.can_fall_back)
    return std::nullopt;
  return "--or needs --at-least here, since only a get can fall back to a lower level";
}

Parameter& add_data_dir(Verb& verb, std::string& path, const char* help) {
  Parameter& option = verb.option("--data-dir", "DIRECTORY", path, help);
  option.validate = [](const std::string& text) {
    return text.empty() ? UsageError("the path is empty") : std::nullopt;
  };
  return option;
}

void KeyArgs::declare_key(Verb& verb) {
  verb.argument("KEY", key, "The key");
  verb.flag("--hex", hex, "Read KEY as hexadecimal");
  add_keyspace(verb);
}

UsageError KeyArgs::check_key() {
  if (hex) {
    auto bytes = from_hex(key);
    if (!bytes) return "KEY is not hexadecimal: '" + key + "'";
    key = std::move(*bytes);
  }
  return key.empty() ? UsageError("KEY must not be empty") : std::nullopt;
}

UsageError KeyArgs::check(CommandLine& line) {
  if (auto wrong = check_key()) return wrong;
  return check_level(line);
}

void ExpiryOption::declare_time(Verb& verb) {
  verb.option("--expires-at", "TIME", time,
              "Let the value expire at this time, such as 2030-01-31T12:00:00Z");
}

UsageError ExpiryOption::check() {
  if (ttl && time) return "a TTL and --expires-at exclude each other";
  if (!ttl && !time) return std::nullopt;
  const auto expiry = ttl ? parse_ttl(*ttl) : parse_expiry_time(time.value_or(""));
  if (!expiry) return expiry.error().message;
  value = *expiry;
  return std::nullopt;
}

void OpIdOption::declare(Verb& verb) {
  declare_id(verb);
  verb.option("--first-sent", "MS", first_sent_text,
              "Give the time of the first attempt with --op-id, in milliseconds since 1970, as a "
              "busy key needs");
}

void OpIdOption::declare_id(Verb& verb) {
  verb.option("--op-id", "UUID", text,
              "Name the operation, so that repeating it within 10 minutes applies it once");
}

UsageError OpIdOption::check() {
  if (text) value = OpId::from_bytes(parse_uuid(trimmed(*text)).value_or("")).value_or(OpId{});
  if (text && value.is_nil()) return "--op-id wants a UUID, not '" + *text + "'";
  if (!first_sent_text) return std::nullopt;
  first_sent = {parse_number<std::int64_t>(trimmed(*first_sent_text)).value_or(0)};
  const Status fits = client::check_first_sent("--first-sent", first_sent, value);
  if (!fits) return fits.error().message;
  return std::nullopt;
}

void AmountArgument::declare(Verb& verb) {
  verb.optional_argument("AMOUNT", text, "The number to add, which may be negative [1]");
}

UsageError AmountArgument::check() {
  if (!text) return std::nullopt;
  const auto number = typed_integer<std::int64_t>(*text);
  if (!number) return "AMOUNT must be a whole number of 64 bits, not '" + *text + "'";
  value = *number;
  return std::nullopt;
}

}  // namespace parley::cli
