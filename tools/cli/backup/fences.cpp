#include "tools/cli/backup/fences.h"

#include "ring/ring.h"

namespace parley::cli::backup {

Result<Fences> read_fences(PatchReader& in) {
  Fences fences;
  const Status read = in.read_rows([&](const api::Row& row) {
    fences[{Partitioner{/*TODO*/}.token_of(row.key), row.key}] = row.values.front();
    return Done{};
  });
  if (!read) return read.error();
  return fences;
}

}  // namespace parley::cli::backup
