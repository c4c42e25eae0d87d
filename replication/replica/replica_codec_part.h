// The bytes of a PartQuestion and a CopyPart: as replica_codec.h.
#pragma once

#include "replication/scan/copy_part.h"

namespace parley::replication {

Bytes encode_part_question(const PartQuestion& question);
Bytes encode_copy_part(const CopyPart& part);
Result<PartQuestion> decode_part_question(ByteView bytes);
Result<CopyPart> decode_copy_part(ByteView bytes);

}  // namespace parley::replication
