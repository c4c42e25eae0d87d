// A RepairingCluster whose disks the test fills.
#pragma once

#include "membership/layout/keyspace_edits.h"
#include "membership/layout/ring_edits.h"
#include "replication/version/expiry.h"
#include "replication/version/mint.h"
#include "tests/unit/membership/test_layouts.h"
#include "tests/unit/repair/repairing_cluster.h"

namespace parley::repair::disk_test {

using membership::Layout;
using runtime::Verb;
using storage::KeyspaceNumber;
using storage::RecordKey;

// A value, which expires unless `expires` is 0.
inline Bytes set_until(WallTime expires = {}) {
  replication::Sibling one{{{{}, replication::make_epoch(1, false)}, 1}, false, {}, "value"};
  one.dot.actor.storage.octets[0] = 1;
  if (expires.millis != 0) set_expiry_item(one, {replication::next_stamp({1000}, 0), expires});
  replication::VersionSet set;
  set.write({}, one);
  return set.encode();
}

// The test edits the layout, and says who hears of it.
struct DiskCluster : RepairingCluster {
  DiskCluster() { tell(); }

  void tell() {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (deaf.contains(i)) continue;
      publish_to(i, base.ring);
      repairs[i]->view_changed(nodes[i].view);
      purges[i]->view_changed();
    }
  }
  void edit(const std::function<void(Layout&)>& change) {
    const bool is_saved = base.ring_saved;
    set_layout(base, membership::lettered::after(*base.layout, change));
    base.ring_saved = is_saved;
    records = base.layout->ring_records();
    for (std::size_t i = 0; i < nodes.size(); ++i) base.members[i].record.ring = records[i];
    tell();
  }
  // It is named by its number.
  KeyspaceNumber create(std::uint32_t factor, std::optional<char> separator = {}) {
    const KeyspaceNumber number = base.layout->next_keyspace_number;
    edit([&](Layout& layout) {
      REQUIRE(create_keyspace(layout, std::to_string(number), ids.id<KeyspaceId>(),
                              {.factor = factor, .separator = separator})
                  .ok());
    });
    return number;
  }
  void drop(KeyspaceNumber number, bool erases) {
    edit([&](Layout& layout) {
      REQUIRE(drop_keyspace(layout, std::to_string(number), {1}).ok());
      if (erases) REQUIRE(erase_keyspace(layout, std::to_string(number)).ok());
    });
  }
  void hand_over_leave(std::size_t i) {
    edit([&](Layout& layout) {
      REQUIRE(begin_leave(layout, id(i)).ok());
      hand_over(layout);
    });
  }
  void set_down(const std::set<std::size_t>& down) {
    dead = down;
    tell();
  }
  void forbid_comparisons() {
    for (std::size_t i = 0; i < nodes.size(); ++i)
      refuse(i, Verb::SyncCompare, ErrorCode::NotReady);
  }

  // Keys whose first owner is that node.
  std::vector<RecordKey> keys_of(std::size_t i, KeyspaceNumber number, std::size_t count) const {
    std::vector<RecordKey> out;
    for (int n = 0; out.size() < count; ++n) {
      const Bytes key = std::to_string(n);
      if (owners(key)[0] == i) out.push_back({number, kWholeKeys.token_of(key), key});
    }
    return out;
  }
  void fill(std::size_t i, const std::vector<RecordKey>& keys, const Bytes& set = set_until()) {
    for (const RecordKey& key : keys) {
      nodes[i].replication->replica().merge(key, set, storage::Durability::Fsync,
                                            [](const auto& merged) { REQUIRE(merged.ok()); });
    }
    world.run_for(0ms);
  }
  void hint(std::size_t i, std::size_t target, const std::vector<RecordKey>& keys, bool sole) {
    for (const RecordKey& key : keys) {
      nodes[i].replication->hints().add(id(target), key, set_until(), sole,
                                        [](const Status& kept) { REQUIRE(kept.ok()); });
    }
    world.run_for(0ms);
  }
  // With at least so many bytes.
  std::ptrdiff_t rows(std::size_t i, KeyspaceNumber number, std::size_t bytes = 0) {
    std::ptrdiff_t count = 0;
    for (std::optional<RecordKey> after = RecordKey{number, 0, {}}; after; world.run_for(0ms)) {
      nodes[i].store->get().scan({{*after}, 1000, 1_MiB}, [&](const auto& page) {
        count += std::ranges::count_if(
            *page, [&](const auto& one) { return one.found.value.size() >= bytes; });
        after = page->empty() ? std::nullopt : std::optional(page->back().key);
      });
    }
    return count;
  }
  WallTime wall() { return nodes[0].host->loop().wall(); }
  void purge() {
    REQUIRE(purge_options.after.set(1s).ok());
    purges[0]->ask_for({wall().millis - 1000});
    world.run_for(20s);
  }

  Random ids{3};
  std::set<std::size_t> deaf;
};

}  // namespace parley::repair::disk_test
