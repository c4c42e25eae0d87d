// Rot in the runs of a data directory, whose store may be open but must not be compacting.
#pragma once

#include <fstream>
#include <functional>
#include <sstream>

#include "storage/run/run_cursor.h"

namespace parley::fake {

using Rots = std::function<bool(const storage::KeyView& key, ByteView value)>;

// Changes a byte of each such value that its file holds uncompressed and in one piece. Gives their
// number. With `run_sizes.block_entries = 1`, no small value is compressed.
inline int rot_values(const std::string& directory, const Rots& rots = {}) {
  storage::RunFiles files({}, directory, 1_MiB);
  int count = 0;
  for (const storage::RunName& name : files.list()) {
    std::fstream file(directory + "/" + name.path(),
                      std::ios::in | std::ios::out | std::ios::binary);
    const std::string bytes = (std::ostringstream() << file.rdbuf()).str();
    const auto entries = storage::run_cursor(storage::Run::open(files, name));
    std::size_t passed = 0;
    while (const storage::RunEntry* entry = entries->next()) {
      const Bytes value = entries->found(*entry, storage::Detail::Value).value;
      // A small value lies behind its digest, and behind the values before it.
      const ByteView digest(reinterpret_cast<const char*>(&entry->digest), sizeof entry->digest);
      const std::size_t at = bytes.find(value, std::max(passed, bytes.find(digest)));
      if (value.empty() || at == Bytes::npos) continue;
      passed = at + value.size();
      if (rots && !rots(entry->key, value)) continue;
      file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(~bytes[at]));
      ++count;
    }
  }
  return count;
}

}  // namespace parley::fake
