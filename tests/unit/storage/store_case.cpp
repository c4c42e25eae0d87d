#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {

RecordKey record_key(const Bytes& key, Token token) { return {kDefaultKeyspace, token, key}; }

RecordKey nth(int number) {
  return record_key("k" + std::to_string(number), static_cast<Token>(number) << 50);
}

Decide put(Bytes value) {
  return [value = std::move(value)](const Found&) { return std::optional<Bytes>(value); };
}

Decide keep() {
  return [](const Found&) { return std::optional<Bytes>(); };
}

NodeId node_id(std::uint8_t number) {
  NodeId id;
  id.octets.fill(number);
  return id;
}

HintKey hint_key(std::uint8_t target, const Bytes& key, Token token) {
  return {node_id(target), record_key(key, token)};
}

StoreCase::StoreCase(SqliteSettings settings) : store(loop, std::move(settings)) {}

void StoreCase::use_the_table() {
  REQUIRE(store.options().memory_bytes.set(0).ok());
  store.reopen();
}

void StoreCase::await_flush() {
  const auto is_flushed = [this] { return store.metrics().total("store_unfolded_bytes") == 0.0; };
  REQUIRE(run_until(is_flushed));
  world.run_for(0ms);
}

bool StoreCase::run_until(const std::function<bool()>& is_done) {
  if (store.settings().threads == StoreThreads::Inline) {
    world.run_for(0ms);
    return world.run_until(is_done, 30s);
  }
  for (int i = 0; i < 6000 && !world.run_real_until(is_done, 5ms); ++i) world.run_for(5ms);
  return is_done();
}

Result<Found> StoreCase::get(RecordKey key) {
  return wait<Found>([&](auto done) { store->get(key, done); });
}

Result<Updated> StoreCase::update(RecordKey key, Decide decide, Durability durability) {
  return wait<Updated>([&](auto done) { store->update(key, decide, durability, done); });
}

Result<Updated> StoreCase::update_hint(HintKey key, bool sole, WallTime now, Decide decide) {
  return wait<Updated>([&](auto done) { store->update_hint(key, sole, now, decide, done); });
}

Result<bool> StoreCase::erase_hint(HintKey key, std::uint64_t digest) {
  return wait<bool>([&](auto done) { store->erase_hint(key, digest, done); });
}

Result<std::vector<HintRow>> StoreCase::list_hints(NodeId target, std::optional<HintKey> after,
                                                   std::size_t limit, std::size_t bytes) {
  return wait<std::vector<HintRow>>(
      [&](auto done) { store->list_hints(target, after, limit, bytes, done); });
}

Result<std::vector<HintRow>> StoreCase::find_hints(RecordKey key) {
  return wait<std::vector<HintRow>>([&](auto done) { store->find_hints(key, done); });
}

Result<std::uint64_t> StoreCase::drop_hints(std::optional<NodeId> target) {
  return wait<std::uint64_t>([&](auto done) { store->drop_hints(target, done); });
}

Result<std::vector<ListedKey>> StoreCase::list_slot(Slot slot, std::optional<RecordKey> after,
                                                    std::size_t limit) {
  KeyInterval rest = KeyInterval::of_slot(kDefaultKeyspace, slot);
  if (after) rest.after = std::move(*after);
  const auto page = wait<std::vector<ListedRecord>>(
      [&](auto done) { store->scan(RecordScan::keys(rest, limit), done); });
  if (!page) return page.error();
  std::vector<ListedKey> keys;
  keys.reserve(page->size());
  for (const auto& [key, found] : *page) keys.push_back({key.key, found.digest});
  return keys;
}

Result<std::vector<ListedRecord>> StoreCase::list_records(std::optional<RecordKey> after,
                                                          std::size_t limit, std::size_t bytes) {
  return wait<std::vector<ListedRecord>>([&](auto done) {
    store->scan({{after.value_or(RecordKey{})}, limit, bytes}, done);
  });
}

Result<Done> StoreCase::put_named(Bytes name, Bytes value) {
  return wait<Done>([&](auto done) { store->put_named(name, value, done); });
}

void StoreCase::write_in_loops(int writers, int each) {
  int done = 0;
  std::function<void(int, int)> next = [&](int writer, int left) {
    if (left == 0) return;
    const auto key = record_key("w" + std::to_string(writer), static_cast<Token>(writer) << 50);
    store->update(key, put(std::to_string(left)), Durability::Fsync,
                  [&, writer, left](const Result<Updated>& result) {
                    REQUIRE(result.ok());
                    ++done;
                    next(writer, left - 1);
                  });
  };
  for (int i = 0; i < writers; ++i) next(i, each);
  REQUIRE(run_until([&] { return done == writers * each; }));
}

std::uint64_t StoreCase::metric(const Bytes& name) {
  const Bytes text = store.metrics().render();
  const auto at = text.find("\n" + name + " ");
  REQUIRE(at != Bytes::npos);
  return std::stoull(text.substr(at + name.size() + 2));
}

}  // namespace parley::storage_test
