// Commands and their replies as canonical bytes, for records and for messages between nodes.
#pragma once

#include <vector>

#include "base/codec.h"
#include "base/command.h"

namespace parley::replication {

Bytes encode_commands(const std::vector<Command>& commands);
void write_replies(ByteWriter& out, const std::vector<CommandReply>& replies);
// False: the bytes are malformed.
bool decode_commands(ByteView bytes, std::vector<Command>& commands);
bool read_replies(ByteReader& in, std::vector<CommandReply>& replies, int depth = 0);

// The RESP3 types of strings stand apart from the replies. Each string has four bytes, and the
// zeros at the end are left out: most replies need none.
Bytes encode_resp3_types(const std::vector<CommandReply>& replies);
void decode_resp3_types(ByteView bytes, std::vector<CommandReply>& replies);

}  // namespace parley::replication
