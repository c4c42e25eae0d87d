// The features of a run. A seed draws each of them independently of the others, so that every pair
// meets in some seeds. A feature that makes a run much slower is drawn less often.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/hash.h"
#include "base/random.h"

namespace parley::sim {

enum class Feature : std::uint8_t {
  Racks,
  Changes,
  Sizes,
  Purges,
  Secured,
  Serial,
  Eventual,
  Names,
  Partitions,
  Dcs,
  Machines,
  Delays,
  Chains,
  CrdtDeletes,
  OwnWrites,
  ManyGets,
};

struct FeatureRow {
  Feature feature;
  const char* name;
  std::uint64_t seeds, out_of;  // how many seeds draw it
  const char* help;
};

inline constexpr FeatureRow kFeatureRows[] = {
    {Feature::Racks, "racks", 1, 2, "two to four racks"},
    {Feature::Changes, "changes", 7, 8, "faults may change addresses, disks and the ring"},
    {Feature::Sizes, "sizes", 1, 12, "keys and values up to the default limits"},
    {Feature::Purges, "purges", 1, 2, "sessions that expire, and frequent purges"},
    {Feature::Secured, "secured", 1, 12, "a secret, users and an outsider"},
    {Feature::Serial, "serial", 1, 4, "clients of serial keys"},
    {Feature::Eventual, "eventual", 1, 4, "batches, CRDTs and followers of the feed"},
    {Feature::Names, "names", 1, 3, "most nodes have names, and replace by them"},
    {Feature::Partitions, "partitions", 1, 2, "keyspaces with a separator, and ranges"},
    {Feature::Dcs, "dcs", 1, 4, "one to three data centres"},
    {Feature::Machines, "machines", 1, 4, "machines with several nodes"},
    {Feature::CrdtDeletes, "crdt-deletes", 1, 3, "maps, and deletes and puts of CRDTs"},
    {Feature::OwnWrites, "own-writes", 1, 3, "sessions that read their own writes"},
    {Feature::ManyGets, "many-gets", 1, 4, "frequent gets of long lists of keys"},
    {Feature::Delays, "delays", 1, 3, "lasting, unequal delays between nodes"},
    {Feature::Chains, "chains", 1, 3, "chained, repeated and equal writes, few siblings"}};

// Features that are turned on or off, whatever the seed draws.
using GivenFeatures = std::map<Feature, bool>;

inline GivenFeatures only_features(const std::set<Feature>& on) {
  GivenFeatures given;
  for (const FeatureRow& row : kFeatureRows) given[row.feature] = on.contains(row.feature);
  return given;
}

inline std::set<Feature> draw_features(std::uint64_t seed, const GivenFeatures& given) {
  std::set<Feature> on;
  for (const FeatureRow& row : kFeatureRows) {
    Random random(hash64(std::string("has ") + row.name, seed));
    const auto choice = given.find(row.feature);
    if (choice != given.end() ? choice->second : random.below(row.out_of) < row.seeds)
      on.insert(row.feature);
  }
  return on;
}

// The names, as --features takes them.
inline std::string to_text(const std::set<Feature>& features) {
  std::string text;
  for (const FeatureRow& row : kFeatureRows) {
    if (features.contains(row.feature)) text += std::string(text.empty() ? "" : ",") + row.name;
  }
  return text.empty() ? "none" : text;
}

}  // namespace parley::sim
