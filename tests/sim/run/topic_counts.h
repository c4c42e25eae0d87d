// How much happened and was checked in runs, by topic.
#pragma once

#include <cstdint>
#include <istream>
#include <map>
#include <ostream>
#include <string>

namespace parley::sim {

class TopicCounts {
 public:
  void count(const std::string& topic, const std::string& what, std::uint64_t more = 1) {
    topics_[topic][what] += more;
  }
  std::map<std::string, std::uint64_t> of(const std::string& topic) const {
    const auto found = topics_.find(topic);
    return found == topics_.end() ? std::map<std::string, std::uint64_t>() : found->second;
  }

  // Between the processes of parley-sim, at the end of a line.
  void write(std::ostream& out) const {
    for (const auto& [topic, counts] : topics_) {
      for (const auto& [what, n] : counts) out << " " << topic << " " << n << what << ",";
    }
  }
  void add(std::istream& in) {
    std::string topic, what;
    for (std::uint64_t n = 0; in >> topic >> n && std::getline(in, what, ',');)
      count(topic, what, n);
  }

  // A line for each topic.
  std::string text() const {
    std::string out;
    for (const auto& [topic, counts] : topics_) {
      out += topic + ":";
      for (const auto& [what, n] : counts) out += " " + std::to_string(n) + " " + what + ",";
      out.back() = '\n';
    }
    return out;
  }

 private:
  std::map<std::string, std::map<std::string, std::uint64_t>> topics_;
};

}  // namespace parley::sim
