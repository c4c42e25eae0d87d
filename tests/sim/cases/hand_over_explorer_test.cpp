// One key through several changes of a layout, in every order of events: can a read miss a write
// that was acknowledged before it began? The product's code makes the layouts, plans the requests,
// fences them off, and says when a change may end.
//
// Both requests are planned by any layout that was chosen so far, and may take for ever. A node
// learns a layout only when it has to. Nothing is repaired, there are no hints, and what a later
// owner has copied appears there only when the change ends.
#include <array>
#include <map>
#include <set>
#include <sstream>
#include <unordered_set>

#include "replication/replica_plan.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership::lettered {
namespace {

constexpr std::string_view kMembers = "ABCDEF";
using Nodes = unsigned;  // a bit for each member

unsigned index_of(const NodeId& node) { return static_cast<unsigned>(name_of(node) - 'A'); }
Nodes bit(const NodeId& node) { return 1U << index_of(node); }
Nodes bits(const std::vector<NodeId>& nodes) {
  Nodes all = 0;
  for (const NodeId& node : nodes) all |= bit(node);
  return all;
}
std::vector<Nodes> subsets(Nodes all) {
  std::vector<Nodes> found = {all};
  while (found.back() != 0) found.push_back((found.back() - 1) & all);
  return found;
}

struct Rules {
  const char *write = "quorum", *read = "quorum";
  bool has_absences = true;  // when a change ends
  bool has_loss = false;     // one disk forgets the key, and knows that it is not whole
};

// What the earlier owners had when they were compared with in this hand-over.
struct Sources {
  Nodes compared = 0, with_write = 0, incomplete = 0;
  auto operator<=>(const Sources&) const = default;
};

struct State {
  enum Phase : unsigned { Idle, Writing, Written, Reading };
  Phase phase = Idle;
  unsigned newest = 0, planned = 0;  // layouts
  unsigned answers = 0;  // by their places in the plan; of a read, those without a value
  std::array<unsigned, kMembers.size()> known = {};
  Nodes holders = 0, forgot = 0;
  Sources sources;

  std::string bytes() const {
    const std::initializer_list<unsigned> rest = {phase,
                                                  newest,
                                                  planned,
                                                  answers,
                                                  holders,
                                                  forgot,
                                                  sources.compared,
                                                  sources.with_write,
                                                  sources.incomplete};
    return std::string(known.begin(), known.end()) + std::string(rest.begin(), rest.end());
  }
};

class HandOverExplorer {
 public:
  // `course`: the owners after each change, such as "ABC BCD". With "BCD!" the change is aborted.
  HandOverExplorer(const std::string& course, const Rules& rules) : rules_(rules) {
    std::istringstream words(course);
    std::string owners;
    words >> owners;
    add_layout(layout_of(kMembers, owners));
    while (words >> owners) {
      const bool is_aborted = owners.back() == '!';
      if (is_aborted) owners.pop_back();
      add_layout(after(last(), begin_move, owners));
      add_layout(after(last(), hand_over));
      if (!is_aborted) prepare_end(stages_.back());
      add_layout(after(last(), is_aborted ? abort_all : end_with_all));
    }
  }

  // The shortest story of a missed write; empty if there is none.
  std::string missed_write() {
    add({}, "", ' ');
    for (; head_ < visits_.size(); ++head_) {
      const State state = visits_[head_].state;
      if (state.phase == State::Reading && plan_of(state).quorum().is_met(state.answers))
        return story();
      is_through_ =
          is_through_ || (state.phase == State::Reading && state.planned + 1 == stages_.size());
      choose_layout(state);
      compare(state);
      state.phase == State::Idle || state.phase == State::Written ? begin_request(state)
                                                                  : answer(state);
      lose_copies(state);
    }
    return {};
  }
  // Some write was acknowledged, and all changes have ended.
  bool is_through() const { return is_through_; }

 private:
  struct Stage {
    View view;
    replication::ReplicaPlan write, read;
    Nodes owners = 0;
    // Of a hand-over that is not aborted:
    std::vector<MovedRange> ranges = {};
    std::vector<View> unblocked = {};  // with each set of absent owners that the change allows
    std::map<Sources, std::set<Nodes>> ends = {};
  };
  struct Visit {
    State state;
    std::size_t from;
    const char* event;
    char subject;
  };

