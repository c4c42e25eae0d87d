// Context tokens: a causal context as clients carry it, bound to keyspace and key and
// authenticated with the cluster key, so that a forged, damaged or foreign one is refused before
// anything happens.
#pragma once

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"
#include "replication/version/version.h"

namespace parley::replication {

// It has room for a counter of 40,000 actors.
inline constexpr std::size_t kContextTokenBytesMost = 4_MiB;
// Beyond these, the token of a plain key is cut (write_context.h). In base64, that of a read fits
// into 4 KiB of HTTP headers beside the ETag of 16 siblings. That of a write has room for all of a
// read's and a few more actors, and its own dots come on top.
inline constexpr std::size_t kMaxReadTokenBytes = 1536, kMaxWriteTokenBytes = 1760;

// At most: format 1, code 16, and a context with format 1, stamp 8, count 4 and entries of 32.
constexpr std::size_t token_bytes(std::size_t entries) { return 30 + 32 * entries; }

// Hints may add an actor with each write, so they stop here.
inline constexpr std::size_t kHintContextEntriesMost = 1024;

// Raw bytes; the command line shows them as base64url.
Bytes seal_context(ByteView cluster_key, const KeyspaceId& keyspace, ByteView key,
                   const CausalContext& context);
// BadContext with one clear line for anything that was not sealed for this very key.
Result<CausalContext> open_context(ByteView cluster_key, const KeyspaceId& keyspace, ByteView key,
                                   ByteView token);

}  // namespace parley::replication
