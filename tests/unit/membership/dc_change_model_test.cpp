// The rule for changes with data centres, against a model of who holds which write of one key.
// Writes reach only as many owners as their level needs, and nothing is copied unless the change
// waits for it.
#include "base/random.h"
#include "membership/layout/distribution.h"
#include "membership/layout/layout_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/dc_layouts.h"

namespace parley::membership {
namespace {

using namespace lettered;
using ring::DcId;

enum class Promise : std::uint8_t { Quorum, EachQuorum, LocalQuorum };

struct ModelWrite {
  Promise promise = Promise::Quorum;
  DcId dc = 0;  // of a local one
  std::set<NodeId> holders = {};
};

// The owners of the key on one side of a change, by centre.
struct Side {
  std::map<DcId, std::vector<NodeId>> owners;
  ring::DcSet homes;

  Side(const ring::Ring& ring, const Distribution& distribution) : homes(distribution.homes) {
    for (const DcId dc : distribution.factors.dcs())
      owners[dc] = ring.of(dc).preference_list(key_slot(), distribution.factors.of(dc));
  }
  bool has_majority(DcId dc, const std::set<NodeId>& nodes) const {
    const auto is_in = [&nodes](const NodeId& node) { return nodes.contains(node); };
    return owners.contains(dc) &&
           2 * std::ranges::count_if(owners.at(dc), is_in) > std::ssize(owners.at(dc));
  }
  bool keeps(const ModelWrite& write) const {
    if (write.promise == Promise::LocalQuorum) return has_majority(write.dc, write.holders);
    std::size_t dcs = 0, in_homes = 0;
    for (const auto& [dc, nodes] : owners) {
      if (!has_majority(dc, write.holders)) continue;
      ++dcs;
      if (homes.contains(dc)) ++in_homes;
    }
    return write.promise == Promise::Quorum ? 2 * in_homes > homes.size() : dcs == owners.size();
  }
};

class ChangeModel {
 public:
  ChangeModel(Layout layout, std::uint64_t seed, std::map<std::string, int>& seen)
      : random_(seed), layout_(std::move(layout)), view_(view_of(layout_)), seen_(seen) {}

  // Owners fail and orders interfere at first. Then all that are not lost return, and it must end.
  void run_change() {
    order();
    for (int round = 0; layout_.is_changing(); ++round) {
      REQUIRE(round < 20);
      if (round < 4 && one_in(6)) order();
      set_down(round < 4);
      for (int i = 0; i < 3; ++i) write();
      if (layout_.is_changing()) drive();
    }
  }

 private:
  bool one_in(std::uint64_t n) { return random_.below(n) == 0; }
  template <typename T>
  T pick(const std::vector<T>& list) {
    return list[random_.below(list.size())];
  }
  const KeyspaceRecord& keyspace() const { return layout_.keyspaces.front(); }
  Side earlier() const {
    return {view_.change ? view_.change->before() : *view_.ring, keyspace().before()};
  }
  Side current() const { return {*view_.ring, keyspace().distribution()}; }

  void apply(const LayoutEdit& edit) {
    auto next = next_layout(layout_, edit, 0);
    if (!next) return;
    REQUIRE(decode<Layout>(encode(*next)).value() == *next);
    if (next->stage != layout_.stage) reports_.clear();
    layout_ = std::move(*next);
    view_ = view_of(layout_);
  }

  void set_down(bool some_fail) {
    for (Member& member : view_.members) {
      const bool is_down = member.record.ring.is_removed() || (some_fail && one_in(7));
      member.liveness = is_down ? Liveness::Dead : Liveness::Alive;
    }
  }

  KeyspaceSettings draw_settings() {
    KeyspaceSettings settings;
    const bool keeps_factors = one_in(3), keeps_homes = one_in(3);
    for (const DataCentre& dc : layout_.dcs) {
      const auto factor = keeps_factors ? keyspace().before().factors.of(dc.id)
                                        : static_cast<std::uint32_t>(random_.below(5));
      settings.factors.push_back({dc.name, factor});
      if (factor != 0 && !keeps_homes && !one_in(3)) settings.homes.push_back(dc.name);
    }
    return settings;
  }

  Status draw_edit(Layout& layout) {
    const NodeId node = pick(view_.members).record.node;
    const DataCentre dc = pick(layout.dcs);
    std::vector<NodeId> lost;
    for (const Member& member : view_.members) {
      if (member.record.ring.dc == dc.id && one_in(2)) lost.push_back(member.record.node);
    }
    switch (random_.below(10)) {
      case 0: return begin_join(layout, applicant_in(dc.name, next_name_++));
      case 1: return begin_leave(layout, node);
      case 2: return begin_shift(layout, node, {"", 2});
      case 3:
      case 4: return begin_removal(layout, lost);
      case 5:
        if (one_in(2)) lost.clear();
        return remove_dc(layout, {dc.name, {pick(layout.dcs).name}, lost, true});
      default: return alter_keyspace(layout, "default", draw_settings());
    }
  }

