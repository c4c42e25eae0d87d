// The item in which an attempt keeps the context that it was sent with. Pure.
//
// A caller's repeat may have read the key anew. If its origin knows no earlier attempt, it gets a
// dot, and replaces that attempt or its successor. The retry log (retry_log.h) must not take this
// for the work of another write, since to drop the repeat would lose all of them.
#pragma once

#include <span>

#include "replication/version/retry_log.h"

namespace parley::replication {

// An empty context needs no item.
void set_attempt_context(Sibling& attempt, const VersionVector& seen,
                         std::span<const Dot> own_dots);

// Marks the attempt as a new write if its context is later than one of the logged attempts. The
// mark outlasts the log's entry.
void mark_if_new_write(Sibling& attempt, std::span<const LoggedAttempt> logged);
bool is_new_write(const Sibling& attempt);

// These items, with the context of `attempt` in place of their own.
Bytes with_context_of(const Sibling& attempt, ByteView items);
Bytes without_attempt_context(ByteView items);

}  // namespace parley::replication
