// The messages between a coordinator and the leader of a serial key.
#pragma once

#include "replication/replica/replica_codec.h"
#include "replication/serial/serial_request.h"

namespace parley::replication {

struct LeadRequest {
  CopyOf copy;
  SerialRequest serial;  // the deadline travels in the frame
};

Bytes encode_lead_request(CopyOf copy, const SerialRequest& request);
Bytes encode_lead_reply(const SerialReply& reply);
Result<LeadRequest> decode_lead_request(ByteView bytes);
Result<SerialReply> decode_lead_reply(ByteView bytes);

}  // namespace parley::replication
