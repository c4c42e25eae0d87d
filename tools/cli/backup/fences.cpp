#include "tools/cli/backup/fences.h"

#include "ring/ring.h"
#include "tools/cli/backup/part_file.h"

namespace parley::cli::backup {

void add_fence(Fences& fences, const client::ScannedKey& row) {
  if (row.fence != 0) fences[{ring::token_of(row.key), row.key}] = std::to_string(row.fence);
}

void erase_fences(Fences& fences, Token first, Token last) {
  auto at = fences.lower_bound({first, Bytes()});
  while (at != fences.end() && at->first.first <= last) at = fences.erase(at);
}

Result<Fences> read_fences(const std::filesystem::path& file, const Part& part) {
  Fences fences;
  const Status read = PartReader(file, part.fence_file()).read_rows([&](const api::Row& row) {
    fences[{ring::token_of(row.key), row.key}] = row.values.front();
    return Done{};
  });
  if (!read) return read.error();
  return fences;
}

}  // namespace parley::cli::backup
