#include "membership/records/record_codec.h"

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"
#include "base/items.h"
#include "membership/layout/layout_codec.h"

namespace parley::membership {

namespace {

constexpr std::uint8_t kRecordForm = 1;
constexpr std::uint8_t kRecordFormItems = 2;  // they follow at its end
constexpr std::size_t kItemsMost = 4096;
constexpr std::uint8_t kKeyspaceForm = 2;
constexpr std::uint8_t kKeyspaceFormFirst = 1;  // one version for both levels
constexpr std::uint8_t kServesNot = 0x80;       // beside the status on the ring
constexpr std::uint8_t kSpreads = 0x40;         // the same
constexpr std::uint8_t kShifts = 0x20;          // the same: stands follow behind the slots
constexpr std::uint8_t kOtherRack = 0x10;       // the same: a rack follows
constexpr std::size_t kStandsMost = 2;
constexpr std::uint32_t kStateMagic = 0x4d594c50;  // "PLYM"
// All forms from this one on have the same fields. They differ only so that an earlier release
// refuses the state, and does not take new records for damaged.
constexpr std::uint16_t kFirstStateForm = 3;
constexpr std::size_t kTextMost = 255;
constexpr std::size_t kNodesMost = 65536;
constexpr std::size_t kKeyspacesMost = 1024;
// This node's own boots stand among the nonces, under ids that no node has: the tag and a
// generation.
constexpr ByteView kBootTag = "own-life";
constexpr ByteView kLastTag = "newest:,";  // the boot that saved this
constexpr ByteView kUntrackedTag = "settled:";
constexpr ByteView kCommitsTag = "commits:";  // of the boot before it
// With the first half of a member's id: the commits of its boot.
constexpr ByteView kTheirCommitsTag = "commits,";
// With the same half: the generation and the nonce of a boot that is later than its record.
constexpr ByteView kLaterGenerationTag = "later-g:", kLaterNonceTag = "later-n:";
constexpr ByteView kTriedTag = "tried-at";  // eight characters of that address, and its port

template <typename Id>
Id read_id(ByteReader& in) {
  return Id::from_bytes(in.raw(16)).value_or(Id{});
}

std::string read_text(ByteReader& in) { return std::string(in.sized()); }

void write_tagged(ByteWriter& out, ByteView tag, Generation generation, std::uint64_t value) {
  out.raw(tag);
  out.number(generation);
  out.number(value);
}

std::uint64_t first_half(const NodeId& id) { return ByteReader(id.view()).number<std::uint64_t>(); }

void write_marks(ByteWriter& out, const SavedState& state) {
  ByteWriter marks;
  std::uint32_t count = 0;
  const auto tagged = [&](ByteView tag, std::uint64_t about, std::uint64_t value) {
    write_tagged(marks, tag, about, value);
    ++count;
  };
  for (const auto& [node, mark] : state.marks) {
    marks.raw(node.view());
    marks.number(mark.nonce);
    ++count;
    if (mark.commits != 0) tagged(kTheirCommitsTag, first_half(node), mark.commits);
  }
  for (const auto& [node, boot] : state.later_boots) {
    tagged(kLaterGenerationTag, first_half(node), boot.first);
    tagged(kLaterNonceTag, first_half(node), boot.second.nonce);
    tagged(kTheirCommitsTag, first_half(node), boot.second.commits);
  }
  if (state.history) {
    tagged(kUntrackedTag, state.history->untracked_commits, state.history->untracked);
    tagged(kLastTag, state.history->last.first, state.history->last.second);
    for (const auto& [boot, commits] : state.history->boots) {
      tagged(kBootTag, boot.first, boot.second);
      if (commits != 0) tagged(kCommitsTag, boot.first, commits);
    }
  }
  if (state.tried_at) {
    Bytes address = state.tried_at->address;
    address.resize((address.size() + 7) / 8 * 8);
    for (ByteReader part(address); part.ok() && part.left() > 0;) {
      tagged(kTriedTag, part.number<std::uint64_t>(), state.tried_at->port);
    }
  }
  out.number(count);
  out.raw(marks.bytes());
}

void read_marks(ByteReader& in, std::uint32_t count, SavedState& state) {
  std::map<std::uint64_t, std::uint64_t> theirs;  // commits, by the first half of a member's id
  std::map<std::uint64_t, LaterBoots::mapped_type> later;  // by the same half
  const auto history = [&state]() -> SavedBoots& {
    if (!state.history) state.history = SavedBoots();
    return *state.history;
  };
  std::uint64_t* last = nullptr;  // the commits of the boot that was read last
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    const auto id = read_id<NodeId>(in);
    const auto value = in.number<std::uint64_t>();
    const ByteView tag = id.view().substr(0, kBootTag.size());
    const auto about = ByteReader(id.view().substr(tag.size())).number<std::uint64_t>();
    if (tag == kUntrackedTag) {
      history().untracked = value;
      history().untracked_commits = about;
    } else if (tag == kLastTag) {
      history().last = {about, value};
    } else if (tag == kBootTag) {
      last = &history().boots[{about, value}];
    } else if (tag == kCommitsTag && last != nullptr) {
      *last = value;
    } else if (tag == kTheirCommitsTag) {
      theirs[about] = value;
    } else if (tag == kLaterGenerationTag) {
      later[about].first = value;
    } else if (tag == kLaterNonceTag) {
      later[about].second.nonce = value;
    } else if (tag == kTriedTag) {
      if (!state.tried_at) state.tried_at = Endpoint();
      const ByteView part = id.view().substr(tag.size());
      state.tried_at->address += part.substr(0, part.find('\0'));
      state.tried_at->port = static_cast<std::uint16_t>(value);
    } else {
      state.marks[id].nonce = value;
    }
  }
  for (const NodeRecord& record : state.nodes) {
    const auto boot = later.find(first_half(record.node));
    if (boot == later.end()) continue;
    boot->second.second.commits = theirs[boot->first];
    state.later_boots[record.node] = boot->second;
  }
  for (auto& [node, mark] : state.marks) {
    const auto commits = theirs.find(first_half(node));
    if (commits != theirs.end()) mark.commits = commits->second;
  }
}

void write_slots(ByteWriter& out, const std::vector<Slot>& slots) {
  out.number(static_cast<std::uint32_t>(slots.size()));
  for (const Slot slot : slots) out.number(slot);
}

// False unless they are there, sorted and distinct.
bool read_slots(ByteReader& in, std::vector<Slot>& slots) {
  const auto count = in.number<std::uint32_t>();
  if (!in.ok() || in.left() < std::size_t{count} * sizeof(Slot)) return false;
  for (std::uint32_t i = 0; i < count; ++i) slots.push_back(in.number<Slot>());
  return std::adjacent_find(slots.begin(), slots.end(), std::greater_equal<>()) == slots.end();
}

void write_way(ByteWriter& out, const std::vector<ring::Stand>& way) {
  if (way.empty()) return;
  out.number(static_cast<std::uint8_t>(way.size()));
  for (const ring::Stand& stand : way) {
    out.sized(stand.rack);
    write_slots(out, stand.slots);
  }
}

bool read_way(ByteReader& in, std::vector<ring::Stand>& way) {
  const auto count = in.number<std::uint8_t>();
  if (count == 0 || count > kStandsMost) return false;
  for (std::uint8_t i = 0; i < count; ++i) {
    ring::Stand& stand = way.emplace_back();
    stand.rack = read_text(in);
    if (!read_slots(in, stand.slots) || stand.rack.size() > kTextMost) return false;
  }
  return true;
}

}  // namespace

