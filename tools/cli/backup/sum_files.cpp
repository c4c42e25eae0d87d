#include "tools/cli/backup/sum_files.h"

#include <unistd.h>

#include "base/hash.h"
#include "tools/cli/backup/file_stamp.h"
#include "tools/cli/backup/patches.h"
#include "tools/cli/backup/reuse.h"

namespace parley::cli::backup {
namespace {

// Empty: it is damaged.
Bytes read_sums_line(const PartPaths& paths, const Part& part, const SumsLine& where) {
  const SavedFile& saved = part.sums[where.file];
  const OpenFile file(std::fopen(paths.of(saved).c_str(), "rbe"));
  Bytes line(where.bytes, '\0');
  if (file &&
      pread(fileno(file.get()), line.data(), line.size(), static_cast<off_t>(where.offset)) > 0 &&
      hash64(line) == where.checksum)
    return line;
  invalidate_stamp(paths, saved);
  return {};
}

}  // namespace

Intervals load_intervals(const PartPaths& paths, const Part& part,
                         std::span<const client::SlotSum> now) {
  Intervals out;
  out.reserve(kPartSlots);
  for (std::uint32_t i = 0; i < kPartSlots; ++i) {
    const SavedInterval whole{
        start_of_slot(static_cast<std::uint32_t>(paths.number) * kPartSlots + i), part.slots[i],
        is_current(part.slots[i], now[i]), part.divided.contains(i)};
    Intervals pieces;
    if (whole.is_dense && !whole.is_current)
      pieces = decode_intervals(read_sums_line(paths, part, part.divided.at(i)));
    const SavedSlot total = total_of(pieces);
    if (!pieces.empty() && pieces.front().after == whole.after &&
        pieces.back().slot() == whole.slot() && total.keys == whole.saved.keys &&
        total.fences == whole.saved.fences) {
      out.insert(out.end(), pieces.begin(), pieces.end());
    } else {
      out.push_back(whole);
    }
  }
  return out;
}

Status save_intervals(const PartPaths& paths, std::map<std::uint32_t, Bytes> lines, Part& part) {
  std::uint64_t bytes = 0;
  for (const auto& [slot, line] : lines) bytes += line.size();
  const std::size_t kept = files_to_keep(part.sums, part.divided.size(), bytes);
  for (const auto& [slot, where] : part.divided) {
    if (where.file >= kept) lines[slot] = read_sums_line(paths, part, where);
  }
  part.sums.resize(kept);
  PartWriter out(paths, FileKind::Sums);
  for (const auto& [slot, line] : lines) {
    part.divided.erase(slot);
    if (line.empty()) continue;
    part.divided[slot] = {static_cast<std::uint8_t>(kept), out.saved().bytes,
                          static_cast<std::uint32_t>(line.size()), hash64(line)};
    if (Status added = out.add(line); !added) return added;
  }
  return out.keep(part.sums);
}

}  // namespace parley::cli::backup
