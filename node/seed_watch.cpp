#include "node/seed_watch.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace parley::node {
namespace {

constexpr std::size_t kMaxAdvisedSeeds = 3;

// The list has one node each of a few other machines, and prefers those that are up.
std::string advised_seeds(const membership::View& view) {
  const membership::Member* self = view.find(view.self);
  if (self == nullptr) return "";
  std::vector<const membership::Member*> members;
  members.reserve(view.members.size());
  for (const membership::Member& member : view.members) members.push_back(&member);
  std::ranges::sort(members, {}, [](const membership::Member* one) {
    return std::pair(!one->is_up(), one->record.peer());
  });
  std::set<std::uint64_t> machines{self->record.ring.machine_id()};
  std::string list;
  for (const membership::Member* member : members) {
    if (machines.size() > kMaxAdvisedSeeds) break;
    if (machines.insert(member->record.ring.machine_id()).second)
      list += (list.empty() ? "" : ",") + to_text(member->record.peer());
  }
  return list;
}

}  // namespace

SeedWatch::SeedWatch(membership::Gossiper& gossiper, SeedBook& seeds, bool found, Logger log)
    : gossiper_(gossiper), seeds_(seeds), found_(found), log_(log) {
  gossiper.observe(this);
}

std::optional<client::NodeCondition> SeedWatch::condition() const {
  if (!found_ && seeds_.may_name_others()) return std::nullopt;
  const auto view = gossiper_.view();
  std::string seeds = view != nullptr ? advised_seeds(*view) : "";
  if (seeds.empty()) return std::nullopt;
  return client::NodeCondition{"seeds_missing", std::move(seeds), found_ ? 1U : 0U};
}

void SeedWatch::view_changed(const membership::ViewPtr&) {
  if (has_logged_) return;
  const auto missing = condition();
  if (!missing) return;
  has_logged_ = true;
  log_.warn("seed.missing",
            {{"advice",
              "this node may found a second cluster if it loses its disk: from now on, start it "
              "with --seed " +
                  missing->detail + (found_ ? " and without --found" : "")}});
}

}  // namespace parley::node
