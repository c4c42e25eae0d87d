// The part of RemovalClients that updates, deletes, puts and touches.
#include "base/collection.h"
#include "tests/sim/eventual/removal_clients.h"
#include "tests/sim/serial/replace_put.h"

namespace parley::sim {
namespace {

// The fields of maps. One more is both set to texts and added to.
constexpr const char* kTextFields[] = {"a", "b"};
constexpr const char* kNumberFields[] = {"m", "n"};
constexpr const char* kMixedField = "x";

// Of the reply to TOTAL, MEMBERS or FIELDS SIBLINGS.
std::optional<RemovalHistory::Pairs> pairs_in(const CommandReply& reply) {
  using enum CommandReply::Kind;
  RemovalHistory::Pairs pairs;
  if (reply.kind == Integer) {
    pairs.emplace_back(RemovalHistory::kTotal, std::to_string(reply.integer));
  } else if (reply.kind == Set) {
    for (const CommandReply& member : reply.items) pairs.emplace_back(member.text, member.text);
  } else if (reply.kind == Map) {
    for (std::size_t i = 0; i + 1 < reply.items.size(); i += 2) {
      for (const CommandReply& value : reply.items[i + 1].items)
        pairs.emplace_back(reply.items[i].text, value.text);
    }
  } else {
    return std::nullopt;
  }
  return pairs;
}

std::string text_of_commands(const std::vector<Command>& commands) {
  std::string text;
  for (const Command& command : commands) {
    for (const Bytes& word : command) text += word + " ";
  }
  return text;
}

}  // namespace

// An addition to the mixed field fails if that shows a text, and then nothing may be written.
std::vector<Command> RemovalClients::draw_map_commands(Key& key, RemovalOp& op) {
  const std::size_t mark = key.marks++;
  const std::string text = RemovalHistory::text_of(mark), number = RemovalHistory::number_of(mark);
  std::vector<Command> commands;
  Command set{"SETFIELD"}, remove{"REMOVEFIELD"};
  const auto edit = [&](const std::string& field, const std::string& value, bool adds) {
    if (!adds) op.fields.insert(field);
    if (!adds && host_.one_in(3)) return remove.push_back(field);
    key.history.make(op, field, mark);
    if (adds) return commands.push_back({"ADDTOFIELD", field, number});
    set.insert(set.end(), {field, value});
  };
  if (host_.one_in(6)) edit(kMixedField, text, host_.one_in(2));
  do {
    for (const char* field : kTextFields) {
      if (host_.one_in(3)) edit(field, text, false);
    }
    for (const char* field : kNumberFields) {
      if (!host_.one_in(3)) edit(field, number, !host_.one_in(3));
    }
  } while (op.made.none() && op.fields.empty());
  if (set.size() > 1) commands.push_back(set);
  if (remove.size() > 1) commands.push_back(remove);
  commands.insert(commands.begin(), {"FIELDS", "SIBLINGS"});
  return commands;
}

// The first command tells what the update has found.
std::vector<Command> RemovalClients::draw_commands(Key& key, RemovalOp& op) {
  if (key.type == ValueType::CrdtMap) return draw_map_commands(key, op);
  const std::size_t mark = key.marks++;
  if (key.type == ValueType::Counter) {
    key.history.make(op, RemovalHistory::kTotal, mark);
    return {{"TOTAL"}, {"ADD", RemovalHistory::number_of(mark)}};
  }
  const std::string member = RemovalHistory::text_of(mark);
  key.history.make(op, member, mark);
  if (mark == 0 || !host_.one_in(3)) return {{"MEMBERS"}, {"ADDMEMBER", member}};
  const std::string earlier = RemovalHistory::text_of(mark - 1 - host_.random.below(mark) % 4);
  op.fields.insert(earlier);
  return {{"MEMBERS"}, {"ADDMEMBER", member}, {"REMOVEMEMBER", earlier}};
}

void RemovalClients::update(const Visit& visit) {
  Key& key = visit.key;
  const Level level = key.is_serial && host_.one_in(6) ? Level{"serial", true} : draw_level(visit);
  RemovalOp& op = key.history.add({true, host_.now(), level.is_majority});
  const std::vector<Command> commands = draw_commands(key, op);
  const std::string text =
      text_of_commands(commands) + key.history.text_of(op.made) + " at " + level.name;
  host_.tell(key.name, text);
  const auto done = [this, visit, &op, text](const client::ApplyResult& result) {
    host_.tell(visit.key.name, text + " is " + text_of(result) + " " + result.version);
    ended(visit.key, op, result);
    result.error ? go_on(visit) : updated(visit, op, result);
  };
  client::run_apply(core_for(visit, level), bare_key(key.name), commands,
                    {level.name, {}, false, {}, keyspace_name(key.name), {}}, host_.draw_timeout(),
                    host_.alive.guard(done));
}

void RemovalClients::updated(const Visit& visit, RemovalOp& op, const client::ApplyResult& result) {
  Key& key = visit.key;
  const auto failed =
      std::ranges::find(result.replies, CommandReply::Kind::Error, &CommandReply::kind);
  if (failed != result.replies.end()) {
    host_.tell(key.name, "  it fails: " + failed->text);
    host_.count("removals", "updates that met a text");
    op.has_effect = false;
    return read(visit);
  }
  const auto pairs = result.replies.empty() ? std::nullopt : pairs_in(result.replies.front());
  op.seen = judge(key, pairs, op.is_majority ? op.begun : Instant::min(), false);
  host_.count("removals", std::string("updates of a ") + to_text(key.type));
  if (!op.seen) return;
  // A leader that repeats its answer may no longer know what the update had seen.
  if (key.is_serial && result.context.empty()) return go_on(visit);
  go_on(visit, keep(key, {result.context, key.history.after(op), "an update"}));
}

void RemovalClients::ended(Key& key, RemovalOp& op, const client::WriteResult& result) {
  op.has_effect = result.outcome != client::Outcome::NotWritten;
  if (result.error) return;
  op.acked = host_.now();
  if (op.is_majority) op.stored = op.acked;
  // At `any`, a hint may be all that there is.
  const bool is_on_replica = std::ranges::count(result.replicas, std::string("durable"),
                                                &client::ReplicaReceipt::state) > 0;
  if (!op.is_majority && is_on_replica) key.receipts.emplace_back(&op, result.replicas);
}

// Mostly it is a delete. A string makes updates fail, so it is rare.
client::PutItem RemovalClients::draw_write(Key& key, RemovalOp& op) {
  client::PutItem item{bare_key(key.name)};
  if (key.is_full() || !host_.one_in(3)) return item;
  const std::size_t mark = key.marks++;
  const std::string text = RemovalHistory::text_of(mark), number = RemovalHistory::number_of(mark);
  item.type = host_.one_in(4) ? ValueType::String : key.type;
  op.may_repeat = true;
  if (item.type == ValueType::CrdtMap) {
    const char* text_field = kTextFields[host_.random.below(2)];
    const char* number_field = kNumberFields[host_.random.below(2)];
    for (const char* field : {text_field, number_field}) key.history.make(op, field, mark);
    item.value = encode_collection(*item.type, {text_field, text, number_field, number});
  } else if (item.type == ValueType::CrdtSet) {
    key.history.make(op, text, mark);
    item.value = encode_collection(*item.type, {text});
  } else {
    const bool is_string = item.type == ValueType::String;
    key.history.make(op, is_string ? RemovalHistory::kString : RemovalHistory::kTotal, mark);
    item.value = is_string ? text : number;
  }
  return item;
}

void RemovalClients::write(const Visit& visit, const Context& context) {
  Level level = draw_level(visit);
  if (level.name == "one" && host_.one_in(6)) level.name = "any";
  RemovalOp& op = visit.key.history.add({false, host_.now(), level.is_majority, context.shown});
  op.may_spare = context.may_spare;
  send(visit, op, level, context.token, context.source);
  // Later and anywhere, the same context must remove nothing more.
  if (!host_.one_in(6)) return;
  host_.work_after(host_.one_in(2) ? 50ms : 10s,
                   [this, &key = visit.key, context] { write({key}, context); });
}

// The libraries begin a write without a context by such a read.
void RemovalClients::replace(const Visit& visit) {
  const Level level = draw_level(visit);
  const auto done = [this, visit, level, begun = host_.now()](const client::ReadResult& result) {
    if (result.error || host_.is_stopped) return go_on(visit);
    RemovalOp& op = visit.key.history.add({false, begun, level.is_majority});
    send(visit, op, level, result.context, "the library's read");
  };
  core_for(visit, level)
      .run(client::read_before_write_call(bare_key(visit.key.name), client::BeforeWrite::CONTEXT,
                                          {level.name, keyspace_name(visit.key.name), {}},
                                          Door::kTimeout, host_.alive.guard(done)));
}

void RemovalClients::delete_over_http(const Visit& visit) {
  Key& key = visit.key;
  RemovalOp& op = key.history.add({false, host_.now(), !key.dc});
  host_.tell(key.name, "a caller deletes over HTTP");
  const auto done = [this, visit, &op](const client::WriteResult& result) {
    host_.tell(visit.key.name, "a delete over HTTP is " + text_of(result));
    ended(visit.key, op, result);
    if (!result.error) host_.count("removals", "deletes over HTTP");
    go_on(visit);
  };
  const SimProcess& node = *host_.scene.nodes[host_.random.below(host_.scene.nodes.size())];
  replace_put(host_.scene.world.node(Door::kAddress),
              (host_.scene.is_lost(node) ? host_.scene.witness() : node).address(), key.name,
              std::nullopt, Door::kTimeout, host_.alive.guard(done));
}

void RemovalClients::send(const Visit& visit, RemovalOp& op, const Level& level, const Bytes& token,
                          const char* source) {
  Key& key = visit.key;
  client::PutItem item = draw_write(key, op);
  // A put without a context replaces nothing.
  if (!token.empty() || !item.value || host_.one_in(2)) item.context = token;
  client::WriteOptions options{
      level.name, {}, false, host_.random.id<OpId>(), keyspace_name(key.name), {}};
  options.type = item.type.value_or(ValueType::String);
  const std::string kind = std::string(item.value ? "puts by " : "deletes by ") + source;
  const std::string text = "a caller " + kind + " " +
                           key.history.text_of(op.seen.value_or(Elements())) + " making " +
                           key.history.text_of(op.made) + " at " + level.name;
  host_.tell(key.name, text);
  const auto done = [this, visit, &op, kind, text, is_string = item.type == ValueType::String,
                     sent = host_.now()](const client::WriteResult& result) {
    host_.tell(visit.key.name, text + " is " + text_of(result) + " " + result.version);
    ended(visit.key, op, result);
    if (result.error) return go_on(visit);
    host_.count("removals", kind);
    WriteRecord times;
    times.calls = 1;
    times.begun = sent;
    times.ended = host_.now();
    if (host_.scene.history.was_sent_once(times)) op.may_repeat = false;
    // The reply stands for what the caller had seen, and for its own write.
    const Elements shown = op.seen.value_or(Elements()) | op.made;
    // A context that names a string as an own dot replaces it only at an origin that has it.
    const auto dot = parse_dot(result.version);
    const auto vector = vector_of(result.context);
    const bool may_spare = is_string && !(dot && vector && vector->covers(*dot));
    go_on(visit, keep(visit.key, {result.context, shown, "a write",
                                  may_spare ? op.may_spare | op.made : op.may_spare}));
  };
  core_for(visit, level)
      .run(client::write_call(item, options, host_.draw_timeout(), host_.alive.guard(done)));
}

// Each of its writes replaces all that its key has.
void RemovalClients::send_batch(const Visit& visit) {
  Key& other = keys_[host_.random.below(keys_.size())];
  std::vector<client::BatchWrite> writes;
  std::vector<std::pair<Key*, RemovalOp*>> ops;
  for (Key* key : {&visit.key, &other}) {
    if (!ops.empty() && ops.front().first == key) continue;
    RemovalOp& op = key->history.add({false, host_.now(), !key->dc});
    const client::PutItem item = draw_write(*key, op);
    writes.push_back({keyspace_name(key->name), item.key, item.value, std::nullopt,
                      item.type.value_or(ValueType::String)});
    ops.emplace_back(key, &op);
    host_.tell(key->name, "a batch makes " + key->history.text_of(op.made));
  }
  const auto done = [this, visit, ops](const client::BatchResult& result) {
    for (const auto& [key, op] : ops) {
      host_.tell(key->name, "a batch is " + text_of(result));
      ended(*key, *op, result);
    }
    if (!result.error) host_.count("removals", "batches");
    go_on(visit);
  };
  client::WriteOptions options;
  options.level = "quorum";
  client::run_batch(host_.any_core(), std::move(writes), options, Door::kTimeout,
                    host_.alive.guard(done));
}

// Most times are far off, so that the key stays fully judged while its versions change their items.
void RemovalClients::touch(const Visit& visit) {
  Key& key = visit.key;
  const Instant soon = host_.now() + std::chrono::milliseconds(host_.random.below(3000));
  const Instant expires = host_.one_in(3) ? soon : host_.one_in(2) ? soon + 1h : Instant::max();
  const Level level = draw_level(visit);
  client::WriteOptions options;
  options.keyspace = keyspace_name(key.name);
  options.level = level.name;
  if (expires != Instant::max()) options.expiry = Expiry::at(fake::wall_at(expires));
  CrdtTouch& op = key.history.touch({host_.now(), expires});
  const std::string text = "a touch until " + std::to_string(options.expiry.millis);
  host_.tell(key.name, text + " at " + level.name);
  const auto done = [this, visit, level, &op, text](const client::WriteResult& result) {
    host_.tell(visit.key.name, text + " is " + text_of(result));
    if (!result.error) host_.count("removals", "touches");
    if (!result.error && result.found && level.is_majority) op.stored = host_.now();
    op.has_effect = result.outcome != client::Outcome::NotWritten;
    go_on(visit);
  };
  core_for(visit, level)
      .run(client::expire_call({bare_key(key.name), std::nullopt, std::nullopt}, options,
                               Door::kTimeout, host_.alive.guard(done)));
}

}  // namespace parley::sim
