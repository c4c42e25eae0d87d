// A layout's bytes, its edits of the ring, and when its change may go on.
#include <bitset>
#include <fstream>
#include <sstream>

#include "membership/layout/layout_codec.h"
#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/unit/base/mutated.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership::lettered {
namespace {

using ring::RingStatus;

Applicant applicant(char name) { return {record_of(name), 4, 9}; }
RingStatus status(const Layout& layout, char name) {
  return layout.find(id(name))->record.ring.status;
}
bool fails(const Status& status, ErrorCode code) { return !status && status.error().code == code; }
Status remove(Layout& layout, char name) { return begin_removal(layout, {id(name)}); }
Status set_factor(Layout& layout, std::uint32_t factor) {
  return alter_keyspace(layout, "default", {factor});
}
Status create_carts(Layout& layout, std::uint32_t factor) {
  return create_keyspace(layout, "carts", KeyspaceId{{8}}, {factor});
}

// The frozen bytes have this code of formats, and records without features.
Layout with_first_code(Layout layout) {
  layout.earlier_formats = 0;
  for (LayoutMember& member : layout.members) member.record.version = 1;
  return layout;
}

// No field has its default.
Layout full_layout() {
  Layout layout = layout_of("AB");
  layout.version = {2, 30};
  layout.epoch = 5;
  layout.stage = 29;
  layout.hands_over = layout.redis_compat = true;
  layout.next_keyspace_number = 12;
  layout.proposals = {41, 42};
  LayoutMember& member = layout.members[1] = {record_of('B'), 77, false, true};
  member.missed.gained.add(0, 9);
  member.missed.lost.add(20, 65535);
  layout.keyspaces.push_back({KeyspaceId{{8}},
                              "carts",
                              6,
                              5,
                              ConflictRule::LastWriterWins,
                              2,
                              18,
                              11,
                              1000,
                              KeyspaceId{{9}},
                              4,
                              5,
                              {123},
                              true,
                              4096});
  return with_first_code(layout);
}

struct Form {
  std::string name;
  Bytes bytes;
  Bytes (*recode)(ByteView);  // empty: refused
};

template <typename Message>
Form form(const char* name, const Message& message) {
  return {name, encode(message), [](ByteView bytes) {
            const auto read = decode<Message>(bytes);
            return read ? encode(*read) : Bytes();
          }};
}

std::vector<Form> forms() {
  const auto layout = std::make_shared<const Layout>(with_first_code(layout_of("A")));
  const LayoutNews news{{2, 3}, 4, layout};
  const Vote vote{5, {6, 7}, {8, 9}, layout};
  VoteReply reply{news.brief(), true, false, vote};
  reply.boot.generation = 10;
  reply.boot.nonce = 11;
  reply.boot.commits = 12;
  Applicant joiner = applicant('D');
  joiner.record.version = 1;
  return {form("layout", full_layout()),
          form("news", news),
          form("voter state", VoterState{1, 2, vote}),
          form("vote request", VoteRequest{news.brief(), {6, 7}, layout}),
          form("vote reply", reply),
          form("join request", JoinRequest{ClusterId{{1}}, joiner}),
          form("progress request", ProgressRequest{13, true}),
          form("progress", Progress{{{id('A'), {false, true}}}, false, true, false, true})};
}

TEST_CASE("layout codec: every message reads back, and its bytes are frozen", "[golden]") {
  std::ifstream golden(source_dir() + "/tests/golden/layout_forms.txt");
  for (const Form& one : forms()) {
    std::string line;
    std::getline(golden, line);
    CHECK(one.name + ": " + to_hex(one.bytes) == line);
    CHECK(one.recode(one.bytes) == one.bytes);
  }
  CHECK(*decode<Layout>(encode(full_layout())) == full_layout());
}

TEST_CASE("layout codec: damaged bytes are refused, or are another sound message") {
  Random random(1);
  for (const Form& one : forms()) {
    CAPTURE(one.name);
    for (std::size_t size = 0; size < one.bytes.size(); ++size)
      REQUIRE(one.recode(one.bytes.substr(0, size)).empty());
    CHECK(one.recode(one.bytes + '\0').empty());
    CHECK(one.recode('\x7f' + one.bytes.substr(1)).empty());
    for (std::uint64_t run = 0; run < fake::fuzz_runs() / 10; ++run) {
      const Bytes read = one.recode(fake::mutated(one.bytes, random));
      REQUIRE(one.recode(read) == read);
    }
  }
}

TEST_CASE("layout codec: a layout that no edit makes is refused") {
  Layout layout = full_layout();
  SECTION("no number") { layout.version.number = 0; }
  SECTION("the last number") { layout.version.number = UINT64_MAX; }
  SECTION("the last series") { layout.version.series = UINT32_MAX; }
  SECTION("the last epoch") { layout.epoch = UINT32_MAX; }
  SECTION("the last keyspace number") { layout.next_keyspace_number = UINT32_MAX; }
  SECTION("unsorted members") { std::swap(layout.members[0], layout.members[1]); }
  SECTION("a member twice") { layout.members[1] = layout.members[0]; }
  SECTION("no default") { layout.keyspaces[0].name = "other"; }
  SECTION("factor 0") { layout.keyspaces[0].replication_factor = 0; }
  SECTION("too large a factor") { layout.keyspaces[1].later_factor = kMaxFactor + 1; }
  SECTION("a range backwards") { layout.members[0].missed.lost.add(9, 3); }
  CHECK_FALSE(decode<Layout>(encode(layout)).ok());
}

Status any_edit(Layout& layout, Random& random) {
  const char node = static_cast<char>('A' + random.below(5));
  const std::string name = random.below(2) == 0 ? "default" : "carts";
  switch (random.below(14)) {
    case 0: return begin_join(layout, applicant(node));
    case 1: return begin_leave(layout, id(node));
    case 2: return remove(layout, node);
    case 3: return abort_change(layout, id(node));
    case 4: return set_factor(layout, static_cast<std::uint32_t>(random.below(9)));
    case 5: return create_carts(layout, 2);
    case 6: return truncate_keyspace(layout, name, KeyspaceId{{10}}, {1000});
    case 7: return drop_keyspace(layout, name, {1000});
    case 8: return undrop_keyspace(layout, name, "carts");
    case 9: return erase_keyspace(layout, name);
    case 10: erase_dropped_before(layout, {2000}); break;
    case 11: hand_over(layout); break;
    case 12: end_with_all(layout); break;
    default: begin_series(layout, {id(node)});
  }
  return Done{};
}

TEST_CASE("layout: no edit of damaged bytes that the decoder accepts reaches an assertion") {
  Random random(1);
  const std::array sound{encode(full_layout()), encode(after(layout_of("ABCD"), remove, 'B'))};
  const LayoutEdit edit = [&random](Layout& layout) { return any_edit(layout, random); };
  const std::uint64_t runs = fake::fuzz_runs() / 4;
  std::uint64_t edits = 0;
  for (std::uint64_t run = 0; run < runs; ++run) {
    auto layout = decode<Layout>(fake::mutated(sound[run % 2], random));
    for (int step = 0; layout && step < 8; ++step) {
      auto next = next_layout(*layout, edit, run);
      if (!next) continue;
      layout = std::move(next);
      ++edits;
    }
  }
  CHECK(edits > runs / 4);
}

TEST_CASE("slot ranges: they are a set of slots in one form (at both ends of the ring)") {
  Random random(1);
  for (int run = 0; run < 200; ++run) {
    const auto slot = [run](std::size_t at) {
      return static_cast<Slot>(run % 2 == 0 ? at : kSlotCount - 32 + at);
    };
    SlotRanges ranges;
    std::bitset<32> model;
    for (int i = 0; i < 6; ++i) {
      const std::size_t first = random.below(28), last = first + random.below(5);
      ranges.add(slot(first), slot(last));
      for (std::size_t at = first; at <= last; ++at) model.set(at);
    }
    for (std::size_t at = 0; at < 32; ++at) REQUIRE(ranges.contains(slot(at)) == model[at]);
    REQUIRE(ranges.ranges().size() == (model & ~(model << 1U)).count());
  }
}

TEST_CASE("layout: the epoch counts hand-overs, and the stage what has to be copied") {
  Layout layout = layout_of("ABCD");
  const auto step = [&layout](auto... edit) {
    const std::uint64_t stage = stage_id(layout);
    layout = after(layout, edit...);
    return std::to_string(layout.epoch) + (stage_id(layout) == stage ? "" : " anew");
  };
  CHECK(step(begin_leave, id('A')) == "0 anew");
  CHECK(step(hand_over) == "1 anew");
  CHECK(step(alter_keyspace, "default", KeyspaceSettings{.ttl_ms = 5}) == "1");
  CHECK(step(create_carts, 2U) == "1 anew");
  CHECK(step(truncate_keyspace, "carts", KeyspaceId{{9}}, WallTime{1}, nullptr) == "1");
  CHECK(step(step_back) == "2 anew");
  CHECK(step(hand_over) == "3 anew");
  CHECK(step(end_with_all) == "4 anew");
  CHECK(layout.version.number == 9);
  for (std::size_t i = 0; i < kRememberedProposals; ++i) step([](Layout&) {});
  CHECK(layout.proposals.size() == kRememberedProposals);
}

TEST_CASE("ring edits: each kind of change ends, steps back, or is aborted") {
  struct Row {
    char mover;
    LayoutEdit begin;
    RingStatus ended, aborted;
  };
  const Row rows[] = {
      {'E', [](Layout& to) { return begin_join(to, applicant('E')); }, RingStatus::Normal,
       RingStatus::Left},
      {'A', [](Layout& to) { return begin_leave(to, id('A')); }, RingStatus::Left,
       RingStatus::Normal},
      {'B', [](Layout& to) { return remove(to, 'B'); }, RingStatus::Removed, RingStatus::Normal},
      {'C',
       [](Layout& to) {
         return begin_shift(to, id('C'), {"", 3});
       },
       RingStatus::Normal, RingStatus::Normal},
  };
  const auto tokens = [](const Layout& layout) {
    const View view = view_of(layout);
    std::map<Slot, char> all;
    for (const auto& vnode : view.ring->vnodes()) all[vnode.slot] = name_of(vnode.node);
    return all;
  };
  const Layout first = layout_of("ABCD");
  for (const Row& row : rows) {
    CAPTURE(row.mover);
    const Layout copying = after(first, row.begin), handing = after(copying, hand_over);
    const Layout ended = after(handing, end_with_all);
    CHECK(tokens(copying) == tokens(first));
    CHECK(tokens(handing) != tokens(first));
    CHECK(tokens(after(handing, step_back)) == tokens(first));
    CHECK(tokens(ended) == tokens(handing));
    CHECK(status(ended, row.mover) == row.ended);
    CHECK_FALSE(ended.is_changing());
    for (const Layout& any : {copying, handing, ended})
      CHECK(after(any, row.begin).members == any.members);
    for (Layout busy : {copying, handing}) {
      const Layout aborted = after(busy, abort_change, id(row.mover));
      CHECK(tokens(aborted) == tokens(first));
      CHECK(status(aborted, row.mover) == row.aborted);
      CHECK_FALSE(aborted.is_changing());
      CHECK(fails(begin_leave(busy, id('D')), ErrorCode::NotReady));
      CHECK(fails(begin_shift(busy, id('D'), {"", 2}), ErrorCode::NotReady));
      CHECK(fails(set_factor(busy, 2), ErrorCode::NotReady));
    }
  }
}

TEST_CASE("ring edits: joiners share a change until its hand-over, and vote after its end") {
  Layout layout =
      after(after(layout_of("BCD"), begin_join, applicant('E')), begin_join, applicant('A'));
  layout = after(layout, hand_over);
  CHECK(view_of(layout).ring->vnodes().size() == 3 + 2 * 4);
  CHECK(fails(begin_join(layout, applicant('F')), ErrorCode::NotReady));
  CHECK(names_of(Tally(layout, {}).awaited()) == "BCD");
  CHECK(names_of(Tally(after(layout, end_with_all), {}).awaited()) == "ABCDE");
  CHECK(status(after(layout, remove, 'E'), 'E') == RingStatus::Removed);
}

TEST_CASE("ring edits: a removal is added to a hand-over, which steps back") {
  const Layout handing = after(after(layout_of("ABCD"), set_factor, 2U), hand_over);
  const Layout both = after(handing, remove, 'A');
  CHECK_FALSE(both.hands_over);
  CHECK(both.keyspaces[0].replication_factor == 3);
  const Layout ended = after(after(both, hand_over), end_with_all);
  CHECK(ended.keyspaces[0].replication_factor == 2);
  CHECK(names_of(view_of(ended).ring->nodes()) == "BCD");
}

TEST_CASE("ring edits: somebody keeps the data, and what has ended stays so") {
  const Layout leaving = after(layout_of("AB"), begin_leave, id('A'));
  CHECK(status(after(leaving, remove, 'B'), 'A') == RingStatus::Normal);
  Layout alone = after(after(leaving, hand_over), end_with_all);
  SECTION("leave") { CHECK(fails(begin_leave(alone, id('B')), ErrorCode::Refused)); }
  SECTION("removal") { CHECK(fails(remove(alone, 'B'), ErrorCode::Refused)); }
  SECTION("abort") { CHECK(fails(abort_change(alone, id('A')), ErrorCode::Refused)); }
  SECTION("a stranger") { CHECK(fails(remove(alone, 'F'), ErrorCode::NotFound)); }
}

TEST_CASE("ring edits: missed slots add up, until the member is removed") {
  Layout layout = layout_of("ABCD");
  for (const Slot slot : {Slot{1}, Slot{2}}) {
    std::map<NodeId, Missed> missed;
    missed[id('D')].lost.add(slot, slot);
    layout = after(after(after(layout, set_factor, slot), hand_over), end_change, missed);
  }
  CHECK(layout.find(id('D'))->missed.lost.ranges() == std::vector<SlotRanges::Range>{{1, 2}});
  CHECK(after(after(after(layout, remove, 'D'), hand_over), end_with_all)
            .find(id('D'))
            ->missed.empty());
}

// "D:Ab" says that D has copied from A, and from B, which was not whole.
ProgressReports reports_of(const std::string& text) {
  ProgressReports reports;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    Progress& report = reports[id(word[0])];
    for (const char from : word.substr(2)) {
      const auto name = static_cast<char>(std::toupper(from));
      (name == word[0] ? report.is_whole : report.sources[id(name)].is_whole) = from == name;
    }
  }
  return reports;
}

