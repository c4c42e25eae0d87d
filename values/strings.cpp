// Commands for strings and counters. Where several things are wrong, the error is the one that
// Redis finds first.
#include <algorithm>

#include "values/rows.h"

namespace parley::values {
namespace {

ByteView text_of(const KeyState& state) { return state.value ? *state.value : ByteView(); }

// Of SET and GETEX.
struct StringOptions {
  bool nx = false, xx = false, get = false, keep_ttl = false, persist = false;
  std::optional<TimeUnit> unit = {};
  ByteView time = {};
};

std::optional<StringOptions> parse_string_options(Arguments words) {
  StringOptions options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const auto unit = parse_time_unit(words[i]);
    if (unit && i + 1 < words.size() && (!options.unit || options.unit == unit)) {
      options.unit = unit;
      options.time = words[++i];
      continue;
    }
    bool* flag = is_word(words[i], "NX")        ? &options.nx
                 : is_word(words[i], "XX")      ? &options.xx
                 : is_word(words[i], "GET")     ? &options.get
                 : is_word(words[i], "KEEPTTL") ? &options.keep_ttl
                 : is_word(words[i], "PERSIST") ? &options.persist
                                                : nullptr;
    if (flag == nullptr) return std::nullopt;
    *flag = true;
  }
  if (options.nx && options.xx) return std::nullopt;
  if (options.unit && (options.keep_ttl || options.persist)) return std::nullopt;
  return options;
}

// Sets `expiry` if the options have a time. Gives an error reply if that is not valid.
std::optional<CommandReply> read_expiry(KeyState& state, const StringOptions& options,
                                        std::string_view command, Expiry& expiry) {
  if (!options.unit) return std::nullopt;
  const auto number = parse_integer(options.time);
  if (!number) return not_an_integer();
  const auto time = time_of(state, *number, *options.unit);
  if (*number <= 0 || !time) return invalid_expire_time(command);
  expiry = Expiry::at(*time);
  return std::nullopt;
}

CommandReply get_string(const KeyState& state) {
  if (auto mismatch = mismatch_of(state, ValueType::String)) return *mismatch;
  return string_reply(state.value);
}

CommandReply set_string(KeyState& state, const Bytes& value, const StringOptions& options,
                        std::string_view command) {
  Expiry expiry = state.default_expiry;
  if (auto wrong = read_expiry(state, options, command, expiry)) return *wrong;
  CommandReply old = options.get ? get_string(state) : nil_reply();
  if (old.kind == Kind::Error || (state.value ? options.nx : options.xx)) return old;
  if (auto conflict = conflict_of(state)) return *conflict;
  if (options.keep_ttl) {
    store(state, ValueType::String, value);
  } else {
    replace(state, ValueType::String, value, expiry);
  }
  return options.get ? std::move(old) : ok_reply();
}

Reply run_get(KeyState& state, Arguments) { return get_string(state); }

Reply run_set(KeyState& state, Arguments arguments) {
  const auto options = parse_string_options(arguments.subspan(1));
  if (!options || options->persist) return syntax_error();
  return set_string(state, arguments[0], *options, "set");
}

Reply run_setnx(KeyState& state, Arguments arguments) {
  if (state.value) return integer_reply(0);
  store(state, ValueType::String, arguments[0]);
  return integer_reply(1);
}

Reply run_setex(KeyState& state, Arguments arguments) {
  return set_string(state, arguments[1], {.unit = TimeUnit::Seconds, .time = arguments[0]},
                    "setex");
}

Reply run_psetex(KeyState& state, Arguments arguments) {
  return set_string(state, arguments[1], {.unit = TimeUnit::Millis, .time = arguments[0]},
                    "psetex");
}

Reply run_getset(KeyState& state, Arguments arguments) {
  return set_string(state, arguments[0], {.get = true}, "getset");
}

Reply run_getdel(KeyState& state, Arguments) {
  CommandReply old = get_string(state);
  if (old.kind == Kind::String) erase(state);
  return old;
}

Reply run_getex(KeyState& state, Arguments arguments) {
  const auto options = parse_string_options(arguments);
  if (!options || options->nx || options->xx || options->get || options->keep_ttl) {
    return syntax_error();
  }
  CommandReply old = get_string(state);
  if (old.kind != Kind::String) return old;
  Expiry expiry = Expiry::never();
  if (auto wrong = read_expiry(state, *options, "getex", expiry)) return *wrong;
  if (options->unit || (options->persist && state.expires.millis != 0)) set_expiry(state, expiry);
  return old;
}

Reply run_strlen(KeyState& state, Arguments) {
  return mismatch_of(state, ValueType::String).value_or(count_reply(text_of(state).size()));
}

Reply run_getrange(KeyState& state, Arguments arguments) {
  const auto start = parse_integer(arguments[0]), end = parse_integer(arguments[1]);
  if (!start || !end) return not_an_integer();
  if (auto mismatch = mismatch_of(state, ValueType::String)) return *mismatch;
  const ByteView text = text_of(state);
  const auto offset_of = [size = std::ssize(text)](std::int64_t index) {
    return static_cast<std::size_t>(index < 0 ? std::max<std::int64_t>(size + index, 0) : index);
  };
  const std::size_t first = offset_of(*start), last = offset_of(*end);
  if ((*start < 0 && *start > *end) || first > last || first >= text.size())
    return string_reply("");
  return string_reply(text.substr(first, last - first + 1));
}

Reply write_at(KeyState& state, std::size_t offset, const Bytes& part) {
  if (offset + part.size() > state.max_value_bytes) return value_too_large(state);
  Bytes text(text_of(state));
  const std::size_t size = std::max(text.size(), offset + part.size());
  text.resize(size);
  text.replace(offset, part.size(), part);
  store(state, ValueType::String, std::move(text));
  return count_reply(size);
}

Reply run_append(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, ValueType::String)) return *mismatch;
  return write_at(state, text_of(state).size(), arguments[0]);
}

