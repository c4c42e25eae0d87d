// The writes of SessionClients. A value, member or field has the number of its write.
#include "tests/sim/own_writes/session_clients.h"

#include "base/plain_op.h"

namespace parley::sim {

SessionClients::Sending SessionClients::begin(Key& key, Write write, const std::string& who) {
  using Kind = SessionHistory::Kind;
  static constexpr const char* kKinds[] = {"a put", "a delete", "a touch"};
  client::WriteOptions options{
      .level = draw_level(), .keyspace = keyspace_name(key.name), .is_op_drawn = true};
  if (write.kind == Kind::Touch || (write.kind == Kind::Put && key.has_expiry && host_.one_in(3))) {
    write.expires = host_.now() + 1ms * host_.random.below(4000);
    options.expiry = Expiry::at(fake::wall_at(write.expires));
  }
  const std::size_t number = key.history.begin(write);
  client::PutItem item{bare_key(key.name), std::nullopt, std::nullopt};
  if (write.kind == Kind::Put) item.value = std::to_string(number);
  options.op = host_.random.id<OpId>();
  key.numbers[options.op] = key.numbers[plain_op_of(options.op)] = number;
  host_.tell(key.name, who + ": w" + std::to_string(number) + " is " +
                           kKinds[static_cast<int>(write.kind)] + " at " + options.level +
                           (write.reads == SessionHistory::Reads::Nothing ? "" : " that reads"));
  return {number, std::move(item), std::move(options)};
}

SessionClients::Sending SessionClients::begin(Session& session, Key& key, const Write& write) {
  Sending sending = begin(key, write, "session " + std::to_string(session.number));
  sending.options.at_least = session.tokens.of(key.id);
  if (!sending.options.at_least.empty() && host_.one_in(4)) sending.options.or_level = "one";
  return sending;
}

client::Then<client::WriteResult> SessionClients::ending(Key& key, std::size_t number,
                                                         const Then& then) {
  return host_.alive.guard([this, &key, number, then](const client::WriteResult& result) {
    host_.tell(key.name, "w" + std::to_string(number) + " is " + text_of(result) + " " +
                             result.version + (result.is_degraded ? ", marked" : ""));
    key.history.end(number, result);
    then();
  });
}

// The contexts change as docs/use/session-tokens.md says.
client::Then<client::WriteResult> SessionClients::ending(Session& session, Key& key,
                                                         const Sending& sending, bool has_read,
                                                         const Then& then) {
  using client::SessionTokens;
  return host_.alive.guard([this, &session, &key, sending, has_read, then,
                            begun = host_.now()](const client::WriteResult& result) {
    ending(key, sending.number, [] {})(result);
    count(std::string(has_read ? "writes with a read " : "other writes ") +
          (result.is_degraded ? "marked" : text_of(result.outcome)));
    Use& use = key.uses[session.number];
    const auto facts = facts_of(key, use, begun, !sending.options.or_level.empty());
    report(key, key.history.wrote(use.known, sending.number, result, facts));
    std::vector<Bytes> used;
    if (!result.error && sending.item.context) used.push_back(*sending.item.context);
    if (!result.error && has_read) {
      session.tokens.note_read(key.id, sending.options.at_least, result.context,
                               SessionTokens::mark_of(result.is_degraded, result.is_partial));
    } else {
      session.tokens.replace(key.id, used, result.context);
    }
    if (!result.error) use.written = {result.context, key.history.after(sending.number)};
    then();
  });
}

void SessionClients::write(Session& session, Key& key, const Then& then) {
  using Kind = SessionHistory::Kind;
  const Use& use = key.uses[session.number];
  if (key.form != Form::Plain && !host_.one_in(8)) return update_crdt(session, key, then);
  const Kind kind = key.form != Form::Plain || host_.one_in(5) ? Kind::Delete : Kind::Put;
  if (use.read && host_.one_in(4)) return write_with(session, key, kind, *use.read, then);
  if (key.form != Form::Plain || host_.one_in(3)) return write_plainly(session, key, kind, then);
  if (use.written && host_.one_in(2)) return write_with(session, key, kind, *use.written, then);
  write_with(session, key, Kind::Put, {}, then);
}

// The library reads the key first.
void SessionClients::write_plainly(Session& session, Key& key, SessionHistory::Kind kind,
                                   const Then& then) {
  if (session.tokens.of(key.id).size() > client::SessionTokens::kMaxSent)
    return join_contexts(session, key, then);
  Sending sending = begin(session, key, {.kind = kind, .reads = SessionHistory::Reads::All});
  Connection& connection = connection_of(session);

  sending.options.replace = true;
  sending.options.op =
      client::op_to_send(*connection.core, sending.item, sending.options, sending.options.op);
  connection.replacer->write(sending.item, sending.options, Door::kTimeout,
                             ending(session, key, sending, true, then));
}

// Where the last writer wins, the node orders a write after its session's latest context.
void SessionClients::write_with(Session& session, Key& key, SessionHistory::Kind kind,
                                const Context& context, const Then& then) {
  Sending sending = begin(session, key, {kind, context.basis});
  sending.item.context = context.token;
  const Bytes latest = client::latest_stamped(std::exchange(sending.options.at_least, {}));
  if (!latest.empty()) sending.options.at_least = {latest};
  sending.options.or_level.clear();
  core_of(session).run(client::write_call(sending.item, sending.options, Door::kTimeout,
                                          ending(session, key, sending, false, then)));
}

// A map has one field, so each update replaces what its owner has of the earlier ones.
void SessionClients::update_crdt(Session& session, Key& key, const Then& then) {
  using Reads = SessionHistory::Reads;
  const std::size_t size = key.history.size();
  const bool removes = key.form != Form::Counter && size > 0 && host_.one_in(4);
  const std::size_t member =
      removes ? size - 1 - host_.random.below(std::min<std::size_t>(size, 3)) : size;
  Write write{.kind = removes ? SessionHistory::Kind::Delete : SessionHistory::Kind::Put};
  Command command{removes ? "REMOVEMEMBER" : "ADDMEMBER", std::to_string(member)};
  if (key.form == Form::Counter) {
    command = {"ADD", std::to_string(std::uint64_t{1} << size)};
  } else if (key.form == Form::Map) {
    command = removes ? Command{"REMOVEFIELD", "field"} : Command{"SETFIELD", "field", command[1]};
    write.reads = Reads::All;
  } else if (removes) {
    write.basis.maybe.set(member);
    write.reads = Reads::Member;
  }
  Sending sending = begin(session, key, write);
  sending.options.op = {};
  client::run_apply(core_of(session), sending.item.key, {command}, sending.options, Door::kTimeout,
                    ending(session, key, sending, true, then));
}

// A caller without a session writes the key at the same time.
void SessionClients::interfere(Key& key) {
  const Write replacement{.reads = SessionHistory::Reads::All};
  if (key.has_expiry && host_.one_in(2)) {
    count("touches");
    const Sending touch = begin(key, {SessionHistory::Kind::Touch}, "another");
    host_.any_core().run(client::expire_call(touch.item, touch.options, Door::kTimeout,
                                             ending(key, touch.number, [] {})));
  } else if (key.becomes_serial && 2 * key.history.size() > key.max_writes) {
    count("commands");
    key.history.make_serial();
    const Sending put = begin(key, replacement, "a command");
    host_.apply(key.name, {"replace", *put.item.value}, "quorum", ending(key, put.number, [] {}));
  } else if (key.has_batches && !key.has_expiry && has_batch_log()) {
    count("batches");
    const Sending put = begin(key, replacement, "a batch");
    client::run_batch(host_.any_core(), {{put.options.keyspace, put.item.key, put.item.value}},
                      {host_.one_in(2) ? "one" : "quorum"}, Door::kTimeout,
                      ending(key, put.number, [] {}));
  }
}

// The first batch creates a keyspace, and those of the clients have to come first.
bool SessionClients::has_batch_log() const {
  const auto layout = host_.scene.layouts->ledger().newest();
  return layout && layout->next_keyspace_number > host_.scene.layouts->keyspaces();
}

}  // namespace parley::sim
