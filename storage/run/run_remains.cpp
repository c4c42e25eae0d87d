#include "storage/run/run_remains.h"

#include "storage/run/block.h"

namespace parley::storage {
namespace {

// Rows lie in order, with few other pages between them. So a page whose own number has rotted is
// taken for the row that follows the one before it.
std::unique_ptr<RunStream> stream_by_pages(RunFiles& files, const RunName& name,
                                           std::uint64_t max_bytes) {
  constexpr std::uint64_t kPagesPerRead = 64;
  std::shared_ptr<const RunFile> file = files.open(name);
  const std::uint64_t pages = std::min(file->size(), max_bytes) / kRunPageBytes;
  if (pages < 2) name.damaged("is cut short");
  std::vector<RowExtent> extents{pages == 2 ? RowExtent{0, 2} : kFirstExtent};
  Bytes buffer;
  for (std::uint64_t done = 0, previous = 0; done < pages;) {
    buffer.resize(std::min(kPagesPerRead, pages - done) * kRunPageBytes);
    file->read(done * kRunPageBytes, buffer, Wait::Yes);
    for (ByteView rest = buffer; !rest.empty(); rest.remove_prefix(kRunPageBytes)) {
      const std::uint64_t page = ++done, row = row_in_page(rest).value_or(0);
      const std::uint64_t expected = extents.back().page + row - extents.back().row;
      if (row <= previous || page < expected) continue;
      if (page > expected) extents.push_back({row, page});
      previous = row;
    }
  }
  const std::uint64_t rows = extents.back().row + pages + 1 - extents.back().page;
  return std::make_unique<RunStream>(files, name, std::move(extents), rows, std::move(file));
}

class RemainsCursor final : public EntrySource {
 public:
  RemainsCursor(const RunStream& stream, std::span<const std::uint64_t> blocks)
      : block_(stream), left_(blocks) {
    block_.read_ahead_to(stream.size());
  }

  const RunEntry* next() override {
    const RunEntry* const entry = block_.next();
    if (entry != nullptr || left_.empty()) return entry;
    block_.open({left_.front()});
    left_ = left_.subspan(1);
    return block_.next();
  }
  std::optional<ByteView> value(Detail detail) override { return block_.value(detail); }

 private:
  BlockReader block_;
  std::span<const std::uint64_t> left_;
};

// The position of the first sound block from `at` on.
std::optional<std::uint64_t> search_block(StreamReader& reader, std::uint64_t at) {
  while (const auto rest = reader.bytes(at, rest_of_row(at))) {
    const std::size_t found = rest->find(static_cast<char>(ChunkKind::Block));
    if (found != ByteView::npos && reader.try_chunk(ChunkKind::Block, at + found))
      return at + found;
    at += found == ByteView::npos ? rest->size() : found + 1;
  }
  return std::nullopt;
}

}  // namespace

RunRemains::RunRemains(RunFiles& files, const RunName& name, std::uint64_t max_bytes) {
  reads_without_damage([&] {
    stream_ = stream_by_pages(files, name, max_bytes);
    StreamReader reader(*stream_);
    const auto stored = reader.try_chunk(ChunkKind::Label, 0);
    const bool is_sound = stored && decode_label(*stored).last_commit <= kMaxSequenceNumber;
    label_ = is_sound ? decode_label(*stored) : Run::open(files, name)->head().label;
  });
  if (stream_) {
    find_blocks();
  } else {
    lost_.emplace_back();
  }
}

void RunRemains::find_blocks() {
  StreamReader reader(*stream_);
  BlockReader block(*stream_);
  reader.read_ahead_to(stream_->size());
  block.read_ahead_to(stream_->size());
  std::optional<RecordKey> last_key;
  std::uint32_t expected = 0;
  for (std::uint64_t from = 0; const auto at = search_block(reader, from);) {
    KeyView first(0, 0, {}), last = first;
    const bool is_sound = reads_without_damage([&] {
      block.open({*at});
      first = last = block.next()->key;
      while (const RunEntry* entry = block.next()) last = entry->key;
    });
    from = is_sound ? block.end() : *at + 1;
    // A block with earlier keys is of another file that once had this name.
    if (!is_sound || (last_key && first <= *last_key)) continue;
    if (block.header().number != expected) lost_.push_back({last_key, first.copy()});
    blocks_.push_back(*at);
    if (block.header().is_last) return;
    last_key = last.copy();
    expected = block.header().number + 1;
  }
  lost_.push_back({last_key, std::nullopt});
}

SourcePtr RunRemains::cursor() const {
  if (!stream_) return merge_sources({});
  return std::make_unique<RemainsCursor>(*stream_, blocks_);
}

}  // namespace parley::storage
