#include "membership/layout/layout_codec.h"

#include <algorithm>
#include <tuple>

#include "base/codec.h"
#include "base/text.h"
#include "membership/layout/distribution.h"
#include "membership/layout/machines.h"
#include "membership/level_code.h"
#include "membership/records/record_codec.h"

namespace parley::membership {
namespace {

// A message has the extended form only if it needs that, since digests are made of these bytes.
constexpr std::uint8_t kForm = 1, kExtendedForm = 2;
constexpr std::uint32_t kMaxVnodes = kSlotCount;

template <typename T, typename Plain>
concept Is = std::same_as<std::remove_const_t<T>, Plain>;

// The flags of a layout share a byte, in which a release refuses the values that it does not know.
// The lowest bit is `redis_compat`, and the others hold the code of `formats`.
template <typename L>
struct FlagsOf {
  L& layout;
};
constexpr unsigned kRedisCompatFlag = 1, kFormatsShift = 1;

// The fields of each value in their order, for writing and reading alike.
auto fields(Is<LayoutVersion> auto& v) { return std::tie(v.series, v.number); }
auto fields(Is<SlotRanges::Range> auto& v) { return std::tie(v.first, v.second); }
auto fields(Is<DataCentre> auto& v) { return std::tie(v.id, v.name); }
auto fields(Is<Distribution> auto& v) { return std::tie(v.factors.packed, v.homes.bits); }
auto fields(Is<LayoutMember> auto& v) {
  return std::tie(v.record, v.disk, v.has_joined, v.is_lost, v.missed.gained, v.missed.lost);
}
auto fields(Is<KeyspaceRecord> auto& v) {
  return std::tie(v.id, v.name, v.version, v.replication_factor, v.conflict_rule, v.read_level,
                  v.write_level, v.number, v.ttl_ms, v.first_id, v.earlier_factor, v.later_factor,
                  v.dropped_at.millis, v.is_truncated, v.feed_bytes);
}
template <Is<Layout> L>
auto fields(L& v) {
  return std::tuple_cat(std::tie(v.version, v.epoch, v.stage, v.hands_over, v.members, v.keyspaces,
                                 v.next_keyspace_number),
                        std::make_tuple(FlagsOf<L>{v}), std::tie(v.proposals));
}
auto fields(Is<LayoutNews> auto& v) { return std::tie(v.version, v.digest, v.layout); }
auto fields(Is<Ballot> auto& v) { return std::tie(v.round, v.nonce); }
auto fields(Is<Vote> auto& v) { return std::tie(v.instance, v.promised, v.accepted, v.value); }
auto fields(Is<VoterState> auto& v) { return std::tie(v.disk, v.votes, v.last); }
auto fields(Is<VoteRequest> auto& v) { return std::tie(v.base, v.ballot, v.value); }
auto fields(Is<VoteReply> auto& v) {
  return std::tie(v.base, v.is_granted, v.counts, v.vote, v.boot.generation, v.boot.nonce,
                  v.boot.commits);
}
auto fields(Is<Applicant> auto& v) { return std::tie(v.record, v.vnodes, v.disk); }
auto fields(Is<JoinRequest> auto& v) { return std::tie(v.cluster, v.applicant); }
auto fields(Is<ProgressRequest> auto& v) { return std::tie(v.stage, v.is_awaited); }
auto fields(Is<std::pair<NodeId, Source>> auto& v) {
  return std::tie(v.first, v.second.is_whole, v.second.gained_only);
}
auto fields(Is<Progress> auto& v) {
  return std::tie(v.sources, v.is_whole, v.is_full, v.holds_hints, v.reaches_lost);
}

// The extended form has these behind the fields of a value.
auto extended_fields(auto&) { return std::tie(); }
auto extended_fields(Is<KeyspaceRecord> auto& v) {
  return std::tie(v.partitioner.separator, v.dcs, v.earlier_dcs, v.later_dcs);
}
auto extended_fields(Is<LayoutMember> auto& v) {
  return std::tie(v.record.ring.dc, v.record.ring.machine);
}
auto extended_fields(Is<Layout> auto& v) { return std::tie(v.dcs, v.leaving_dcs.bits); }
auto extended_fields(Is<JoinRequest> auto& v) { return std::tie(v.further); }

bool has_extension(const auto&) { return false; }
bool has_extension(const Layout& layout) {
  const auto is_extended = [](const KeyspaceRecord& one) {
    return one.partitioner != kWholeKeys || is_dc_level(one.read_level) ||
           is_dc_level(one.write_level);
  };
  return !layout.dcs.empty() || std::ranges::any_of(layout.keyspaces, is_extended) ||
         std::ranges::any_of(layout.members,
                             [](const auto& one) { return one.record.ring.machine != 0; });
}
bool has_extension(const JoinRequest& join) { return !join.further.empty(); }

bool is_valid(const auto&) { return true; }
bool is_valid(const SlotRanges::Range& range) { return range.first <= range.second; }
bool is_valid(const Applicant& one) { return one.vnodes >= 1 && one.vnodes <= kMaxVnodes; }
bool is_valid(const JoinRequest& join) {
  return join.further.size() < kMaxSeats &&
         std::ranges::all_of(join.further, [&join](const Applicant& one) {
           return is_further_node_of(join.applicant.record.node, one.record);
         });
}
bool is_valid(const DataCentre& dc) { return dc.id < ring::kMaxDcs && is_name(dc.name); }
bool is_valid(const LayoutMember& member) { return member.record.ring.dc < ring::kMaxDcs; }
bool is_valid(const KeyspaceRecord& keyspace) {
  const std::uint32_t limit = keyspace.dcs.factors.empty() ? kMaxFactor : kMaxReplicas;
  const auto [min, max] =
      std::minmax({keyspace.replication_factor, keyspace.factor_before(), keyspace.factor_after()});
  return min >= 1 && max <= limit && !keyspace.id.is_nil() && !keyspace.name.empty() &&
         keyspace.conflict_rule <= ConflictRule::LastWriterWins;
}
bool has_valid_dcs(const Layout& layout) {
  ring::DcSet known;
  for (const DataCentre& dc : layout.dcs) {
    if (ring::DcSet::only(dc.id) <= known) return false;  // they are not sorted
    known.add(dc.id);
  }
  const auto fits = [known](const Distribution& stored, std::uint32_t total) {
    if (known.empty() || total == 0) return stored == Distribution{};
    return check_distribution(stored).ok() && stored.factors.total() == total &&
           with_replicas(known, stored.factors) == stored.factors.dcs();
  };
  const auto all_fit = [&fits](const KeyspaceRecord& one) {
    return fits(one.dcs, one.replication_factor) && fits(one.earlier_dcs, one.earlier_factor) &&
           fits(one.later_dcs, one.later_factor);
  };
  const auto has_dc = [known](const LayoutMember& one) {
    const ring::RingRecord& ring = one.record.ring;
    return known.empty() ? ring.dc == ring::kFirstDc : ring.has_left() || known.contains(ring.dc);
  };
  return (layout.leaving_dcs.bits & ~known.bits) == 0 &&
         std::ranges::all_of(layout.keyspaces, all_fit) &&
         std::ranges::all_of(layout.members, has_dc);
}
bool is_valid(const Layout& layout) {
  const auto is_unsorted = [](const auto& a, const auto& b) {
    return a.record.node >= b.record.node;
  };
  // Edits raise these numbers, which must not wrap around.
  constexpr std::uint32_t kMaxNumber = UINT32_MAX / 4 * 3;
  const bool can_rise =
      layout.version.number <= INT64_MAX &&
      std::max({layout.version.series, layout.epoch, layout.next_keyspace_number}) <= kMaxNumber;
  return can_rise && layout.version.number > 0 && find_keyspace(layout, "default") != nullptr &&
         std::ranges::adjacent_find(layout.members, is_unsorted) == layout.members.end() &&
         has_valid_dcs(layout);
}

struct Writer {
  ByteWriter out;
  bool is_extended = false;
  bool needs_extension = false;

