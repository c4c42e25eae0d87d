// Bytes of membership's stream messages (membership.capnp). Decoders answer InvalidArgument for
// whatever their encoder could not have written.
#pragma once

#include "base/result.h"
#include "membership/messages.h"

namespace parley::membership {

Bytes encode_join_ask(const JoinAsk& message);
Result<JoinAsk> decode_join_ask(ByteView bytes);
Bytes encode_join_ask_reply(const JoinAskReply& message);
Result<JoinAskReply> decode_join_ask_reply(ByteView bytes);
Bytes encode_greeting(const Greeting& message);
Result<Greeting> decode_greeting(ByteView bytes);
Bytes encode_member_sync(const MemberSync& message);
Result<MemberSync> decode_member_sync(ByteView bytes);
Bytes encode_stream_probe(const Claim& claim);
Result<Claim> decode_stream_probe(ByteView bytes);

}  // namespace parley::membership