std::string awaited(const View& view, const ProgressReports& reports) {
  const auto ranges = ranges_of_key(view);
  return blocked_by(view, ranges).empty() ? names_of(judge_change(view, ranges, reports).awaited)
                                          : "blocked";
}

TEST_CASE("change progress: who is waited for") {
  struct Row {
    std::string earlier, later, down, reports, awaited;
  };
  const Row rows[] = {
      {"ABC", "BCD", "", "", "D"},
      {"ABC", "BCD", "", "D:BC", "D"},  // A may have a write at `one`
      {"ABC", "BCD", "", "D:ABC", ""},
      {"ABC", "BCD", "AEF", "D:BC", ""},
      {"ABC", "BCD", "A", "D:bC", "D"},
      {"ABC", "BCD", "", "D:abC", ""},  // nobody can know more
      {"ABC", "BCD", "D", "B:AC", "C"},
      {"ABC", "BCD", "AD", "B:C C:B", ""},
      {"ABC", "BCD", "AD", "B:bC C:B", "B"},
      {"ABC", "BCD", "AB", "", "blocked"},
      {"ABC", "BCD", "CD", "", "blocked"},
      {"AB", "BC", "A", "", "blocked"},
      {"ABC", "BC", "", "B:AC", "C"},
      {"ABCD", "BCDE", "A", "E:bCD", ""},
      {"ABCDE", "BCDEF", "AB", "F:cDE", "F"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.earlier, row.later, row.down, row.reports);
    const View view = without_movers(view_of(handing_over(row.earlier, row.later), row.down));
    CHECK(awaited(view, reports_of(row.reports)) == row.awaited);
  }
}

