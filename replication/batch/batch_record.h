// BatchRecord: a batch as its log keeps it. Every write is a finished version set, so carrying it
// out again is a merge that changes nothing, and what has replaced it stays. Pure.
//
// The record is the value of a serial key in the keyspace `system`, named by the batch's op-id.
// Its creation decides the batch. Once a majority of each key's owners has the write, it is
// deleted. The op-id of that delete is the digest, so a retry can still be compared.
#pragma once

#include <vector>

#include "membership/view.h"
#include "replication/requests.h"
#include "replication/time/times.h"
#include "replication/version/version.h"

namespace parley::replication {

struct BatchRecord {
  static constexpr std::size_t kMaxBytes = 4_MiB;

  struct Write {
    KeyspaceId keyspace;
    storage::KeyspaceNumber number = 0;
    Bytes key;
    Bytes set;  // encoded; empty for a touch that found nothing
    bool is_delete = false;
  };

  OpId digest;            // of what the client sent
  WallTime begun;         // neither its first attempt nor any of its versions is older
  WallTime needed_until;  // as in Proposal
  std::vector<Write> writes = {};

  Bytes encode() const;
  static Result<BatchRecord> decode(ByteView bytes);
};

// The view has the keyspaces of all writes.
OpId batch_digest(const std::vector<WriteRequest>& writes, const membership::View& view);

// What all versions of a batch share.
struct BatchStamp {
  OpId op;
  WriteTime time;
  std::uint64_t nonce = 0;
};

// The write that replaces or touches what a majority of the key's owners has. `cleared` is what
// cleared_by_replacing() says of that.
BatchRecord::Write decide_batch_write(const WriteRequest& write,
                                      const membership::KeyspaceRecord& keyspace,
                                      const VersionSet& read, const BatchStamp& stamp,
                                      const ClearedPtr& cleared = {});

// ClockSkew: it was begun before the last purge, which may have erased its record.
Error batch_is_too_old();
// Names the write, which has this index.
Error of_write(std::size_t index, Error error);

}  // namespace parley::replication
