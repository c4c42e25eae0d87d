// The exceptions to the checkers' rules. Some faults take a promise away, and a checker then
// excuses its breach. Every excuse has a name and a reason in one table (excuse_table.cpp), holds
// for one key and one period, and is counted whenever it is used. Checkers also count each
// operation as judged or excused, so that a checker which has gone blind is noticed.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/units.h"

namespace parley::sim {

struct ExcuseRow {
  std::string_view name;
  std::string_view reason;
  std::string_view extent;  // the rules, the key and the period
};
std::span<const ExcuseRow> excuse_table();

// A period includes both of its ends.
struct Period {
  Instant from{}, until{};

  static Period at(Instant time) { return {time, time}; }
  static Period since(Instant time) { return {time, Instant::max()}; }
  static Period up_to(Instant time) { return {Instant::min(), time}; }
  bool overlaps(const Period& other) const { return from <= other.until && other.from <= until; }
};

// A broken rule, which is a violation unless it has an excuse.
struct Finding {
  std::string rule, what;
  const char* excuse = nullptr;
};

class TopicCounts;

// A name that is not in the table fails a check. For a rule about a node, the key is its name.
class Excuses {
 public:
  void grant(std::string_view name, const std::string& key, Period period);
  // The grants of this name and key that have no end yet end now.
  void end(std::string_view name, const std::string& key, Instant now);
  // Whether a grant overlaps `when`. Nothing is counted.
  bool covers(std::string_view name, const std::string& key, Period when) const;
  // The same, but a yes counts as a use. A checker asks this last, when its rule is broken.
  bool use(std::string_view name, const std::string& key, Period when) const;
  // For an excuse whose key and period follow from the checker's own records, such as the
  // attempts of one write. Returns `applies`, and counts a use if it is true.
  bool use_if(std::string_view name, bool applies) const;
  std::uint64_t uses(std::string_view name) const;

  // An answered operation of a kind of client is judged if a wrong answer would have failed.
  void count(const std::string& client, bool is_judged, std::uint64_t operations = 1) const;
  // The run has this kind of client, so its share is reported even if nothing is counted.
  void expect(const std::string& client) { judged_.try_emplace(client); }
  std::uint64_t judged(const std::string& client) const;
  std::uint64_t excused(const std::string& client) const;

  void add_to(TopicCounts& counts) const;

 private:
  std::map<std::pair<std::string_view, std::string>, std::vector<Period>> grants_;
  // Counting changes no verdict, so checkers that only read may do it.
  mutable std::map<std::string, std::uint64_t> uses_, judged_, excused_;
};

}  // namespace parley::sim
