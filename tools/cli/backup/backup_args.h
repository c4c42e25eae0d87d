// The arguments of `backup`, of the verbs below it, and of `restore` (docs/operate/backup.md).
#pragma once

#include <optional>
#include <string>

#include "base/expiry.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/verbs/keyspace.h"

namespace parley::cli {

// An unset variable of a script must not come to mean everything.
inline UsageError refuse_empty(const std::string& text) {
  return text.empty() ? UsageError("it is empty") : std::nullopt;
}

inline UsageError refuse_zero(const std::string& text) {
  return text.empty() || text.starts_with('0') ? UsageError("it must be 1 or more") : std::nullopt;
}

struct BackupSelection {
  std::string directory;
  std::string keyspace;  // empty: all
  std::optional<std::uint64_t> generation;
  bool users = false;
  std::string level;  // after check_majority_level(): quorum, local_quorum or each_quorum

  Parameter& declare_directory(Verb& verb) {
    Parameter& argument = verb.argument("DIR", directory, "The directory of the backup");
    argument.type = "DIRECTORY";
    return argument;
  }
  void declare_keyspace(Verb& verb) {
    verb.option("-k,--keyspace", "KEYSPACE", keyspace, "Take only this keyspace [all]").validate =
        refuse_empty;
  }
  void declare_generation(Verb& verb, const char* help) {
    verb.option("--generation", "N", generation, help).validate = refuse_zero;
  }
  void declare_level(Verb& verb, const char* help) {
    verb.option("-c,--consistency,--level", "LEVEL", level, help).validate = refuse_empty;
  }
  UsageError check_majority_level() {
    if (level.empty()) level = "quorum";
    if (auto wrong = check_level("--level", level)) return wrong;
    if (level.ends_with("quorum")) return std::nullopt;
    return "--level must be quorum, local_quorum or each_quorum, not " + level;
  }
  UsageError check_directory(const CommandLine& line) const {
    if (directory == "-") return "a backup is a directory: export and import take -";
    if (!directory.empty()) return std::nullopt;
    return "DIR is required: `parley " + std::string(line.verb.name) + " DIR`";
  }
};

// The verbs below `backup` share them.
struct BackupArgs : BackupSelection {
  bool full = false, removes_strays = false;
  std::optional<std::uint32_t> keep;

  void declare_keep(Verb& verb) {
    verb.option("--keep", "N", keep,
                "Keep the newest N generations, and hold no other back [as in the last backup, at "
                "least 2]")
        .validate = refuse_zero;
  }
  UsageError check(CommandLine& line) {
    if (auto wrong = check_directory(line)) return wrong;
    const std::string verb = line.verb.name;
    if (verb == "backup") return check_majority_level();
    if (!level.empty()) return "`" + verb + "` takes no --level";
    const bool prunes = verb == "backup prune";
    if (full) return "`" + verb + "` takes no --full";
    if (users) return "`" + verb + "` takes no --users";
    if (keep && !prunes) return "`" + verb + "` takes no --keep";
    if (prunes && !keyspace.empty())
      return "`backup prune` removes whole generations: leave out -k";
    return std::nullopt;
  }
};

struct RestoreArgs : BackupSelection {
  std::string new_name;
  Bytes prefix;
  std::vector<std::string> factors, homes;
  client::KeyspaceSettings placement;  // only the factors and homes that these two name
  std::optional<std::string> at_text;
  std::optional<WallTime> at;
  bool missing = false, replace = false, skips_damaged = false, is_dry_run = false;

  bool merges() const { return missing || replace; }
  std::string target_of(const std::string& saved) const {
    return new_name.empty() ? saved : new_name;
  }
  UsageError check(CommandLine& line) {
    if (auto wrong = check_directory(line)) return wrong;
    if (missing && replace) return "--missing and --replace exclude each other";
    if (auto wrong = check_majority_level()) return wrong;
    if (level == "local_quorum")
      return "a restore needs quorum or each_quorum, because the home decides on locks and fences";
    if (auto wrong = check_placement(factors, homes, placement)) return wrong;
    line.writes = !is_dry_run;
    if (!at_text) return std::nullopt;
    if (generation) return "--generation and --at exclude each other";
    const auto time = parse_expiry_time(*at_text);
    if (!time) return "--at wants a date, a time and a zone, as in 2030-01-31T12:00:00Z";
    at = WallTime{time->millis};
    return std::nullopt;
  }
};

}  // namespace parley::cli
