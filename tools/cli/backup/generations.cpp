#include "tools/cli/backup/generations.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/expiry.h"
#include "base/text.h"

namespace parley::cli::backup {
namespace {

struct KeyspaceLosses {
  Loss largest, latest;
};

std::map<std::string, KeyspaceLosses> losses_by_keyspace(const Generations& all,
                                                         const Manifest& manifest) {
  std::map<std::string, KeyspaceLosses> out;
  for (const Loss& loss : manifest.losses) {
    if (!all.contains(loss.generation)) continue;
    KeyspaceLosses& known = out[loss.keyspace];
    known.latest = loss;
    if (loss.keys >= known.largest.keys) known.largest = loss;
  }
  return out;
}

Error keyspace_not_saved(const Generations& all, const Manifest& manifest,
                         const std::string& name) {
  for (auto other = all.rbegin(); other != all.rend(); ++other) {
    if (other->second.find(name) == nullptr) continue;
    return invalid(
        fmt::format("generation {} has no keyspace '{}', but {} has: say --generation {}",
                    manifest.generation, name, generation_text(other->second), other->first));
  }
  std::string names;
  for (const SavedKeyspace& one : manifest.keyspaces)
    names += (names.empty() ? "" : ", ") + one.name;
  return invalid("the backup has no keyspace '" + key_text(name) + "', but only " + names);
}

}  // namespace

std::vector<std::string> held_for(const Generations& all, std::uint64_t generation) {
  std::vector<std::string> out;
  for (const auto& [name, losses] : losses_by_keyspace(all, all.rbegin()->second)) {
    if (losses.largest.generation == generation) out.push_back(name);
  }
  return out;
}

std::uint32_t remembered_keep(const Generations& all) {
  std::uint32_t noted = 0, present = 0;
  for (const auto& [number, manifest] : all) {
    if (manifest.keep != 0) noted = manifest.keep;
    if (present > 0 || held_for(all, number).empty()) ++present;
  }
  // More than two are the trace of a --keep, with which none was held back.
  if (present > kDefaultKeep) present = static_cast<std::uint32_t>(all.size());
  const bool is_noted = !all.empty() && all.rbegin()->second.keep != 0;
  return std::max({kDefaultKeep, noted, is_noted ? 0 : present});
}

GenerationNumbers generations_to_remove(const Generations& all, std::optional<std::uint32_t> keep,
                                        const GenerationNumbers& restoring) {
  GenerationNumbers out;
  const std::uint32_t kept = keep.value_or(remembered_keep(all));
  std::size_t left = all.size();
  for (const auto& [number, manifest] : all) {
    if (left-- <= kept) break;
    if (!restoring.contains(number) && (keep || held_for(all, number).empty())) out.insert(number);
  }
  return out;
}

std::vector<Loss> losses_to_name(const Generations& all, const Manifest& manifest) {
  std::vector<Loss> out;
  for (const auto& [name, losses] : losses_by_keyspace(all, manifest)) {
    out.push_back(losses.largest);
    if (losses.latest != losses.largest) out.push_back(losses.latest);
  }
  return out;
}

Result<std::uint64_t> generation_at(const Generations& all, WallTime time) {
  // These texts sort as their times do.
  const std::string text = rfc3339_text(time);
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    if (one->second.began_at <= text) return one->first;
  }
  return invalid("the backup has nothing as old as " + text + ": its oldest is " +
                 generation_text(all.begin()->second));
}

Result<Manifest> select_generation(const Generations& all, std::uint64_t generation,
                                   const std::string& keyspace) {
  const auto found = all.find(generation);
  if (found == all.end()) {
    return invalid(fmt::format(
        "the backup has no generation {}: parley backup list shows what it has", generation));
  }
  Manifest out = found->second;
  if (keyspace.empty()) return out;
  if (out.find(keyspace) == nullptr) return keyspace_not_saved(all, out, keyspace);
  out.only_keyspace = keyspace;
  std::erase_if(out.keyspaces, [&](const auto& one) { return one.name != keyspace; });
  std::erase_if(out.losses, [&](const Loss& one) { return one.keyspace != keyspace; });
  std::erase_if(out.unread, [&](const auto& one) { return one.first != keyspace; });
  return out;
}

std::string generation_text(const Manifest& manifest) {
  return fmt::format("generation {} of {}", manifest.generation, manifest.began_at);
}

}  // namespace parley::cli::backup
