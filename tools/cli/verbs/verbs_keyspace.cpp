#include "tools/cli/verbs/verbs_keyspace.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "tools/cli/print/output.h"
#include "tools/cli/verbs/change_wait.h"

namespace parley::cli {
namespace {

using client::KeyspaceInfo;

Json keyspace_json(const KeyspaceInfo& keyspace) {
  Json json = {{"keyspace", keyspace.name},
               {"id", keyspace.id},
               {"replication_factor", keyspace.replication_factor},
               {"later_factor", keyspace.later_factor == 0 ? Json() : Json(keyspace.later_factor)},
               {"conflict_rule", keyspace.conflict_rule},
               {"read", level_json(keyspace.read_level)},
               {"write", level_json(keyspace.write_level)},
               {"ttl_ms", keyspace.ttl_ms == 0 ? Json() : Json(keyspace.ttl_ms)},
               {"feed_bytes", keyspace.feed_bytes == 0 ? Json() : Json(keyspace.feed_bytes)},
               {"version", keyspace.version}};
  if (keyspace.dropped_at_ms != 0) {
    json["dropped_at"] = rfc3339_text({keyspace.dropped_at_ms});
    json["truncated"] = keyspace.is_truncated;
  }
  return json;
}

Json keyspaces_json(const std::vector<KeyspaceInfo>& keyspaces) {
  Json rows = Json::array();
  for (const KeyspaceInfo& keyspace : keyspaces) rows.push_back(keyspace_json(keyspace));
  return rows;
}

void print_keyspaces(const std::vector<KeyspaceInfo>& keyspaces) {
  Rows rows = {{"KEYSPACE", "RF", "RULE", "READ", "WRITE", "TTL"}};
  const bool has_feeds =
      std::ranges::any_of(keyspaces, [](const auto& one) { return one.feed_bytes > 0; });
  if (has_feeds) rows.back().emplace_back("FEED");
  for (const KeyspaceInfo& one : keyspaces) {
    std::string factor = std::to_string(one.replication_factor);
    if (one.later_factor != 0) factor += "->" + std::to_string(one.later_factor);
    rows.push_back({one.name, factor, one.conflict_rule, one.read_level, one.write_level,
                    one.ttl_ms == 0 ? "never" : ttl_text(one.ttl_ms)});
    if (has_feeds) rows.back().push_back(one.feed_bytes == 0 ? "off" : bytes_text(one.feed_bytes));
  }
  print_table(rows);
}

ExitCode print_keyspace(const CommandLine& line, const KeyspaceInfo& keyspace) {
  if (line.output == OutputForm::Json)
    print_json(keyspace_json(keyspace));
  else
    print_keyspaces({keyspace});
  return kOk;
}

ExitCode print_fate(const CommandLine& line, const char* outcome) {
  if (line.output == OutputForm::Json)
    print_json({{"outcome", outcome}, {"keyspace", line.keyspace}});
  else
    print_line(outcome + (" " + line.keyspace));
  return kOk;
}

ExitCode fail_edit(const CommandLine& line, Error error) {
  if (exit_code_of(error.code) == kUnknown) {
    error.message += line.verb == "redis-compat"
                         ? "; to be sure, repeat it"
                         : "; parley keyspace list shows whether it has taken effect";
  }
  return fail_change(line, error);
}

void warn_of_factor(client::Client& client, std::uint32_t factor) {
  if (factor == 0) return;
  if (factor == 1) return print_note("each key has one copy, which is lost with its disk");
  if (factor == 2) print_note("with two copies, requests at quorum need both");
  const auto ring = client.ring();
  if (!ring) return;
  std::set<std::string> nodes;
  for (const auto& vnode : ring->vnodes) nodes.insert(vnode.node);
  if (nodes.size() >= factor) return;
  print_note(
      fmt::format("each key has {} of its {} copies until more nodes join", nodes.size(), factor));
}

// In steps of 10 %, so that a long change prints few lines.
std::string factor_progress(client::Client& client) {
  const auto change = client.ring_change();
  if (!change) return change.error().message;
  const int percent = static_cast<int>(change->copied * 10) * 10;
  if (percent == 0 || percent >= 100) return change->state;
  return fmt::format("{} ({}%)", change->state, percent);
}

ExitCode wait_for_factor(client::Client& client, const CommandLine& line,
                         const KeyspaceInfo& begun) {
  const std::string goes_on = "the factor of " + begun.name + " goes on changing";
  ChangeWait wait(line, begun.name, goes_on);
  while (!ChangeWait::is_interrupted()) {
    const auto now = client.keyspace(begun.name);
    if (!now && now.error().code == ErrorCode::NotFound)
      return fail_change(line, {ErrorCode::Refused, "somebody has dropped " + begun.name});
    // The node that answers may not have heard of the change yet.
    if (now && now->version >= begun.version && now->later_factor != begun.later_factor) {
      if (now->replication_factor == begun.later_factor) return print_keyspace(line, *now);
      return fail_change(line,
                         {ErrorCode::Refused, "somebody has ended the change of " + begun.name});
    }
    const auto ended = now ? wait.pause(factor_progress(client)) : wait.pause(now.error());
    if (ended) return *ended;
  }
  print_note("parley: interrupted; " + goes_on +
             ". To watch it: parley topology status; to end that: parley topology abort");
  return kInterrupted;
}

}  // namespace

ExitCode keyspace_list(client::Client& client, const CommandLine& line) {
  const auto list = client.keyspaces();
  if (!list) return failed(line, list.error());
  if (line.output == OutputForm::Json) {
    print_json({{"keyspaces", keyspaces_json(list->keyspaces)},
                {"trash", keyspaces_json(list->trash)},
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

ExitCode keyspace_create(client::Client& client, const CommandLine& line) {
  const auto made = client.create_keyspace(line.keyspace, line.keyspaces.settings);
  if (!made) return fail_edit(line, made.error());
  warn_of_factor(client, line.keyspaces.settings.replication_factor);
  return print_keyspace(line, *made);
}

ExitCode keyspace_alter(client::Client& client, const CommandLine& line) {
  const KeyspaceWords& words = line.keyspaces;
  const auto begun = client.alter_keyspace(line.keyspace, words.settings);
  if (!begun) return fail_edit(line, begun.error());
  warn_of_factor(client, words.settings.replication_factor);
  if (words.no_wait || words.settings.replication_factor == 0 || begun->later_factor == 0)
    return print_keyspace(line, *begun);
  const auto everybody = client_of_all(client, line);
  return wait_for_factor(everybody == nullptr ? client : *everybody, line, *begun);
}

ExitCode keyspace_truncate(client::Client& client, const CommandLine& line) {
  const auto emptied = client.truncate_keyspace(line.keyspace);
  if (!emptied) return fail_edit(line, emptied.error());
  if (const auto list = client.keyspaces()) {
    const bool is_kept = std::ranges::any_of(list->trash, [&line](const KeyspaceInfo& one) {
      return one.is_truncated && one.name == line.keyspace;
    });
    print_note(is_kept
                   ? "to get the keys back: parley keyspace undrop " + line.keyspace + " --as NAME"
                   : "the trash could not keep the keys, so they are erased");
  }
  return print_fate(line, "truncated");
}

ExitCode keyspace_drop(client::Client& client, const CommandLine& line) {
  const Status dropped = client.drop_keyspace(line.keyspace);
  if (!dropped) return fail_edit(line, dropped.error());
  print_note("to get it back from the trash: parley keyspace undrop " + line.keyspace);
  return print_fate(line, "dropped");
}

ExitCode keyspace_undrop(client::Client& client, const CommandLine& line) {
  const auto back = client.undrop_keyspace(line.keyspace, line.keyspaces.new_name);
  return back ? print_keyspace(line, *back) : fail_edit(line, back.error());
}

ExitCode keyspace_erase(client::Client& client, const CommandLine& line) {
  const Status erased = client.erase_keyspace(line.keyspace);
  return erased ? print_fate(line, "erased") : fail_edit(line, erased.error());
}

ExitCode redis_compat(client::Client& client, const CommandLine& line) {
  bool is_on = line.keyspaces.redis_compat.value_or(false);
  if (line.keyspaces.redis_compat) {
    const Status set = client.set_redis_compat(is_on);
    if (!set) return fail_edit(line, set.error());
  } else {
    const auto list = client.keyspaces();
    if (!list) return failed(line, list.error());
    is_on = list->redis_compat;
  }
  if (line.output == OutputForm::Json)
    print_json({{"redis_compat", is_on}});
  else
    print_line(is_on ? "on" : "off");
  return kOk;
}

}  // namespace parley::cli