  template <typename T>
  void put(const T& value) {
    if constexpr (std::is_scalar_v<T>) {
      out.number(static_cast<std::make_unsigned_t<T>>(value));
    } else {
      const auto put_all = [this](const auto&... field) { (this->put(field), ...); };
      std::apply(put_all, fields(value));
      if (is_extended) std::apply(put_all, extended_fields(value));
      needs_extension = needs_extension || has_extension(value);
    }
  }
  template <typename T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }
  template <typename T>
  void put(const std::vector<T>& list) {
    put(static_cast<std::uint32_t>(list.size()));
    for (const T& one : list) put(one);
  }
  template <typename Tag>
  void put(const Id128<Tag>& id) {
    out.raw(id.view());
  }
  void put(bool flag) { out.number(std::uint8_t{flag}); }
  void put(FlagsOf<const Layout> of) {
    const unsigned code = of.layout.earlier_formats.value_or(row_of(of.layout.formats).layout_code);
    put(static_cast<std::uint8_t>(code << kFormatsShift |
                                  (of.layout.redis_compat ? kRedisCompatFlag : 0)));
  }
  void put(const std::string& text) { out.sized(text); }
  void put(const NodeRecord& record) { out.sized(encode_record(record)); }
  void put(const SlotRanges& slots) { put(slots.ranges()); }
  void put(const std::map<NodeId, Source>& sources) {
    put(std::vector<std::pair<NodeId, Source>>(sources.begin(), sources.end()));
  }
  void put(const LayoutPtr& layout) {
    put(layout != nullptr);
    if (layout != nullptr) put(*layout);
  }
};

struct Reader {
  ByteReader in;
  bool is_sound = true;
  bool is_extended = false;
  bool needs_extension = false;

