#include "tools/cli/transfer/directory_walk.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/glob.h"
#include "replication/version/expiry.h"
#include "replication/version/summary.h"
#include "ring/ring.h"
#include "tools/cli/transfer/machine_time.h"

namespace parley::cli {

storage::ClosedDirectory closed_directory(const CommandLine& line) {
  storage::ClosedDirectory directory{line.scan.data_dir, {}, ring::token_of};
  directory.settings.summarize = replication::summary_of;
  return directory;
}

Result<storage::FileReport> walk_directory(const CommandLine& line,
                                           const std::function<void(client::ScannedKey)>& take,
                                           const std::function<void(const Bytes&)>& unreadable) {
  using replication::VersionSet;
  if (line.keyspace != "default") return invalid("there is no keyspace '" + line.keyspace + "'");
  if (line.scan.pattern.size() > Glob::kBytesMost) {
    return invalid("the pattern is longer than " + std::to_string(Glob::kBytesMost) + " bytes");
  }
  const Glob pattern(line.scan.pattern);
  const auto is_wanted = [&](const Bytes& key) {
    return key.starts_with(line.scan.prefix) && (line.scan.pattern.empty() || pattern.matches(key));
  };
  const auto give = [&](const Bytes& key, const VersionSet& set) {
    client::ScannedKey row{key, {}};
    if (!std::ranges::all_of(set.siblings(), &replication::Sibling::is_understood))
      return unreadable(key);
    for (replication::Sibling& sibling : live_siblings(set, machine_time())) {
      const WallTime expires = expiry_item(sibling).expires;
      row.values.push_back({std::move(sibling.value), {}, expires});
    }
    if (!row.values.empty()) take(std::move(row));
  };
  std::map<Bytes, VersionSet> hinted;
  storage::DirectoryVisitor visitor;
  visitor.hint = [&](const storage::HintRow& hint) {
    if (!hint.sole || !is_wanted(hint.key.record.key)) return;
    if (const auto set = VersionSet::decode(hint.value)) hinted[hint.key.record.key].merge(*set);
  };
  visitor.record = [&](const storage::RecordKey& key, const storage::Found& found) {
    if (!is_wanted(key.key)) return;
    auto set = VersionSet::decode(found.value);
    if (!set) return unreadable(key.key);
    if (const auto hint = hinted.extract(key.key)) set->merge(hint.mapped());
    give(key.key, *set);
  };
  auto report = storage::read_directory(closed_directory(line), visitor);
  if (!report) return report;
  for (const auto& [key, set] : hinted) give(key, set);
  return report;
}

}  // namespace parley::cli
