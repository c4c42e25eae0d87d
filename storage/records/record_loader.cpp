#include "storage/records/record_loader.h"

#include <utility>

namespace parley::storage {
namespace {

// With so many records waiting for the readers, either the disk or the loop has enough to do.
constexpr std::size_t kInlineReadsEndAt = 8;
constexpr std::size_t kMaxCopiedInOneTurn = 1_MiB;

}  // namespace

RecordLoader::RecordLoader(const StoreContext& context, Memtable& memtable, Reader& reader,
                           ReadSources::DamageMet damage_met)
    : context_(context),
      memtable_(memtable),
      reader_(reader),
      damage_met_(std::move(damage_met)),
      max_gets_(context.options.max_queued_reads()) {}

Memtable::Place RecordLoader::read_inline(const RecordKey& key) {
  if (is_finished_ || loading_.size() >= kInlineReadsEndAt || loading_.contains(key))
    return nullptr;
  std::optional<RunLookup> lookup = reader_.try_inline(key);
  if (lookup && lookup->outcome == RunLookup::Outcome::WouldWait) {
    memtable_.learn_digest(key, {lookup->digest, lookup->value_bytes});
    return nullptr;
  }
  return lookup ? memtable_.learn(Version(key, std::move(lookup->found))) : nullptr;
}

const Version* RecordLoader::committed(const RecordKey& key) {
  auto place = memtable_.find(key);
  if (place == nullptr && reader_.is_surely_absent(key)) return &absent_;
  if (place == nullptr) place = read_inline(key);
  return place == nullptr || place->unread ? nullptr : &place->committed;
}

Memtable::Place RecordLoader::find(const RecordKey& key) {
  if (const auto place = memtable_.find(key)) return place;
  // Changes that wait come first, even if the filters have been cached since.
  if (loading_.contains(key)) return nullptr;
  return reader_.is_surely_absent(key) ? memtable_.learn(Version(key, Found{})) : read_inline(key);
}

const Found* RecordLoader::known(const RecordKey& key) {
  const Version* version = committed(key);
  return version == nullptr ? nullptr : &version->found(shown_);
}

std::uint64_t RecordLoader::known_digest(const RecordKey& key) {
  std::uint64_t digest = memtable_.known_digest(key);
  // The caller would read the record next, and its block may have the digest of a large value.
  if (digest == 0 && committed(key) == nullptr) digest = memtable_.known_digest(key);
  return digest != 0 && loading_.contains(key) ? 0 : digest;
}

void RecordLoader::get(const RecordKey& key, Completion<Found> done) {
  if (const Version* known = committed(key)) {
    return context_.post([done = std::move(done), version = *known] { done(version.found()); });
  }
  if (gets_ >= max_gets_ || is_finished_) {
    return context_.post([done = std::move(done)] { done(queue_full()); });
  }
  if (memtable_.peek(key) != nullptr) return get_unread(key, std::move(done));
  ++gets_;
  waiting_for(key).gets.push_back(std::move(done));
}

// The memtable does not learn the answer: the new version may be committed before it comes.
void RecordLoader::get_unread(const RecordKey& key, Completion<Found> done) {
  reader_.read(key, [this, key = key, done = std::move(done)](Result<RunLookup> lookup) {
    if (!lookup) return done(lookup.error());
    if (lookup->found.condition == Condition::Damaged) damage_met_(key, lookup->digest);
    done(std::move(lookup->found));
  });
}

RecordLoader::Waiting& RecordLoader::waiting_for(const RecordKey& key) {
  const auto [at, is_new] = loading_.try_emplace(key);
  if (is_new) {
    reader_.read(key, [this, at = at](Result<RunLookup> lookup) { loaded(at, std::move(lookup)); });
  }
  return at->second;
}

Result<Memtable::Place> RecordLoader::learn(const RecordKey& key, Result<RunLookup> lookup) {
  if (!lookup) return lookup.error();
  if (lookup->found.condition != Condition::Damaged) {
    return memtable_.learn(Version(key, std::move(lookup->found)));
  }
  const Stored stored{lookup->digest, lookup->digest == 0 ? 0 : lookup->value_bytes};
  const auto place = memtable_.learn(Version(key, Condition::Damaged, stored));
  damage_met_(key, stored.digest);
  return place;
}

void RecordLoader::loaded(Loading::iterator at, Result<RunLookup> lookup) {
  const auto node = loading_.extract(at);
  Waiting& waiting = node.mapped();
  gets_ -= waiting.gets.size();
  const Result<Memtable::Place> place = learn(node.key(), std::move(lookup));
  const Version version = place ? (*place)->committed : Version();
  for (const Loaded& change : waiting.changes) change(place);
  memtable_.make_room();
  const auto alive = context_.alive;
  std::size_t copied = 0;
  for (auto& done : waiting.gets) {
    if (copied > kMaxCopiedInOneTurn) {  // each get has a copy, and the loop has other work too
      context_.post([later = std::move(done), version] { later(version.found()); });
      continue;
    }
    if (version) copied += version.value().size();
    version ? done(version.found()) : done(place.error());
    if (!*alive) return;
  }
}

void RecordLoader::finish() {
  is_finished_ = true;
  for (auto& [key, waiting] : loading_) {
    if (waiting.changes.empty()) continue;
    const Result<Memtable::Place> place = learn(key, reader_.read_now(key));
    for (const Loaded& change : std::exchange(waiting.changes, {})) change(place);
  }
}

}  // namespace parley::storage
