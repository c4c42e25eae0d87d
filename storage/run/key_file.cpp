#include "storage/run/key_file.h"

#include "base/hash.h"
#include "storage/run/segment_index.h"
#include "storage/run/varint.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

constexpr std::size_t kKeyChunkBytes = 256_KiB;

std::uint64_t key_file_hash(const KeyView& key) {
  return hash64(key.key, key.token ^ key.keyspace);
}

}  // namespace

void KeyFileWriter::add(const KeyView& key) {
  if (hashes_.empty()) assign_sort_key(head_.segments.emplace_back().separator, key);
  put_fixed(hashes_, key_file_hash(key));
  if (hashes_.size() == kKeyChunkBytes) write_chunk();
}

void KeyFileWriter::write_chunk() {
  RunSegment& segment = head_.segments.back();
  segment.index_at = segment.sums_at = stream_.append_chunk(ChunkKind::Keys, hashes_);
  if (head_.blocks++ == 0) segment.separator.clear();
  hashes_.clear();
}

void KeyFileWriter::finish(RunHead& of_run) {
  if (!hashes_.empty()) write_chunk();
  if (head_.segments.empty()) return;
  head_.label = of_run.label;
  const RunInfo info = stream_.finish(head_, {}).second;
  of_run.key_file_bytes = info.file_bytes;
  of_run.key_file_checksum = info.checksum;
}

KeyFile::KeyFile(RunFiles& files, const RunName& run, std::optional<std::uint64_t> checksum)
    : file_(Run::open(files, run.key_file())) {
  if (checksum && *checksum != file_->info().checksum) run.key_file().damaged("is of another run");
}

std::optional<bool> KeyFile::contains(const KeyView& key) {
  const SoughtKey sought(key);
  if (const std::size_t chunk = file_->segment_of(sought); chunk != chunk_) {
    StreamReader reader(file_->stream());
    const auto stored = reader.try_chunk(ChunkKind::Keys, file_->head().segments[chunk].index_at);
    chunk_ = chunk;
    hashes_.clear();
    for (VarintReader in(stored.value_or(ByteView())); in.has_more();)
      hashes_.push_back(in.number<std::uint64_t>());
    std::ranges::sort(hashes_);
  }
  if (hashes_.empty()) return std::nullopt;
  return std::ranges::binary_search(hashes_, key_file_hash(key));
}

bool KeyFile::is_sound(const Run& run, std::size_t part, std::size_t parts) {
  if (part * kKeyChunkBytes >= run.head().key_file_bytes) return true;
  try {
    const KeyFile keys(run.stream().files(), run.info().name, run.head().key_file_checksum);
    const std::vector<RunSegment>& chunks = keys.file_->head().segments;
    StreamReader reader(keys.file_->stream());
    for (; part < chunks.size(); part += parts)
      reader.chunk(ChunkKind::Keys, chunks[part].index_at);
    return true;
  } catch (const SqliteError& error) {
    if (!error.corrupt()) throw;
    return false;
  }
}

}  // namespace parley::storage
