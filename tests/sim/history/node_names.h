// What those who check call a node: its first address, wherever it is by now. Replies name nodes by
// the addresses of the moment.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "api/client.h"
#include "base/ids.h"

namespace parley::sim {

class NodeNames {
 public:
  void node_is(const NodeId& node, const std::string& name) { by_node_[to_text(node)] = name; }
  // From now on, and nobody else is there.
  void is_at(const std::string& name, const std::string& address) {
    std::string& there = by_address_[address];
    const auto began_there = [&address](const auto& node) { return node.second == address; };
    if (there.empty() && std::ranges::any_of(by_node_, began_there)) there = address;
    if (!there.empty() && there != name) shared_.insert(address);
    there = name;
  }

  // `node`: its id as replies have it; "": not told, then whoever was at the address last.
  std::string name(const std::string& node, const std::string& address) const {
    if (by_address_.empty() || address.empty()) return address;  // nobody has moved
    const auto of_node = by_node_.find(node);
    if (of_node != by_node_.end()) return of_node->second;
    const auto there = by_address_.find(address);
    return there == by_address_.end() ? address : there->second;
  }
  // Does the text name a place where this node, or a copy of it, has been?
  bool names_place_of(const std::string& name, const std::string& text) const {
    return text.find(name) != std::string::npos ||
           std::any_of(by_address_.begin(), by_address_.end(), [&](const auto& place) {
             return place.second == name && text.find(place.first + ":") != std::string::npos;
           });
  }
  void rename(client::WriteResult& result) const {
    for (auto& replica : result.replicas) {
      replica.address = name(replica.node, replica.address);
      replica.hint_holder = holder(replica.hint_holder);
    }
    for (auto& one : result.hint_holders) one = holder(one);
  }
  // A reply names who keeps a hint by address alone, which may have been another node's before.
  static bool is_unclear(const std::string& holder) { return holder.starts_with(kOneOf); }

  // Of gossip, or of copies.
  template <typename Row>
  void rename(std::vector<Row>& rows) const {
    for (Row& row : rows) row.address = name(row.node, row.address);
  }

 private:
  static constexpr const char* kOneOf = "one of those at ";
  std::string holder(const std::string& text) const {
    const std::string address = text.substr(0, text.find(':'));  // a further node has its port
    return shared_.contains(address) ? kOneOf + address : name("", address);
  }

  std::set<std::string> shared_;
  std::map<std::string, std::string> by_node_;
  std::map<std::string, std::string> by_address_;  // of those who have moved, and where they were
};

}  // namespace parley::sim
