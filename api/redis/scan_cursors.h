// ScanCursors: the cursors of SCAN, which clients parse as numbers. Some keep them in doubles,
// which are exact up to 53 bits. So a cursor is usually a token without its lowest bits, and all
// tokens with one cursor belong to the same page.
//
// A partition may be too large for a page, and no number can hold a key. So in a keyspace with a
// separator only even cursors are tokens, and odd ones name keys that this machine remembers.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <utility>

#include "base/partitioner.h"
#include "base/result.h"
#include "base/units.h"
#include "runtime/shared_cache.h"

namespace parley::api {

class ScanCursors {
 public:
  // The oldest keys are forgotten beyond these.
  static constexpr std::size_t kMaxKeys = 4096, kMaxBytes = 2_MiB;

  struct Position {
    Token from = 0;
    Bytes after = {};
  };

  static std::uint64_t of_token(const Partitioner& partitioner, Token token);
  // The result is the last token that has the same cursor.
  static Token last_alike(const Partitioner& partitioner, Token token);

  // Keys are then remembered there, where the other nodes of the machine find them.
  void share(runtime::SharedCache* shared) { shared_ = shared; }
  // The cursor goes on behind this key.
  std::uint64_t remember(const std::string& keyspace, const Bytes& key);
  // InvalidArgument: it is no cursor, or its key is not known here.
  Result<Position> find(const std::string& keyspace, const Partitioner& partitioner,
                        std::uint64_t cursor) const;

 private:
  using Name = std::pair<std::string, std::uint64_t>;  // keyspace and cursor
  using Keys = std::list<std::pair<Name, Bytes>>;

  std::optional<Bytes> key_of(const Name& name) const;
  void forget(Keys::iterator key);

  runtime::SharedCache* shared_ = nullptr;
  Keys keys_;  // the oldest first
  std::map<Name, Keys::iterator> by_name_;
  std::size_t bytes_ = 0;
};

}  // namespace parley::api