TEST_CASE("change progress: sources that may have forgotten suffice only if no other is left") {
  const View single = without_movers(view_of(handing_over("A", "B")));
  CHECK(awaited(single, reports_of("B:")) == "B");
  CHECK(awaited(single, reports_of("B:a")).empty());

  const auto reports = reports_of("B: C: D:bC E:");
  const View away = without_movers(view_of(handing_over("ABC", "BCD"), "A"));
  CHECK(awaited(away, reports) == "D");
  CHECK(judge_change(away, ranges_of_key(away), reports)
            .lacks_sources.starts_with("the keyspace 'default' waits for 127.0.0.1,"));

  View lost = view_of(after(after(layout_of("ABCDE"), remove, 'A'), hand_over), "A");
  lost.members[1].record.serves = false;
  CHECK(awaited(lost, reports).empty());
  CHECK(awaited(lost, reports_of("B: C: D:C E:")) == "D");
}

TEST_CASE("change progress: a full disk that took only what it gains fills nothing else") {
  auto reports = reports_of("B:AC C:AB D:ABC");
  for (auto& [node, report] : reports) report.sources[id('A')].gained_only = true;
  const Layout layout = handing_over("ABC", "BCD");
  CHECK(awaited(without_movers(view_of(layout)), reports).empty());
  CHECK(awaited(without_movers(view_of(layout, "D")), reports) == "BC");
}

