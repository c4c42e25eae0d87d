#include "api/doctor/cluster.h"

#include <algorithm>
#include <sstream>

#include "api/doctor/dc_status.h"

namespace parley::api::doctor {

Cluster::Cluster(const Facts& known) : facts(known), centres_(dc_status(known)) {
  for (const auto* list :
       {&facts.status.no_answer, &facts.hints.no_answer, &facts.repair.no_answer})
    silent_.insert(list->begin(), list->end());
  for (const Member& member : members()) {
    by_id_[member.node] = &member;
    if (!by_address_.emplace(member.address, &member).second) by_address_[member.address] = nullptr;
    if (is_up(member) && !is_silent(member) && member.refusal.empty())
      reporting_.push_back(&member);
  }
  placement_ = Placement(*this);
}

const Member* Cluster::find(const std::string& id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

const Member* Cluster::find_at(const std::string& address) const {
  const auto found = by_address_.find(address);
  return found == by_address_.end() ? nullptr : found->second;
}

bool Cluster::is_changed_by(client::RingChangeKind kind, const Member& member) const {
  const client::RingChange& change = facts.change;
  return change.kind == kind &&
         (change.node == member.node ||
          std::ranges::count(change.nodes, member.node, &client::ReplicaAddress::node) > 0);
}

// The status has the same letter for a member that rebuilds its data.
bool Cluster::joins(const Member& member) const {
  return member.status.ends_with('J') &&
         (member.tokens == 0 || is_changed_by(client::RingChangeKind::Join, member));
}

bool Cluster::serves(const Member& member) const {
  return is_up(member) && member.refusal.empty() &&
         (!member.status.ends_with('J') || joins(member));
}

std::string Cluster::label(const Member& member) const {
  if (!member.name.empty()) return full_name(member, has_dcs());
  return find_at(member.address) == nullptr ? member.node : member.address;
}

std::string Cluster::own_label() const {
  const Member* self = has_dcs() ? find(facts.self.node) : nullptr;
  return self != nullptr ? label(*self) : name_or_address(facts.self);
}

std::string Cluster::label_at(const std::string& address) const {
  const Member* member = find_at(address);
  return member == nullptr ? address : label(*member);
}

std::string Cluster::quote(const std::string& text) const {
  constexpr std::size_t kMaxBytes = 300;
  std::string plain = text, out;
  std::ranges::replace_if(
      plain, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, ' ');
  std::istringstream words(plain);
  for (std::string word; words >> word;) {
    if (!out.empty()) out += ' ';
    if (out.size() + word.size() > kMaxBytes) return out + "...";
    const std::size_t end = word.find_last_not_of(",;:.") + 1;
    out += label_at(word.substr(0, end)) + word.substr(end);
  }
  return out;
}

bool Cluster::is_in_unreachable_dc(const Member& member) const {
  const auto dc = std::ranges::find(centres_.dcs, member.dc, &client::DcRow::name);
  return dc != centres_.dcs.end() && is_unreachable(*dc);
}

}  // namespace parley::api::doctor
