#include "tests/sim/faults/absences.h"

#include <algorithm>

#include "tests/sim/faults/ring_faults.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {
namespace {

constexpr Duration kAbsentChangeTimeout = 120s, kAbsentServeTimeout = 15s, kBlockedSpan = 5s;

class Absences {
 public:
  explicit Absences(Scene& scene)
      : scene_(scene),
        injector_(*scene.injector),
        ledger_(scene.layouts->ledger()),
        random_(scene.draw("absences")) {}

  void run() {
    for (auto spells = 1 + random_.below(2); spells > 0; --spells) {
      take_away();
      scene_.pass(std::chrono::milliseconds(random_.below(6000)));
      for (auto left = 1 + random_.below(3); left > 0 && ledger_.can_go_on_without(ids_); --left) {
        order_change();
        if (!must_end()) break;
        must_serve();
      }
      for (SimProcess* node : std::exchange(absent_, {}))
        injector_.ring().bring_back(*node, random_);
      ids_.clear();
      if (spells == 1 || !scene_.report.violations.empty()) return;
      scene_.pass(kMaxDowntime);
      if (!must_end() || !scene_.layouts->must_settle()) return;
    }
  }

 private:
  SimProcess& any_member() {
    for (;;) {
      SimProcess& node = *scene_.nodes[random_.below(scene_.nodes.size())];
      if (node.ready() && !is_absent(node)) return node;
    }
  }

  SimProcess& process_of(const membership::LayoutMember& member) const {
    const std::string name = scene_.ledger.address_of(member.record.node);
    return **std::ranges::find(scene_.nodes, name, &SimProcess::name);
  }
  bool is_absent(const SimProcess& node) const {
    return std::ranges::count(absent_, &node.machine().first()) > 0;
  }

  bool is_founder(const std::string& name) const {
    return name <= scene_.nodes[kReplicas - 1]->name();
  }

  // A machine, or its rack or centre if that is a minority and leaves joiners a seed.
  void take_away() {
    auto members = ledger_.newest()->members;
    std::erase_if(members, [this](const auto& member) {
      return !member.votes() || process_of(member).is_further();
    });
    const auto first = members[random_.below(members.size())].record.ring;
    // The first centre has the seeds.
    const bool takes_dc = first.dc != ring::kFirstDc && random_.below(2) == 0;
    const auto is_beside = [&](const auto& member) {
      return member.record.ring.dc == first.dc &&
             (takes_dc || member.record.ring.rack == first.rack);
    };
    const auto is_spared_seed = [&](const auto& member) {
      return !is_beside(member) && is_founder(scene_.ledger.address_of(member.record.node));
    };
    const bool whole_rack = std::ranges::any_of(members, is_spared_seed) &&
                            2 * std::ranges::count_if(members, is_beside) < std::ssize(members);
    for (const auto& member : members) {
      if (whole_rack ? !is_beside(member) : member.record.node != first.node) continue;
      absent_.push_back(&process_of(member));
      injector_.ring().take_away(*absent_.back(), random_);
    }
    for (const auto& member : ledger_.newest()->members) {
      if (member.votes() && is_absent(process_of(member))) ids_.insert(member.record.node);
    }
  }

  void order_change() {
    SimProcess& at = any_member();
    const auto what = random_.below(6);
    // The founders stay: they are the seeds.
    const bool may_leave = !is_founder(at.name());
    if (what < 3 && may_leave) return injector_.ring().leave_and_wait(at);
    if (what < 4 && injector_.ring().join_together(1 + random_.below(4))) return;
    if (what == 4 && scene_.has(Fault::Factor)) {
      scene_.layouts->change_factor(at, random_);
    } else if (random_.below(3) == 0) {
      at.shift("r" + std::to_string(random_.below(4)), 0);
    } else {
      at.shift("", static_cast<std::uint32_t>(1 + random_.below(96)));
    }
  }

  // Empty: nothing is.
  std::string under_way() const {
    for (const auto& node : scene_.nodes) {
      if (injector_.supervisor().is_held_back(*node) || is_absent(*node)) continue;
      if (!node->ready() || node->stopping()) return node->name() + " does not serve";
      if (node->is_moving()) return node->name() + " leaves or shifts";
    }
    return ledger_.newest()->is_changing() ? "the layout changes" : "";
  }

  // False: it goes on, rightly or not.
  bool must_end() {
    const Instant limit = scene_.world.now() + kAbsentChangeTimeout;
    for (scene_.pass(1s); !under_way().empty(); scene_.pass(1s)) {
      if (!ledger_.can_go_on_without(ids_)) {
        scene_.pass(kBlockedSpan);
        return false;
      }
      if (scene_.world.now() < limit) continue;
      scene_.fail("absent", "",
                  "a change that keeps all majorities does not end: " + under_way() + "; " +
                      text_of(*ledger_.newest()));
      return false;
    }
    return true;
  }

  // With three replicas or more, one absent machine costs no key its majority.
  void must_serve() {
    const std::string& key = scene_.workload.draw_key(random_);
    if (absent_.size() > 1 || scene_.history.replicas_of(key).min_in_dc() < kReplicas) return;
    const SimProcess& at = any_member();
    const Instant limit = scene_.world.now() + kAbsentServeTimeout;
    while (const auto error = scene_.door(at).read(key, "quorum").error) {
      if (scene_.world.now() >= limit)
        return scene_.fail("serves", key,
                           at.name() + " refuses a read at quorum: " + error->message);
      scene_.pass(500ms);
    }
  }

  Scene& scene_;
  FaultInjector& injector_;
  const LayoutLedger& ledger_;
  Random random_;
  std::vector<SimProcess*> absent_;  // the first nodes of machines
  std::set<NodeId> ids_;             // of all their nodes
};

}  // namespace

void change_amid_absences(Scene& scene) { Absences(scene).run(); }

}  // namespace parley::sim
