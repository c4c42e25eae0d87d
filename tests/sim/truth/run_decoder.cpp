#include "tests/sim/truth/run_decoder.h"

#include <lz4.h>
#include <xxhash.h>

#include <algorithm>

#include "base/codec.h"

namespace parley::sim {
namespace {

constexpr std::size_t kRunPage = 4096, kRunRow = 4056, kChunkHeader = 16, kMaxSmallValue = 4000;
constexpr char kTableLeaf = 13;

struct RunFields : ByteReader {
  using ByteReader::ByteReader;

  std::uint64_t varint() {
    const std::uint64_t byte = number<std::uint8_t>();
    return byte < 128 ? byte : byte - 128 + 128 * varint();
  }
  ByteView text() { return raw(varint()); }
  void skip_varints(std::uint64_t count) {
    for (; count > 0; --count) varint();
  }
  void skip_separator() {
    varint();
    text();
  }
};

}  // namespace

std::uint64_t checksum_of(ByteView key, ByteView value) {
  const auto seed = XXH3_64bits(key.data(), key.size());
  const auto sum = XXH3_64bits_withSeed(value.data(), value.size(), seed);
  return sum == 0 ? 1 : sum;
}

storage::Found checked_copy(ByteView key, std::uint64_t digest, ByteView value) {
  const bool sound = checksum_of(key, value) == digest;
  return {sound ? storage::Condition::Sound : storage::Condition::Damaged, Bytes(value), digest};
}

std::optional<DecodedRun> DecodedRun::of(const std::string& name, ByteView file) {
  const auto folder = name.rfind("runs/");
  if (folder == std::string::npos || !name.ends_with(".db")) return std::nullopt;
  DecodedRun run;
  run.range_ = std::stoull(name.substr(folder + 5));
  run.id = std::stoull(name.substr(folder + 8));
  for (std::size_t end = 2 * kRunPage; end <= file.size(); end += kRunPage) {
    if (file[end - kRunPage] != kTableLeaf) continue;
    run.rows_.push_back(end - kRunRow);
    run.stream_ += file.substr(end - kRunRow, kRunRow);
  }
  run.read_head(run.chunk('H', run.stream_.size() - kChunkHeader));
  if (!run.is_sound_) return std::nullopt;
  return run;
}

ByteView DecodedRun::part(std::size_t at, std::size_t bytes) const {
  return ByteView(stream_).substr(std::min(at, stream_.size()), bytes);
}

// `at`: of its header. Empty: it is damaged.
ByteView DecodedRun::chunk(char kind, std::size_t at) {
  ByteReader header(part(at, kChunkHeader));
  const auto tag = header.number<std::uint32_t>(), bytes = header.number<std::uint32_t>();
  const auto stored = header.number<std::uint64_t>();
  if (kind == 'H') {
    checksum = stored;
    at -= bytes;
  }
  const ByteView contents = part(kind == 'H' ? at : at + kChunkHeader, bytes);
  const std::uint64_t identity[] = {range_, id, static_cast<std::uint64_t>(kind), at, bytes};
  const std::uint64_t seed = XXH3_64bits(identity, sizeof identity);
  is_sound_ = is_sound_ && tag == static_cast<std::uint32_t>(seed << 8 | identity[2]) &&
              XXH3_64bits_withSeed(contents.data(), contents.size(), seed) == stored;
  return is_sound_ ? contents : ByteView();
}

void DecodedRun::read_head(ByteView head) {
  RunFields in(head);
  in.text();           // the label
  in.skip_varints(5);  // counts
  in.raw(8);
  key_file_bytes = in.varint();
  in.varint();
  for (const unsigned fields : {3U, 2U, 2U}) in.skip_varints(fields * in.varint());
  for (auto segments = in.varint(); segments > 0; --segments) {
    in.skip_separator();
    read_segment(in.varint());
    in.varint();
    in.raw(8);
    in.varint();
  }
  in.skip_varints(5 * in.varint());  // due times
  for (auto keyspaces = in.varint(); keyspaces > 0; --keyspaces) {
    const auto keyspace = static_cast<storage::KeyspaceNumber>(in.varint());
    for (std::uint64_t slots = in.varint(), slot = 0; slots > 0; --slots) {
      slot += in.varint();
      sums[{keyspace, static_cast<Slot>(slot)}] = in.number<std::uint64_t>();
    }
  }
  is_sound_ = is_sound_ && in.complete();
}

void DecodedRun::read_segment(std::size_t index_at) {
  RunFields in(chunk('X', index_at));
  in.text();  // the filter
  in.text();  // the bounds of partitions
  for (std::size_t at = 0; in.ok() && in.left() > 0;) {
    in.skip_separator();
    const std::uint64_t step = in.varint();
    in.raw(step % 2);  // whose value spills
    at += step / 2;
    read_block(at);
  }
}

void DecodedRun::read_block(std::size_t at) {
  RunFields in(chunk('B', at));
  Entry next;
  next.stored_at = at + kChunkHeader + in.left();
  in.raw(5);
  next.stored_bytes = in.number<std::uint16_t>();
  next.plain_bytes = in.number<std::uint16_t>();
  while (in.ok() && in.left() > 0) {
    const auto has = [flags = in.number<std::uint8_t>()](int flag) { return (flags & flag) != 0; };
    if (has(4)) next.key.keyspace = in.number<std::uint32_t>();
    if (has(8)) next.key.token = in.number<std::uint64_t>();
    Entry& entry = entries.emplace_back(next);
    entry.key.key = in.text();
    entry.key_end = next.stored_at - in.left();
    entry.is_damage_mark = has(2);
    if (has(1)) {
      entry.digest = in.number<std::uint64_t>();
      entry.value_bytes = in.varint();
    }
    if (entry.value_bytes > kMaxSmallValue) {
      entry.stored_at = in.varint();
      entry.stored_bytes = in.varint();
      entry.plain_bytes = entry.value_bytes;
      entry.value_at = 0;
      in.text();  // the summary
    } else {
      next.value_at += entry.value_bytes;
    }
    if (has(16)) entry.replaced = in.number<std::uint64_t>();
    for (const int flag : {16, 32, 64, 128}) in.skip_varints(has(flag) ? 1 : 0);
  }
}

storage::Found DecodedRun::copy_of(const Entry& entry) const {
  if (entry.is_damage_mark) return {storage::Condition::Damaged, {}, 0};
  if (entry.digest == 0) return {};
  const ByteView stored = part(entry.stored_at, entry.stored_bytes);
  Bytes plain(entry.value_at + entry.value_bytes, '\0');
  const int size = static_cast<int>(plain.size());
  if (entry.stored_bytes == entry.plain_bytes) {
    stored.copy(plain.data(), plain.size());
  } else if (LZ4_decompress_safe_partial(stored.data(), plain.data(),
                                         static_cast<int>(stored.size()), size, size) != size) {
    return {storage::Condition::Damaged, {}, entry.digest};
  }
  return checked_copy(entry.key.key, entry.digest, ByteView(plain).substr(entry.value_at));
}

std::size_t DecodedRun::offset_of(std::size_t position) const {
  return rows_.at(position / kRunRow) + position % kRunRow;
}

Bytes searchable(const std::string& name, const Bytes& file) {
  if (name.find("runs/") == std::string::npos) return file;
  Bytes values;
  if (const auto run = DecodedRun::of(name, file)) {
    for (const auto& entry : run->entries) {
      const storage::Found copy = run->copy_of(entry);
      if (copy.condition == storage::Condition::Sound) values += entry.key.key + copy.value;
    }
  }
  return values;
}

}  // namespace parley::sim
