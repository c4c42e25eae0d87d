#include "replication/keyspace_counts.h"

#include <algorithm>

namespace parley::replication {

void KeyspaceCounts::ended(const KeyspaceId& keyspace, RequestCounts::Op op, Outcome outcome,
                           Duration took) {
  const auto known = std::ranges::find(rows_, keyspace, &Row::id);
  Row* const row = known != rows_.end() ? &*known : find_anew(keyspace);
  if (row == nullptr) return;
  Tally& tally = row->tallies[static_cast<std::size_t>(op)];
  ++tally.outcomes[static_cast<std::size_t>(outcome)];
  if (!tally.latency) tally.latency = std::make_shared<Histogram>();
  tally.latency->record(took);
}

KeyspaceCounts::Tallies KeyspaceCounts::of(const membership::KeyspaceRecord& keyspace) const {
  const auto row = std::ranges::find(rows_, keyspace.rights_id(), &Row::rights_id);
  return row == rows_.end() ? Tallies{} : row->tallies;
}

KeyspaceCounts::Row* KeyspaceCounts::find_anew(const KeyspaceId& id) {
  const auto view = view_();
  const auto* keyspace = view ? view->keyspace(id) : nullptr;
  if (keyspace != nullptr && keyspace->is_truncated) keyspace = view->keyspace(keyspace->name);
  if (keyspace == nullptr) return nullptr;
  std::vector<Row> rows;
  rows.reserve(view->keyspaces.size());
  for (const auto& one : view->keyspaces) {
    if (!one.is_truncated) rows.push_back({one.id, one.rights_id(), of(one)});
  }
  rows_ = std::move(rows);
  return &*std::ranges::find(rows_, keyspace->id, &Row::id);
}

}  // namespace parley::replication
