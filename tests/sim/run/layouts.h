// The part of a run that is about layouts: the clients' keyspaces, an operator who alters them, and
// the checks of all layouts that nodes save.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/run/run.h"
#include "tests/sim/truth/layout_ledger.h"

namespace parley::sim {

class Scene;

class Layouts {
 public:
  // Draws the keyspaces, and tells the history of them.
  explicit Layouts(Scene& scene);

  std::uint32_t keyspaces() const { return static_cast<std::uint32_t>(drawn_.size()); }
  const LayoutLedger& ledger() const { return ledger_; }
  LayoutLedger& ledger() { return ledger_; }

  // Creates the clients' keyspaces, or takes them out of the trash.
  Status provide(membership::Layout& layout) const;
  // Lets time pass until the edit is made, and all that serve know it. Fails as `layout`.
  bool must_choose(const membership::LayoutEdit& edit);
  // Orders of the operator; each returns a line for the story.
  std::string change_factor(SimProcess& at, Random& random);
  std::string drop_or_provide(SimProcess& at, Random& random);

  // This node gets the disk of a copy, whose layout other copies may have chosen among themselves.
  // That layout is judged only if another node takes it.
  void on_copy_restored(const std::string& node) { restored_ = {node, std::nullopt}; }

  // A copy of this node's disk saves its state. Its vote may count for the node.
  void on_state_of_copy(const std::string& node, ByteView state);

  // This node has the layout. Fails as `fork`, `votes`, `machines` or `holders`.
  void note(const std::string& node, const membership::LayoutPtr& layout);
  // All nodes have the newest layout, and it changes nothing.
  void end_factor_changes();
  // Whether some layout has given the key to this node, or was about to.
  bool has_owned(const std::string& node, const std::string& key) const;
  // Fails as `receipt` or `machines`.
  void judge(const WriteRecord& write, const client::WriteResult& result);
  // Soon all have one layout, without a change that is under way or missed. Fails as `layout`.
  bool must_settle();

  std::function<void()> on_epoch;  // a hand-over begins or ends

 private:
  struct Drawn {
    KeyspaceId id;
    std::uint32_t factor = 0, other_factor = 0;
    membership::ConflictRule rule{};
  };
  struct Restored {
    std::string node;
    std::optional<membership::LayoutPtr> layout;  // known from its first save on; null if none
  };
  void draw_keyspaces();
  Replicas replicas_at(std::size_t factor) const;
  std::vector<Spread> spreads_of(const membership::Layout& layout,
                                 const membership::KeyspaceRecord& keyspace) const;
  bool has_moved(const std::string& key, Instant since) const;
  void saved(const std::string& node, ByteView state);

  void judge_placement(const membership::Layout& layout);
  void judge_machines(const WriteRecord& write, const client::WriteResult& result);
  void judge_holders(Scope scope);
  LayoutLedger::NodeTest is_named(const std::string& node) const;
  std::string unsettled() const;

  Scene& scene_;
  std::vector<Drawn> drawn_;  // by number, from 1 on
  ClusterId cluster_;
  LayoutLedger ledger_;
  Restored restored_;
  std::map<Instant, membership::LayoutVersion> settled_;  // by the time when all nodes had it
};

}  // namespace parley::sim
