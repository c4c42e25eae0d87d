#include "api/admin/snapshot_rules.h"

#include "api/admin/peer_calls.h"
#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::api {
namespace {

namespace lettered = membership::lettered;

bool is_refused_for(const Status& status, const std::string& words) {
  UNSCOPED_INFO((status ? "ok" : status.error().message));
  return !status && status.error().message.find(words) != std::string::npos;
}

TEST_CASE("snapshot rules: all members have to be up, under a ring that does not change") {
  const membership::Layout layout = lettered::layout_of("ABCD");
  CHECK(check_snapshot_view(lettered::view_of(layout)).ok());
  CHECK(is_refused_for(check_snapshot_view(lettered::view_of(layout, "B")), "127.0.0.2 is down"));
  const auto leaving = lettered::after(layout, membership::begin_leave, lettered::id('D'));
  CHECK(is_refused_for(check_snapshot_view(lettered::view_of(leaving)), "a change of the ring"));
}

TEST_CASE("snapshot rules: a late snapshot knows no commits that were made after the command") {
  const NodeId a = lettered::id('A'), b = lettered::id('B'), c = lettered::id('C'),
               d = lettered::id('D');
  membership::SavedState state;
  state.cluster.octets[0] = 1;
  state.marks = {{b, {22, 50}}, {c, {33, 70}}, {d, {44, 90}}};
  state.history = membership::SavedBoots{0, 0, {1, 11}, {{{1, 11}, 5}}};
  const CommitCounts known = commit_counts(encode_state(state), a, 10);
  const auto request = kPeerSnapshot.request.decode(
      kPeerSnapshot.request.encode({SnapshotAction::Begin, {"monday", 7}, known}));
  REQUIRE(request.ok());

  state.marks = {{a, {11, 15}}, {b, {22, 40}}, {c, {33, 75}}, {d, {45, 95}}};
  const auto limited =
      membership::decode_state(limit_commit_counts(encode_state(state), request->commits));
  state.marks = {{a, {11, 10}}, {b, {22, 40}}, {c, {33, 70}}, {d, {45, 0}}};
  CHECK(limited.value() == state);
}

TEST_CASE("snapshot rules: what intervenes is named") {
  const membership::View view = lettered::view_of(lettered::layout_of("ABC"));
  const std::uint64_t ring = stage_of(view);
  const auto with = [&](const Result<SnapshotMarks>& of_c) {
    return check_snapshot_marks(view, {{lettered::id('A'), SnapshotMarks{ring, 5, 4}},
                                       {lettered::id('B'), SnapshotMarks{ring, 5, 5}},
                                       {lettered::id('C'), of_c}});
  };
  CHECK(with(SnapshotMarks{ring, 6, 5}).ok());
  CHECK(is_refused_for(with(SnapshotMarks{ring, 6, 6}), "a purge"));
  CHECK(is_refused_for(with(SnapshotMarks{ring, 4, 4}), "a purge"));
  CHECK(is_refused_for(with(SnapshotMarks{ring + 1, 5, 5}), "the ring changed"));
  CHECK(is_refused_for(with(Error{ErrorCode::NoAnswer, ""}), "127.0.0.3 did not answer"));
  CHECK(is_refused_for(with(Error{ErrorCode::NotReady, "it starts"}), "127.0.0.3: it starts"));
}

}  // namespace
}  // namespace parley::api
