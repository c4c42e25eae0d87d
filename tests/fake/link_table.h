// What is said of single links of a fake world.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "tests/fake/fake_link.h"

namespace parley::fake {

// Which of them are cut. Each cut is one of its own: where several lie on each other, the link is
// whole again when the last of them is mended.
class LinkCuts {
 public:
  void add(const std::string& from, const std::string& to, Traffic what);
  // One cut of this kind; changes nothing where there is none.
  void remove(const std::string& from, const std::string& to, Traffic what);
  void clear(const std::string& a, const std::string& b);
  void clear();

  // An address stands in this closed network from now on; 0: in the one in which all others are.
  void enclose(const std::string& address, unsigned network);

  bool has(const std::string& from, const std::string& to, Traffic what) const;

 private:
  using Counts = std::array<unsigned, 2>;  // of datagrams, of streams
  static bool is_of(std::size_t i, Traffic what);
  unsigned network_of(const std::string& address) const;

  std::map<std::pair<std::string, std::string>, Counts> cuts_;
  std::map<std::string, unsigned> networks_;  // of those that are in closed ones
};

// How they deliver, each direction for itself.
class LinkTable {
 public:
  LinkRules usual;
  // From now on apart from the usual ones.
  LinkRules& own(const std::string& from, const std::string& to);
  const LinkRules& of(const std::string& from, const std::string& to) const;
  void forget();
  void forget(const std::string& from, const std::string& to);

 private:
  std::map<std::pair<std::string, std::string>, LinkRules> own_;
};

// Addresses may be at sites, such as data centres. Between two sites a delay is added to that of
// the link, and healing leaves it. An address without a site is near all of them. One direction
// between two addresses may have such a lasting delay too, which adds to that of their sites.
class Sites {
 public:
  using Site = std::optional<std::size_t>;
  void place(const std::string& address, Site site);
  Site of(const std::string& address) const;
  void set_delay(std::size_t a, std::size_t b, Duration each_way);
  void set_link_delay(const std::string& from, const std::string& to, Duration delay);
  void clear_link_delays() { link_delays_.clear(); }
  Duration delay(const std::string& from, const std::string& to) const;
  // Of streams between sites.
  void count(const std::string& from, const std::string& to, std::size_t bytes);
  std::uint64_t bytes_across() const { return bytes_across_; }

 private:
  std::map<std::string, std::size_t> sites_;
  std::map<std::pair<Site, Site>, Duration> delays_;
  std::map<std::pair<std::string, std::string>, Duration> link_delays_;
  std::uint64_t bytes_across_ = 0;
};

}  // namespace parley::fake