Bytes encode_record(const NodeRecord& record) {
  ByteWriter out;
  out.number(record.items.empty() ? kRecordForm : kRecordFormItems);
  out.raw(record.node.view());
  out.number(record.generation);
  out.number(record.version);
  out.sized(record.address);
  out.number(record.client_port);
  out.number(record.peer_port);
  out.number(record.http_port);
  out.sized(record.rack);
  out.sized(record.dc);
  out.number(record.ring.version);
  const auto status = static_cast<std::uint8_t>(record.ring.status);
  const int flags = (record.serves ? 0 : kServesNot) | (record.ring.spreads ? kSpreads : 0) |
                    (record.ring.way.empty() ? 0 : kShifts) |
                    (record.ring.other_rack ? kOtherRack : 0);
  out.number(static_cast<std::uint8_t>(status | flags));
  out.sized(record.ring.rack);
  write_slots(out, record.ring.slots);
  write_way(out, record.ring.way);
  if (record.ring.other_rack) out.sized(*record.ring.other_rack);
  out.raw(record.items);
  return out.take();
}

std::optional<NodeRecord> decode_record(ByteView bytes) {
  ByteReader in(bytes);
  const auto form = in.number<std::uint8_t>();
  if (form != kRecordForm && form != kRecordFormItems) return std::nullopt;
  NodeRecord record;
  record.node = read_id<NodeId>(in);
  record.generation = in.number<std::uint64_t>();
  record.version = in.number<std::uint64_t>();
  record.address = read_text(in);
  record.client_port = in.number<std::uint16_t>();
  record.peer_port = in.number<std::uint16_t>();
  record.http_port = in.number<std::uint16_t>();
  record.rack = read_text(in);
  record.dc = read_text(in);
  record.ring.node = record.node;
  record.ring.version = in.number<std::uint64_t>();
  const auto flags = in.number<std::uint8_t>();
  record.serves = (flags & kServesNot) == 0;
  record.ring.spreads = (flags & kSpreads) != 0;
  const auto status =
      static_cast<std::uint8_t>(flags & ~(kServesNot | kSpreads | kShifts | kOtherRack));
  record.ring.rack = read_text(in);
  if (!read_slots(in, record.ring.slots)) return std::nullopt;
  if ((flags & kShifts) != 0 && !read_way(in, record.ring.way)) return std::nullopt;
  if ((flags & kOtherRack) != 0 && record.ring.other_rack.emplace(read_text(in)).size() > kTextMost)
    return std::nullopt;
  record.ring.status = static_cast<ring::RingStatus>(status);
  // Whoever shifts says where to, or from where.
  if (record.ring.shifts() && record.ring.way.empty()) return std::nullopt;
  if (form == kRecordFormItems) {
    record.items = Bytes(in.raw(in.left()));
    const bool are_few = !record.items.empty() && record.items.size() <= kItemsMost;
    if (!are_few || !are_items(record.items)) return std::nullopt;
  }

  const bool sound = in.complete() && !record.node.is_nil() && is_numeric_address(record.address) &&
                     record.address.size() <= kTextMost && record.rack.size() <= kTextMost &&
                     record.dc.size() <= kTextMost && record.ring.rack.size() <= kTextMost &&
                     status >= 1 && status <= static_cast<std::uint8_t>(ring::RingStatus::Shifted);
  if (!sound) return std::nullopt;
  return record;
}

