#include "replication/dc_levels.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "membership/placement.h"

namespace parley::replication {
namespace {

std::string dc_names(const membership::View& view, ring::DcSet dcs) {
  std::string names;
  for (const ring::DcId dc : dcs) names += (names.empty() ? "" : " or ") + view.dc_name(dc);
  return names;
}

}  // namespace

Majorities majorities_of(const Level& level, const membership::Distribution& copies,
                         ring::DcId at) {
  const ring::DcSet all = copies.factors.dcs();
  switch (level.kind) {
    case Level::Kind::Serial:
    case Level::Kind::Quorum: return {copies.homes, majority_of(copies.homes.size())};
    case Level::Kind::LocalQuorum: return {ring::DcSet::only(at), 1};
    case Level::Kind::EachQuorum: return {all, std::max<std::size_t>(all.size(), 1)};
    default: return {};
  }
}

std::size_t required_replicas(const Level& level, const membership::Distribution& copies,
                              ring::DcId at) {
  const Majorities wanted = majorities_of(level, copies, at);
  if (wanted.dcs.empty()) return required_replicas(level, copies.factors.total());
  std::vector<std::size_t> sizes;
  for (const ring::DcId dc : wanted.dcs) sizes.push_back(majority_of(copies.factors.of(dc)));
  std::ranges::sort(sizes);
  sizes.resize(wanted.required);
  return std::accumulate(sizes.begin(), sizes.end(), std::size_t{0});
}

bool is_level_met(const Level& level, const membership::Distribution& copies, ring::DcId at,
                  ring::Factors up) {
  const Majorities wanted = majorities_of(level, copies, at);
  if (wanted.dcs.empty())
    return (is_local_level(level) ? up.of(at) : up.total()) >= required_replicas(level, copies, at);
  std::size_t met = 0;
  for (const ring::DcId dc : wanted.dcs) {
    if (up.of(dc) >= majority_of(copies.factors.of(dc))) ++met;
  }
  return met >= wanted.required;
}

std::optional<Error> refusal_of_local_levels(const membership::View& view,
                                             const membership::KeyspaceRecord& keyspace,
                                             ring::DcId dc) {
  if (serves_local_levels(view, keyspace, dc)) return std::nullopt;
  ring::DcSet whole;
  for (const ring::DcId other : keyspace.factors().dcs()) {
    if (serves_local_levels(view, keyspace, other)) whole.add(other);
  }
  const bool fills = keyspace.after().factors.of(dc) > 0;
  return Error{ErrorCode::Unavailable,
               "the data centre " + view.dc_name(dc) +
                   (fills ? " is still being filled with" : " has no replicas of") +
                   " the keyspace " + keyspace.name + ", so it serves no local level: use quorum" +
                   (whole.empty() ? "" : ", ask a node in " + dc_names(view, whole)) +
                   (fills ? ", or wait (parley dc status shows the progress)"
                          : ", or give it replicas (parley keyspace alter --rf)")};
}

Level nearest_majority(const membership::View& view, const membership::KeyspaceRecord& keyspace) {
  const bool is_local = view.has_dcs() && serves_local_levels(view, keyspace, view.self_dc);
  return {is_local ? Level::Kind::LocalQuorum : Level::Kind::Quorum, 0};
}

bool needs_other_dc(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                    const Level& level) {
  switch (level.kind) {
    case Level::Kind::LocalQuorum:
    case Level::Kind::Number: return false;
    case Level::Kind::One:
    case Level::Kind::Any: return !serves_local_levels(view, keyspace, view.self_dc);
    case Level::Kind::Serial:
    case Level::Kind::Quorum: return !is_sole_home(view, keyspace, view.self_dc);
    case Level::Kind::EachQuorum:
    case Level::Kind::All:
      return keyspace.factors().dcs().size() > 1 || !is_sole_home(view, keyspace, view.self_dc);
  }
  PARLEY_UNREACHABLE();
}

}  // namespace parley::replication
