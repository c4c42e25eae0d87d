#include "replication/serial/command_bytes.h"

namespace parley::replication {
namespace {

template <typename Replies, typename Visit>
void for_each_string_reply(Replies& replies, const Visit& visit) {
  for (auto& reply : replies) {
    if (reply.kind == CommandReply::Kind::String) visit(reply);
    for_each_string_reply(reply.items, visit);
  }
}

}  // namespace

Bytes encode_commands(const std::vector<Command>& commands) {
  ByteWriter out;
  for (const Command& command : commands) {
    out.number(static_cast<std::uint32_t>(command.size()));
    for (const Bytes& word : command) out.sized(word);
  }
  return out.take();
}

bool decode_commands(ByteView bytes, std::vector<Command>& commands) {
  ByteReader in(bytes);
  while (in.ok() && in.left() > 0) {
    Command& command = commands.emplace_back();
    for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left)
      command.emplace_back(in.sized());
  }
  return in.ok();
}

void write_replies(ByteWriter& out, const std::vector<CommandReply>& replies) {
  using Kind = CommandReply::Kind;
  out.number(static_cast<std::uint32_t>(replies.size()));
  for (const CommandReply& reply : replies) {
    out.number(static_cast<std::uint8_t>(reply.kind));
    if (reply.kind >= Kind::Array) {
      write_replies(out, reply.items);
    } else if (reply.kind >= Kind::String) {
      out.sized(reply.text);
    } else if (reply.kind == Kind::Integer) {
      out.number(static_cast<std::uint64_t>(reply.integer));
    }
  }
}

bool read_replies(ByteReader& in, std::vector<CommandReply>& replies, int depth) {
  using Kind = CommandReply::Kind;
  for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left) {
    CommandReply& reply = replies.emplace_back();
    reply.kind = Kind{in.number<std::uint8_t>()};
    if (reply.kind > Kind::Set || depth > CommandReply::kMaxDepth) return false;
    if (reply.kind >= Kind::Array) {
      if (!read_replies(in, reply.items, depth + 1)) return false;
    } else if (reply.kind >= Kind::String) {
      reply.text = in.sized();
    } else if (reply.kind == Kind::Integer) {
      reply.integer = static_cast<std::int64_t>(in.number<std::uint64_t>());
    }
  }
  return in.ok();
}

Bytes encode_resp3_types(const std::vector<CommandReply>& replies) {
  Bytes out;
  for_each_string_reply(replies, [&](const CommandReply& reply) {
    out.append(reply.resp3_type.data(), reply.resp3_type.size());
  });
  out.resize(out.find_last_not_of('\0') + 1);
  return out;
}

void decode_resp3_types(ByteView bytes, std::vector<CommandReply>& replies) {
  for_each_string_reply(replies, [&](CommandReply& reply) {
    bytes.remove_prefix(bytes.copy(reply.resp3_type.data(), reply.resp3_type.size()));
  });
}

}  // namespace parley::replication
