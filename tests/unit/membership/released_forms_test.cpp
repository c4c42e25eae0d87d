// The forms of membership that came with 0.4.0 and later are compared with the bytes which their
// release wrote. codec_test.cpp and layout_test.cpp have the earlier forms.
#include <fstream>

#include "membership/layout/layout_codec.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/membership_codec.h"
#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership::lettered {
namespace {

constexpr Features kReleasedFeatures = 0b1111;

Bytes golden(const std::string& name, int release) {
  std::ifstream file(source_dir() + "/tests/golden/release" + std::to_string(release) +
                     "_forms.txt");
  std::string hex;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with(name + ": ")) hex = line.substr(name.size() + 2);
  }
  return from_hex(hex).value_or("");
}

// The result is the golden form of this name, which `written` must equal.
Bytes frozen(const std::string& name, const Bytes& written, int release = 4) {
  INFO("GOLDEN " << name << ": " << to_hex(written));
  Bytes bytes = golden(name, release);
  CHECK(to_hex(written) == to_hex(bytes));
  return bytes;
}

// A state before 0.6 is saved anew with the number of a later form, and so with another checksum.
void check_earlier_state(const SavedState& state, int release) {
  const auto fields_of = [](const Bytes& bytes) {
    return to_hex(bytes.substr(6, bytes.size() - 14));
  };
  const Bytes stored = golden("saved state", release), written = encode_state(state);
  CHECK(stored.at(4) == release);
  CHECK(written.at(4) == 6);
  CHECK(fields_of(written) == fields_of(stored));
  CHECK(encode_state(decode_state(stored).value()) == written);
}

NodeRecord released_record(char name, Features features = kReleasedFeatures) {
  NodeRecord record = record_of(name);
  record.version = std::uint64_t{features} << NodeRecord::kFeaturesAt | 1U;
  return record;
}

SavedState state_with(const Layout& layout) {
  SavedState state;
  state.cluster = ClusterId{{1}};
  state.cluster_name = "c";
  state.cluster_key = Bytes(32, 'k');
  state.joined = true;
  state.nodes = {layout.members.front().record};
  state.layout = std::make_shared<const Layout>(layout);
  return state;
}

Layout plain_layout(Features features) {
  Layout layout = layout_of("AB");
  layout.redis_compat = true;
  for (LayoutMember& member : layout.members)
    member.record = released_record(name_of(member.record.node), features);
  return layout;
}

NodeRecord further_node() {
  return with_seat(with_name(released_record('B'), "db.2"), {ring::machine_begun_by(id('A')), 2});
}

Layout extended_layout() {
  Layout layout = layout_of("ABC");
  layout.earlier_formats = 0;
  layout.dcs = {{0, "east"}, {1, "west"}};
  layout.leaving_dcs = ring::DcSet::only(1);
  layout.members[0].record = released_record('A');
  layout.members[1].record = further_node();
  layout.members[1].record.ring.machine = ring::machine_begun_by(id('A'));
  layout.members[2].record = released_record('C');
  layout.members[2].record.ring.dc = 1;
  KeyspaceRecord& keyspace = layout.keyspaces.front();
  keyspace.partitioner = {'/'};
  keyspace.dcs = {{0x12}, {0b01}};
  keyspace.earlier_factor = 4;
  keyspace.earlier_dcs = {{0x31}, {0b10}};
  keyspace.later_factor = 5;
  keyspace.later_dcs = {{0x23}, {0b11}};
  return layout;
}

TEST_CASE("released forms: a layout is frozen (centres, a machine, a separator)", "[golden]") {
  const Layout layout = extended_layout();
  const auto read = decode<Layout>(frozen("layout", encode(layout)));
  REQUIRE(read.ok());
  CHECK(*read == layout);
}

TEST_CASE("released forms: a join request is frozen (further nodes)", "[golden]") {
  const JoinRequest join{ClusterId{{1}}, {released_record('A'), 4, 9}, {{further_node(), 5, 10}}};
  const auto read = decode<JoinRequest>(frozen("join request", encode(join)));
  REQUIRE(read.ok());
  CHECK(encode(*read) == encode(join));
}

TEST_CASE("released forms: a join ask is frozen (a name)", "[golden]") {
  const JoinAsk ask{id('A'), "c", true, "127.0.0.1:7401", "old", kReleasedFeatures, "why", "db"};
  const auto read = decode_join_ask(frozen("join ask", encode_join_ask(ask)));
  REQUIRE(read.ok());
  CHECK(*read == ask);
}

TEST_CASE("released forms: a node record is frozen (a name, a seat, another rack)", "[golden]") {
  NodeRecord record = further_node();
  record.ring.other_rack = "r2";
  CHECK(decode_record(frozen("node record", encode_record(record))) == record);
}

TEST_CASE("released forms: a saved state is frozen (form 4, a later boot)", "[golden]") {
  SavedState state = state_with(extended_layout());
  state.nodes = {released_record('A'), released_record('C')};
  state.voter = {2, 3, {}};
  state.later_boots[id('C')] = {4, {5, 6}};
  check_earlier_state(state, 4);
}

TEST_CASE("released forms: a layout and a saved state are frozen (formats of 0.5)", "[golden]") {
  Layout layout = plain_layout(0b11111);
  layout.earlier_formats = 1;
  CHECK(decode<Layout>(frozen("layout", encode(layout), 5)).value() == layout);
  check_earlier_state(state_with(layout), 5);
}

TEST_CASE("released forms: a layout and a saved state are frozen (formats of 0.6)", "[golden]") {
  const Layout layout = plain_layout(features_of(Release::V0_6));
  REQUIRE(layout.formats == Release::V0_6);
  CHECK(decode<Layout>(frozen("layout", encode(layout), 6)).value() == layout);
  const Bytes state = frozen("saved state", encode_state(state_with(layout)), 6);
  CHECK(*decode_state(state).value().layout == layout);
}

}  // namespace
}  // namespace parley::membership::lettered
