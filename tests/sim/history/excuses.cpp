#include "tests/sim/history/excuses.h"

#include <algorithm>

#include "base/check.h"
#include "tests/sim/run/topic_counts.h"

namespace parley::sim {
namespace {

// The result points into the table, so it outlives the argument.
std::string_view registered(std::string_view name) {
  const auto table = excuse_table();
  const auto row = std::ranges::find(table, name, &ExcuseRow::name);
  PARLEY_CHECK(row != table.end());
  return row->name;
}

std::uint64_t count_in(const std::map<std::string, std::uint64_t>& counts, std::string_view name) {
  const auto found = counts.find(std::string(name));
  return found == counts.end() ? 0 : found->second;
}

}  // namespace

void Excuses::grant(std::string_view name, const std::string& key, Period period) {
  PARLEY_CHECK(period.from <= period.until);
  grants_[{registered(name), key}].push_back(period);
}

void Excuses::end(std::string_view name, const std::string& key, Instant now) {
  for (Period& period : grants_[{registered(name), key}]) {
    if (period.until == Instant::max()) period.until = now;
  }
}

bool Excuses::covers(std::string_view name, const std::string& key, Period when) const {
  const auto found = grants_.find({registered(name), key});
  return found != grants_.end() &&
         std::ranges::any_of(found->second, [&](const Period& one) { return one.overlaps(when); });
}

bool Excuses::use(std::string_view name, const std::string& key, Period when) const {
  return use_if(name, covers(name, key, when));
}

bool Excuses::use_if(std::string_view name, bool applies) const {
  const std::string_view known = registered(name);
  if (applies) ++uses_[std::string(known)];
  return applies;
}

std::uint64_t Excuses::uses(std::string_view name) const {
  return count_in(uses_, registered(name));
}

void Excuses::count(const std::string& client, bool is_judged, std::uint64_t operations) const {
  if (operations > 0) (is_judged ? judged_ : excused_)[client] += operations;
}

std::uint64_t Excuses::judged(const std::string& client) const { return count_in(judged_, client); }

std::uint64_t Excuses::excused(const std::string& client) const {
  return count_in(excused_, client);
}

void Excuses::add_to(TopicCounts& counts) const {
  for (const auto& [name, n] : uses_) counts.count("excuses", name, n);
  for (const auto& [client, n] : judged_) counts.count("judged", client, n);
  for (const auto& [client, n] : excused_) counts.count("excused", client, n);
}

}  // namespace parley::sim
