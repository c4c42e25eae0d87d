#include "tools/cli/transfer/directory_walk.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <map>
#include <set>
#include <utility>

#include "base/glob.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/records/record_codec.h"
#include "replication/expiry/due_times.h"
#include "replication/version/expiry.h"
#include "replication/version/summary.h"
#include "ring/ring.h"
#include "tools/cli/transfer/machine_time.h"

namespace parley::cli {
namespace {

struct StoredKeyspace {
  storage::KeyspaceNumber number = storage::kDefaultKeyspace;
  bool is_guessed = false;  // the directory has no layout, or has lost it
};

// "#7". It reaches the trash too, and needs no names.
std::optional<storage::KeyspaceNumber> typed_keyspace_number(const std::string& name) {
  if (!name.starts_with('#')) return std::nullopt;
  storage::KeyspaceNumber number = 0;
  const char* end = name.data() + name.size();
  const auto parsed = std::from_chars(name.data() + 1, end, number);
  return parsed.ec == std::errc{} && parsed.ptr == end ? std::optional(number) : std::nullopt;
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

Result<StoredKeyspace> find_stored_keyspace(const storage::NamedValues& named,
                                            const std::string& name) {
  if (const auto number = typed_keyspace_number(name)) return StoredKeyspace{*number};
  const auto stored = named.find(membership::kStateName);
  const auto state = membership::decode_state(stored == named.end() ? ByteView() : stored->second);
  const membership::LayoutPtr layout = state ? state->layout : nullptr;
  if (layout == nullptr && name == "default") return StoredKeyspace{.is_guessed = true};
  if (const auto* keyspace = layout != nullptr ? find_keyspace(*layout, name) : nullptr)
    return StoredKeyspace{keyspace->number};
  return invalid("there is no keyspace '" + name + "' in this directory, which names " +
                 (layout != nullptr ? stored_keyspaces_text(*layout) : "only default"));
}

void tell_of_nameless(const std::set<storage::KeyspaceNumber>& numbers) {
  for (const storage::KeyspaceNumber number : numbers)
    std::fprintf(stderr, "parley: left out: a keyspace whose name is lost; -k '#%u' reads it\n",
                 number);
}

}  // namespace

storage::ClosedDirectory closed_directory(const std::string& path) {
  storage::ClosedDirectory directory{
      path, {}, [](ByteView key) { return kWholeKeys.token_of(key); }};
  directory.settings.summarize = replication::summary_of;
  directory.settings.due_times = replication::due_times_of;
  return directory;
}

Result<storage::FileReport> walk_directory(const std::string& path,
                                           const std::string& keyspace_name,
                                           const KeyFilter& filter,
                                           const std::function<void(client::ScannedKey)>& take,
                                           const std::function<void(const Bytes&)>& unreadable) {
  using replication::VersionSet;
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
  const auto give = [&](const Bytes& key, const VersionSet& set) {
    client::ScannedKey row{key, {}};
    if (!std::ranges::all_of(set.siblings(), &replication::Sibling::is_understood))
      return unreadable(key);
    for (replication::Sibling& sibling : live_siblings(set, machine_time())) {
      const WallTime expires = expiry_item(sibling).expires;
      row.values.push_back({std::move(sibling.value), {}, expires, 0, sibling.type()});
    }
    if (!row.values.empty()) take(std::move(row));
  };
  std::map<Bytes, VersionSet> hinted;
  storage::DirectoryVisitor visitor;
  visitor.named = [&](const storage::NamedValues& named) -> Status {
    const auto found = find_stored_keyspace(named, keyspace_name);
    if (!found) return found.error();
    keyspace = *found;
    return Done{};
  };
  visitor.hint = [&](const storage::HintRow& hint) {
    if (!hint.sole || !is_wanted(hint.key.record)) return;
    if (const auto set = VersionSet::decode(hint.value)) hinted[hint.key.record.key].merge(*set);
  };
  visitor.record = [&](const storage::RecordKey& key, const storage::Found& found) {
    if (!is_wanted(key)) return;
    auto set = VersionSet::decode(found.value);
    if (!set) return unreadable(key.key);
    if (const auto hint = hinted.extract(key.key)) set->merge(hint.mapped());
    give(key.key, *set);
  };
  auto report = storage::read_directory(closed_directory(path), visitor);
  if (!report) return report;
  for (const auto& [key, set] : hinted) give(key, set);
  tell_of_nameless(nameless);
  return report;
}

}  // namespace parley::cli