  void order() {
    apply([this](Layout& layout) {
      Status edited = draw_edit(layout);
      for (const DcId dc : emptied_dcs(layout)) {
        if (edited)
          edited = remove_dc(layout, {dc_name(layout, dc), {pick(layout.dcs).name}, {}, true});
      }
      return edited;
    });
    forget_lost_writes();
  }

  // A promise stands while some centre has the write on a majority, and has not lost a majority.
  void forget_lost_writes() {
    std::set<NodeId> lost;
    for (const Member& member : view_.members) {
      if (member.record.ring.is_removed()) lost.insert(member.record.node);
    }
    const Side side = earlier();
    std::erase_if(writes_, [&](const ModelWrite& one) {
      return std::ranges::none_of(side.owners, [&](const auto& dc) {
        return side.has_majority(dc.first, one.holders) && !side.has_majority(dc.first, lost);
      });
    });
  }

  void write() {
    ModelWrite made{static_cast<Promise>(random_.below(3)), pick(layout_.dcs).id};
    const Side before = earlier(), now = current();
    const auto is_met = [&] { return before.keeps(made) && now.keeps(made); };
    std::vector<NodeId> up = owners_of(view_, keyspace(), key_slot()).nodes;
    std::erase_if(up, [this](const NodeId& node) { return !view_.is_up(node); });
    made.holders.insert(up.begin(), up.end());
    if (!is_met()) return;
    while (!up.empty()) {
      const NodeId node = pick(up);
      std::erase(up, node);
      made.holders.erase(node);
      if (!is_met()) made.holders.insert(node);
    }
    writes_.push_back(std::move(made));
  }

  // The node fetches from the sources of its ranges, as far as repair would let it.
  void fetch(const NodeId& node, const std::vector<MovedRange>& ranges) {
    view_.self_dc = view_.dc_of(node);
    Progress& report = reports_[node];
    for (const MovedRange& range : ranges) {
      if (std::ranges::count(range.later, node) == 0) continue;
      for (const NodeId& source : range.earlier) {
        if (!view_.is_up(source)) continue;
        REQUIRE((view_.is_local(source) || fetches_from_other_dcs(view_)));
        if (!view_.is_local(source) && !changes_dcs(keyspace())) ++seen_["refilled from afar"];
        report.sources[source] = {};
        for (ModelWrite& one : writes_) {
          if (one.holders.contains(source)) one.holders.insert(node);
        }
      }
    }
  }

  void drive() {
    const auto take = [this](auto step) {
      apply([&step](Layout& layout) {
        step(layout);
        return Status(Done{});
      });
    };
    const auto ranges = ranges_of_key(view_);
    if (!blocked_by(view_, ranges).empty()) {
      if (layout_.hands_over) take(step_back);
      return;
    }
    for (const NodeId& node : judge_change(view_, ranges, reports_).awaited) fetch(node, ranges);
    write();
    const ChangeVerdict verdict = judge_change(view_, ranges, reports_);
    REQUIRE(verdict.awaited.empty());
    if (!layout_.hands_over) return take(hand_over);
    if (!verdict.missed.empty()) ++seen_["ended without an owner"];
    if (!layout_.leaving_dcs.empty()) ++seen_["removed a centre"];
    if (earlier().homes != current().homes) ++seen_["moved a home"];
    take(end_with_all);
    check_promises();
  }

  void check_promises() {
    const Side side = current();
    for (ModelWrite& one : writes_) {
      std::erase_if(one.holders, [this](const NodeId& node) {
        return !is_owner(view_, keyspace(), node, key_slot());
      });
      // The clients of a centre that is given up may go to any other.
      if (one.promise == Promise::LocalQuorum && !side.owners.contains(one.dc))
        one.promise = Promise::EachQuorum;
      CAPTURE(one.promise, names_of(one.holders));
      REQUIRE(side.keeps(one));
    }
  }

  Random random_;
  Layout layout_;
  View view_;
  std::map<std::string, int>& seen_;
  std::vector<ModelWrite> writes_;
  ProgressReports reports_;
  char next_name_ = 'a';
};

TEST_CASE("centres: every change keeps all three kinds of quorum (seeded model)") {
  Layout first = with_dc(east_and_west("ABCD", "EFGH"), "north", "IJK");
  std::erase_if(first.keyspaces, std::mem_fn(&KeyspaceRecord::is_system));
  std::map<std::string, int> seen;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    ChangeModel model(first, seed, seen);
    for (int change = 0; change < 8; ++change) model.run_change();
  }
  for (const char* what :
       {"refilled from afar", "ended without an owner", "removed a centre", "moved a home"}) {
    CAPTURE(what);
    CHECK(seen[what] >= 30);
  }
}

}  // namespace
}  // namespace parley::membership
