#include "node/identity_watch.h"

#include <algorithm>
#include <utility>

namespace parley::node {

IdentityWatch::IdentityWatch(const membership::Gossiper& gossiper, std::string dc,
                             MetricRegistry& metrics)
    : gossiper_(gossiper),
      dc_(std::move(dc)),
      names_claimed_(metrics, "names_claimed",
                     "Empty nodes that wait with the name of a member at another address.",
                     [this] { return static_cast<double>(claimants().size()); }),
      labels_mixed_(metrics, "dc_labels_mixed",
                    "1 if the members of a cluster without data centres have different --dc "
                    "labels, or if this node's label names another centre than its own.",
                    [this] { return names_other_dc() || are_labels_mixed() ? 1.0 : 0.0; }) {}

void IdentityWatch::add_conditions(std::vector<client::NodeCondition>& conditions) const {
  for (const auto& joiner : claimants())
    conditions.push_back({"name_claimed", to_text(joiner.node) + " " + to_text(joiner.claims)});
  if (names_other_dc()) conditions.push_back({"dc_labels_mixed", dc_});
}

std::vector<membership::WaitingJoiner> IdentityWatch::claimants() const {
  auto joiners = gossiper_.waiting_joiners();
  std::erase_if(joiners, [](const auto& joiner) { return joiner.claims.is_nil(); });
  return joiners;
}

bool IdentityWatch::names_other_dc() const {
  const auto view = gossiper_.view();
  return view != nullptr && view->find_dc(dc_).value_or(view->self_dc) != view->self_dc;
}

bool IdentityWatch::are_labels_mixed() const {
  const auto view = gossiper_.view();
  return view != nullptr && !view->has_dcs() &&
         std::ranges::any_of(view->members,
                             [this](const auto& one) { return one.record.dc != dc_; });
}

}  // namespace parley::node