TEST_CASE("change progress: a leave waits for hints, and a removal for everybody's word") {
  const Layout leaving = after(layout_of("ABCDE"), begin_leave, id('A'));
  auto reports = reports_of("A: B: C: D:ABC E:");
  CHECK(awaited(view_of(leaving), reports).empty());
  CHECK(awaited(view_of(leaving, "A"), reports) == "blocked");
  reports[id('A')].holds_hints = true;
  CHECK(awaited(view_of(leaving), reports) == "A");
  const Layout removing = after(layout_of("ABCDE"), remove, 'A');
  reports = reports_of("B: C: D:BC");
  CHECK(awaited(view_of(removing, "A"), reports) == "E");
  CHECK(awaited(view_of(removing, "AE"), reports).empty());
  CHECK(awaited(view_of(removing, "AB"), reports) == "blocked");
  reports[id('C')].reaches_lost = true;
  CHECK(awaited(view_of(removing, "AE"), reports) == "C");
}

TEST_CASE("change progress: it names the keyspace that waits") {
  Layout layout = after(layout_of("ABCD"), begin_leave, id('A'));
  CHECK(blocked_by(view_of(layout, "B")).empty());
  layout = after(layout, create_carts, 2U);
  CHECK(blocked_by(view_of(layout, "B")) == "the keyspace 'carts' waits for 127.0.0.2");
  View rebuilding = view_of(after(layout, drop_keyspace, "carts", WallTime{1}, nullptr));
  rebuilding.members[1].record.serves = false;
  CHECK(blocked_by(rebuilding) == "the keyspace 'carts' in the trash waits for 127.0.0.2");
}

