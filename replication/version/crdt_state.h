// CrdtState: the value of a counter, set or map in the form that merges (Bieniusa et al. 2012, "An
// optimized conflict-free replicated set"). A value; pure.
//
// It lists *elements*, each with the dot that made it, and the dots that it has seen. In a join, an
// element stays unless the other side has seen its dot and lacks it. An element is a value of a
// field, or the sum of what one actor has added to a field. A counter is a map with one field,
// whose name is empty, and a set is a map whose values are empty.
#pragma once

#include <deque>
#include <span>
#include <vector>

#include "replication/version/cleared.h"
#include "values/key_state.h"

namespace parley::replication {

// It points into the siblings and edits that it was made of.
class CrdtState {
 public:
  struct Element {
    ByteView field;
    ByteView data;  // a value, or the text of a sum
    Dot dot;
    std::uint64_t time = 0;  // Of concurrent values, the latest is shown. A sum has none.
    bool is_sum() const { return time == 0; }
    auto operator<=>(const Element&) const = default;
  };

  struct Author {
    Dot dot;
    WallTime now;
    std::uint64_t first_counter = 0;  // that its actor has given since its last restart or ballot
  };

  CrdtState() = default;
  // Of an update, or of a put, which has the form that readers see and gives its elements its dot.
  // A sibling without a value, or of another type, has no elements.
  explicit CrdtState(const Sibling& sibling);
  CrdtState(CrdtState&&) = default;
  CrdtState& operator=(CrdtState&&) = default;

  VersionVector seen;
  const std::vector<Element>& elements() const { return elements_; }

  void join(const CrdtState& other);
  // Drops the elements that `cleared` removes. The calls below expect that this was done.
  void remove(const Cleared& cleared);
  // The form that readers see (base/collection.h).
  Bytes shown(ValueType type, const Cleared& cleared) const;
  // Applies the edits of an update, and adds the sums that they remove to `cleared`. Error:
  // TooLarge, after which both are unusable.
  Status edit(std::span<const values::CrdtEdit> edits, const Author& author, Cleared& cleared);
  Bytes encode(ValueType type) const;

  // Adds the entries that would remove all that it has seen.
  void add_entries(std::vector<Cleared::Entry>& entries) const;
  // Adds the names of the entries without which it would show something else.
  void add_needed_names(const Cleared& cleared, std::vector<std::uint64_t>& names) const;

 private:
  struct FieldEdit;
  Status add(std::span<const Element> held, const FieldEdit& edit, const Author& author,
             const Cleared& cleared, std::vector<Element>& kept);
  Status check_sums(const Cleared& cleared) const;

  std::vector<Element> elements_;  // sorted
  std::deque<Bytes> new_sums_;
};

// Whether its value has the form that merges.
bool is_crdt_update(const Sibling& sibling);
// CrdtState::seen, without the cost of the elements.
VersionVector seen_by_update(const Sibling& sibling);

}  // namespace parley::replication
