#include "repair/ownership.h"
#include "membership/placement.h"

namespace parley::repair {

const membership::KeyspaceRecord* keyspace_record(const membership::View& view,
                                                  storage::KeyspaceNumber keyspace) {
  const auto at = std::ranges::find(view.keyspaces, keyspace, &membership::KeyspaceRecord::number);
  return at == view.keyspaces.end() ? nullptr : &*at;
}

std::optional<storage::KeyspaceNumber> keyspace_number(const membership::View& view,
                                                       const KeyspaceId& id) {
  const auto* record = view.keyspace(id);
  if (record == nullptr) return std::nullopt;
  return record->number;
}

Partitioner partitioner_of(const membership::View& view, storage::KeyspaceNumber keyspace) {
  const auto* record = keyspace_record(view, keyspace);
  return record == nullptr ? kWholeKeys : record->partitioner;
}

bool owns(const membership::View& view, storage::KeyspaceNumber keyspace, const NodeId& node,
          Token token) {
  const auto* record = keyspace_record(view, keyspace);
  return record != nullptr && is_owner(view, *record, node, slot_of(token));
}

bool will_own(const membership::View& view, storage::KeyspaceNumber keyspace, const NodeId& node,
              Token token) {
  const auto* record = keyspace_record(view, keyspace);
  return record != nullptr && view.change != nullptr &&
         view.change->will_own(node, slot_of(token), record->after().factors);
}

std::vector<NodeId> owners(const membership::View& view, storage::KeyspaceNumber keyspace,
                           Token token) {
  const auto* record = keyspace_record(view, keyspace);
  if (record == nullptr) return {};
  return owners_of(view, *record, slot_of(token)).nodes;
}

}  // namespace parley::repair
