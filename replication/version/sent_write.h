// SentWrite: what a client sent. Retries of one write have it in common, whoever minted them. An
// op-id alone does not tell, as a caller may use one for two writes by mistake.
#pragma once

#include <tuple>

#include "base/plain_op.h"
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

// Readers see the siblings that agree in this as one, unless they lack an op-id: the attempts of a
// write, and equal plain puts (base/plain_op.h). CRDTs are joined instead.
using ShownWrite = std::tuple<SentWrite, ValueType>;
inline ShownWrite shown_write(const Sibling& sibling) {
  SentWrite sent = sent_write(sibling);
  if (!is_plain_op(sent.op) || sent.is_delete || is_crdt(sibling.type()))
    return {sent, ValueType::String};
  std::fill(sent.op.octets.begin() + kPlainOpSharedBytes, sent.op.octets.end(), 0);
  return {sent, sibling.type()};
}

}  // namespace parley::replication