Bytes encode_keyspace(const HeldKeyspace& keyspace) {
  const KeyspaceRecord& record = keyspace.record;
  const bool first = keyspace.read_version == keyspace.write_version;
  ByteWriter out;
  out.number(first ? kKeyspaceFormFirst : kKeyspaceForm);
  out.raw(record.id.view());
  out.sized(record.name);
  out.number(keyspace.read_version);
  if (!first) out.number(keyspace.write_version);
  out.number(record.replication_factor);
  out.number(static_cast<std::uint8_t>(record.conflict_rule));
  out.number(record.read_level);
  out.number(record.write_level);
  return out.take();
}

std::optional<HeldKeyspace> decode_keyspace(ByteView bytes) {
  ByteReader in(bytes);
  const auto form = in.number<std::uint8_t>();
  if (form < kKeyspaceFormFirst || form > kKeyspaceForm) return std::nullopt;
  HeldKeyspace keyspace;
  KeyspaceRecord& record = keyspace.record;
  record.id = read_id<KeyspaceId>(in);
  record.name = read_text(in);
  keyspace.read_version = keyspace.write_version = in.number<std::uint64_t>();
  if (form != kKeyspaceFormFirst) keyspace.write_version = in.number<std::uint64_t>();
  record.version = std::max(keyspace.read_version, keyspace.write_version);
  record.replication_factor = in.number<std::uint32_t>();
  const auto rule = in.number<std::uint8_t>();
  record.conflict_rule = static_cast<ConflictRule>(rule);
  record.read_level = in.number<std::uint16_t>();
  record.write_level = in.number<std::uint16_t>();
  const bool sound = in.complete() && !record.id.is_nil() && !record.name.empty() &&
                     record.name.size() <= kTextMost && record.replication_factor >= 1 &&
                     rule <= static_cast<std::uint8_t>(ConflictRule::LastWriterWins);
  // One byte form each: digests are made over it.
  const bool short_one = keyspace.read_version == keyspace.write_version;
  if (!sound || short_one != (form == kKeyspaceFormFirst)) return std::nullopt;
  return keyspace;
}

