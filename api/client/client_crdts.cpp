// The calls of Client for counters, sets and maps that merge by themselves, as lists of commands.
#include "api/client/client.h"
#include "api/schema/commands.h"
#include "base/collection.h"

namespace parley::client {
namespace {

ApplyResult refused_update(const char* why, const WriteOptions& options) {
  ApplyResult result;
  result.outcome = Outcome::NotWritten;
  result.error = invalid(why);
  result.level = options.level;
  return result;
}

ApplyResult apply_update(Client& client, Bytes key, std::vector<Command> commands,
                         WriteOptions options) {
  if (!options.expiry.is_never())
    return refused_update("an update of a CRDT takes no expiry: call expire()", options);
  return client.apply(std::move(key), std::move(commands), std::move(options));
}

Command command_of(const char* name, std::vector<Bytes> arguments) {
  arguments.emplace(arguments.begin(), name);
  return arguments;
}

NumberResult update_crdt(Client& client, Bytes key, const char* name, std::vector<Bytes> arguments,
                         WriteOptions options) {
  std::vector<Command> commands;
  commands.push_back(command_of(name, std::move(arguments)));
  return number_result(
      apply_update(client, std::move(key), std::move(commands), std::move(options)));
}

std::vector<Bytes> words_of(Fields&& fields) {
  std::vector<Bytes> words;
  words.reserve(2 * fields.size());
  for (auto& [field, value] : fields) {
    words.push_back(field);
    words.push_back(std::move(value));
  }
  return words;
}

void add_value(CrdtMap& map, ByteView field, ByteView value) {
  const auto [shown, is_new] = map.fields.try_emplace(Bytes(field), value);
  if (is_new) return;
  map.siblings.try_emplace(shown->first, 1, shown->second).first->second.emplace_back(value);
}

}  // namespace

std::span<const Bytes> CrdtMap::values_of(const Bytes& field) const {
  if (const auto several = siblings.find(field); several != siblings.end()) return several->second;
  const auto only = fields.find(field);
  return only == fields.end() ? std::span<const Bytes>() : std::span(&only->second, 1);
}

Result<CrdtMap> decode_map(const Value& value) {
  if (value.type != ValueType::CrdtMap)
    return invalid(std::string("the value is a ") + to_text(value.type) + ", and no crdt-map");
  const auto strings = decode_collection(value.type, value.value);
  if (!strings) return strings.error();
  CrdtMap map;
  for (std::size_t i = 0; i < strings->size(); i += 2)
    add_value(map, (*strings)[i], (*strings)[i + 1]);
  return map;
}

NumberResult Client::add(Bytes key, std::int64_t by, WriteOptions options) {
  return update_crdt(*this, std::move(key), "ADD", {std::to_string(by)}, std::move(options));
}

NumberResult Client::total(Bytes key, ReadOptions options) {
  return number_result(query(std::move(key), {Command{"TOTAL"}}, std::move(options)));
}

NumberResult Client::add_members(Bytes key, std::vector<Bytes> members, WriteOptions options) {
  return update_crdt(*this, std::move(key), "ADDMEMBER", std::move(members), std::move(options));
}

NumberResult Client::remove_members(Bytes key, std::vector<Bytes> members, WriteOptions options) {
  return update_crdt(*this, std::move(key), "REMOVEMEMBER", std::move(members), std::move(options));
}

MembersResult Client::members(Bytes key, ReadOptions options) {
  MembersResult out{
      with_reply_error(query(std::move(key), {Command{"MEMBERS"}}, std::move(options)))};
  if (out.replies.empty()) return out;
  out.members.reserve(out.replies.back().items.size());
  for (const CommandReply& member : out.replies.back().items) out.members.push_back(member.text);
  return out;
}

NumberResult Client::set_fields(Bytes key, Fields fields, WriteOptions options) {
  return update_crdt(*this, std::move(key), "SETFIELD", words_of(std::move(fields)),
                     std::move(options));
}

NumberResult Client::add_to_field(Bytes key, Bytes field, std::int64_t by, WriteOptions options) {
  return update_crdt(*this, std::move(key), "ADDTOFIELD", {std::move(field), std::to_string(by)},
                     std::move(options));
}

NumberResult Client::remove_fields(Bytes key, std::vector<Bytes> fields, WriteOptions options) {
  return update_crdt(*this, std::move(key), "REMOVEFIELD", std::move(fields), std::move(options));
}

TotalsResult Client::change_fields(Bytes key, FieldChanges changes, WriteOptions options) {
  std::vector<Command> commands;
  if (!changes.remove.empty())
    commands.push_back(command_of("REMOVEFIELD", std::move(changes.remove)));
  if (!changes.set.empty())
    commands.push_back(command_of("SETFIELD", words_of(std::move(changes.set))));
  std::size_t reply = commands.size();
  for (const auto& [field, by] : changes.add)
    commands.push_back({"ADDTOFIELD", field, std::to_string(by)});
  if (commands.empty())
    return {refused_update("there is no change: give remove, set or add", options)};
  TotalsResult out{with_reply_error(
      apply_update(*this, std::move(key), std::move(commands), std::move(options)))};
  if (out.error || out.replies.size() != reply + changes.add.size()) return out;
  for (const auto& added : changes.add) out.totals[added.first] = out.replies[reply++].integer;
  return out;
}

FieldsResult Client::fields(Bytes key, ReadOptions options) {
  FieldsResult out{
      with_reply_error(query(std::move(key), {Command{"FIELDS", "SIBLINGS"}}, std::move(options))),
      {}};
  if (out.replies.empty()) return out;
  const std::vector<CommandReply>& items = out.replies.back().items;
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    for (const CommandReply& value : items[i + 1].items) add_value(out, items[i].text, value.text);
  }
  return out;
}

}  // namespace parley::client
