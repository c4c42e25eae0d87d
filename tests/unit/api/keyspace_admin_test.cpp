// KeyspaceAdmin::create for a keyspace that the node knows, whatever becomes of its proposals.
#include "api/admin/keyspace_admin.h"

#include "membership/layout/keyspace_edits.h"
#include "tests/catch.h"
#include "tests/unit/api/fixed_gossiper.h"

namespace parley::api {
namespace {

using membership::Layout;

const Error kNoMajority{ErrorCode::Unavailable, "no majority"};

// The test answers the proposals.
struct Creating : FixedGossiper, kv::TrashEditor {
  Creating() {
    Layout layout = without_carts;
    REQUIRE(create_keyspace(layout, "carts", KeyspaceId{{2}}, {}).ok());
    learn(layout);
  }
  void propose(membership::Proposal proposal, membership::LayoutProposer::Chosen done) override {
    proposals.emplace_back(std::move(proposal), std::move(done));
  }
  void propose(const std::set<std::string>&, Edit, Duration, kv::TrashEditor::Chosen) override {}
  void learn(const Layout& layout) {
    membership::View next;
    next.layout = std::make_shared<const Layout>(layout);
    shown = std::make_shared<const membership::View>(std::move(next));
  }
  void create(const std::string& name, const client::KeyspaceSettings& settings = {}) {
    admin.create(name, settings, 9s, [this](const auto& made) {
      answer = made ? "ok" : to_text(made.error().code);
      message = made ? "" : made.error().message;
    });
  }
  void fail(const Error& error) {
    const auto done = proposals.back().second;
    done(error);
  }

  const Layout without_carts =
      membership::first_layout({}, {.id = KeyspaceId{{1}}, .name = "default"});
  KeyspaceAdmin admin{*this, *this, Random(1)};
  std::vector<std::pair<membership::Proposal, membership::LayoutProposer::Chosen>> proposals;
  std::string answer, message;
};

TEST_CASE_METHOD(Creating, "keyspace creation: the view decides after a second without a majority",
                 "[api]") {
  create("carts");
  CHECK(answer.empty());
  CHECK(proposals.at(0).first.timeout == 1s);
  fail({GENERATE(ErrorCode::Unavailable, ErrorCode::Unknown), "too few"});
  CHECK(answer == "ok");
}

TEST_CASE_METHOD(Creating, "keyspace creation: the view names a level that differs", "[api]") {
  const std::string level =
      GENERATE("all", "one", "any", "serial", "local_quorum", "each_quorum", "2");
  create("carts", {.write_level = level});
  fail(kNoMajority);
  CHECK(answer == "exists");
  CHECK(message.find("write level is quorum, not " + level + ";") != std::string::npos);
}

TEST_CASE_METHOD(Creating, "keyspace creation: members that are down are asked briefly", "[api]") {
  membership::View view = *shown;
  view.members.resize(3);
  const bool is_cut_off = GENERATE(false, true);
  view.members[0].liveness = membership::Liveness::Alive;
  view.members[1].liveness = is_cut_off ? membership::Liveness::Dead : membership::Liveness::Alive;
  view.members[2].liveness = membership::Liveness::Dead;
  shown = std::make_shared<const membership::View>(view);
  create("carts");
  CHECK(proposals.at(0).first.asks_down_voters == is_cut_off);
  CHECK(proposals.at(0).first.timeout == (is_cut_off ? 300ms : 1000ms));
  fail({ErrorCode::Overloaded, "too many wait"});
  CHECK(answer == (is_cut_off ? "ok" : "overloaded"));
}

TEST_CASE_METHOD(Creating, "keyspace creation: other failures stand", "[api]") {
  SECTION("the keyspace is new") {
    create("new");
    fail(kNoMajority);
    CHECK(answer == "unavailable");
  }
  SECTION("the majority knows other settings") {
    create("carts");
    fail({ErrorCode::Exists, "other settings"});
    CHECK(answer == "exists");
  }
}

TEST_CASE_METHOD(Creating, "keyspace creation: needs a majority (a voter has told of a drop)",
                 "[api]") {
  const ErrorCode first = GENERATE(ErrorCode::Unavailable, ErrorCode::Unknown);
  create("carts");
  learn(without_carts);
  fail({first, "too slow"});
  CHECK(answer.empty());
  CHECK(proposals.at(1).first.timeout == 5s);
  SECTION("it agrees") {
    Layout next = without_carts;
    REQUIRE(proposals[1].first.edit(next).ok());
    proposals[1].second(std::make_shared<const Layout>(next));
    CHECK(answer == "ok");
  }
  SECTION("there is none") {
    fail(kNoMajority);
    CHECK(answer == to_text(first));
  }
}

}  // namespace
}  // namespace parley::api
