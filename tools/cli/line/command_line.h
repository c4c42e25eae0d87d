// `parley`'s command line as a value.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/client.h"
#include "api/rows/formats.h"
#include "base/bytes.h"
#include "base/expiry.h"
#include "base/units.h"
#include "tools/cli/local/local_words.h"

namespace parley::cli {

enum class OutputForm { Table, Json, Raw };

// As typed after `fault VERB`; fault_plan.h understands the words.
struct FaultWords {
  std::vector<std::string> words;
  std::string traffic = "all";
  Duration lasts{0}, jitter{0};
  bool one_way = false, behind = false;
  std::uint64_t id = 0;  // heal; 0: all
};

// consistency measure, predict, advise. Empty lists: the usual ones.
struct TuningWords {
  std::vector<std::string> read_levels, write_levels;
  std::vector<Duration> at;  // ascending
  Duration duration = 10s;
  std::uint64_t rate = 200, keys = 512;
  Duration within{0};  // advise: by then a share of reads sees a write
  double share = 1;
  std::int64_t survive = 0;
};

struct ConflictWords {
  std::size_t limit = 100;
  Bytes after;  // list what comes behind this key
  std::optional<std::size_t> take;
  bool merges = false;  // the value is what the file held
};

// decommission, remove, recover, weight, rack, topology
struct ChangeWords {
  std::string node, rack;
  std::vector<std::string> lost;  // remove, recover
  std::uint32_t vnodes = 0;
  std::string ring;  // that the plan was for
  bool aborts = false, no_wait = false;
};

// keyspace, redis-compat
struct KeyspaceWords {
  client::KeyspaceSettings settings;
  std::string new_name;  // undrop
  bool no_wait = false;
  std::optional<bool> redis_compat;  // nullopt: it is only shown
};

// scan, count, export, import, batch, compact
struct ScanWords {
  Bytes prefix, pattern;
  std::uint64_t limit = 0;  // 0: all
  std::uint64_t from = 0;   // token
  std::string file;         // "-": standard input or output
  std::string data_dir;     // read instead of a cluster
  api::ExportOptions export_options;
  api::ImportOptions import_options;
};

// backup, backup verify, restore
struct BackupWords {
  std::string directory;
  std::string keyspace;  // empty: all
  std::string new_name;
  Bytes prefix;
  std::uint32_t factor = 0;  // 0: as in the backup
  bool missing = false, full = false;
};

// The conditions of put and del; incr, id, apply, lock, counter, crdt-set
struct SerialWords {
  client::Condition condition;
  OpId op;  // nil: none was given
  std::int64_t by = 1;
  std::vector<Command> commands;
  std::string name = "default";  // of a lock or a sequence
  std::uint32_t count = 1;
  std::chrono::milliseconds lease = 30s;
  std::vector<std::string> program;  // with its arguments

  bool has_condition() const {
    return condition.if_absent || !condition.if_version.empty() || condition.fence.has_value();
  }
};

// watch, subscribe
struct StreamWords {
  Bytes prefix;
  std::string from, position_file;
  std::vector<std::string> only;     // names of events; empty: all
  std::uint64_t limit = 0;           // 0: none
  std::vector<std::string> program;  // with its arguments
  std::string program_path;
  std::uint32_t attempts = 5;
  Duration exec_timeout = 60s;
  bool skips = false;  // an event whose attempts have all failed
  std::vector<Bytes> channels;
  bool has_patterns = false;  // in place of channels
};

struct ShellWords {
  std::vector<std::string> commands;  // instead of standard input
};

struct CommandLine {
  std::string verb;  // "put", "hints drop", "repair status", "consistency set", ...
  OutputForm output = OutputForm::Table;
  bool output_given = false;
  std::vector<std::string> endpoints;
  bool names_endpoints = true;  // nobody did: it is this machine that is asked
  client::Credentials credentials;
  Duration timeout = 2s;
  bool timeout_given = false;
  bool yes = false, verbose = false;

  Bytes key;
  Bytes value;
  ValueType value_type = ValueType::String;  // of a sibling that is written back
  std::string keyspace = "default";
  std::string level;     // empty: the keyspace's default
  std::string or_level;  // get
  std::optional<Bytes> context;
  std::optional<Expiry> expiry;
  bool memory_durability = false;
  bool replace = false, blind = false;
  bool trace = false;
  std::string target;                   // hints drop
  bool wait = false;                    // repair, purge, lock
  std::string read_level, write_level;  // consistency set
  FaultWords fault;
  TuningWords tuning;
  std::string demo = "list";  // its name
  bool demo_slow = false;
  std::string demo_record;
  LocalWords local;  // cluster
  ConflictWords conflicts;
  ChangeWords change;
  KeyspaceWords keyspaces;
  ScanWords scan;
  SerialWords serial;
  StreamWords stream;
  BackupWords backup;
  client::User user;         // user add, user remove
  std::string new_password;  // user add; empty: one is made
  ShellWords shell;
  std::string completion;    // for which shell
  bool input_taken = false;  // standard input holds lines of a shell, so it can be no value
};

// What `line` holds already are the defaults of what is not typed (keyspace, level).
// Exit code to end with now (0 after --help, 2 after a mistake, its message already printed), or
// -1: go on. Reads standard input when the value is "-".
int read_command_line(int argc, char** argv, CommandLine& line);

}  // namespace parley::cli