  static void abort_all(Layout& layout) {
    for (const char name : kMembers) REQUIRE(abort_change(layout, id(name)).ok());
  }
  static char digit(unsigned layout) { return static_cast<char>('0' + layout); }
  const Layout& last() const { return *stages_.back().view.layout; }
  const replication::ReplicaPlan& plan_of(const State& state) const {
    return state.phase == State::Writing ? stages_[state.planned].write
                                         : stages_[state.planned].read;
  }

  void add_layout(const Layout& layout) {
    const View view = view_of(layout);
    const auto plan = [&view](const char* level) {
      return *replication::plan_replicas(view, kKeyspace, kKey, *replication::parse_level(level));
    };
    stages_.push_back({view, plan(rules_.write), plan(rules_.read),
                       bits(owners_of(view, view.keyspaces.front(), key_slot()).nodes)});
  }

  void prepare_end(Stage& stage) const {
    stage.ranges = ranges_of_key(stage.view);
    for (const Nodes absent : subsets(rules_.has_absences ? stage.owners : 0)) {
      View view = without_movers(stage.view);
      for (Member& member : view.members) {
        if ((absent & bit(member.record.node)) != 0) member.liveness = Liveness::Dead;
      }
      if (blocked_by(view, stage.ranges).empty()) stage.unblocked.push_back(std::move(view));
    }
  }

  // The `lucky` owners have copied from all sources, and the others from those without the write.
  static ProgressReports reports_of(const MovedRange& range, const Sources& sources, Nodes lucky) {
    ProgressReports reports;
    for (const NodeId& owner : range.later) {
      if ((bit(owner) & bits(range.earlier) & ~sources.compared) != 0) continue;
      Progress& report = reports[owner];
      report.is_whole = (sources.incomplete & bit(owner)) == 0;
      const Nodes taken = sources.compared & ~((lucky & bit(owner)) != 0 ? 0 : sources.with_write);
      for (const NodeId& from : range.earlier) {
        if ((taken & bit(from)) != 0)
          report.sources[from] = {(sources.incomplete & bit(from)) == 0};
      }
    }
    return reports;
  }

  // For each way in which the change can end now: who has copied the write.
  static const std::set<Nodes>& ends_of(Stage& stage, const Sources& sources) {
    const auto [at, is_new] = stage.ends.try_emplace(sources);
    if (!is_new) return at->second;
    const MovedRange& range = stage.ranges.front();
    for (const Nodes lucky : subsets(sources.with_write != 0 ? bits(range.later) : 0)) {
      const ProgressReports reports = reports_of(range, sources, lucky);
      const auto is_due = [&](const View& view) {
        return judge_change(view, stage.ranges, reports).awaited.empty();
      };
      if (std::ranges::any_of(stage.unblocked, is_due)) at->second.insert(lucky);
    }
    return at->second;
  }

  void choose_layout(const State& state) {
    Stage& stage = stages_[state.newest];
    State next = state;
    next.sources = {};
    if (++next.newest == stages_.size()) return;
    if (stage.ranges.empty()) return add(next, "layout", digit(next.newest));
    for (const Nodes lucky : ends_of(stage, state.sources)) {
      next.holders = (state.holders | lucky) & ~state.forgot;
      for (std::size_t i = 0; i < kMembers.size(); ++i)
        next.known[i] = (lucky >> i & 1U) != 0 ? state.newest : state.known[i];
      add(next, "end by layout", digit(next.newest));
    }
  }

  void compare(const State& state) {
    for (const MovedRange& range : stages_[state.newest].ranges) {
      for (const NodeId& node : range.earlier) {
        if ((state.sources.compared & bit(node)) != 0) continue;
        State next = state;
        next.known[index_of(node)] = state.newest;
        next.sources.compared |= bit(node);
        next.sources.with_write |= bit(node) & state.holders;
        next.sources.incomplete |= bit(node) & state.forgot;
        add(next, "copied from", name_of(node));
      }
    }
  }

  void begin_request(State next) {
    const bool writes = next.phase == State::Idle;
    next.phase = writes ? State::Writing : State::Reading;
    for (next.planned = 0; next.planned <= next.newest; ++next.planned)
      add(next, writes ? "write by layout" : "read by layout", digit(next.planned));
  }

