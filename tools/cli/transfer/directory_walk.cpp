#include "tools/cli/transfer/directory_walk.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <utility>

#include "base/glob.h"
#include "base/parse_number.h"
#include "base/print_stderr.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/layout/machines.h"
#include "membership/records/record_codec.h"
#include "migration/database/migrate_database.h"
#include "replication/expiry/due_times.h"
#include "replication/version/expiry.h"
#include "replication/version/summary.h"
#include "tools/cli/print/output.h"
#include "tools/cli/transfer/machine_time.h"

namespace parley::cli {
namespace {

constexpr std::size_t kSharedOpenRuns = 256;  // all folders together stay below `ulimit -n`

struct StoredKeyspace {
  storage::KeyspaceNumber number = storage::kDefaultKeyspace;
  bool is_guessed = false;  // the directory has no layout, or has lost it
};

// "#7". It reaches the trash too, and needs no names.
std::optional<storage::KeyspaceNumber> typed_keyspace_number(const std::string& name) {
  if (!name.starts_with('#')) return std::nullopt;
  return parse_number<storage::KeyspaceNumber>(name.substr(1));
}

std::string stored_keyspaces_text(const membership::Layout& layout) {
  std::string out;
  for (const membership::KeyspaceRecord& one : layout.keyspaces) {
    out += out.empty() ? "" : ", ";
    out += one.is_dropped()
               ? "'#" + std::to_string(one.number) + "' (" + one.name + " in the trash)"
               : one.name;
  }
  return out;
}

using OpenedFolders = std::vector<Result<storage::NamedValues>>;

membership::LayoutPtr newest_stored_layout(const OpenedFolders& folders) {
  membership::LayoutPtr newest;
  for (const auto& named : folders) {
    if (!named || !named->contains(membership::kStateName)) continue;
    const auto state = membership::decode_state(named->find(membership::kStateName)->second);
    if (!state || state->layout == nullptr) continue;
    if (newest == nullptr || state->layout->version.number > newest->version.number)
      newest = state->layout;
  }
  return newest;
}

// Names the nodes that are not read, and returns how many of them may own keys.
std::size_t report_unread_nodes(const StoppedMachine& machine, const OpenedFolders& folders,
                                const membership::LayoutPtr& layout) {
  for (const std::string& folder : machine.left)
    print_note("parley: left out: a node that has left; --data-dir " + folder + " reads it");
  std::vector<std::string> causes;
  for (const auto& named : folders) {
    if (!named) causes.push_back(named.error().message);
  }
  if (layout != nullptr && machine.id != 0) {
    for (const membership::LayoutMember& member : layout->members) {
      if (member.record.ring.machine != machine.id || !member.record.ring.owns()) continue;
      const std::string folder = machine.folder_of(seat_of(member.record).number);
      if (std::ranges::count(machine.folders, folder) == 0)
        causes.push_back(folder + " is missing");
    }
  }
  for (const std::string& cause : causes) print_note("parley: left out: " + cause);
  return causes.size();
}

// Merges the hints of a key with its records, which follow each other.
class StoredCopies {
 public:
  using Take = std::function<void(client::ScannedKey)>;
  using Unreadable = std::function<void(const Bytes&)>;
  StoredCopies(const Take& take, const Unreadable& unreadable)
      : take_(take), unreadable_(unreadable) {}

  void add_hint(const Bytes& key, ByteView value) {
    if (const auto set = VersionSet::decode(value)) hinted_[key].merge(*set);
  }
  void add_record(const Bytes& key, ByteView value) {
    auto set = VersionSet::decode(value);
    if (!set) return unreadable_(key);
    if (key == key_) {
      set_.merge(*set);
      return;
    }
    give(key_, set_);
    key_ = key;
    set_ = std::move(*set);
    if (const auto hint = hinted_.extract(key)) set_.merge(hint.mapped());
  }
  void finish() const {
    give(key_, set_);
    for (const auto& [key, set] : hinted_) give(key, set);
  }

 private:
  using VersionSet = replication::VersionSet;

