// The updates, deletes and puts of one counter, set or map, and whether a read can be true. It
// knows no versions or contexts, but only what each caller was shown. Pure.
//
// Each addition, member or value is an element, which is written once. Elements have a mark, and a
// counter or a field shows mark i as the number (-4)^i, so a total tells which elements it counts.
#pragma once

#include <bitset>
#include <variant>

#include "tests/sim/eventual/crdt_history.h"

namespace parley::sim {

// By their numbers in the history.
using Elements = std::bitset<192>;

// Instant::max(): it has not happened.
struct RemovalOp {
  bool is_update = false;  // else it is a delete or put
  Instant begun{};
  bool is_majority = true;
  // What its caller was shown with its context, or what an update has found at its replica.
  // nullopt: it has read the key by itself, and nobody knows what it found.
  std::optional<Elements> seen = {};
  std::set<std::string> fields = {};  // that an update sets or removes
  Elements made = {};
  Instant acked = Instant::max();
  Instant stored = Instant::max();  // a majority has it
  bool has_effect = true;
  Elements may_spare = {};  // of `seen`
  bool may_repeat = false;  // a put may have several versions
};

class RemovalHistory {
 public:
  static constexpr std::size_t kMaxMarks = CrdtHistory::kMaxCounterUpdates;
  // The field of a counter's elements, and that of a string which is put beside a CRDT.
  static constexpr const char *kTotal = "total", *kString = "string";
  using Pairs = std::vector<std::pair<std::string, std::string>>;

  static std::string number_of(std::size_t mark);
  static std::string text_of(std::size_t mark) { return "v" + std::to_string(mark); }

  RemovalOp& add(const RemovalOp& op) { return ops_.emplace_back(op); }
  // The op writes the mark into this field. A member of a set is a field, named text_of(mark).
  void make(RemovalOp& op, const std::string& field, std::size_t mark);
  CrdtTouch& touch(const CrdtTouch& one) { return touches_.emplace_back(one); }

  // Of fields and their values. The violation names no key.
  std::variant<Elements, Violation> decode(const Pairs& pairs) const;
  // nullopt: some value is malformed.
  static std::optional<Pairs> pairs_of(const std::vector<client::Value>& values);
  // What is left after an op whose `seen` is known.
  Elements after(const RemovalOp& op) const;

  struct Read {
    Elements shown;
    Period when;  // Below a majority, it begins at Instant::min().
    ClockDoubt clocks = {};
    LostSince is_lost = never_lost;
    bool has_strings = true;  // false: it would not show them
  };
  std::optional<Violation> judge(const Read& read, const Excuses& excuses) const;

  // Elements that are shown, although an acknowledged removal of their field overlapped or followed
  // their write. The second number counts those beside which it has removed something.
  std::pair<std::size_t, std::size_t> survivors(const Elements& shown) const;
  std::string text_of(const Elements& elements) const;

 private:
  struct Element {
    std::string field;
    std::size_t mark = 0;
    const RemovalOp* op = nullptr;
  };
  Elements aimed_at(const RemovalOp& op) const;
  Elements must_remove(const RemovalOp& op, const Read& read) const;
  Elements may_remove(const RemovalOp& op) const;
  Elements hidden_totals() const;
  bool may_have_expired(const RemovalOp& op, const Read& read) const;
  const char* excuse_for_return(const RemovalOp& op, const Read& read) const;
  bool is_struck(const RemovalOp& op, const Read& read) const;
  std::vector<const RemovalOp*> known_ops(const Read& read) const;

  std::deque<RemovalOp> ops_;
  std::vector<Element> elements_;
  std::deque<CrdtTouch> touches_;
};

}  // namespace parley::sim
