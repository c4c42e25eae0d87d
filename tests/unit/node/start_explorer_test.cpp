// The explorer takes each kind of start through its usual order of events. Between any two of them
// it also tries each fault, and then a crash of either process between any two later events. The
// model checks after every event that no two processes serve as one node, and that none serves
// without an acknowledged write. At the end, each wait has to be over, or to name a cure that
// works.
#include <functional>

#include "tests/catch.h"
#include "tests/unit/node/start_model.h"

namespace parley::node::start_model {
namespace {

using Change = std::function<void(Model&)>;
struct Named {
  std::string name;
  Change change;
};

void pass(Model& m, int seconds) {
  for (int i = 0; i < seconds; ++i) {
    while (m.deliver_next()) {
    }
    m.tick();
  }
}

// The second process gets the first one's disk as it is now.
void copy_disk(Model& m, int address, bool is_running) {
  m.processes[1].address = address;
  m.processes[1].disk = m.processes[0].disk;
  m.processes[1].disk.was_copied_running = is_running;
}

void stop_cleanly(Model& m) {
  m.stop(0);
  while (m.processes[0].machine.is_stopping()) m.deliver_next();
  m.kill(0);
}

const std::vector<Named> kStarts = {
    {"a restart", [](Model& m) { m.start(0); }},
    {"an old copy at the node's address",
     [](Model& m) {
       copy_disk(m, 0, true);
       pass(m, 3);
       m.kill(0);
       m.start(1);
     }},
    {"an old copy elsewhere, and the original is gone",
     [](Model& m) {
       copy_disk(m, 1, true);
       pass(m, 3);
       m.kill(0);
       m.start(1);
     }},
    {"a fresh copy beside its running original",
     [](Model& m) {
       copy_disk(m, 1, true);
       m.start(1);
     }},
    {"a fresh copy that is cut off from its running original",
     [](Model& m) {
       copy_disk(m, 1, true);
       m.processes_reach_each_other = m.processes[0].reaches[1] = false;
       m.start(1);
     }},
    {"a move after a crash",
     [](Model& m) {
       m.kill(0);
       copy_disk(m, 1, true);
       m.start(1);
     }},
    {"a stopped node and its copy start together",
     [](Model& m) {
       stop_cleanly(m);
       copy_disk(m, 1, false);
       m.start(0);
       m.start(1);
     }},
    {"an empty disk replaces a lost one",
     [](Model& m) {
       pass(m, 3);
       m.kill(0);
       m.start(1);
     }},
    {"a disk from before a purge",
     [](Model& m) {
       m.processes[0].disk.has_missed_purge = true;
       m.start(0);
     }},
};

std::vector<Named> crashes(const Model& m) {
  std::vector<Named> all;
  for (std::size_t p = 0; p < m.processes.size(); ++p) {
    if (!m.processes[p].runs) continue;
    all.push_back({"crash " + std::to_string(p), [p](Model& to) { to.start(p); }});
    all.push_back({"stop " + std::to_string(p), [p](Model& to) { to.stop(p); }});
  }
  return all;
}

std::vector<Named> faults(const Model& m) {
  std::vector<Named> all = crashes(m);
  all.push_back({"a second passes", [](Model& to) { to.tick(); }});
  all.push_back({"a member dies", [](Model& to) { to.members[0].is_up = false; }});
  all.push_back({"a partition", [](Model& to) {
                   to.processes_reach_each_other = false;
                   to.processes[0].reaches[1] = to.processes[1].reaches[0] = false;
                 }});
  for (std::size_t p = 0; p < m.processes.size(); ++p) {
    if (!m.processes[p].runs) continue;
    const std::string of = " " + std::to_string(p);
    all.push_back({"full disk" + of, [p](Model& to) { to.processes[p].disk.is_full = true; }});
    all.push_back({"isolate" + of, [p](Model& to) {
                     to.processes_reach_each_other = false;
                     to.processes[p].reaches = {};
                   }});
    for (std::size_t i = p == 0 ? 1 : 0; i < m.processes[p].pending.size(); ++i) {
      if (m.is_enabled(p, i))
        all.push_back({"reorder" + of, [p, i](Model& to) { to.deliver(p, i); }});
    }
  }
  return all;
}

class Explorer {
 public:
  // Gives the first rule that is broken, or nothing.
  std::string explore(const Named& start, Bug bug = Bug::None) {
    Model m(bug);
    m.found();
    start.change(m);
    path = start.name;
    return run(m, 0);
  }

  std::string path;  // It tells how that rule was broken.
  std::size_t runs = 0, cures = 0;
  std::bitset<32> states, effects;

