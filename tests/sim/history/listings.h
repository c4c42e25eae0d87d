// Whether what clients were told of all keys can be true. Each page of a listing is judged by
// itself: it must have, in order and once, all keys from where it begins to where the
// next one does. Then the pages of a whole scan or range have each key exactly once.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/history/history.h"

namespace parley::sim {

class Listings {
 public:
  explicit Listings(History& history) : history_(history) {}

  // The number of a page, which is asked for now.
  std::size_t begin(const client::ScanOptions& options, Instant now, std::size_t dc = 0);
  // Judges what it says at once.
  void end(std::size_t number, const Call& call, client::ScanPage page, Instant now);
  // The same for a page of a range.
  std::size_t begin(const client::Range& range, const client::ReadOptions& options, Instant now,
                    std::size_t dc = 0);
  void end(std::size_t number, const Call& call, const client::RangePage& page, Instant now);
  // Somebody else writes this key, and whether it may come here is judged elsewhere.
  void may_appear(const std::string& key) { others_.insert(key); }
  const std::set<std::string>& others() const { return others_; }

 private:
  struct Asked {
    client::ScanOptions options;
    Instant begun{};
    std::map<std::string, KeyModel::Snapshot> then;  // of all keys that had been written
    Replicas replicas;
    std::optional<client::Range> range = {};  // its cursor is the page's `after`
    Scope scope = kQuorumScope;               // by which it is judged
  };
  using Keys = std::map<std::string, const char*>;  // each with an excuse, or null
  using Position = std::pair<Token, Bytes>;
  Position position_of(const std::string& key) const;
  bool is_in(const std::string& key, const Asked& asked, const client::ScanPage& page) const;
  static std::string named(const Asked& asked, const client::ScanPage& page);
  bool judge_level(const Asked& asked, const Call& call, const client::ScanPage& page);
  void judge_order(const Asked& asked, const client::ScanPage& page);
  void judge_values(const Asked& asked, const client::ScanPage& page, Instant now);
  void judge_keys(const Asked& asked, const client::ScanPage& page);
  Keys possible(const Asked& asked, const client::ScanPage& page) const;
  const char* why_not(const std::string& key) const;
  Keys needed(const Asked& asked, const client::ScanPage& page) const;
  void judge_count(const Asked& asked, const client::ScanPage& page, const Keys& may,
                   const Keys& must);

  History& history_;
  std::vector<Asked> pages_;
  std::set<std::string> others_;
};

}  // namespace parley::sim
