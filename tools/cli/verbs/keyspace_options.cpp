#include "tools/cli/verbs/keyspace_options.h"

#include <CLI/CLI.hpp>

#include "base/feed_size.h"
#include "base/option.h"
#include "base/text.h"
#include "tools/cli/line/level_word.h"

namespace parley::cli {
namespace {

// An empty word, as an unset variable leaves it, counts as given, and so is found to be wrong.
void add_word(CLI::App& verb, const char* name, const char* type, std::optional<std::string>& text,
              const std::string& help) {
  verb.add_option_function<std::string>(
          name, [&text](const std::string& word) { text = word; }, help)
      ->type_name(type);
}

void declare_settings(CLI::App& verb, TypedKeyspace& typed, bool is_new) {
  const auto usual = [is_new](const std::string& value) {
    return is_new ? " [" + value + "]" : "";
  };
  add_word(verb, "--rf", "N", typed.factor,
           "Keep this many copies of each key, 1 to 7" + usual("3"));
  add_word(verb, "--conflicts", "siblings|lww", typed.rule,
           is_new ? "Keep all concurrent values, or let the last writer win [siblings]"
                  : "Fail unless the keyspace has this rule, which cannot change");
  add_word(verb, "--ttl", "TIME", typed.ttl,
           "Give this TTL, such as 30d or never, to puts that name none" + usual("never"));
  add_word(verb, "--feed", "SIZE", typed.feed,
           "Log changed keys for watch up to this size, such as 64MiB or off" + usual("off"));
  add_word(verb, "--read", "LEVEL", typed.read, "Set the default level of reads" + usual("quorum"));
  add_word(verb, "--write", "LEVEL", typed.write,
           "Set the default level of writes" + usual("quorum"));
}

std::optional<std::string> understand_default_level(const char* option,
                                                    const std::optional<std::string>& text,
                                                    std::string& out) {
  if (!text) return std::nullopt;
  auto level = level_word(*text);
  if (!level) return option + (": " + level.error().message);
  out = std::move(*level);
  return std::nullopt;
}

std::optional<std::uint64_t> parse_feed_size(const std::string& text) {
  if (lower_case(trimmed(text)) == "off") return 0;
  OptionGroup group("keyspace");
  CountOption size(group, "feed_bytes", kDefaultFeedBytes, {kMinFeedBytes, kMaxFeedBytes}, "");
  return size.set_text(text) ? std::optional(size()) : std::nullopt;
}

std::optional<std::string> understand_settings(const TypedKeyspace& typed,
                                               client::KeyspaceSettings& out) {
  if (typed.factor) {
    out.replication_factor = static_cast<std::uint32_t>(std::stoul(*typed.factor));
    if (out.replication_factor < 1 || out.replication_factor > kMaxReplicationFactor)
      return "--rf must be in 1.." + std::to_string(kMaxReplicationFactor);
  }
  if (typed.rule) {
    out.conflict_rule = lower_case(trimmed(*typed.rule));
    if (out.conflict_rule != "siblings" && out.conflict_rule != "lww")
      return "--conflicts must be siblings or lww, not '" + *typed.rule + "'";
  }
  if (typed.ttl) {
    const auto ttl = parse_ttl(*typed.ttl);
    if (!ttl) return "--ttl: " + ttl.error().message;
    out.ttl_ms = ttl->millis;
  }
  if (typed.feed) {
    out.feed_bytes = parse_feed_size(*typed.feed);
    if (!out.feed_bytes)
      return std::string("--feed must be off or ") + kFeedSizes + ", not '" + *typed.feed + "'";
  }
  if (auto wrong = understand_default_level("--read", typed.read, out.read_level)) return wrong;
  return understand_default_level("--write", typed.write, out.write_level);
}

}  // namespace

void declare_keyspace_verbs(CLI::App& app, TypedKeyspace& typed, CommandLine& line) {
  CLI::App* keyspace = app.add_subcommand("keyspace", "Create, list, alter or drop keyspaces");
  const auto add = [&](const char* name, const char* type, const char* doc) {
    CLI::App* verb = keyspace->add_subcommand(name, doc)->fallthrough();
    verb->add_option("NAME", line.keyspace, "The name of the keyspace")
        ->required()
        ->type_name(type);
    return verb;
  };
  CLI::App* create = add("create", "", "Create a keyspace");
  declare_settings(*create, typed, true);
  create->footer("Example:\n  parley keyspace create carts --rf 5 --conflicts lww --ttl 30d");
  keyspace->add_subcommand("list", "List the keyspaces, and those in the trash")->fallthrough();
  CLI::App* alter = add("alter", "KEYSPACE", "Change the factor, TTL, feed or default levels");
  declare_settings(*alter, typed, false);
  alter->add_flag("--no-wait", line.keyspaces.no_wait,
                  "Start the change of the factor and return at once");
  add("truncate", "KEYSPACE", "Move all keys to the trash, and keep the settings");
  add("drop", "KEYSPACE", "Move a keyspace to the trash; this needs --yes");
  add_word(*add("undrop", "", "Take a keyspace out of the trash"), "--as", "NAME", typed.new_name,
           "Give it this name");
  add("erase", "", "Erase a keyspace in the trash now; this needs --yes");
  add_word(*app.add_subcommand("redis-compat", "Show or set whether Redis databases are keyspaces"),
           "STATE", "on|off", typed.on_or_off,
           "Whether the databases 1 to 15 are keyspaces (on) or consistency levels (off)");
}

bool changes_keyspaces(const std::string& verb) {
  return verb == "redis-compat" || (verb.starts_with("keyspace ") && verb != "keyspace list");
}

std::optional<std::string> understand_keyspace(const TypedKeyspace& typed, CommandLine& line) {
  KeyspaceWords& words = line.keyspaces;
  if (auto wrong = understand_settings(typed, words.settings)) return wrong;
  if (line.verb == "keyspace alter" && words.settings == client::KeyspaceSettings())
    return "keyspace alter wants --rf, --ttl, --feed, --read or --write";
  if (words.no_wait && !typed.factor) return "--no-wait goes with --rf";
  if ((line.verb == "keyspace drop" || line.verb == "keyspace erase") && !line.yes)
    return line.verb + " is destructive: repeat it with --yes";
  if (typed.new_name == "") return "--as must not be empty";
  words.new_name = typed.new_name.value_or("");
  if (!typed.on_or_off) return std::nullopt;
  const std::string state = lower_case(trimmed(*typed.on_or_off));
  if (state != "on" && state != "off") return "redis-compat is on or off, not '" + state + "'";
  words.redis_compat = state == "on";
  return std::nullopt;
}

}  // namespace parley::cli
