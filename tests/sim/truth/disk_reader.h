// The records and hints of a data directory, as a start would find them: the runs from old to new,
// then the journal. It goes by docs/internals/formats.md, and shares no decoding with the store
// that is judged.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/codec.h"
#include "storage/sqlite/sqlite_statement.h"
#include "tests/sim/truth/run_decoder.h"
#include "tests/sim/world/sim_disk.h"

namespace parley::sim {

struct DiskContents {
  using Records = std::map<storage::RecordKey, storage::Found>;  // a rotten one keeps its digest
  using Commit = std::vector<std::pair<storage::RecordKey, storage::Found>>;

  Records records;
  std::map<std::uint64_t, Commit> journal;
  std::array<std::uint64_t, 64> marks{};
  std::vector<std::string> runs;  // the names of their files
  // The first stored sum or replaced digest that contradicts the records; empty: none does.
  std::string wrong_sum;
};

// Of a record's slot, if this is its digest.
std::uint64_t share_of_sum(const storage::RecordKey& key, std::uint64_t digest);

// Throws storage::SqliteError.
class DiskReader {
 public:
  // `path`: of the database. Runs are taken from `disk`, as a power cut would leave them.
  DiskReader(const std::string& path, const SimDisk& disk);

  // nullopt: the keys of all tokens.
  DiskContents read(std::optional<Token> only = std::nullopt);

 private:
  bool wants(Token token) const { return only_.value_or(token) == token; }
  void read_manifest();
  void read_run(std::size_t range, ByteReader entered);
  void read_journal();
  void read_commit(std::uint64_t number, ByteReader entries);
  Bytes true_key(const storage::RecordKey& stored, std::uint32_t check) const;
  void check_replaced(const storage::RecordKey& key, std::uint64_t replaced, const std::string& by);

  const SimDisk& disk_;
  const storage::Connection connection_;
  storage::Statement journal_, manifest_;
  // Of the read under way:
  std::optional<Token> only_;
  DiskContents out_;
};

}  // namespace parley::sim
