// SentWrite: what a client sent. Retries of one write have it in common, whoever minted them. An
// op-id alone does not tell, as a caller may use one for two writes by mistake.
#pragma once

#include "replication/version/version.h"

namespace parley::replication {

struct SentWrite {
  OpId op;
  bool is_delete = false;
  ByteView value;
  auto operator<=>(const SentWrite&) const = default;
};

// Points into the sibling.
inline SentWrite sent_write(const Sibling& sibling) {
  return {sibling.op, sibling.tombstone, sibling.value};
}

}  // namespace parley::replication
