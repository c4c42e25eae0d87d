// RestoreMark: how far the restore of one keyspace has come, in a small file beside the backup.
#pragma once

#include <fmt/format.h>

#include <filesystem>
#include <string>

#include "base/codec.h"
#include "base/hash.h"
#include "tools/cli/backup/directory.h"

namespace parley::cli::backup {

struct RestoreMark {
  std::filesystem::path path;
  Bytes restore_id = {};  // random; empty: there is no such file
  std::uint32_t parts_done = 0;

  // Only a restore of the same rows with the same `terms` finds a mark again.
  static RestoreMark find(const Directory& directory, const SavedKeyspace& rows, ByteView terms) {
    std::uint64_t name = 0;
    for (const Part& part : rows.parts) name = hash64(terms, name + part.checksum);
    RestoreMark mark{directory.path() / fmt::format("restore-{:016x}", name)};
    const auto text = read_whole(mark.path);
    if (!text) return mark;
    ByteReader in(*text);
    const RestoreMark found{mark.path, Bytes(in.sized()), in.number<std::uint32_t>()};
    return found.encode() == *text ? found : mark;
  }

  Bytes encode() const {
    ByteWriter out;
    out.sized(restore_id);
    out.number(parts_done);
    out.number(hash64(out.bytes()));
    return out.take();
  }
  Status save() const { return write_whole(path, encode()); }
};

}  // namespace parley::cli::backup