TEST_CASE("change progress: absent owners have missed the slots, until they have fetched them") {
  const Layout layout = handing_over("ABC", "BCD");
  const View view = without_movers(view_of(layout, "ADE"));
  const auto missed = judge_change(view, ranges_of_key(view), reports_of("B:C C:B")).missed;
  REQUIRE(missed.size() == 2);
  CHECK(missed.at(id('A')).lost.contains(key_slot()));
  CHECK(missed.at(id('D')) == Missed{missed.at(id('A')).lost, {}});
  const Layout ended = after(layout, end_change, missed);
  const auto has_fetched = [&ended](const char* down, const char* report) {
    return has_fetched_missed(view_of(ended, down, 'D'), reports_of(report).at(id('D')));
  };
  CHECK(has_fetched("", "D:BC"));
  CHECK_FALSE(has_fetched("", "D:B"));
  CHECK_FALSE(has_fetched("BC", "D:"));
  CHECK_FALSE(has_fetched("C", "D:b"));
}

TEST_CASE("placement: owners, slots and moved ranges agree at each step") {
  const Layout first = layout_of("ABCD");
  const Layout copying = after(after(first, begin_join, applicant('E')), remove, 'A');
  const Layout handing = after(copying, hand_over);
  const View before = view_of(first), early = view_of(copying), during = view_of(handing),
             ended = view_of(after(handing, end_with_all));
  const KeyspaceRecord& keyspace = first.keyspaces[0];
  SlotRanges moved;
  for (const MovedRange& range : moved_ranges(during)) {
    for (const auto& [from, to] : range.slots.ranges()) moved.add(from, to);
  }
  std::set<Slot> edges = {0, kSlotCount - 1};
  for (const auto& record : copying.ring_records()) {
    for (const Slot slot : record.slots) edges.insert({slot, static_cast<Slot>(slot + 1)});
  }
  for (const Slot slot : edges) {
    const Owners owners = owners_of(during, keyspace, slot);
    CHECK(owners.is_handed_over() == moved.contains(slot));
    for (const char name : std::string("ABCDE")) {
      CAPTURE(slot, name);
      const NodeId node = id(name);
      const bool earlier = is_owner(before, keyspace, node, slot),
                 later = is_owner(ended, keyspace, node, slot);
      const OwnerMask bit = 1U << (std::ranges::find(owners.nodes, node) - owners.nodes.begin());
      CHECK(((owners.earlier & bit) != 0) == earlier);
      CHECK(((owners.later & bit) != 0) == later);
      CHECK(is_owner(during, keyspace, node, slot) == (earlier || later));
      CHECK(owned_slots(early, keyspace, node).contains(slot) == earlier);
      CHECK(held_slots(early, keyspace, node).contains(slot) == (earlier || later));
      CHECK(owned_slots(during, keyspace, node).contains(slot) == (earlier || later));
    }
  }
}

}  // namespace
}  // namespace parley::membership::lettered
