// `parley keyspace` with the verbs below it, and `redis-compat`.
#include "tools/cli/verbs/keyspace.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "api/json/keyspace_json.h"
#include "base/feed_size.h"
#include "base/option.h"
#include "base/separator.h"
#include "base/text.h"
#include "tools/cli/line/level_word.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/plain_command.h"
#include "tools/cli/verbs/change_wait.h"
#include "tools/cli/verbs/dc_factors.h"

namespace parley::cli {
namespace {

using client::KeyspaceInfo;

UsageError check_default_level(const char* option, const std::optional<std::string>& text,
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

// Of several plain numbers the last one counts, and those of centres add up.
UsageError check_factors(const std::vector<std::string>& texts, client::KeyspaceSettings& out) {
  if (texts.empty()) return std::nullopt;
  const std::string all = fmt::format("{}", fmt::join(texts, ","));
  if (all.find_first_of("=:") == std::string::npos) {
    for (const std::string& text : texts) {
      if (const UsageError wrong = check_number(text, false))
        return "--rf: " + *wrong + " (by data centre: east=3,west=3)";
    }
    out.replication_factor = static_cast<std::uint32_t>(std::stoul(texts.back()));
    if (out.replication_factor >= 1 && out.replication_factor <= kMaxReplicationFactor)
      return std::nullopt;
    return "--rf must be in 1.." + std::to_string(kMaxReplicationFactor);
  }
  auto factors = parse_dc_factors(all);
  if (!factors) return "--rf: " + factors.error().message;
  out.factors = std::move(*factors);
  for (const client::DcFactor& one : out.factors) {
    if (one.factor > kMaxReplicationFactor)
      return fmt::format("--rf: the factor of {} must be in 0..{}", one.dc, kMaxReplicationFactor);
  }
  return std::nullopt;
}

struct KeyspaceSettingsArgs {
  std::vector<std::string> factors, homes;
  std::optional<std::string> rule, read, write, ttl, feed, separator;
  client::KeyspaceSettings settings;

  bool places_replicas() const { return !factors.empty() || !homes.empty(); }
  UsageError check(CommandLine&) {
    if (auto wrong = check_placement(factors, homes, settings)) return wrong;
    if (rule) {
      settings.conflict_rule = lower_case(trimmed(*rule));
      if (settings.conflict_rule != "siblings" && settings.conflict_rule != "lww")
        return "--conflicts must be siblings or lww, not '" + *rule + "'";
    }
    if (ttl) {
      const auto span = parse_ttl(*ttl);
      if (!span) return "--ttl: " + span.error().message;
      settings.ttl_ms = span->millis;
    }
    if (feed) {
      settings.feed_bytes = parse_feed_size(*feed);
      if (!settings.feed_bytes)
        return std::string("--feed must be off or ") + kFeedSizes + ", not '" + *feed + "'";
    }
    if (separator) {
      const auto byte = parse_separator(*separator);
      if (!byte) return "--separator: " + byte.error().message;
      settings.separator = *byte;
    }
    if (auto wrong = check_default_level("--read", read, settings.read_level)) return wrong;
    return check_default_level("--write", write, settings.write_level);
  }
};

struct AlterArgs : KeyspaceSettingsArgs {
  bool no_wait = false;

  UsageError check(CommandLine& line) {
    if (auto wrong = KeyspaceSettingsArgs::check(line)) return wrong;
    if (settings == client::KeyspaceSettings()) {
      return "keyspace alter wants --rf, --home, --ttl, --feed, --read or --write";
    }
    return no_wait && !places_replicas() ? UsageError("--no-wait goes with --rf or --home")
                                         : std::nullopt;
  }
};

struct UndropArgs {
  std::optional<std::string> new_name;

  UsageError check(CommandLine&) const {
    return new_name == "" ? UsageError("--as must not be empty") : std::nullopt;
  }
};

struct RedisCompatArgs {
  std::optional<std::string> state;  // nullopt: it is only shown

  UsageError check(CommandLine&) {
    if (!state) return std::nullopt;
    *state = lower_case(trimmed(*state));
    if (*state == "on" || *state == "off") return std::nullopt;
    return "redis-compat is on or off, not '" + *state + "'";
  }
};

std::string with_later(const std::string& now, const std::string& later) {
  return later.empty() || later == now ? now : now + "->" + later;
}

std::string factor_column(const KeyspaceInfo& keyspace) {
  if (!keyspace.factors.empty())
    return with_later(factors_text(keyspace.factors), factors_text(keyspace.later_factors));
  return with_later(std::to_string(keyspace.replication_factor),
                    keyspace.later_factor == 0 ? "" : std::to_string(keyspace.later_factor));
}

void print_keyspaces(const std::vector<KeyspaceInfo>& keyspaces) {
  Rows rows = {{"KEYSPACE", "RF", "RULE", "READ", "WRITE", "TTL"}};
  const bool has_feeds =
      std::ranges::any_of(keyspaces, [](const auto& one) { return one.feed_bytes > 0; });
  if (has_feeds) rows.back().emplace_back("FEED");
  const bool has_separators =
      std::ranges::any_of(keyspaces, [](const auto& one) { return !one.separator.empty(); });
  if (has_separators) rows.back().emplace_back("SEPARATOR");
  const bool has_dcs = !keyspaces.empty() && !keyspaces.front().homes.empty();
  if (has_dcs) rows.back().emplace_back("HOME");
  for (const KeyspaceInfo& one : keyspaces) {
    rows.push_back({one.name, factor_column(one), one.conflict_rule, one.read_level,
                    one.write_level, one.ttl_ms == 0 ? "never" : ttl_text(one.ttl_ms)});
    if (has_feeds) rows.back().push_back(one.feed_bytes == 0 ? "off" : bytes_text(one.feed_bytes));
    if (has_separators)
      rows.back().push_back(one.separator.empty() ? "none" : separator_text(one.separator));
    if (has_dcs)
      rows.back().push_back(
          with_later(client::dcs_text(one.homes), client::dcs_text(one.later_homes)));
  }
  print_table(rows);
}

ExitCode print_keyspace(const CommandLine& line, const KeyspaceInfo& keyspace) {
  if (line.output == OutputForm::Json)
    print_json(api::keyspace_json(keyspace));
  else
    print_keyspaces({keyspace});
  return kOk;
}

ExitCode print_fate(const CommandLine& line, const char* outcome,
                    const std::vector<KeyspaceInfo>& erased = {}) {
  for (const KeyspaceInfo& one : erased) {
    print_note(fmt::format("erased from the trash to make room: the keys that {} had until {}",
                           one.name, rfc3339_text({one.dropped_at_ms})));
  }
  Json json = {{"outcome", outcome}, {"keyspace", line.keyspace}};
  if (!erased.empty()) json["erased"] = api::keyspaces_json(erased);
  return print_answer_line(line, json, outcome + (" " + line.keyspace));
}

ExitCode fail_edit(
    const CommandLine& line, Error error,
    const char* advice = "; parley keyspace list shows whether it has taken effect") {
  if (exit_code_of(error.code) == kUnknown) error.message += advice;
  return fail_change(line, error);
}

ExitCode wait_for_factor(client::Client& client, const CommandLine& line,
                         const KeyspaceInfo& begun) {
  const std::string goes_on =
      (begun.homes == begun.later_homes ? "the factor of " : "the home of ") + begun.name +
      " goes on changing";
  ChangeWait wait(line, begun.name, goes_on);
  const auto goal = std::tie(begun.later_factor, begun.later_factors, begun.later_homes);
  while (!ChangeWait::is_interrupted()) {
    const auto now = client.keyspace(begun.name);
    if (!now && now.error().code == ErrorCode::NotFound)
      return fail_change(line, {ErrorCode::Refused, "somebody has dropped " + begun.name});
    // The node that answers may not have heard of the change yet.
    if (now && now->version >= begun.version &&
        std::tie(now->later_factor, now->later_factors, now->later_homes) != goal) {
      if (std::tie(now->replication_factor, now->factors, now->homes) == goal)
        return print_keyspace(line, *now);
      return fail_change(line,
                         {ErrorCode::Refused, "somebody has ended the change of " + begun.name});
    }
    const auto ended = now ? wait.pause(change_progress(client)) : wait.pause(now.error());
    if (ended) return *ended;
  }
  print_note("parley: interrupted; " + goes_on +
             ". To watch it: parley topology status; to end that: parley topology abort");
  return kInterrupted;
}

ExitCode keyspace_list(client::Client& client, const CommandLine& line) {
  const auto list = client.keyspaces();
  if (!list) return failed(line, list.error());
  if (line.output == OutputForm::Json) {
    print_json({{"keyspaces", api::keyspaces_json(list->keyspaces)},
                {"trash", api::keyspaces_json(list->trash)},
                {"redis_compat", list->redis_compat}});
    return kOk;
  }
  if (line.output == OutputForm::Raw) {
    for (const KeyspaceInfo& one : list->keyspaces) print_line(one.name);
    return kOk;
  }
  print_keyspaces(list->keyspaces);
  for (const KeyspaceInfo& one : list->trash) {
    print_note(fmt::format("in the trash: {}, {} at {}", one.name,
                           one.is_truncated ? "truncated" : "dropped",
                           rfc3339_text({one.dropped_at_ms})));
  }
  return kOk;
}

ExitCode keyspace_create(client::Client& client, const CommandLine& line,
                         const KeyspaceSettingsArgs& args) {
  const auto made = client.create_keyspace(line.keyspace, args.settings);
  if (!made) return fail_edit(line, made.error());
  warn_of_placement(client, *made, true);
  if (made->separator == ":")
    print_note(
        "all locks of this keyspace (lock:NAME) share one partition, as do its ids (id:NAME)");
  return print_keyspace(line, *made);
}

ExitCode keyspace_alter(client::Client& client, const CommandLine& line, const AlterArgs& args) {
  const auto begun = client.alter_keyspace(line.keyspace, args.settings);
  if (!begun) return fail_edit(line, begun.error());
  if (args.places_replicas() || args.read || args.write)
    warn_of_placement(client, *begun, args.places_replicas());
  if (args.no_wait || !args.places_replicas() || begun->later_factor == 0)
    return print_keyspace(line, *begun);
  const auto everybody = client_of_all(client, line);
  return wait_for_factor(everybody == nullptr ? client : *everybody, line, *begun);
}

ExitCode keyspace_truncate(client::Client& client, const CommandLine& line) {
  std::vector<KeyspaceInfo> erased;
  const auto emptied = client.truncate_and_report(line.keyspace, erased);
  if (!emptied) return fail_edit(line, emptied.error());
  if (const auto list = client.keyspaces()) {
    const bool is_kept = std::ranges::any_of(list->trash, [&line](const KeyspaceInfo& one) {
      return one.is_truncated && one.name == line.keyspace;
    });
    print_note(is_kept ? "to get the keys back: " +
                             plain_command("keyspace undrop", {line.keyspace}, {"--as", "NAME"})
                       : "the trash could not keep the keys, so they are erased");
  }
  line.contexts->forget_keyspace(line.keyspace);
  return print_fate(line, "truncated", erased);
}

ExitCode keyspace_drop(client::Client& client, const CommandLine& line) {
  std::vector<KeyspaceInfo> erased;
  const Status dropped = client.drop_and_report(line.keyspace, erased);
  if (!dropped) return fail_edit(line, dropped.error());
  print_note("to get it back from the trash: " + plain_command("keyspace undrop", {line.keyspace}));
  line.contexts->forget_keyspace(line.keyspace);
  return print_fate(line, "dropped", erased);
}

ExitCode keyspace_undrop(client::Client& client, const CommandLine& line, const UndropArgs& args) {
  const auto back = client.undrop_keyspace(line.keyspace, args.new_name.value_or(""));
  if (!back) return fail_edit(line, back.error());
  warn_of_placement(client, *back, true);
  const auto list = client.keyspaces();
  const auto is_another = [&](const KeyspaceInfo& one) {
    return one.name == line.keyspace && one.id != back->id;
  };
  if (list && std::ranges::any_of(list->trash, is_another))
    print_note("the trash has more of " + line.keyspace + ": repeat this with another --as NAME");
  return print_keyspace(line, *back);
}

ExitCode keyspace_erase(client::Client& client, const CommandLine& line) {
  const Status erased = client.erase_keyspace(line.keyspace);
  return erased ? print_fate(line, "erased") : fail_edit(line, erased.error());
}

ExitCode redis_compat(client::Client& client, const CommandLine& line,
                      const RedisCompatArgs& args) {
  bool is_on = args.state == "on";
  if (args.state) {
    const Status set = client.set_redis_compat(is_on);
    if (!set) return fail_edit(line, set.error(), "; to be sure, repeat it");
  } else {
    const auto list = client.keyspaces();
    if (!list) return failed(line, list.error());
    is_on = list->redis_compat;
  }
  return print_answer_line(line, {{"redis_compat", is_on}}, is_on ? "on" : "off");
}

// `type`: KEYSPACE lets completion offer those that exist.
void add_keyspace_name(Verb& verb, const char* type) {
  verb.argument("NAME", &CommandLine::keyspace, "The name of the keyspace").type = type;
}

void add_settings(Verb& verb, KeyspaceSettingsArgs& args, bool is_new) {
  const auto usual = [is_new](const std::string& value) {
    return is_new ? " [" + value + "]" : "";
  };
  verb.option("--rf", "COPIES", args.factors,
              "Keep this many copies of each key, 1 to 7, or by data centre as in east=3,west=3" +
                  usual("3"));
  verb.option("--home", "DCS", args.homes,
              "Count these data centres for quorum and serial keys" + usual("as in default"));
  verb.option("--conflicts", "siblings|lww", args.rule,
              is_new ? "Keep all concurrent values, or let the last writer win [siblings]"
                     : "Fail unless the keyspace has this rule, which cannot change");
  verb.option("--separator", "CHAR", args.separator,
              is_new ? "Keep keys that are equal up to this character together and sorted [none]"
                     : "Fail unless the keyspace has this separator, which cannot change");
  verb.option("--ttl", "TIME", args.ttl,
              "Give this TTL, such as 30d or never, to puts that name none" + usual("never"));
  verb.option("--feed", "SIZE", args.feed,
              "Log changed keys for watch up to this size, such as 64MiB or off" + usual("off"));
  verb.option("--read", "LEVEL", args.read, "Set the default level of reads" + usual("quorum"));
  verb.option("--write", "LEVEL", args.write, "Set the default level of writes" + usual("quorum"));
}

}  // namespace

UsageError check_placement(const std::vector<std::string>& factors,
                           const std::vector<std::string>& homes,
                           client::KeyspaceSettings& settings) {
  if (auto wrong = check_factors(factors, settings)) return wrong;
  const auto names = parse_dc_names(homes);
  if (!names) return "--home: " + names.error().message;
  settings.homes = *names;
  return std::nullopt;
}

void declare_keyspace(Verb& verb) {
  verb.define("Create, list, alter or drop keyspaces", keyspace_list);
}

void declare_keyspace_create(Verb& verb) {
  add_settings(verb, verb.define("Create a keyspace", keyspace_create), true);
  add_keyspace_name(verb, "");
  verb.footer =
      "Examples:\n  parley keyspace create carts --rf 5 --conflicts lww --ttl 30d\n"
      "  parley keyspace create chat --separator /\n"
      "  parley keyspace create users --rf east=3,west=3 --home east";
}

void declare_keyspace_list(Verb& verb) {
  verb.define("List the keyspaces, and those in the trash", keyspace_list);
}

void declare_keyspace_alter(Verb& verb) {
  auto& args = verb.define("Change the factor, home, TTL, feed or default levels", keyspace_alter);
  add_keyspace_name(verb, "KEYSPACE");
  add_settings(verb, args, false);
  verb.flag("--no-wait", args.no_wait, "Start the change of factor or home and return at once");
  verb.footer = "With data centres, --rf names each one with replicas; west=0 takes them away.";
}

void declare_keyspace_truncate(Verb& verb) {
  verb.define("Move all keys to the trash, and keep the settings", keyspace_truncate);
  add_keyspace_name(verb, "KEYSPACE");
}

void declare_keyspace_drop(Verb& verb) {
  verb.define("Move a keyspace to the trash; this needs --yes", keyspace_drop);
  add_keyspace_name(verb, "KEYSPACE");
}

void declare_keyspace_undrop(Verb& verb) {
  auto& args = verb.define("Take a keyspace out of the trash", keyspace_undrop);
  add_keyspace_name(verb, "");
  verb.option("--as", "NAME", args.new_name, "Give it this name");
}

void declare_keyspace_erase(Verb& verb) {
  verb.define("Erase a keyspace in the trash now; this needs --yes", keyspace_erase);
  add_keyspace_name(verb, "");
}

void declare_redis_compat(Verb& verb) {
  auto& args = verb.define("Show or set whether Redis databases are keyspaces", redis_compat);
  verb.optional_argument(
          "STATE", args.state,
          "Whether the databases 1 to 15 are keyspaces (on) or consistency levels (off)")
      .type = "on|off";
}

}  // namespace parley::cli
