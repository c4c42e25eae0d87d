// Whose place in the cluster is whose: a life that serves, and that a majority of the other nodes
// can reach, is never ended by another life of its node, nor does it stop serving because of one.
// It may rebuild itself in place where a copy stood in for some node that another one missed.
// Fails as `usurped`.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

class Scene;

class Standing {
 public:
  explicit Standing(Scene& scene) : scene_(scene) {}

  // Looks who serves and is reached, as often as time passes.
  void look();
  // This life gives way to another one of its node.
  void gives_way(SimProcess& node, const Error& why);
  // Asks those who stand whether they serve.
  void ask();
  // It serves, and a majority of the others reaches it, as far as links and processes go.
  bool stands(SimProcess& node) const;
  // The others have heard of a later life of it than that of its backup, or of more commits.
  bool has_gone_on(const std::string& node, const Snapshot& backup) const;
  // The next life of this node begins on a disk that lived elsewhere.
  void is_replaced(const SimProcess& node) { disputed_[node.name()] = node.lives() + 1; }

 private:
  struct Place {
    std::uint64_t life = 0;
    Instant since{}, until{};
    std::uint64_t told = 0;  // commits that the others have heard of
    std::uint64_t made = 0;  // and those that it had then:
    Instant counted{};
  };
  bool reaches(SimProcess& a, SimProcess& b) const;
  bool is_missed(SimProcess& node) const;
  void look_at_contact();
  bool has_started_copy(const SimProcess& node) const;
  bool is_undisputed(SimProcess& node) const;

  Scene& scene_;
  std::map<std::string, Place> places_;  // of those who stand
  std::map<std::string, std::vector<Place>> past_;
  std::map<std::string, std::uint64_t> disputed_;  // lives whose place a copy may have taken
  // When a copy last stood in for a node that somebody missed. What it had may be elsewhere.
  Instant stood_in_at_ = Instant::min();
  // When the nodes were last out of touch, and up to when they have surely compared their lives.
  Instant apart_at_{}, compared_until_{};
};

}  // namespace parley::sim
