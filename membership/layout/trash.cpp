#include "membership/layout/trash.h"

#include <algorithm>
#include <tuple>

namespace parley::membership {
namespace {

// The lowest gives way first.
enum class Worth : std::uint8_t { Empty, Surplus, Recent, Largest, Last, Added };

struct Truncation {
  KeyspaceRecord keyspace;
  Worth worth = Worth::Empty;
};

// `newest_first`: those of one name that hold keys.
void rate_truncations(const std::vector<Truncation*>& newest_first, const TrashAccount& account) {
  const auto size_of = [&account](const Truncation* one) {
    const auto size = account.sizes.find(one->keyspace.number);
    return size == account.sizes.end() ? 1 : size->second;
  };
  // Of equal sizes the oldest counts as the largest, since a repetition comes after it.
  const auto largest_from = [&](std::size_t first) {
    Truncation* largest = newest_first.back();
    for (std::size_t i = newest_first.size(); i-- > first;) {
      if (size_of(newest_first[i]) > size_of(largest)) largest = newest_first[i];
    }
    return largest;
  };
  for (std::size_t i = 0; i < newest_first.size(); ++i)
    newest_first[i]->worth = i + 1 < kMaxTruncations ? Worth::Recent : Worth::Surplus;
  largest_from(kMaxTruncations - 1)->worth = Worth::Recent;
  largest_from(0)->worth = Worth::Largest;
  newest_first.front()->worth = Worth::Last;
}

// In the order in which they give way.
std::vector<Truncation> rated_truncations(const Layout& layout, std::uint32_t added,
                                          const TrashAccount& account) {
  std::vector<Truncation> all;
  for (const KeyspaceRecord& keyspace : layout.keyspaces) {
    if (keyspace.is_truncated) all.push_back({keyspace});
  }
  std::ranges::stable_sort(all, std::greater(),
                           [](const auto& one) { return one.keyspace.dropped_at; });
  const bool added_was_empty = account.sizes.contains(added) && account.sizes.at(added) == 0;
  std::map<std::string, std::vector<Truncation*>> by_name;
  for (Truncation& one : all) {
    const bool is_empty =
        one.keyspace.number == added ? added_was_empty : account.is_empty(one.keyspace);
    if (!is_empty) by_name[one.keyspace.name].push_back(&one);
  }
  for (const auto& [name, newest_first] : by_name) {
    rate_truncations(newest_first, account);
    if (newest_first.front()->keyspace.number == added) newest_first.front()->worth = Worth::Added;
  }
  std::ranges::stable_sort(all, {}, [added](const Truncation& one) {
    return std::tuple(one.worth, one.keyspace.number == added, one.keyspace.dropped_at);
  });
  return all;
}

}  // namespace

bool TrashAccount::is_empty(const KeyspaceRecord& keyspace) const {
  const auto size = sizes.find(keyspace.number);
  return size != sizes.end() && size->second == 0 && !live.contains(keyspace.number);
}

std::size_t trash_size(const Layout& layout) {
  return static_cast<std::size_t>(
      std::ranges::count_if(layout.keyspaces, &KeyspaceRecord::is_dropped));
}

bool needs_sizes(const Layout& layout, std::size_t added) {
  return trash_size(layout) + added > kMaxTrash ||
         std::ranges::any_of(layout.keyspaces, &KeyspaceRecord::is_truncated);
}

bool make_room_in_trash(Layout& layout, std::uint32_t added, TrashAccount& account) {
  const KeyspaceRecord newest =
      *std::ranges::find(layout.keyspaces, added, &KeyspaceRecord::number);
  const auto all = rated_truncations(layout, added, account);
  const auto erase = [&](const Truncation& one) {
    if (std::erase(layout.keyspaces, one.keyspace) > 0 && one.worth != Worth::Empty)
      account.erased.push_back(one.keyspace);
  };
  for (const Truncation& one : all) {
    const bool is_earlier = one.keyspace.name == newest.name && one.keyspace.number != added;
    if (newest.is_truncated && is_earlier && one.worth <= Worth::Surplus) erase(one);
  }
  for (const Truncation& one : all) {
    if (trash_size(layout) > kMaxTrash) erase(one);
  }
  return trash_size(layout) <= kMaxTrash;
}

}  // namespace parley::membership
