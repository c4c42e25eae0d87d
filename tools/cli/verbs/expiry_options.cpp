#include "tools/cli/verbs/expiry_options.h"

#include <CLI/CLI.hpp>

namespace parley::cli {

void declare_expiry(CLI::App& app, TypedExpiry& typed) {
  // An empty word, as an unset variable leaves it, is a mistake and must not mean never.
  const auto add = [&app](const char* verb, const char* name, std::optional<std::string>& text,
                          const char* help) {
    app.get_subcommand(verb)
        ->add_option_function<std::string>(
            name, [&text](const std::string& word) { text = word; }, help)
        ->type_name(name[0] == '-' ? "TIME" : "");
  };
  add("put", "--ttl", typed.ttl,
      "Let the value expire after this time, such as 30m or never [the keyspace's TTL]");
  add("expire", "TTL", typed.ttl, "The time from now, such as 30m, or never");
  add("incr", "--ttl", typed.ttl, "Let a new counter expire after this time [the keyspace's TTL]");
  add("import", "--ttl", typed.ttl,
      "Give this TTL to rows that have no expiry [the keyspace's TTL]");
  add("batch", "--ttl", typed.ttl,
      "Give this TTL to values that have no expiry [the keyspace's TTL]");
  add("conflicts", "--ttl", typed.ttl,
      "Give this TTL to the result [that of the value taken, or the longest of those merged]");
  for (const char* verb : {"put", "expire"}) {
    add(verb, "--expires-at", typed.time,
        "Let the value expire at this time, such as 2030-01-31T12:00:00Z");
  }
}

std::optional<std::string> understand_expiry(const TypedExpiry& typed, CommandLine& line) {
  if (typed.ttl && typed.time) return "a TTL and --expires-at exclude each other";
  if (!typed.ttl && !typed.time) {
    if (line.verb == "expire")
      return "expire wants a TTL such as 30m or never, or --expires-at TIME";
    return std::nullopt;
  }
  const auto expiry =
      typed.ttl ? parse_ttl(*typed.ttl) : parse_expiry_time(typed.time.value_or(""));
  if (!expiry) return expiry.error().message;
  line.expiry = *expiry;
  return std::nullopt;
}

}  // namespace parley::cli
