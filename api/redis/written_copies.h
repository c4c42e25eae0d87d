// WrittenCopies: on how many disks the writes of one connection are, as far as is known. Only the
// disks of this node's data centre count. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "replication/requests.h"
#include "replication/version/version.h"

namespace parley::api {

class WrittenCopies {
 public:
  struct Name {
    unsigned database = 0;
    Bytes key;
    auto operator<=>(const Name&) const = default;
  };

  void add(const Name& name, const replication::WriteReply& reply);
  // Of writes whose versions are not known.
  void add_unnamed(std::size_t copies);
  // It was emptied, so nothing more can be learnt about the writes to it.
  void flushed(unsigned database);
  // Each of the writes is on so many disks at least; 0: there was none.
  std::size_t least() const;

  // Are all writes to this key on so many disks?
  struct Question {
    Name name;
    std::size_t copies = 0;
  };
  // Whatever may raise least(), up to `copies`.
  std::vector<Question> questions(std::size_t copies) const;
  // `seen`: the context that a read of the key gave.
  bool are_in(const replication::VersionVector& seen, const Name& name) const;
  // The answer is yes.
  void found(const Question& question);

 private:
  struct Key {
    replication::VersionVector versions;
    std::size_t copies = 0, replicas = 0;
  };
  std::map<Name, Key> keys_;
  // The fewest copies of a write that nobody can ask for: its version is not known, or there were
  // too many.
  std::optional<std::size_t> others_;
};

}  // namespace parley::api
