#include "storage/run/run_check.h"

#include "storage/run/block.h"
#include "storage/run/due_list.h"
#include "storage/run/key_file.h"

namespace parley::storage {

CheckedPart check_part(const Run& run, std::size_t part) {
  const RunStream& stream = run.stream();
  const RunHead& head = run.head();
  StreamReader reader(stream);
  if (part == 0) {
    Run::open(stream.files(), run.info());
    reader.chunk(ChunkKind::Label, 0);
  }
  const RunSegment& segment = head.segments[part];
  const SegmentIndex index(*reader.chunk(ChunkKind::Index, segment.index_at), stream.name(),
                           segment.separator);
  reader.chunk(ChunkKind::Sums, segment.sums_at);

  const std::uint64_t from = part == 0 ? 0 : head.segments[part - 1].sums_at;
  const std::uint64_t to = part + 1 == head.segments.size() ? stream.size() : segment.sums_at;
  for (auto due = std::ranges::lower_bound(head.due, from, {}, &DueChunk::at);
       due != head.due.end() && due->at < to; ++due) {
    for (const DueBlock& piece : read_due_chunk(reader, due->at))
      reader.chunk(ChunkKind::Due, piece.at);
  }

  CheckedPart checked{to - from, {}, !KeyFile::is_sound(run, part, parts_to_check(run))};
  BlockReader block(stream);
  block.read_ahead_to(segment.index_at);
  for (const BlockPlace& place : index.blocks()) {
    const auto is_found_here = [&](const KeyView& key) {
      const SoughtKey sought(key);
      return run.segment_of(sought) == part && index.find(sought).first.at == place.at;
    };
    block.open_next(place);
    const RunEntry* entry = block.next();
    // Keys rise, so gets come to this block for all of them if they do for the first and the last.
    bool is_indexed = entry != nullptr && is_found_here(entry->key);
    for (; entry != nullptr; entry = block.next()) {
      is_indexed &=
          run.has_keyspace(entry->key.keyspace) && index.may_contain(filter_hash(entry->key));
      if (entry->condition == Condition::Sound && !block.value(Detail::Value))
        checked.rotten.push_back({entry->key.copy(), entry->digest, entry->value_bytes});
    }
    if (!is_indexed || !is_found_here(block.position().entry.key))
      stream.name().damaged("has keys that its index does not find");
  }
  return checked;
}

}  // namespace parley::storage
