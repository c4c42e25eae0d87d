// How full the records of each key have been, and whether a refusal for siblings or size can be
// true. Deletes do not count towards those limits, and what a read shows as one value counts once
// (docs/internals/versions.md). Records must stay bounded all the same.
//
// It judges the keys of ordinary clients and of equal puts. None of their values expires.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "replication/version/version.h"
#include "tests/sim/history/history.h"

namespace parley::sim {

class SiblingLedger {
 public:
  struct Limits {
    std::size_t siblings = 64, bytes = 4_MiB;
  };

  explicit SiblingLedger(History& history) : history_(history) {}

  // A node with the storage id `own` changes its record. Fails as `bounds`.
  void stored(const std::string& key, const replication::VersionSet& set, const StorageId& own,
              const Limits& limits);
  void hinted(const std::string& key, const replication::VersionSet& set);
  // A store was asked to change this record or a hint, and has not. So it is with every refusal.
  void left_unchanged(const std::string& key, const replication::VersionSet& set,
                      const Limits& limits, Instant now);
  void left_hint_unchanged(const std::string& key, const Limits& limits, Instant now);

  // Fails as `refused`. `has_copies`: a copy of a disk has run, whose records nobody watches.
  void judge_reply(const WriteRecord& write, const client::WriteResult& result, bool has_copies);

 private:
  struct Value {
    OpId shown_as;  // equal for the versions that a read shows as one
    std::size_t bytes = 0;
  };
  using Values = std::map<replication::Dot, Value>;
  struct Unchanged {
    Instant at;
    Limits limits;
    Values values;
  };
  struct Key {
    std::set<replication::Dot> known;
    std::map<replication::Dot, WriteNumber> deletes;
    Values hinted;  // A write onto a hint is added to all hints that its node has for the key.
    std::vector<Unchanged> unchanged;
  };

  static Values values_of(const replication::VersionSet& set);
  static bool would_exceed(const Unchanged& record, const WriteRecord& write);
  // Returns the siblings that no record or hint has had before.
  std::vector<const replication::Sibling*> note(Key& key, const replication::VersionSet& set);

  History& history_;
  std::map<std::string, Key> keys_;
};

}  // namespace parley::sim
