// The saved states of membership as the releases before 0.6 wrote them.
#include "migration/layout/old_state.h"

#include <fstream>
#include <string>

#include "tests/catch.h"
#include "tests/paths.h"

namespace parley::migration {
namespace {

using membership::SavedState;

Bytes stored_form(const std::string& file, const std::string& name) {
  std::ifstream in(source_dir() + "/tests/golden/" + file + "_forms.txt");
  std::string hex;
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with(name + ": ")) hex = line.substr(name.size() + 2);
  }
  REQUIRE_FALSE(hex.empty());
  return from_hex(hex).value();
}

template <typename Id>
Id some(std::uint8_t n) {
  Id out;
  for (std::size_t i = 0; i < 16; ++i) out.octets[i] = static_cast<std::uint8_t>(n + i);
  return out;
}

// It has all that the first form can hold.
SavedState first_state() {
  membership::NodeRecord record;
  record.node = some<NodeId>(1);
  record.generation = 7;
  record.version = 2;
  record.address = "127.0.0.5";
  record.client_port = 7400;
  record.peer_port = 7401;
  record.http_port = 7402;
  record.rack = "r1";
  record.dc = "d1";
  record.ring = {record.node, 4, ring::RingStatus::Normal, "r1", {1, 500, 65535}};
  const membership::KeyspaceRecord keyspace{
      some<KeyspaceId>(5), "default", 3, 3, membership::ConflictRule::Siblings, 1, 17};
  SavedState state;
  state.cluster = some<ClusterId>(2);
  state.cluster_name = "c";
  state.cluster_key = Bytes(32, 'k');
  state.joined = true;
  state.nodes = {record};
  state.keyspaces = {{keyspace, 3, 3}};
  return state;
}

void check_read(const std::string& name, const SavedState& expected) {
  CAPTURE(name);
  const Bytes stored = stored_form("old_state", name);
  CHECK(read_old_state(stored) == expected);
  CHECK_FALSE(membership::decode_state(stored).ok());
  for (std::size_t bit = 0; bit < stored.size() * 8; ++bit) {
    Bytes bent = stored;
    bent[bit / 8] = static_cast<char>(bent[bit / 8] ^ (1 << (bit % 8)));
    REQUIRE_FALSE(read_old_state(bent).has_value());
  }
  for (std::size_t size = 0; size < stored.size(); ++size)
    REQUIRE_FALSE(read_old_state(stored.substr(0, size)).has_value());
}

TEST_CASE("old state: one without a layout is read, to its last bit", "[golden]") {
  SavedState expected = first_state();
  check_read("saved state, form 1", expected);
  expected.marks[some<NodeId>(9)] = {10, 0};
  check_read("saved state, form 2", expected);
  expected.marks[some<NodeId>(9)] = {10, 5};
  expected.history =
      membership::SavedBoots{3, 7, {6, 12}, {{{4, 11}, 0}, {{6, 12}, 8}, {{6, 13}, 0}}};
  check_read("saved state", expected);
  expected.tried_at = Endpoint{"127.0.0.12", 7401};
  check_read("saved state, in doubt", expected);
}

TEST_CASE("old state: one with a layout keeps it, and one of 0.6 is not old", "[golden]") {
  for (const std::uint8_t code : {std::uint8_t{0}, std::uint8_t{1}}) {
    const Bytes stored = stored_form(code == 0 ? "release4" : "release5", "saved state");
    const auto read = read_old_state(stored);
    REQUIRE(read.has_value());
    CHECK(read->layout->earlier_formats == code);
    const Bytes saved = encode_state(*read);
    CHECK(saved == encode_state(membership::decode_state(stored).value()));
    CHECK_FALSE(read_old_state(saved).has_value());
  }
  CHECK_FALSE(read_old_state(stored_form("release6", "saved state")).has_value());
}

}  // namespace
}  // namespace parley::migration
