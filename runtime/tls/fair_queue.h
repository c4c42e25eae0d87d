// FairQueue: whose turn it is among the connections of many hosts, and who goes when there are too
// many. Hosts take turns, so one that floods delays only itself. Within a host the oldest
// connection goes first, so that in a burst some finish early instead of all late. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace parley::runtime {

class FairQueue {
 public:
  using Id = std::uint64_t;  // rises with each connection

  void add(const std::string& host, Id id) { all_[host].insert(id); }
  void remove(const std::string& host, Id id) {
    erase(all_, host, id);
    erase(waiting_, host, id);
  }

  void wait(const std::string& host, Id id) { waiting_[host].insert(id); }
  bool has_waiting() const { return !waiting_.empty(); }
  // Somebody must be waiting.
  Id take_next() {
    auto next = waiting_.upper_bound(served_last_);
    if (next == waiting_.end()) next = waiting_.begin();
    const Id id = *next->second.begin();
    served_last_ = next->first;
    erase(waiting_, served_last_, id);
    return id;
  }

  // The oldest connection of the hosts that have most. There must be one.
  Id to_evict() const {
    const auto rank = [](const auto& host) {
      return std::pair(host.second.size(), ~*host.second.begin());
    };
    return *std::ranges::max_element(all_, {}, rank)->second.begin();
  }

 private:
  using ByHost = std::map<std::string, std::set<Id>>;

  static void erase(ByHost& hosts, const std::string& host, Id id) {
    const auto found = hosts.find(host);
    if (found == hosts.end()) return;
    found->second.erase(id);
    if (found->second.empty()) hosts.erase(found);
  }

  ByHost all_, waiting_;
  std::string served_last_;
};

}  // namespace parley::runtime
