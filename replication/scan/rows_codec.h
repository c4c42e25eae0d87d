// The messages of Verb::ListRows (docs/internals/formats.md).
#pragma once

#include "replication/scan/copy_part.h"

namespace parley::replication {

// The keyspace has a separator.
Bytes encode_rows_request(const PartQuestion& question);
Bytes encode_rows_reply(const CopyPart& part);
Result<PartQuestion> decode_rows_request(ByteView bytes);
Result<CopyPart> decode_rows_reply(ByteView bytes);

}  // namespace parley::replication
