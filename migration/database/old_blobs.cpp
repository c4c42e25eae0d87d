#include "migration/database/old_blobs.h"

#include <algorithm>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::migration {

void OldBlobs::see(const storage::TablePage& page, std::span<const storage::Cell> cells) {
  constexpr auto kId = &storage::Cell::rowid;
  Page added{page.first, std::ranges::max_element(cells, {}, kId)->rowid, page.number,
             std::ranges::is_sorted(cells, {}, kId)};
  if (page.is_orphan) return orphans_.push_back(added);
  if (!in_tree_.empty() && in_tree_.back().last >= added.first)
    in_tree_.back().is_in_order = added.is_in_order = false;
  in_tree_.push_back(added);
}

// A rotten id as a rule lies far from the others of its page.
void OldBlobs::finish() {
  const auto is_apart = [](const Page& page) { return !page.is_in_order; };
  std::ranges::copy_if(in_tree_, std::back_inserter(out_of_order_), is_apart);
  std::erase_if(in_tree_, is_apart);
  std::ranges::stable_sort(in_tree_, {}, &Page::first);
  std::ranges::stable_sort(orphans_, {}, &Page::first);
  std::ranges::stable_sort(out_of_order_, {}, [](const Page& page) {
    return storage::loaded_number(page.last) - storage::loaded_number(page.first);
  });
}

std::vector<storage::PageNumber> OldBlobs::pages_for(std::int64_t id) const {
  std::vector<storage::PageNumber> out;
  const auto consider = [&](const Page& page) {
    if (page.first <= id && id <= page.last) out.push_back(page.number);
  };
  const auto search = [&](const std::vector<Page>& pages) {
    const auto behind = std::ranges::upper_bound(pages, id, {}, &Page::first);
    if (behind != pages.begin()) consider(*std::prev(behind));
  };
  search(in_tree_);
  std::ranges::for_each(out_of_order_, consider);
  search(orphans_);
  return out;
}

void OldBlobs::append(storage::PageMap& map, storage::Table table, const BlobRef& blob,
                      Bytes& out) const {
  for (std::int64_t id = blob.id; id < blob.id + blob.rows(); ++id) {
    for (const storage::PageNumber page : pages_for(id)) {
      const auto cells = map.cells(table, page);
      const auto cell = std::ranges::find(cells, id, &storage::Cell::rowid);
      if (cell == cells.end()) continue;
      out += storage::RawRow(map.whole_row(*cell)).columns[1].bytes;
      break;
    }
  }
}

}  // namespace parley::migration
