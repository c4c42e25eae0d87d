#include "replication/feed/position.h"

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"
#include "membership/layout/layout.h"
#include "membership/placement.h"

namespace parley::replication {
namespace {

constexpr std::uint8_t kPositionForm = 1;
constexpr std::size_t kMaxPositionText = 128_KiB;  // with room for the longest key
constexpr std::uint8_t kNoScan = 0, kScanAtToken = 1, kScanAtKey = 2;
constexpr storage::LogCursor kSkippedLog{UINT64_MAX, 0};

std::uint32_t position_check(ByteView bytes, std::string_view keyspace, ByteView prefix) {
  return static_cast<std::uint32_t>(hash64(bytes, hash64(prefix, hash64(keyspace))));
}

// A skipped machine stops counting if it has left as a whole, and has never answered.
void forget_departed(Position& position, const FeedFacts& facts) {
  std::set<std::uint64_t> forgotten;
  for (const auto& [member, cursor] : position.cursors) {
    if (!cursor) forgotten.insert(facts.machine_of(member));
  }
  for (const auto& [member, cursor] : position.cursors) {
    if (cursor || !facts.departed.contains(member)) forgotten.erase(facts.machine_of(member));
  }
  position.skipped = static_cast<std::uint8_t>(position.skipped - forgotten.size());
  for (const MemberTag member : facts.departed) position.cursors.erase(member);
}

}  // namespace

MemberTag member_tag(const NodeId& node) { return hash64(node.view()); }

std::uint64_t FeedFacts::machine_of(MemberTag member) const {
  const auto found = machines.find(member);
  return found == machines.end() ? member : found->second;
}

bool FeedFacts::holds_for_most_machines(const std::function<bool(MemberTag)>& test) const {
  std::map<std::uint64_t, int> leads;
  for (const auto& [member, node] : members) leads[machine_of(member)] += test(member) ? 1 : -1;
  return 2 * std::ranges::count_if(leads, [](const auto& one) { return one.second > 0; }) >
         std::ssize(leads);
}

FeedFacts feed_facts(const membership::View& view, const membership::KeyspaceRecord& keyspace) {
  FeedFacts facts{hash64(keyspace.id.view(), hash64(view.cluster.view())),
                  static_cast<std::uint32_t>(view.layout->version.number)};
  const membership::Distribution before = keyspace.before();
  const ring::DcSet followed = serves_local_levels(view, keyspace, view.self_dc)
                                   ? ring::DcSet::only(view.self_dc)
                                   : before.homes;
  // The first centre adds nothing, so that positions outlast `parley dc add`.
  facts.keyspace += followed.bits - 1U;
  // `copies` is of the smallest home, and would not show that another one has shrunk.
  if (followed.size() > 1)
    facts.keyspace = hash64(keyspace.id.view(), facts.keyspace) + before.factors.packed;
  for (const membership::LayoutMember& member : view.layout->members) {
    if (!member.has_joined || !followed.contains(member.record.ring.dc)) continue;
    facts.machines.emplace(member_tag(member.record.node), member.record.ring.machine_id());
    if (member.record.ring.has_left()) {
      facts.departed.insert(member_tag(member.record.node));
    } else {
      facts.members.emplace(member_tag(member.record.node), member.record.node);
    }
  }
  const ring::Ring& ring = view.change != nullptr ? view.change->before() : *view.ring;
  std::size_t copies = facts.members.size();
  for (const ring::DcId dc : followed)
    copies = std::min(copies, ring.of(dc).copies(before.factors.of(dc)));
  facts.copies = static_cast<std::uint8_t>(copies);
  return facts;
}

Position first_position(const FeedFacts& facts, const std::map<MemberTag, storage::LogCursor>& ends,
                        WallTime horizon) {
  Position out{facts.keyspace,
               facts.layout,
               static_cast<std::uint32_t>(facts.departed.size()),
               facts.copies,
               0,
               horizon};
  std::set<std::uint64_t> skipped;  // a machine has at most one copy of a key
  for (const auto& [member, node] : facts.members) {
    auto& cursor = out.cursors[member];
    if (const auto end = ends.find(member); end != ends.end()) {
      cursor = end->second;
    } else if (out.skipped < facts.copies / 2 || skipped.contains(facts.machine_of(member))) {
      if (skipped.insert(facts.machine_of(member)).second) ++out.skipped;
    } else {
      cursor.emplace();
    }
  }
  return out;
}

bool adapt_position(Position& position, const FeedFacts& facts, WallTime purge_mark) {
  if (position.keyspace != facts.keyspace) return false;
  position.layout = std::max(position.layout, facts.layout);
  forget_departed(position, facts);
  if (facts.departed.size() > position.departed) {
    // The unread rest of a log is gone. The others have to show all that it did.
    if (purge_mark > position.horizon || position.skipped > 0) return false;
    position.departed = static_cast<std::uint32_t>(facts.departed.size());
  }
  for (const auto& [member, node] : facts.members)
    position.cursors.try_emplace(member, storage::LogCursor{});
  position.max_copies = std::max(position.max_copies, facts.copies);
  // The owners whose logs are followed have to meet every majority that a read has asked.
  return 2 * (facts.copies - position.skipped) >= position.max_copies;
}

std::string encode_position(const Position& position, std::string_view keyspace, ByteView prefix) {
  ByteWriter out;
  out.number(kPositionForm);
  out.number(position.keyspace);
  out.number(position.layout);
  out.number(position.departed);
  out.number(position.max_copies);
  out.number(position.skipped);
  out.number(static_cast<std::uint64_t>(position.horizon.millis));
  out.number(static_cast<std::uint16_t>(position.cursors.size()));
  for (const auto& [member, cursor] : position.cursors) {
    out.number(member);
    out.number(cursor.value_or(kSkippedLog).offset);
    out.number(cursor.value_or(kSkippedLog).chain);
  }
  if (position.scan) {
    out.number(position.scan_after.empty() ? kScanAtToken : kScanAtKey);
    out.number(*position.scan);
    if (!position.scan_after.empty()) out.sized(position.scan_after);
  } else {
    out.number(kNoScan);
  }
  out.number(static_cast<std::uint8_t>(position.recent.size()));
  for (const std::uint64_t fingerprint : position.recent) out.number(fingerprint);
  out.number(position_check(out.bytes(), keyspace, prefix));
  return to_base64url(out.bytes());
}

Result<Position> decode_position(std::string_view text, std::string_view keyspace,
                                 ByteView prefix) {
  const Bytes bytes = text.size() > kMaxPositionText ? "" : from_base64url(text).value_or("");
  ByteReader in(bytes);
  const auto form = in.number<std::uint8_t>();
  Position out{in.number<std::uint64_t>(), in.number<std::uint32_t>(), in.number<std::uint32_t>(),
               in.number<std::uint8_t>(), in.number<std::uint8_t>()};
  out.horizon.millis = static_cast<std::int64_t>(in.number<std::uint64_t>());
  for (auto left = in.number<std::uint16_t>(); left > 0 && in.ok(); --left) {
    auto& cursor = out.cursors[in.number<MemberTag>()];
    cursor = storage::LogCursor{in.number<std::uint64_t>(), in.number<std::uint32_t>()};
    if (cursor == kSkippedLog) cursor.reset();
  }
  const auto scan = in.number<std::uint8_t>();
  if (scan != kNoScan) out.scan = in.number<Token>();
  if (scan == kScanAtKey) out.scan_after = in.sized();
  out.recent.resize(in.number<std::uint8_t>());
  for (std::uint64_t& fingerprint : out.recent) fingerprint = in.number<std::uint64_t>();
  const ByteView checked = ByteView(bytes).substr(0, bytes.size() - in.left());
  const auto check = in.number<std::uint32_t>();
  if (form != kPositionForm || !in.complete() || out.recent.size() > Position::kMaxRecent)
    return invalid("a watch begins at now, at start, or at a position that an earlier one gave");
  if (check != position_check(checked, keyspace, prefix)) {
    return invalid(
        "the position is damaged, or is for another keyspace or prefix: give the same ones as "
        "before, or begin at start");
  }
  return out;
}

}  // namespace parley::replication
