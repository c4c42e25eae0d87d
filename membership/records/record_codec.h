// The one byte form of the records that all nodes must know. Digests are made over it, it travels
// inside messages, and membership's state on disk is made of it.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "membership/identity/boot_history.h"
#include "membership/layout/paxos.h"
#include "membership/records/held_keyspace.h"
#include "membership/view.h"

namespace parley::membership {

Bytes encode_record(const NodeRecord& record);
// nullopt for what no encode_record wrote: every length, order and enum is checked.
std::optional<NodeRecord> decode_record(ByteView bytes);

// The form is 1 while both levels have one version.
Bytes encode_keyspace(const HeldKeyspace& keyspace);
std::optional<HeldKeyspace> decode_keyspace(ByteView bytes);

inline constexpr ByteView kStateName = "membership";  // of its SavedState in a store

// The boots that count as their members, but whose records have not arrived yet.
using LaterBoots = std::map<NodeId, std::pair<Generation, BootMark>>;

// What membership keeps over a restart.
struct SavedState {
  ClusterId cluster;
  std::string cluster_name;
  Bytes cluster_key;
  bool joined = false;            // some other member has our record (or we founded)
  std::vector<NodeRecord> nodes;  // ours is one of them
  std::vector<HeldKeyspace> keyspaces;
  // Of the boots that `nodes` name, where known: another boot of the same generation is then told
  // from them by members that were restarted in between.
  std::map<NodeId, BootMark> marks;
  // It is absent if a release that kept no history has written the state.
  std::optional<SavedBoots> history;
  // Where the boot that saved this was in doubt. `nodes` then names the address that it doubted.
  std::optional<Endpoint> tried_at = std::nullopt;
  LayoutPtr layout = nullptr;  // It may be null only if the node has not joined.
  VoterState voter = {};
  LaterBoots later_boots = {};
  bool operator==(const SavedState&) const = default;

  // The formats of its layout, or of the one that it has voted for if those are newer.
  Release formats() const;
};
Bytes encode_state(const SavedState& state);
// InvalidArgument for a damaged, foreign or newer form.
Result<SavedState> decode_state(ByteView bytes);

}  // namespace parley::membership
