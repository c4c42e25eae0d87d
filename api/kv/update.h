// An update is a write for a client that has no context: the node reads the key first, at the level
// of the write (see also replication::ReadScope), and the write replaces what that read saw.
// Nothing is written if the read fails, if it finds several values of which the client does not
// know, or if it leaves so little time that the outcome would most likely be unknown. Where the
// last writer wins, a write needs no context. A decider; Access::update drives it.
#pragma once

#include <optional>
#include <vector>

#include "api/kv/request.h"

namespace parley::api::kv {

enum class Replaces : std::uint8_t {
  Context,    // what the write's own context covers, so nothing is read
  OneValue,   // what a read finds, unless that is several values
  AllValues,  // whatever a read finds
};

struct Update {
  Write write;
  Replaces replaces = Replaces::Context;
  bool counts_deleted = false;  // of a delete: the answer tells whether there was a value
  std::vector<FurtherValue> siblings = {};
};

struct Updated {
  enum class End : std::uint8_t {
    Sent,        // to the coordinator; in all other cases nothing was written
    Refused,     // the keyspace cannot hold it
    ReadFailed,  // with the error of the reply
    Conflict,
    TimedOut,
    NothingToDelete,  // which is ok
  };
  End end = End::Sent;
  replication::WriteReply reply = {};
  std::optional<std::size_t> values_found = {};       // nullopt: no read has told
  std::vector<replication::WriteReply> earlier = {};  // of the siblings before the last one sent
  std::vector<replication::TraceRow> read_trace = {};
};

bool reads_first(const Plan& plan, const Update& update);

// The mark that the write gets from its read. A read that has failed has satisfied no token.
replication::SessionMark mark_of_read(const Plan& plan, const replication::ReadReply& seen);

// How the update ends after its read, which lasted from `begun` to `now`; nullopt: it goes on.
std::optional<Updated> end_after_read(const Plan& plan, const Update& update,
                                      const replication::ReadReply& seen, Instant begun,
                                      Instant now);

}  // namespace parley::api::kv
