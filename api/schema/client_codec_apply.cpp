#include "api/schema/client_codec.h"

namespace parley::client {
namespace {

using ReplyKind = CommandReply::Kind;

std::size_t in_whole_words(std::size_t bytes) { return (bytes + 7) / 8 * 8; }

std::vector<CommandReply> read_replies(capnp::List<schema::CommandReply>::Reader in);

CommandReply read_reply(schema::CommandReply::Reader in) {
  switch (in.which()) {
    case schema::CommandReply::NIL: return {};
    case schema::CommandReply::INTEGER: return {ReplyKind::Integer, in.getInteger()};
    case schema::CommandReply::STRING: return {ReplyKind::String, 0, bytes_of(in.getString())};
    case schema::CommandReply::STATUS: return {ReplyKind::Status, 0, bytes_of(in.getStatus())};
    case schema::CommandReply::ERROR: return {ReplyKind::Error, 0, bytes_of(in.getError())};
    case schema::CommandReply::ARRAY: return {ReplyKind::Array, 0, {}, read_replies(in.getArray())};
    case schema::CommandReply::MAP: return {ReplyKind::Map, 0, {}, read_replies(in.getMap())};
    case schema::CommandReply::SET: return {ReplyKind::Set, 0, {}, read_replies(in.getSet())};
  }
  return {ReplyKind::Error, 0, "ERR this client does not know that kind of reply: upgrade it"};
}

// The reader of the message limits the depth.
std::vector<CommandReply> read_replies(capnp::List<schema::CommandReply>::Reader in) {
  std::vector<CommandReply> out;
  out.reserve(in.size());
  for (const auto reply : in) out.push_back(read_reply(reply));
  return out;
}

void write_reply(const CommandReply& reply, schema::CommandReply::Builder out) {
  const unsigned items = count(reply.items.size());
  switch (reply.kind) {
    case ReplyKind::Nil: return out.setNil();
    case ReplyKind::Integer: return out.setInteger(reply.integer);
    case ReplyKind::String: return out.setString(data_of(reply.text));
    case ReplyKind::Status: return out.setStatus(data_of(reply.text));
    case ReplyKind::Error: return out.setError(data_of(reply.text));
    case ReplyKind::Array: return write_replies(reply.items, out.initArray(items));
    case ReplyKind::Map: return write_replies(reply.items, out.initMap(items));
    case ReplyKind::Set: return write_replies(reply.items, out.initSet(items));
  }
}

}  // namespace

std::size_t message_bytes(const std::vector<Command>& commands) {
  std::size_t bytes = commands.size() * sizeof(capnp::word);
  for (const Command& command : commands) {
    for (const Bytes& word : command) bytes += sizeof(capnp::word) + in_whole_words(word.size());
  }
  return bytes;
}

std::size_t message_bytes(const std::vector<CommandReply>& replies) {
  const std::size_t words = 1 + replies.size() * capnp::sizeInWords<schema::CommandReply>();
  std::size_t bytes = words * sizeof(capnp::word);
  for (const CommandReply& reply : replies) {
    bytes += in_whole_words(reply.text.size()) + message_bytes(reply.items);
  }
  return bytes;
}

void write_commands(const std::vector<Command>& commands, schema::Apply::Builder out) {
  auto list = out.initCommands(count(commands.size()));
  for (unsigned i = 0; i < commands.size(); ++i) {
    auto words = list.init(i, count(commands[i].size()));
    for (unsigned j = 0; j < words.size(); ++j) words.set(j, data_of(commands[i][j]));
  }
}

void write_replies(const std::vector<CommandReply>& replies,
                   capnp::List<schema::CommandReply>::Builder out) {
  for (unsigned i = 0; i < replies.size(); ++i) write_reply(replies[i], out[i]);
}

ApplyResult read_result(schema::ApplyResult::Reader in) {
  ApplyResult out{read_result(in.getReceipt()), read_replies(in.getReplies())};
  out.values.reserve(in.getValues().size());
  for (const auto value : in.getValues()) out.values.push_back(read_value(value));
  out.has_changed = in.getHasChanged();
  out.is_decided = in.getIsDecided();
  out.now = {in.getNowMs()};
  return out;
}

}  // namespace parley::client
