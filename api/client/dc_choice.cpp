#include "api/client/dc_choice.h"

#include <algorithm>

namespace parley::client {

const std::string* DcChoice::dc_of(const Endpoint& endpoint) const {
  if (const auto found = listed_.find(endpoint); found != listed_.end()) return &found->second;
  const auto found = greeted_.find(endpoint);
  return found == greeted_.end() ? nullptr : &found->second;
}

bool DcChoice::is_remote(const Endpoint& endpoint) const {
  if (name_.empty()) return false;
  const std::string* dc = dc_of(endpoint);
  return dc != nullptr && *dc != name_;
}

bool DcChoice::is_deciding(const Endpoint& endpoint) const {
  return name_.empty() && earlier_members_.empty() && earlier_given_.empty() &&
         endpoint == given_.front();
}

bool DcChoice::needs_greeting(const Endpoint& endpoint) const {
  if (earlier_members_.contains(endpoint) || earlier_given_.contains(endpoint)) return false;
  return name_.empty() ? !is_deciding(endpoint) : dc_of(endpoint) == nullptr;
}

void DcChoice::greeted(const Endpoint& endpoint, const std::string& dc) {
  if (is_deciding(endpoint)) name_ = dc;
  if (std::ranges::count(given_, endpoint) > 0) greeted_[endpoint] = dc;
}

void DcChoice::served_without_dc(const Endpoint& endpoint) {
  if (std::ranges::count(given_, endpoint) > 0) earlier_given_.insert(endpoint);
}

void DcChoice::choose_by(const Endpoint& endpoint) {
  if (const std::string* dc = name_.empty() ? dc_of(endpoint) : nullptr) name_ = *dc;
}

bool DcChoice::learned(const Topology& topology) {
  if (topology.dc.empty()) {
    if (!listed_.empty()) return false;  // that node has not heard of the centres yet
    earlier_members_.clear();
    for (const Topology::Node& node : topology.nodes) {
      earlier_members_.insert(node.client);
      if (node.machine_port != 0) earlier_members_.insert(node.machine_endpoint());
    }
    return true;
  }
  listed_.clear();
  for (const Topology::Node& node : topology.nodes) {
    listed_[node.client] = topology.dc;
    if (node.machine_port != 0) listed_[node.machine_endpoint()] = topology.dc;
  }
  for (const Topology::RemoteNode& node : topology.remote_nodes) listed_[node.client] = node.dc;
  for (const Endpoint& endpoint : earlier_members_) choose_by(endpoint);
  for (const Endpoint& endpoint : earlier_given_) choose_by(endpoint);
  for (const Endpoint& endpoint : given_) choose_by(endpoint);
  if (name_.empty()) name_ = topology.dc;
  const bool is_local = topology.dc == name_;
  if (is_local && referrals_.empty()) return true;
  referrals_.clear();
  for (const auto& [endpoint, dc] : listed_) {
    if (dc == name_) referrals_.push_back(endpoint);
  }
  return is_local;
}

}  // namespace parley::client