 private:
  std::string run(Model& m, int depth) {
    std::string broken = settle(m, depth);
    for (int round = 0; round < 4 && broken.empty() && waiting(m); ++round) broken = cure(m);
    if (broken.empty() && waiting(m)) broken = "a cure works";
    if (broken.empty() && m.serves(0) && m.serves(1)) {
      m.heal();
      pass(m, 15);
      broken = settle(m, kMaxDepth);
      if (m.serves(0) && m.serves(1)) broken = "one process is left after healing";
    }
    ++runs;
    states |= m.states_seen;
    effects |= m.effects_seen;
    return broken;
  }

  // Runs until all processes serve, or nothing has happened for longer than every timeout.
  std::string settle(Model& m, int depth) {
    std::uint64_t progress = 0;
    for (int seconds = 0, quiet = 0; m.broken.empty(); ++seconds, ++quiet) {
      if (seconds > 500) return "it does not restart for ever";
      do {
        if (std::exchange(progress, m.progress()) == m.progress()) continue;
        quiet = 0;
        if (std::string broken = branch(m, depth); !broken.empty()) return broken;
      } while (m.broken.empty() && m.deliver_next());
      if (quiet > (waiting(m) ? kTakeoverTimeout / 1s + 5 : 2)) break;
      m.tick();
    }
    return m.broken;
  }

  std::string branch(const Model& from, int depth) {
    if (depth == kMaxDepth) return {};
    for (const Named& one : depth == 0 ? faults(from) : crashes(from)) {
      const std::size_t length = path.size();
      path += ", " + one.name + " in " + states_of(from);
      Model m = from;
      one.change(m);
      if (std::string broken = run(m, depth + 1); !broken.empty()) return broken;
      path.resize(length);
    }
    return {};
  }

  // Does what the first process that waits tells its operator to do.
  std::string cure(Model& m) {
    const std::size_t p = *waiting(m);
    const std::string reason = m.wait_reason(p);
    const auto says = [&](const char* text) { return reason.find(text) != std::string::npos; };
    // An empty node waits in topology/join.h, which has tests of its own.
    const bool is_empty = m.processes[p].disk.identity.node != NodeId{{'A'}};
    ++cures;
    if (says("make room")) {
      m.processes[p].disk.is_full = false;
    } else if (says("stop it or this one") || says("stop this one")) {
      m.processes[1 - p].runs ? m.kill(p) : m.heal();
    } else if (says("the members that are down") || says("if it is down") || is_empty) {
      m.heal();
    } else {
      path += ": " + reason;
      return "each wait ends or names a cure";
    }
    return settle(m, kMaxDepth);
  }

  static std::optional<std::size_t> waiting(const Model& m) {
    for (std::size_t p = 0; p < m.processes.size(); ++p) {
      const Process& process = m.processes[p];
      if (process.runs && !m.serves(p)) return p;
    }
    return std::nullopt;
  }

  static std::string states_of(const Model& m) {
    return std::to_string(static_cast<int>(m.processes[0].machine.state())) + "/" +
           std::to_string(static_cast<int>(m.processes[1].machine.state()));
  }

  static constexpr int kMaxDepth = 2;
};

TEST_CASE("start explorer: a crash between any two events keeps the rules", "[api][start]") {
  Explorer explorer;
  for (const Named& start : kStarts) {
    const std::string broken = explorer.explore(start);
    CAPTURE(explorer.path);
    CHECK(broken == "");
  }
  CAPTURE(explorer.runs, explorer.cures, explorer.states.to_string(), explorer.effects.to_string());
  CHECK(explorer.cures > 0);
  // The model leaves out the states Joining and AwaitingUsers, and the effect WarnOfDamage.
  CHECK(explorer.states.count() == static_cast<std::size_t>(StartMachine::State::Serving) + 1 - 2);
  CHECK(explorer.effects.count() == static_cast<std::size_t>(StartMachine::Effect::Exit) + 1 - 1);
}

TEST_CASE("start explorer: finds planted bugs", "[api][start]") {
  struct Row {
    Bug bug;
    std::size_t start;
    std::string broken;
  };
  for (const Row& row : std::vector<Row>{
           {Bug::GenerationNotSaved, 0, "no generation is used twice"},
           {Bug::DoubtNotMarked, 1, "a marked disk does not serve"},
           {Bug::RefusalNotMarked, 7, "a marked disk does not serve"},
           {Bug::OneCoOwnerIsEnough, 7, "a quorum has all acknowledged writes"},
           {Bug::MoveIgnored, 4, "no two processes serve as one node"},
           {Bug::StopAlwaysClean, 4, "no two processes serve as one node"},
           {Bug::RivalsIgnored, 4, "one process is left after healing"},
           {Bug::AddressNeverLearned, 1, "a cure works"},
       }) {
    Explorer explorer;
    const std::string broken = explorer.explore(kStarts[row.start], row.bug);
    CAPTURE(static_cast<int>(row.bug), explorer.path);
    CHECK(broken == row.broken);
  }
}

}  // namespace
}  // namespace parley::node::start_model