  void give(const Bytes& key, const VersionSet& set) const {
    client::ScannedKey row{key, {}};
    if (!std::ranges::all_of(set.siblings(), &replication::Sibling::is_understood))
      return unreadable_(key);
    for (replication::Sibling& sibling : live_siblings(set, machine_time())) {
      const WallTime expires = expiry_item(sibling).expires;
      row.values.push_back({std::move(sibling.value), {}, expires, 0, sibling.type()});
    }
    if (!row.values.empty()) take_(std::move(row));
  }

  const Take& take_;
  const Unreadable& unreadable_;
  std::map<Bytes, VersionSet> hinted_;
  Bytes key_;  // of the last record, which is not given yet
  VersionSet set_;
};

Result<StoredKeyspace> find_stored_keyspace(const membership::LayoutPtr& layout,
                                            const std::string& name) {
  if (const auto number = typed_keyspace_number(name)) return StoredKeyspace{*number};
  if (layout == nullptr && name == "default") return StoredKeyspace{.is_guessed = true};
  if (const auto* keyspace = layout != nullptr ? find_keyspace(*layout, name) : nullptr)
    return StoredKeyspace{keyspace->number};
  return invalid("there is no keyspace '" + name + "' in this directory, which names " +
                 (layout != nullptr ? stored_keyspaces_text(*layout) : "only default"));
}

void tell_of_nameless(const std::set<storage::KeyspaceNumber>& numbers) {
  for (const storage::KeyspaceNumber number : numbers)
    print_stderr("parley: left out: a keyspace whose name is lost; -k '#%u' reads it\n", number);
}

}  // namespace

storage::ClosedDirectory closed_directory(const std::string& path) {
  storage::ClosedDirectory directory{path, {}, {}, migration::read_any_format};
  directory.settings.summarize = replication::summary_of;
  directory.settings.due_times = replication::due_times_of;
  return directory;
}

Result<storage::FileReport> walk_directory(const StoppedMachine& machine,
                                           const std::string& keyspace_name,
                                           const KeyFilter& filter,
                                           const std::function<void(client::ScannedKey)>& take,
                                           const std::function<void(const Bytes&)>& unreadable) {
  if (filter.pattern.size() > Glob::kBytesMost) {
    return invalid("the pattern is longer than " + std::to_string(Glob::kBytesMost) + " bytes");
  }
  const Glob pattern(filter.pattern);
  StoredKeyspace keyspace;
  std::set<storage::KeyspaceNumber> nameless;
  const auto is_wanted = [&](const storage::RecordKey& record) {
    const Bytes& key = record.key;
    if (record.keyspace != keyspace.number) {
      if (keyspace.is_guessed) nameless.insert(record.keyspace);
      return false;
    }
    return key.starts_with(filter.prefix) && (filter.pattern.empty() || pattern.matches(key));
  };
  StoredCopies copies(take, unreadable);
  std::size_t unread = 0;
  storage::DirectoryVisitor visitor;
  visitor.opened = [&](const OpenedFolders& folders) -> Status {
    const auto layout = newest_stored_layout(folders);
    const auto found = find_stored_keyspace(layout, keyspace_name);
    if (!found) return found.error();
    keyspace = *found;
    unread = report_unread_nodes(machine, folders, layout);
    return Done{};
  };
  visitor.hint = [&](const storage::HintRow& hint) {
    if (hint.sole && is_wanted(hint.key.record)) copies.add_hint(hint.key.record.key, hint.value);
  };
  visitor.record = [&](const storage::RecordKey& key, const storage::Found& found) {
    if (is_wanted(key)) copies.add_record(key.key, found.value);
  };
  std::vector<storage::ClosedDirectory> directories;
  for (const std::string& folder : machine.folders) {
    directories.push_back(closed_directory(folder));
    if (const std::size_t count = machine.folders.size(); count > 1)
      directories.back().settings.run_sizes.open_files = kSharedOpenRuns / count + 1;
  }
  auto report = storage::read_directories(directories, visitor);
  if (!report) return report;
  copies.finish();
  report->bad_pages += unread;
  tell_of_nameless(nameless);
  return report;
}

}  // namespace parley::cli
