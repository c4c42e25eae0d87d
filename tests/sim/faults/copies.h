// Copies of nodes' disks, started as further processes at addresses of their own while the nodes
// live: a test system made of a backup. They stand in closed networks at first, where they are
// started more often than the nodes, and get test writes of their own; then the networks open.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/client/client_core.h"
#include "base/lifetime.h"
#include "base/random.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Scene;

class Copies {
 public:
  struct Copy {
    std::unique_ptr<SimProcess> process;
    SimProcess* of = nullptr;
    unsigned network = 0;      // closed, but for 0
    bool had_company = false;  // of a copy of another node, in a closed one
    Snapshot backup;
    std::unique_ptr<client::ClientCore> tester;
    std::unique_ptr<runtime::Listener> squatter;  // has its port
  };

  explicit Copies(Scene& scene) : scene_(scene) {}

  // Of the node's disk as a backup has it now; it does not run yet.
  Copy& add(SimProcess& of, unsigned network);
  void open(unsigned network);
  void start(Copy& copy);
  void end(Copy& copy) {
    if (copy.process->running()) copy.process->die(Death::Kill);
  }
  static std::string test_value(const std::string& key);
  // Of a key that no client uses; as far as the copy takes it.
  void test_write(Copy& copy, const std::string& level);
  const std::vector<std::unique_ptr<Copy>>& all() const { return copies_; }

  // Something happens to them; what.
  std::string stir(Random& random);
  // A copy that was started elsewhere is to be put back in its node's place; it is gone then.
  std::optional<DiskImage> take(const SimProcess& node);

  // This node serves nobody: may a copy of it have taken its place, that runs where others can
  // reach it? As everywhere, one disk of a run may be lost and no more: copies of other nodes end.
  bool look_for_its_place(const SimProcess& node);

  // With everything healed: all of them meet the cluster, then they are gone for good, one after
  // the other, and whoever lost its place to one comes back to it. Fails as `copies`.
  void retire();
  // Nobody has what they were written. Fails as `copies`.
  void judge();

 private:
  std::string back_up(Random& random);
  std::string start_or_end(Random& random);
  bool is_the_loser(const SimProcess& node);
  void meet_company(Copy& copy);
  void refused(const Copy& copy, const Error& error);
  void excuse_writes_near(const Copy& copy);
  void come_back(SimProcess& node);
  Copy* pick(Random& random) {
    return copies_.empty() ? nullptr : copies_[random.below(copies_.size())].get();
  }

  Scene& scene_;
  std::vector<std::unique_ptr<Copy>> copies_;
  const SimProcess* loser_ = nullptr;
  bool place_taken_ = false;  // perhaps
  bool over_ = false;         // a copy was put back, and no other one runs any more
  unsigned networks_ = 0;
  std::map<std::string, const Copy*> tests_;  // who was written each key
  Lifetime alive_;
};

}  // namespace parley::sim