Release SavedState::formats() const {
  if (layout == nullptr) return kOldestRelease;
  const LayoutPtr& voted = voter.last.value;
  return voted == nullptr ? layout->formats : std::max(layout->formats, voted->formats);
}

Bytes encode_state(const SavedState& state) {
  ByteWriter out;
  out.number(kStateMagic);
  out.number(row_of(state.formats()).state_form);
  out.raw(state.cluster.view());
  out.sized(state.cluster_name);
  out.sized(state.cluster_key);
  out.number(std::uint8_t{state.joined});
  out.number(static_cast<std::uint32_t>(state.nodes.size()));
  for (const NodeRecord& node : state.nodes) out.sized(encode_record(node));
  out.number(static_cast<std::uint32_t>(state.keyspaces.size()));
  for (const HeldKeyspace& keyspace : state.keyspaces) out.sized(encode_keyspace(keyspace));
  write_marks(out, state);
  out.sized(encode(LayoutNews{.layout = state.layout}));
  out.sized(encode(state.voter));
  out.number(hash64(out.bytes()));
  return out.take();
}

Result<SavedState> decode_state(ByteView bytes) {
  const Error damaged{ErrorCode::InvalidArgument, "the saved membership state is damaged"};
  ByteReader in(bytes);
  if (in.number<std::uint32_t>() != kStateMagic) return damaged;
  const auto form = in.number<std::uint16_t>();
  if (form < kFirstStateForm || form > row_of(kNewestRelease).state_form) {
    return Error{ErrorCode::InvalidArgument,
                 "the saved membership state has a format that this version does not know"};
  }
  if (bytes.size() < 8) return damaged;
  const ByteView summed = bytes.substr(0, bytes.size() - 8);
  if (ByteReader(bytes.substr(summed.size())).number<std::uint64_t>() != hash64(summed)) {
    return damaged;
  }
  SavedState state;
  state.cluster = read_id<ClusterId>(in);
  state.cluster_name = read_text(in);
  state.cluster_key = Bytes(in.sized());
  state.joined = in.number<std::uint8_t>() != 0;
  const auto nodes = in.number<std::uint32_t>();
  if (nodes > kNodesMost) return damaged;
  for (std::uint32_t i = 0; i < nodes && in.ok(); ++i) {
    auto record = decode_record(in.sized());
    if (!record) return damaged;
    state.nodes.push_back(std::move(*record));
  }
  const auto keyspaces = in.number<std::uint32_t>();
  if (keyspaces > kKeyspacesMost) return damaged;
  for (std::uint32_t i = 0; i < keyspaces && in.ok(); ++i) {
    auto record = decode_keyspace(in.sized());
    if (!record) return damaged;
    state.keyspaces.push_back(std::move(*record));
  }
  const auto marks = in.number<std::uint32_t>();
  if (marks > kNodesMost) return damaged;
  read_marks(in, marks, state);
  const auto news = decode<LayoutNews>(in.sized());
  const auto voter = decode<VoterState>(in.sized());
  if (!news || !voter) return damaged;
  state.layout = news->layout;
  state.voter = *voter;
  in.number<std::uint64_t>();
  if (!in.complete() || state.cluster.is_nil()) return damaged;
  return state;
}

}  // namespace parley::membership
