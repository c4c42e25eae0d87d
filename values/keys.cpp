// Commands for a key of any type: whether it is there, and when it expires.
#include <algorithm>
#include <array>

#include "base/collection.h"
#include "base/text.h"
#include "values/rows.h"

namespace parley::values {
namespace {

Reply run_exists(KeyState& state, Arguments) { return integer_reply(state.value ? 1 : 0); }

Reply run_type(KeyState& state, Arguments) {
  return CommandReply{.kind = Kind::Status, .text = state.value ? to_text(state.type) : "none"};
}

Reply run_delete(KeyState& state, Arguments) {
  const std::size_t found = live_values(state);
  erase(state);
  return count_reply(found);
}

Reply run_del(KeyState& state, Arguments arguments) {
  if (auto conflict = conflict_of(state)) return *conflict;
  return run_delete(state, arguments);
}

Reply run_put(KeyState& state, Arguments arguments) {
  std::optional<Expiry> expiry;
  std::optional<ValueType> type;
  for (std::size_t i = 1; i < arguments.size(); ++i) {
    const Bytes& option = arguments[i];
    const bool has_next = i + 1 < arguments.size(), is_ttl = is_word(option, "PX");
    if (!expiry && is_word(option, "PERSIST")) {
      expiry = Expiry::never();
    } else if (!expiry && has_next && (is_ttl || is_word(option, "PXAT"))) {
      expiry = Expiry{is_ttl ? Expiry::Kind::After : Expiry::Kind::At,
                      parse_integer(arguments[++i]).value_or(0)};
    } else if (!type && has_next && is_word(option, "TYPE")) {
      type = parse_value_type(lower_case(arguments[++i]));
      if (!type)
        return invalid("the type must be string, hash, set, counter, crdt-set or crdt-map");
    } else {
      return invalid("PUT takes a value, then PX MS, PXAT MS or PERSIST, and TYPE NAME");
    }
  }
  const Expiry chosen = expiry.value_or(state.default_expiry);
  if (const Status valid = check_expiry(chosen); !valid) return valid.error();
  if (type && *type != ValueType::String) {
    const auto strings = decode_collection(*type, arguments[0]);
    if (!strings) return strings.error();
    state.work += strings->size() * kItemWork;
  }
  replace(state, type.value_or(ValueType::String), arguments[0], chosen);
  return ok_reply();
}

Reply expire_key(KeyState& state, Arguments arguments, TimeUnit unit, std::string_view name) {
  bool nx = false, xx = false, gt = false, lt = false;
  for (const Bytes& option : arguments.subspan(1)) {
    bool* flag = is_word(option, "NX")   ? &nx
                 : is_word(option, "XX") ? &xx
                 : is_word(option, "GT") ? &gt
                 : is_word(option, "LT") ? &lt
                                         : nullptr;
    if (flag == nullptr)
      return error_reply("ERR Unsupported option " + one_line(option.substr(0, 64)));
    *flag = true;
  }
  if (nx && (xx || gt || lt)) {
    return error_reply("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (gt && lt) return error_reply("ERR GT and LT options at the same time are not compatible");
  const auto number = parse_integer(arguments[0]);
  if (!number) return not_an_integer();
  const auto time = time_of(state, *number, unit);
  if (!time) return invalid_expire_time(name);

  const bool expires = state.expires.millis != 0;
  const bool is_later = expires && *time > state.expires;
  const bool is_earlier = !expires || *time < state.expires;
  if (!state.value || (nx && expires) || (xx && !expires) || (gt && !is_later) ||
      (lt && !is_earlier)) {
    return integer_reply(0);
  }
  set_expiry(state, Expiry::at(*time));
  return integer_reply(1);
}

template <TimeUnit unit>
Reply run_expire(KeyState& state, Arguments arguments) {
  constexpr std::array kNames{"expire", "pexpire", "expireat", "pexpireat"};
  return expire_key(state, arguments, unit, kNames[static_cast<std::size_t>(unit)]);
}

template <TimeUnit unit>
Reply run_ttl(KeyState& state, Arguments) {
  if (!state.value) return integer_reply(-2);
  if (state.expires.millis == 0) return integer_reply(-1);
  const std::int64_t since = is_relative(unit) ? read_clock(state) : 0;
  const std::int64_t millis = std::max<std::int64_t>(state.expires.millis - since, 0);
  return integer_reply(is_in_seconds(unit) ? (millis + 500) / 1000 : millis);
}

Reply run_persist(KeyState& state, Arguments) {
  const bool expires = state.value && state.expires.millis != 0;
  // A sibling may expire although the value that lasts longest does not.
  if (expires || live_values(state) > 1) set_expiry(state, Expiry::never());
  return integer_reply(expires ? 1 : 0);
}

}  // namespace

std::vector<Row> key_rows() {
  using enum Effect;
  using enum TimeUnit;
  return {
      {"PUT", 1, 5, Writes, "value", "VALUE [PX MS|PXAT MS|PERSIST] [TYPE hash|set]",
       "Replaces whatever the key holds, siblings too.", run_put},
      {"DELETE", 0, 0, Removes, "value", "",
       "Deletes whatever the key holds, siblings too, and counts the values.", run_delete},
      {"EXISTS", 0, 0, Reads, "generic", "", "Tells whether the key is there.", run_exists},
      {"TYPE", 0, 0, Reads, "generic", "",
       "Tells the type, such as string, hash or crdt-map, or none.", run_type},
      {"DEL", 0, 0, Removes, "generic", "", "Deletes the key.", run_del},
      {"UNLINK", 0, 0, Removes, "generic", "", "The same as DEL.", run_del},
      {"EXPIRE", 1, kMany, Writes, "generic", "SECONDS [NX|XX|GT|LT]", "Sets the TTL, in seconds.",
       run_expire<Seconds>},
      {"PEXPIRE", 1, kMany, Writes, "generic", "MS [NX|XX|GT|LT]", "Sets the TTL, in milliseconds.",
       run_expire<Millis>},
      {"EXPIREAT", 1, kMany, Writes, "generic", "SECONDS [NX|XX|GT|LT]",
       "Sets when the key expires, in seconds since 1970.", run_expire<UnixSeconds>},
      {"PEXPIREAT", 1, kMany, Writes, "generic", "MS [NX|XX|GT|LT]",
       "Sets when the key expires, in milliseconds since 1970.", run_expire<UnixMillis>},
      {"PERSIST", 0, 0, Writes, "generic", "", "Removes the expiry.", run_persist},
      {"TTL", 0, 0, Reads, "generic", "", "Tells the TTL, in seconds.", run_ttl<Seconds>},
      {"PTTL", 0, 0, Reads, "generic", "", "Tells the TTL, in milliseconds.", run_ttl<Millis>},
      {"EXPIRETIME", 0, 0, Reads, "generic", "",
       "Tells when the key expires, in seconds since 1970.", run_ttl<UnixSeconds>},
      {"PEXPIRETIME", 0, 0, Reads, "generic", "",
       "Tells when the key expires, in milliseconds since 1970.", run_ttl<UnixMillis>},
  };
}

}  // namespace parley::values