Reply run_setrange(KeyState& state, Arguments arguments) {
  const auto offset = parse_integer(arguments[0]);
  if (!offset) return not_an_integer();
  if (*offset < 0) return error_reply("ERR offset is out of range");
  if (auto mismatch = mismatch_of(state, ValueType::String)) return *mismatch;
  if (arguments[1].empty()) return count_reply(text_of(state).size());
  return write_at(state, static_cast<std::size_t>(*offset), arguments[1]);
}

CommandReply increment(KeyState& state, std::int64_t by) {
  if (auto mismatch = mismatch_of(state, ValueType::String)) return *mismatch;
  const auto old = parse_integer(state.value ? text_of(state) : "0");
  if (!old) return not_an_integer();
  CommandReply sum = add_integers(*old, by);
  if (sum.kind != Kind::Error) store(state, ValueType::String, std::to_string(sum.integer));
  return sum;
}

Reply run_incr(KeyState& state, Arguments) { return increment(state, 1); }
Reply run_decr(KeyState& state, Arguments) { return increment(state, -1); }

Reply run_incrby(KeyState& state, Arguments arguments) {
  const auto by = parse_integer(arguments[0]);
  return by ? increment(state, *by) : not_an_integer();
}

Reply run_decrby(KeyState& state, Arguments arguments) {
  const auto by = parse_integer(arguments[0]);
  if (by == std::numeric_limits<std::int64_t>::min())
    return error_reply("ERR decrement would overflow");
  return by ? increment(state, -*by) : not_an_integer();
}

Reply run_incrbyfloat(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, ValueType::String)) return *mismatch;
  const auto old = parse_float(state, state.value ? text_of(state) : "0");
  const auto by = parse_float(state, arguments[0]);
  if (!old || !by) return not_a_float();
  CommandReply sum = add_floats(state, *old, *by);
  if (sum.kind != Kind::Error) store(state, ValueType::String, sum.text);
  return sum;
}

}  // namespace

std::vector<Row> string_rows() {
  using enum Effect;
  return {
      {"GET", 0, 0, Reads, "string", "", "Reads the value.", run_get},
      {"SET", 1, kMany, Writes, "string", "VALUE [NX|XX] [GET] [EX S|PX MS|EXAT S|PXAT MS|KEEPTTL]",
       "Sets the value; with NX only if the key is absent, with XX only if it is there.", run_set},
      {"INCR", 0, 0, Writes, "string", "", "Adds 1 to a counter.", run_incr},
      {"INCRBY", 1, 1, Writes, "string", "N", "Adds an integer to a counter.", run_incrby},
      {"DECR", 0, 0, Writes, "string", "", "Subtracts 1 from a counter.", run_decr},
      {"DECRBY", 1, 1, Writes, "string", "N", "Subtracts an integer from a counter.", run_decrby},
      {"INCRBYFLOAT", 1, 1, Writes, "string", "NUMBER", "Adds a floating-point number.",
       run_incrbyfloat},
      {"SETNX", 1, 1, Writes, "string", "VALUE", "Sets the value if the key is absent.", run_setnx},
      {"SETEX", 2, 2, Writes, "string", "SECONDS VALUE", "Sets the value, and a TTL in seconds.",
       run_setex},
      {"PSETEX", 2, 2, Writes, "string", "MS VALUE", "Sets the value, and a TTL in milliseconds.",
       run_psetex},
      {"GETSET", 1, 1, Writes, "string", "VALUE", "Sets the value, and returns the old one.",
       run_getset},
      {"GETDEL", 0, 0, Removes, "string", "", "Deletes the key, and returns its value.",
       run_getdel},
      {"GETEX", 0, kMany, Writes, "string", "[EX S|PX MS|EXAT S|PXAT MS|PERSIST]",
       "Reads the value, and sets its expiry.", run_getex},
      {"APPEND", 1, 1, Writes, "string", "VALUE", "Appends to the value.", run_append},
      {"STRLEN", 0, 0, Reads, "string", "", "Tells the length of the value.", run_strlen},
      {"GETRANGE", 2, 2, Reads, "string", "START END", "Reads a part of the value.", run_getrange},
      {"SETRANGE", 2, 2, Writes, "string", "OFFSET VALUE", "Overwrites a part of the value.",
       run_setrange},
  };
}

}  // namespace parley::values
