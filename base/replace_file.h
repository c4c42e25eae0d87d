// A file is replaced in four steps: a draft is written beside it, the draft is synced, it is
// renamed, and the folder is synced. So a reader finds the old contents or the new ones, also after
// a power cut. A symbolic link at the path is replaced, not followed.
#pragma once

#include <sys/types.h>

#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace parley {

// The draft of replace_file() is the path with this ending, and a killed process may leave it.
inline constexpr const char* kDraftEnding = ".new";

enum class FileSync : bool { No, Yes };

// The file may have only one writer at a time, and gets `mode` less the umask. An error is Internal
// and names the path. No draft is left then, and the old file stays unless the last step failed.
Status replace_file(const std::string& path, ByteView contents, mode_t mode,
                    FileSync sync = FileSync::Yes);
// This file is only for its owner. Each draft has a new name, so there may be several writers.
Status replace_private_file(const std::string& path, ByteView contents);

// --- The last steps, for a caller that writes its own draft, which is open as `file`. After false,
// errno says why. ---

[[nodiscard]] bool sync_and_rename(int file, const std::string& draft, const std::string& path);
[[nodiscard]] bool sync_folder_of(int file, const std::string& path);

}  // namespace parley