  template <typename T>
  T next() {
    T value{};
    get(value);
    return value;
  }
  template <typename T>
  void get(T& value) {
    if constexpr (std::is_scalar_v<T>) {
      value = static_cast<T>(in.number<std::make_unsigned_t<T>>());
    } else {
      const auto get_all = [this](auto&&... field) { (this->get(field), ...); };
      std::apply(get_all, fields(value));
      if (is_extended) std::apply(get_all, extended_fields(value));
      needs_extension = needs_extension || has_extension(value);
      is_sound = is_sound && is_valid(value);
    }
  }
  template <typename T>
  void get(std::optional<T>& value) {
    if (next<bool>()) value = next<T>();
  }
  template <typename T>
  void get(std::vector<T>& list) {
    for (auto left = next<std::uint32_t>(); left > 0 && in.ok() && is_sound; --left)
      get(list.emplace_back());
  }
  template <typename Tag>
  void get(Id128<Tag>& id) {
    id = Id128<Tag>::from_bytes(in.raw(id.octets.size())).value_or(id);
  }
  void get(bool& flag) {
    const auto byte = next<std::uint8_t>();
    is_sound = is_sound && byte <= 1;
    flag = byte == 1;
  }
  void get(FlagsOf<Layout>& of) {
    const unsigned flags = next<std::uint8_t>();
    of.layout.redis_compat = (flags & kRedisCompatFlag) != 0;
    const auto code = static_cast<std::uint8_t>(flags >> kFormatsShift);
    const auto* row = std::ranges::find(kReleases, code, &ReleaseRow::layout_code);
    if (row != kReleases.end())
      of.layout.formats = row->release;
    else if (code < row_of(kOldestRelease).layout_code)
      of.layout.earlier_formats = code;
    else
      is_sound = false;
  }
  void get(std::string& text) { text = in.sized(); }
  void get(NodeRecord& record) {
    auto read = decode_record(in.sized());
    is_sound = is_sound && read;
    if (read) record = std::move(*read);
  }
  void get(SlotRanges& slots) {
    const auto ranges = next<std::vector<SlotRanges::Range>>();
    is_sound = is_sound && std::ranges::is_sorted(ranges);
    if (!is_sound) return;
    for (const auto& [first, last] : ranges) slots.add(first, last);
    is_sound = slots.ranges() == ranges;
  }
  void get(std::map<NodeId, Source>& sources) {
    const auto list = next<std::vector<std::pair<NodeId, Source>>>();
    sources.insert(list.begin(), list.end());
  }
  void get(LayoutPtr& layout) {
    if (next<bool>()) layout = std::make_shared<const Layout>(next<Layout>());
  }
};

}  // namespace

template <typename Message>
Bytes encode(const Message& message) {
  Writer writer{ByteWriter()};
  writer.put(kForm);
  writer.put(message);
  if (!writer.needs_extension) return writer.out.take();
  Writer extended{ByteWriter(), true};
  extended.put(kExtendedForm);
  extended.put(message);
  return extended.out.take();
}

template <typename Message>
Result<Message> decode(ByteView bytes) {
  Reader reader{ByteReader(bytes)};
  const auto form = reader.next<std::uint8_t>();
  reader.is_extended = form == kExtendedForm;
  if (form != kForm && !reader.is_extended) return invalid("a layout message of an unknown form");
  auto message = reader.next<Message>();
  if (!reader.is_sound || !reader.in.complete() || reader.is_extended != reader.needs_extension)
    return invalid("malformed layout message");
  return message;
}

template Bytes encode(const Layout&);
template Result<Layout> decode(ByteView);
template Bytes encode(const LayoutNews&);
template Result<LayoutNews> decode(ByteView);
template Bytes encode(const VoterState&);
template Result<VoterState> decode(ByteView);
template Bytes encode(const VoteRequest&);
template Result<VoteRequest> decode(ByteView);
template Bytes encode(const VoteReply&);
template Result<VoteReply> decode(ByteView);
template Bytes encode(const JoinRequest&);
template Result<JoinRequest> decode(ByteView);
template Bytes encode(const ProgressRequest&);
template Result<ProgressRequest> decode(ByteView);
template Bytes encode(const Progress&);
template Result<Progress> decode(ByteView);

}  // namespace parley::membership
