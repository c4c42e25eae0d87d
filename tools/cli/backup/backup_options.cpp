// The command lines of `parley backup`, `backup verify` and `restore`.
#include <CLI/CLI.hpp>

#include "tools/cli/backup/verbs_backup.h"

namespace parley::cli {

void declare_backup_verbs(CLI::App& app, CommandLine& line) {
  BackupWords& words = line.backup;
  // An unset variable of a script must not come to mean everything.
  const auto not_empty = [](const std::string& text) {
    return std::string(text.empty() ? "it is empty" : "");
  };
  CLI::App* save = app.add_subcommand("backup", "Save all keyspaces in a directory, or update it");
  CLI::App* verify = save->add_subcommand("verify", "Check a backup, and ask no cluster");
  verify->fallthrough();
  CLI::App* restore = app.add_subcommand("restore", "Write a backup into a cluster of any size");
  for (CLI::App* verb : {save, verify, restore}) {
    verb->add_option("DIR", words.directory, "The directory of the backup")
        ->required(verb != save)
        ->type_name("DIRECTORY");
  }
  for (CLI::App* verb : {save, restore}) {
    verb->add_option("-k,--keyspace", words.keyspace, "Take only this keyspace [all]")
        ->check(not_empty)
        ->type_name("KEYSPACE");
  }
  save->add_flag("--full", words.full, "Read all keys, also those that have not changed");
  save->footer(
      "Repeat it to bring the backup up to date, or to go on after an interruption.\n"
      "The last finished backup stays whole until then. Users are not saved.");
  restore->add_option("--as", words.new_name, "Give the keyspace this name")
      ->check(not_empty)
      ->type_name("NAME");
  restore->add_option("--rf", words.factor, "Set the replication factor [as in the backup]")
      ->check([](const std::string& text) {
        return std::string(text.starts_with('0') ? "it must be 1 or more" : "");
      })
      ->type_name("N");
  restore->add_option("--prefix", words.prefix, "Take only keys that begin with this text")
      ->check(not_empty)
      ->type_name("TEXT");
  restore->add_flag("--missing", words.missing, "Add the keys that an existing keyspace lacks");
  restore->add_flag("--replace", line.replace, "Also write keys that have another value");
  restore->footer(
      "Without --missing or --replace, each keyspace must be new or empty.\n"
      "Repeat it to go on after an interruption.");
}

bool is_backup_verb(const std::string& verb) {
  return verb == "backup" || verb == "backup verify" || verb == "restore";
}

std::optional<std::string> understand_backup(const CommandLine& line) {
  if (!is_backup_verb(line.verb)) return std::nullopt;
  const BackupWords& words = line.backup;
  if (words.directory.empty()) return "DIR is required: `parley " + line.verb + " DIR`";
  if (words.directory == "-") return "a backup is a directory: export and import take -";
  if (words.full && line.verb != "backup") return "`" + line.verb + "` takes no --full";
  if (words.missing && line.replace) return "--missing and --replace exclude each other";
  return std::nullopt;
}

}  // namespace parley::cli
