#include "replication/replica/replica_codec_lead.h"

#include "replication/replica/replica_codec_internal.h"
#include "replication/serial/command_bytes.h"

namespace parley::replication {

Bytes encode_lead_request(CopyOf copy, const SerialRequest& request) {
  using Root = wire::LeadRequest;
  const Bytes write =
      encode_coordinate_put_request(CoordinatePutRequest::of(std::move(copy), request.write));
  const Bytes plain = request.plain.encode(), commands = encode_commands(request.commands);
  return build_flat<Root>(write.size() + plain.size() + commands.size(), [&](Root::Builder out) {
    out.setKind(static_cast<std::uint8_t>(request.kind));
    out.setWrite(data_of(write));
    out.setPlain(data_of(plain));
    out.setCommands(data_of(commands));
    out.setFirstSentMs(request.first_sent.millis);
    out.setIsRetry(request.is_retry);
  });
}

Result<LeadRequest> decode_lead_request(ByteView bytes) {
  using Root = wire::LeadRequest;
  using Kind = SerialRequest::Kind;
  return decode_flat<LeadRequest, Root>(bytes, [](Root::Reader in) -> std::optional<LeadRequest> {
    auto write = decode_coordinate_put_request(bytes_of(in.getWrite()));
    auto plain = VersionSet::decode(bytes_of(in.getPlain()));
    if (!write || !plain) return std::nullopt;
    SerialRequest serial{Kind{in.getKind()},    write->take_write(), std::move(*plain), {},
                         {in.getFirstSentMs()}, in.getIsRetry()};
    if (serial.kind > Kind::Crdt || !decode_commands(bytes_of(in.getCommands()), serial.commands))
      return std::nullopt;
    return LeadRequest{std::move(write->copy), std::move(serial)};
  });
}

Bytes encode_lead_reply(const SerialReply& reply) {
  using Root = wire::LeadReply;
  const Bytes write = encode_coordinate_put_reply(reply), set = reply.set.encode();
  ByteWriter replies;
  write_replies(replies, reply.replies);
  const Bytes types = encode_resp3_types(reply.replies);
  return build_flat<Root>(write.size() + set.size() + replies.bytes().size() + types.size(),
                          [&](Root::Builder out) {
                            out.setWrite(data_of(write));
                            out.setSet(data_of(set));
                            out.setReplies(data_of(replies.bytes()));
                            out.setNowMs(reply.now.millis);
                            out.setNeedsLaterTime(reply.needs_later_time);
                            out.setIsDecided(reply.is_decided);
                            out.setHasChanged(reply.has_changed);
                            if (!types.empty()) out.setResp3Types(data_of(types));
                          });
}

Result<SerialReply> decode_lead_reply(ByteView bytes) {
  using Root = wire::LeadReply;
  return decode_flat<SerialReply, Root>(bytes, [](Root::Reader in) -> std::optional<SerialReply> {
    auto write = decode_coordinate_put_reply(bytes_of(in.getWrite()));
    auto set = VersionSet::decode(bytes_of(in.getSet()));
    if (!write || !set) return std::nullopt;
    SerialReply reply{{std::move(*write), in.getIsDecided(), in.getHasChanged()}, std::move(*set)};
    reply.now = {in.getNowMs()};
    reply.needs_later_time = in.getNeedsLaterTime();
    const Bytes encoded = bytes_of(in.getReplies());
    ByteReader replies(encoded);
    if (!read_replies(replies, reply.replies) || !replies.complete()) return std::nullopt;
    decode_resp3_types(bytes_of(in.getResp3Types()), reply.replies);
    return reply;
  });
}

}  // namespace parley::replication
