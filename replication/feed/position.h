// Position: how far a follower has come in the log of each member, and whether these logs still
// show every change. docs/internals/feed.md has the proof. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "membership/view.h"
#include "storage/changes/change_logs.h"

namespace parley::replication {

using MemberTag = std::uint64_t;  // shorter than the id, since users carry positions around
MemberTag member_tag(const NodeId& node);

// What a layout says about a feed. Only the members of the followed data centres count: this node's
// centre if it serves local levels, and otherwise the homes.
struct FeedFacts {
  std::uint64_t keyspace = 0;  // of its id, which a truncation changes, and of the centres
  std::uint32_t layout = 0;
  std::uint8_t copies = 0;
  std::map<MemberTag, NodeId> members = {};  // without those that are still joining
  std::set<MemberTag> departed = {};
  // It has both kinds of member. One that it lacks is a machine of its own.
  std::map<MemberTag, std::uint64_t> machines = {};

  std::uint64_t machine_of(MemberTag member) const;
  // A machine counts if most of its members pass the test.
  bool holds_for_most_machines(const std::function<bool(MemberTag)>& test) const;
};
FeedFacts feed_facts(const membership::View& view, const membership::KeyspaceRecord& keyspace);

struct Position {
  static constexpr std::size_t kMaxRecent = 4;

  std::uint64_t keyspace = 0;
  std::uint32_t layout = 0;
  std::uint32_t departed = 0;
  std::uint8_t max_copies = 0;  // since the follower began or was reset
  std::uint8_t skipped = 0;     // machines with members that did not answer then
  WallTime horizon = {};        // no log has an unread tombstone up to this time
  // nullopt: skipped, so it is followed from wherever it ends when it first answers.
  std::map<MemberTag, std::optional<storage::LogCursor>> cursors = {};
  std::optional<Token> scan = {};          // where the scan of a reset goes on
  std::vector<std::uint64_t> recent = {};  // fingerprints of the last events
  Bytes scan_after = {};                   // as ScanRequest::after
  bool operator==(const Position&) const = default;
};

// `ends`: of the logs that have answered.
Position first_position(const FeedFacts& facts, const std::map<MemberTag, storage::LogCursor>& ends,
                        WallTime horizon);
// Follows a change of the layout. False: changes may have been missed, so it has to be reset.
bool adapt_position(Position& position, const FeedFacts& facts, WallTime purge_mark);

// A position is valid only for the keyspace name and the prefix that it was made for.
std::string encode_position(const Position& position, std::string_view keyspace, ByteView prefix);
Result<Position> decode_position(std::string_view text, std::string_view keyspace, ByteView prefix);

}  // namespace parley::replication
