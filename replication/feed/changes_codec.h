// The request and the answer of the verb ListChanges, and their bytes. Pure.
#pragma once

#include <optional>

#include "storage/changes/change_logs.h"

namespace parley::replication {

struct ChangesRequest {
  KeyspaceId keyspace;
  std::optional<storage::LogCursor> from = {};  // nullopt: only tell where the log ends
  Bytes prefix = {};
  bool waits = false;  // for an entry, if there is none yet
};

struct ChangesReply {
  storage::LogPage page;
  WallTime horizon = {};  // of that node, before it read the page
};

Bytes encode_changes_request(const ChangesRequest& request);
Result<ChangesRequest> decode_changes_request(ByteView bytes);
Bytes encode_changes_reply(const ChangesReply& reply);
Result<ChangesReply> decode_changes_reply(ByteView bytes);

}  // namespace parley::replication
