// Carries the table `changes` over into a new database, so that saved positions of feeds stay
// valid. A table with a bad page is left out, which resets them. Throws SqliteError.
#pragma once

#include "storage/salvage/page_map.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::migration {

class ChangeTable {
 public:
  explicit ChangeTable(storage::PageFile& pages);

  std::uint64_t needed_bytes() const { return is_kept_ ? needed_bytes_ : 0; }
  void copy_to(const storage::Connection& database);

 private:
  std::uint64_t needed_bytes_ = 0;
  storage::PageMap map_;
  const bool is_kept_;
};

}  // namespace parley::migration
