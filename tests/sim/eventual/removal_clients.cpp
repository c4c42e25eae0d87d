#include "tests/sim/eventual/removal_clients.h"

#include "replication/version/cleared.h"
#include "tests/sim/world/range_draw.h"

namespace parley::sim {
namespace {

// The keys in use move on, since each takes only so many marks, and some must be fresh after a
// loss.
constexpr std::size_t kRemovalKeysInUse = 3, kBurstsOfRemovalKey = 5;

}  // namespace

RemovalClients::RemovalClients(Scene& scene) : host_(scene, "removal clients", "127.0.18.1") {
  scene.ledger.on_record = host_.alive.guard(
      [this, others = scene.ledger.on_record](const std::string& key, const auto& set) {
        if (others) others(key, set);
        if (is_removal_key(key)) stored(key, set);
      });
  for (std::uint32_t keyspace = 1; keyspace <= scene.layouts->keyspaces(); ++keyspace) {
    if (!scene.history.is_lww(full_key(keyspace, ""))) keyspaces_.push_back(keyspace);
  }
  if (!keyspaces_.empty()) start();
}

void RemovalClients::start() {
  host_.work_after(1s, [this] {
    burst();
    start();
  });
}

void RemovalClients::stop() {
  host_.is_stopped = true;
  for (Key& key : keys_) key.stream.reset();
}

void RemovalClients::stored(const std::string& key, const replication::VersionSet& set) {
  host_.losses.note_use(key);
  const auto found = std::ranges::find(keys_, key, &Key::name);
  if (std::exchange(found->is_erased, set.empty()) && !set.empty())
    host_.count("removals", "keys written after their purge");
  if (!set.context().covers(found->record.context()) && !set.empty()) return;
  if (!set.empty() && !replication::Cleared(set).covers(replication::Cleared(found->record)))
    host_.count("removals", "writes that dropped offsets after a purge");
  found->record = set;
}

// Now and then it is an earlier key, whose removals a purge may have passed.
RemovalClients::Key& RemovalClients::draw_key() {
  std::size_t index = bursts_++ / kBurstsOfRemovalKey + host_.random.below(kRemovalKeysInUse);
  if (host_.one_in(3)) index = host_.random.below(index + 1);
  while (keys_.size() <= index) {
    const std::uint32_t keyspace = keyspaces_[host_.random.below(keyspaces_.size())];
    Key& key = keys_.emplace_back();
    key.name = host_.make_key("removal" + std::to_string(keys_.size()), keyspace);
    const bool is_map = host_.one_in(2);
    key.type = is_map ? ValueType::CrdtMap : host_.one_in(3) ? ValueType::CrdtSet : key.type;
    key.expires = host_.one_in(4);
    key.is_serial = host_.one_in(6);
    key.has_only_majorities = host_.one_in(6);
    if (host_.scene.dcs && !key.is_serial && host_.one_in(2))
      key.dc = host_.scene.draw_dc(host_.random);
  }
  return keys_[index];
}

// The last owner hears nothing of the others. Without owners, both callers may ask any node.
void RemovalClients::race(Key& key, const std::vector<const SimProcess*>& owners) {
  const bool is_split = !owners.empty();
  if (is_split) host_.stall_last(owners);
  const bool only_updates = key.type == ValueType::CrdtMap && host_.one_in(2);
  go_on({key, 2 + host_.random.below(4), is_split && host_.one_in(2) ? owners.front() : nullptr,
         only_updates});
  go_on({key, 1 + host_.random.below(3), is_split ? owners.back() : nullptr,
         only_updates || host_.one_in(2)});
  host_.work_after(2 * ClientHost::kMaxStall, [this, &key] { read({key}); });
}

// An owner that is going to lag mostly adds something first, so that it has a sum to continue.
void RemovalClients::burst() {
  if (!host_.scene.layouts->ledger().newest()) return;
  Key& key = draw_key();
  std::vector<const SimProcess*> owners = host_.owners(key.name);
  if (owners.size() < 2 || key.has_only_majorities || host_.one_in(4)) {
    race(key, {});
  } else {
    std::swap(owners[host_.random.below(owners.size())], owners.back());
    if (!key.is_full()) update({key, 0, owners.back()});
    host_.work_after(100ms, [this, &key, owners] { race(key, owners); });
  }
  if (!host_.one_in(12)) return;
  key.stream = open_stream(host_.any_core(key.dc),
                           {bare_key(key.name), "start", keyspace_name(key.name)}, Door::kTimeout);
  follow(key, 4);
}

RemovalClients::Level RemovalClients::draw_level(const Visit& visit) {
  const Key& key = visit.key;
  if (key.has_only_majorities || (visit.node == nullptr && host_.one_in(2)))
    return {host_.one_in(6) ? "all" : key.majority(), true};
  // Another centre's majority promises no more than `one`.
  if (host_.scene.dcs && host_.one_in(4)) return {"local_quorum"};
  return {"one"};
}

client::ClientCore& RemovalClients::core_for(const Visit& visit, const Level& level) {
  if (visit.node != nullptr && !host_.scene.is_lost(*visit.node))
    return host_.scene.door(*visit.node).core();
  return host_.any_core(level.is_majority ? visit.key.dc : std::nullopt);
}

void RemovalClients::go_on(Visit visit, const std::optional<Context>& context) {
  if (visit.steps == 0) return;
  --visit.steps;
  if (context) visit.context = context;
  // A context matters most at a replica that has not seen the same.
  if (visit.node != nullptr && host_.one_in(4)) {
    const auto owners = host_.owners(visit.key.name);
    if (!owners.empty()) visit.node = owners[host_.random.below(owners.size())];
  }
  host_.work_after(host_.one_in(2)   ? 1ms
                   : host_.one_in(3) ? 200ms
                                     : 30ms,
                   [this, visit] { step(visit); });
}

void RemovalClients::step(const Visit& visit) {
  Key& key = visit.key;
  if (key.expires && host_.one_in(6)) return touch(visit);
  const std::uint64_t choice = host_.random.below(40);
  if ((choice < 15 || visit.only_updates) && !key.is_full()) return update(visit);
  if (choice < 22) return read(visit);
  if (choice < 33) return visit.context ? write(visit, *visit.context) : read(visit);
  if (choice < 36 && !key.contexts.empty()) {
    const std::size_t count = key.contexts.size();
    const std::size_t age = host_.random.below(host_.one_in(2) ? count : std::min(count, 4UL));
    return write(visit, key.contexts[count - 1 - age]);
  }
  if (choice == 36 && !host_.scene.security) return delete_over_http(visit);
  if (choice == 37) return write(visit, Context{{}, {}, "the empty context"});
  // The first batch creates a keyspace, and those of the clients have the lowest numbers.
  const Layouts& layouts = *host_.scene.layouts;
  const bool may_batch = layouts.ledger().newest()->next_keyspace_number > layouts.keyspaces();
  choice == 38 && may_batch ? send_batch(visit) : replace(visit);
}

RemovalClients::Context RemovalClients::keep(Key& key, Context context) {
  return key.contexts.emplace_back(std::move(context));
}

void RemovalClients::read(const Visit& visit) {
  const Level level = draw_level(visit);
  const ReadCall make_call = draw_read_call(host_.scene.history, visit.key.name, host_.random);
  const char* source = make_call == row_call ? "a range" : "a get";
  const auto done = [this, visit, level, source, begun = host_.now()](const auto& result) {
    if (result.error) return go_on(visit);
    host_.tell(visit.key.name, source + (" at " + level.name) + " is answered");
    const auto shown = judge(visit.key, RemovalHistory::pairs_of(result.values),
                             level.is_majority ? begun : Instant::min());
    if (shown) go_on(visit, keep(visit.key, {result.context, *shown, source}));
  };
  core_for(visit, level)
      .run(make_call(bare_key(visit.key.name), {level.name, keyspace_name(visit.key.name), {}},
                     Door::kTimeout, host_.alive.guard(done)));
}

void RemovalClients::follow(Key& key, int pages) {
  const auto then = [this, &key, pages](const Result<client::FeedPage>& page) {
    if (!page) return;
    for (const client::FeedEvent& event : page->events) {
      if (event.kind != client::FeedEvent::Kind::Change || event.key != bare_key(key.name))
        continue;
      host_.tell(key.name, "the feed has an event");
      const auto shown = judge(key, RemovalHistory::pairs_of(event.values), Instant::min());
      if (!shown || host_.is_stopped) return;
      const Context context = keep(key, {event.context, *shown, "the feed"});
      if (host_.one_in(2)) write({key}, context);
    }
    host_.work_after(1ms, [this, &key, pages, stream = key.stream.get()] {
      if (key.stream.get() == stream) pages > 1 ? follow(key, pages - 1) : key.stream.reset();
    });
  };
  if (key.stream) key.stream->next(500ms, host_.alive.guard(then));
}

RemovalHistory::Read RemovalClients::read_of(const Key& key, const Elements& shown, Instant begun) {
  // A leader's lost proposal may return until the loss ends, and replace what came after it.
  const auto is_lost = [this, &key](Instant since) {
    return host_.losses.has(key.name, only(scope_at(key.dc)), key.is_serial ? Instant{} : since);
  };
  return {shown,
          {begun, host_.now()},
          key.expires ? host_.clocks().doubt_of_any() : ClockDoubt{},
          is_lost};
}

std::optional<Elements> RemovalClients::judge(Key& key,
                                              const std::optional<RemovalHistory::Pairs>& pairs,
                                              Instant begun, bool has_strings) {
  const auto decoded =
      pairs ? key.history.decode(*pairs) : Violation{"phantom", "", "a value is malformed"};
  std::optional<Violation> violation;
  const Elements* shown = std::get_if<Elements>(&decoded);
  if (shown != nullptr) {
    if (host_.scene.options.watch == key.name)
      host_.tell(key.name, "  it shows " + key.history.text_of(*shown));
    RemovalHistory::Read read = read_of(key, *shown, begun);
    read.has_strings = has_strings;
    violation = key.history.judge(read, host_.excuses);
  } else {
    violation = std::get<Violation>(decoded);
  }
  host_.excuses.count("crdt deletes", !host_.losses.has(key.name, only(scope_at(key.dc))));
  if (violation) host_.report({violation->rule, key.name, violation->what});
  return shown != nullptr ? std::optional(*shown) : std::nullopt;
}

std::optional<Elements> RemovalClients::must_count(Key& key) {
  for (const auto& [op, receipts] : key.receipts) {
    const bool is_kept = is_on_kept_disk({.begun = op->begun}, receipts, host_.scene.history);
    if (!host_.excuses.use_if("lost_update", !is_kept)) op->stored = host_.now();
  }
  key.receipts.clear();
  // An earlier owner may still have to hand over what it alone has.
  for (const Instant limit = host_.now() + ClientHost::kSettleTimeout;; host_.scene.pass(2s)) {
    host_.scene.pass(1ms);  // so that the read begins after all that is stored
    const Instant begun = host_.now();
    const auto result = host_.must_read(key.name);
    if (!result) return std::nullopt;
    const auto pairs = RemovalHistory::pairs_of(result->values);
    const auto decoded = key.history.decode(pairs.value_or(RemovalHistory::Pairs()));
    const Elements* shown = std::get_if<Elements>(&decoded);
    const bool is_behind = shown != nullptr && key.history.judge(read_of(key, *shown, begun), {});
    if (is_behind && host_.now() < limit) continue;
    host_.tell(key.name, "the last read is answered");
    // The checks that follow need records that no longer change by themselves.
    if (key.expires && !result->context.empty())
      host_.write({key.name, std::nullopt, result->context}, [](const auto&) {});
    return judge(key, pairs, begun);
  }
}

void RemovalClients::must_count() {
  for (Key& key : keys_) {
    if (!host_.scene.report.violations.empty()) return;
    const auto [all, beside_removed] = key.history.survivors(must_count(key).value_or(Elements()));
    host_.count("removals", "elements that outlived a removal", all);
    host_.count("removals", "of these beside removed ones", beside_removed);
  }
  host_.scene.pass(2s);
}

void RemovalClients::must_stay() {
  const auto is_updated = [](const Key& key) { return !key.expires && !key.is_serial; };
  for (Key& key : keys_) {
    if (is_updated(key) && !key.is_full()) update({key});
  }
  host_.scene.pass(2 * Door::kTimeout);
  for (Key& key : keys_) {
    if (is_updated(key) && host_.scene.report.violations.empty()) must_count(key);
  }
}

}  // namespace parley::sim
