#include "api/doctor/cluster.h"

#include <algorithm>
#include <sstream>

#include "api/doctor/dc_status.h"

namespace parley::api::doctor {
namespace {

char status_letter(client::RingChangeKind kind) {
  using Kind = client::RingChangeKind;
  if (kind == Kind::Join || kind == Kind::Rebuild) return 'J';
  return kind == Kind::Leave || kind == Kind::Removal ? 'L' : 'M';
}

}  // namespace

Cluster::Cluster(const Facts& known)
    : facts(known), machines_(machines_of(known.status)), centres_(dc_status(known)) {
  for (const Machine& machine : machines_) {
    for (const Member* node : machine.nodes) machine_by_id_[node->node] = &machine;
  }
  for (const auto* list :
       {&facts.status.no_answer, &facts.hints.no_answer, &facts.repair.no_answer})
    silent_.insert(list->begin(), list->end());
  for (const Member& member : members()) {
    by_id_[member.node] = &member;
    const auto [entry, is_unique] = by_address_.emplace(node_address(member), &member);
    if (!is_unique) entry->second = nullptr;
    if (reports(member)) reporting_.push_back(&member);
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

std::vector<const Member*> Cluster::select(const MemberTest& test) const {
  const auto passes = [&test](const Member* node) { return test(*node); };
  std::vector<const Member*> out;
  for (const Machine& machine : machines_) {
    if (std::ranges::all_of(machine.nodes, passes))
      out.push_back(&machine.total);
    else
      std::ranges::copy_if(machine.nodes, std::back_inserter(out), passes);
  }
  return out;
}

bool Cluster::reports(const Member& member) const {
  return is_up(member) && !is_silent(member) && member.refusal.empty();
}

bool Cluster::is_changed_by(client::RingChangeKind kind, const Member& member) const {
  const client::RingChange& change = facts.change;
  if (change.kind != kind) return false;
  const auto is_listed = [&change](const Member* one) {
    return change.node == one->node ||
           std::ranges::count(change.nodes, one->node, &client::ReplicaAddress::node) > 0;
  };
  if (member.machine == 0) return is_listed(&member);
  // A change may list one node for its machine, and the other nodes may shift while one joins or
  // goes. So the status tells which are meant.
  return member.status.ends_with(status_letter(kind)) &&
         std::ranges::any_of(machine_of(member).nodes, is_listed);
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
  if (!member.name.empty()) return seat_name(member, has_dcs());
  if (member.seat != 0) return to_text(Endpoint{member.address, member.peer_port});
  return find_at(member.address) == nullptr ? member.node : member.address;
}

std::string Cluster::own_label() const {
  const Member* self = has_dcs() ? find(facts.self.node) : nullptr;
  return self != nullptr ? machine_label(*self) : name_or_address(facts.self);
}

std::string Cluster::label_at(const std::string& address) const {
  const Member* member = find_at(address);
  return member == nullptr ? address : label(*member);
}

std::string Cluster::machine_label_at(const std::string& address) const {
  const Member* member = find_at(address);
  return member == nullptr ? address : machine_label(*member);
}

std::vector<std::string> Cluster::labels(const MemberTest& test) const {
  std::vector<std::string> out;
  for (const Member* member : select(test)) out.push_back(label(*member));
  return out;
}

std::vector<std::string> Cluster::labels_at(const std::vector<std::string>& addresses) const {
  const std::set<std::string> all(addresses.begin(), addresses.end());
  const auto is_listed = [&all](const Member* node) { return all.contains(node_address(*node)); };
  std::vector<std::string> out;
  for (const std::string& address : addresses) {
    const Member* member = find_at(address);
    if (member == nullptr || !std::ranges::all_of(machine_of(*member).nodes, is_listed))
      out.push_back(label_at(address));
    else if (member == machine_of(*member).nodes.front())
      out.push_back(machine_label(*member));
  }
  return out;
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
    const std::string address = word.substr(0, end);
    const Member* member = find_at(address);
    // An address without a port may mean a first node or its whole machine.
    out += member != nullptr && member->seat == 1 ? machine_label(*member) : label_at(address);
    out += word.substr(end);
  }
  return out;
}

bool Cluster::is_in_unreachable_dc(const Member& member) const {
  const auto is_up_there = [&member](const Member& one) {
    return one.dc == member.dc && is_up(one);
  };
  return std::ranges::count(facts.status.dcs, member.dc) > 0 &&
         std::ranges::none_of(members(), is_up_there);
}

}  // namespace parley::api::doctor
