// KeyspaceLoader: writes the rows of one part into a keyspace, in batches. Driver of
// plan_row().
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "base/partitioner.h"
#include "tools/cli/backup/cluster_calls.h"
#include "tools/cli/backup/restore_plan.h"

namespace parley::cli::backup {

// Fencing tokens in decimal, by their keys.
using Fences = std::map<Bytes, std::string>;

struct RestoredKeys {
  std::uint64_t written = 0, unchanged = 0, kept = 0, refused = 0;
  std::uint64_t replaced = 0;  // of the written ones, those that had a value
  std::uint64_t fences = 0;    // that are at least as high as the saved ones now
};

class KeyspaceLoader {
 public:
  struct World {
    client::Client& client;
    Patience& patience;
    std::string keyspace;
    ImportTerms terms;
    Bytes restore_id;
    RestoredKeys& counts;
    // For a key that the cluster will not take, such as one over its limits.
    std::function<void(const Bytes& key, const Error&)> refused;
    bool is_resumed = false;  // an earlier run has used `restore_id`
    bool is_dry_run = false;  // it only counts
    // Of `count` slots from `first` on, or none. Without it, each key is read.
    std::function<std::vector<client::SlotSum>(std::uint32_t first, std::uint32_t count)> sums = {};
    Partitioner partitioner = {};  // of the keyspace
    std::string level = "quorum";
  };
  explicit KeyspaceLoader(World world) : world_(std::move(world)) {}

  // After an error, the rows since the last flush may or may not be written.
  Status add(Row row);
  Status flush();
  // Comes after the rows: a fence makes its key serial, where siblings would replace each other.
  Status raise_fences(Fences fences);

 private:
  // The rows that have failed stay, and the error is that of one of them.
  Status attempt();
  Status write_again();
  // The same for some of the fences.
  Status attempt_fences(Fences& fences);
  std::vector<bool> find_absent();
  std::vector<client::ReadResult> read_keys();
  client::WriteOptions write_options() const;
  // True: the key is a lock or sequence, whose number is now at least that of the row.
  Result<bool> raise_number(const Row& row, const client::ReadResult& there);

  const World world_;
  std::vector<Row> rows_;
  std::vector<Row> unconfirmed_;
  std::size_t bytes_ = 0;
  bool asks_for_sums_ = world_.sums != nullptr;
};

}  // namespace parley::cli::backup
