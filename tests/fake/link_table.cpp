#include "tests/fake/link_table.h"

namespace parley::fake {

void LinkCuts::add(const std::string& from, const std::string& to, Traffic what) {
  auto& counts = cuts_[{from, to}];
  for (std::size_t i = 0; i < counts.size(); ++i) counts[i] += is_of(i, what) ? 1 : 0;
}

void LinkCuts::remove(const std::string& from, const std::string& to, Traffic what) {
  const auto found = cuts_.find({from, to});
  if (found == cuts_.end()) return;
  auto& counts = found->second;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    if (is_of(i, what) && counts[i] > 0) --counts[i];
  }
  if (counts == Counts{}) cuts_.erase(found);
}

void LinkCuts::clear(const std::string& a, const std::string& b) {
  cuts_.erase({a, b});
  cuts_.erase({b, a});
}

void LinkCuts::clear() { cuts_.clear(); }

void LinkCuts::enclose(const std::string& address, unsigned network) {
  if (network == 0) {
    networks_.erase(address);
  } else {
    networks_[address] = network;
  }
}

bool LinkCuts::has(const std::string& from, const std::string& to, Traffic what) const {
  if (!networks_.empty() && network_of(from) != network_of(to)) return true;
  if (cuts_.empty()) return false;
  const auto found = cuts_.find({from, to});
  if (found == cuts_.end()) return false;
  return (is_of(0, what) && found->second[0] > 0) || (is_of(1, what) && found->second[1] > 0);
}

bool LinkCuts::is_of(std::size_t i, Traffic what) {
  return (static_cast<unsigned>(what) & (1U << i)) != 0;
}

unsigned LinkCuts::network_of(const std::string& address) const {
  const auto found = networks_.find(address);
  return found == networks_.end() ? 0 : found->second;
}

LinkRules& LinkTable::own(const std::string& from, const std::string& to) {
  return own_.emplace(std::pair{from, to}, usual).first->second;
}

const LinkRules& LinkTable::of(const std::string& from, const std::string& to) const {
  if (own_.empty()) return usual;
  const auto found = own_.find({from, to});
  return found == own_.end() ? usual : found->second;
}

void LinkTable::forget() { own_.clear(); }

void LinkTable::forget(const std::string& from, const std::string& to) { own_.erase({from, to}); }

void Sites::place(const std::string& address, Site site) {
  if (site) sites_[address] = *site;
}

Sites::Site Sites::of(const std::string& address) const {
  const auto found = sites_.find(address);
  return found == sites_.end() ? Site() : found->second;
}

void Sites::set_delay(std::size_t a, std::size_t b, Duration each_way) {
  delays_[{a, b}] = delays_[{b, a}] = each_way;
}

void Sites::set_link_delay(const std::string& from, const std::string& to, Duration delay) {
  link_delays_[{from, to}] = delay;
}

Duration Sites::delay(const std::string& from, const std::string& to) const {
  const auto link = link_delays_.empty() ? link_delays_.end() : link_delays_.find({from, to});
  const Duration own = link == link_delays_.end() ? Duration() : link->second;
  if (sites_.empty()) return own;
  const auto found = delays_.find({of(from), of(to)});
  return found == delays_.end() ? own : own + found->second;
}

void Sites::count(const std::string& from, const std::string& to, std::size_t bytes) {
  if (!sites_.empty() && delays_.contains({of(from), of(to)})) bytes_across_ += bytes;
}

}  // namespace parley::fake