  // Takes the node to the first layout that fits. False: none does.
  template <typename Fits>
  bool learn(State& state, const NodeId& node, Fits fits) const {
    unsigned& known = state.known[index_of(node)];
    while (known <= state.newest && !fits(stages_[known])) ++known;
    return known <= state.newest;
  }

  void answer(const State& state) {
    const replication::ReplicaPlan& plan = plan_of(state);
    const std::vector<NodeId> owners = plan.owner_ids();
    const bool writes = state.phase == State::Writing;
    const Nodes left_out = state.forgot | (writes ? 0 : state.holders);
    for (std::size_t place = 0; place < owners.size(); ++place) {
      const NodeId& node = owners[place];
      const auto admits = [&](const Stage& own) {
        return (own.owners & bit(node)) != 0 &&
               replication::same_owners(own.view, kKeyspace, kKey, plan.ring_digest, owners);
      };
      State next = state;
      next.answers |= replication::Quorum::bit(place);
      if (next.answers == state.answers || (left_out & bit(node)) != 0) continue;
      if (!learn(next, node, admits)) continue;
      if (writes) next.holders |= bit(node);
      if (writes && plan.quorum().is_met(next.answers)) {
        next.phase = State::Written;
        next.answers = next.planned = 0;
      }
      add(next, writes ? "stored on" : "not found on", name_of(node));
    }
  }

  void lose_copies(const State& state) {
    for (const char name : kMembers) {
      const Nodes node = bit(id(name));
      if ((state.holders & node) == 0) continue;
      State erased = state;
      erased.holders &= ~node;
      State lost = erased;
      lost.forgot = node;
      if (rules_.has_loss && state.forgot == 0) add(lost, "lost on", name);
      const auto is_surplus = [&erased](const Stage& own) {
        return own.view.change == nullptr && (own.owners & ~erased.holders) == 0;
      };
      if (learn(erased, id(name), is_surplus)) add(erased, "cleaned up on", name);
    }
  }

  void add(const State& state, const char* event, char subject) {
    if (seen_.insert(state.bytes()).second) visits_.push_back({state, head_, event, subject});
  }

  std::string story() const {
    std::string text;
    for (std::size_t at = head_; at != 0; at = visits_[at].from)
      text.insert(0, std::string(visits_[at].event) + ' ' + visits_[at].subject + "; ");
    return text;
  }

  const Rules rules_;
  std::vector<Stage> stages_;
  std::vector<Visit> visits_;
  std::unordered_set<std::string> seen_;
  std::size_t head_ = 0;
  bool is_through_ = false;
};

void explore(std::initializer_list<const char*> courses, const Rules& rules = {}) {
  for (const char* course : courses) {
    CAPTURE(course, rules.write, rules.read);
    HandOverExplorer explorer(course, rules);
    REQUIRE(explorer.missed_write() == "");
    CHECK(explorer.is_through());
  }
}

TEST_CASE("hand-over explorer: quorums meet (factor 3)") {
  explore({"ABC BCD CDE", "ABC CDE", "ABC DEF"});
}

TEST_CASE("hand-over explorer: quorums meet (factors 1, 2, 4 and 5)") {
  explore({"A B C", "AB BC CD", "ABCD BCDE CDEF", "ABCDE BCDEF"});
}

TEST_CASE("hand-over explorer: quorums meet (the key returns to its owners)") {
  explore({"ABC BCD ABC", "ABC BCD! BCD", "ABC BCD! ACE"});
}

TEST_CASE("hand-over explorer: quorums meet (the factor changes)") {
  explore({"ABC BC CD", "A ABC BC C", "ABC ABCDE CDE"});
}

TEST_CASE("hand-over explorer: quorums meet (a disk forgets)") {
  explore({"ABC BCD CDE"}, {.has_loss = true});
}

TEST_CASE("hand-over explorer: one meets all (nobody is absent)") {
  for (const Rules& rules : {Rules{"one", "all", false}, Rules{"all", "one", false}})
    explore({"ABC BCD ABC", "ABC BC", "ABC BCD! ACE", "A ABC C"}, rules);
}

TEST_CASE("hand-over explorer: it finds that one misses quorum") {
  CHECK(HandOverExplorer("ABC", {"quorum", "one"}).missed_write() ==
        "write by layout 0; stored on A; stored on B; read by layout 0; not found on C; ");
}

}  // namespace
}  // namespace parley::membership::lettered
