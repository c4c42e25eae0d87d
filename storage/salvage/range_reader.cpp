#include "storage/salvage/range_reader.h"

#include <utility>

#include "storage/hints/hint_record.h"

namespace parley::storage {
namespace {

constexpr std::size_t kWorkBetweenReports = 2_MiB;

// The entries of the commits from `first` to `last`.
class ClosedJournalCursor final : public EntrySource {
 public:
  ClosedJournalCursor(const FileReader::Journal& journal, std::uint64_t first, std::uint64_t last)
      : next_(journal.begin()), end_(journal.end()), first_(first), last_(last) {}

  const RunEntry* next() override {
    while (next_ != end_) {
      const auto& [key, one] = *next_++;
      if (one.commit < first_ || one.commit > last_) continue;
      found_ = &one.found;
      entry_ = {key, one.digest != 0 ? Condition::Sound : one.found.condition, one.digest};
      return &entry_;
    }
    return nullptr;
  }
  std::optional<ByteView> value(Detail) override {
    if (found_->condition != Condition::Sound) return std::nullopt;
    return found_->value;
  }

 private:
  FileReader::Journal::const_iterator next_;
  const FileReader::Journal::const_iterator end_;
  const std::uint64_t first_, last_;
  const Found* found_ = nullptr;
  RunEntry entry_;
};

// It reads a run as a store does until it meets damage, and then goes on with the remains.
class FoundRunCursor final : public EntrySource {
 public:
  FoundRunCursor(FoundRun& found, const WantedKeyspaces& wanted) : found_(found) {
    if (found_.is_bad()) return;
    for (const auto& [keyspace, counts] : found_.run->head().keyspaces) {
      if (wanted.contains(keyspace)) keyspaces_.insert(keyspace);
    }
  }

  const RunEntry* next() override {
    const RunEntry* entry = nullptr;
    if (!found_.is_bad() && reads_without_damage([&] { entry = next_sound(); })) return entry;
    if (found_.folder == nullptr) return nullptr;
    if (!std::exchange(is_in_remains_, true)) {
      found_.search();
      source_ = found_.remains->cursor();
    }
    do entry = source_->next();
    while (entry != nullptr && entry->key <= KeyView(last_));
    return entry;
  }
  std::optional<ByteView> value(Detail detail) override {
    std::optional<ByteView> out;
    reads_without_damage([&] { out = source_->value(detail); });
    return out;
  }

 private:
  const RunEntry* next_sound() {
    for (;; keyspaces_.erase(keyspaces_.begin())) {
      if (const RunEntry* entry = source_ ? source_->next() : nullptr) {
        last_.keyspace = entry->key.keyspace;
        last_.token = entry->key.token;
        last_.key = entry->key.key;
        return entry;
      }
      if (keyspaces_.empty()) return nullptr;
      const RangeNumber range = found_.name.range;
      source_ = run_cursor(
          found_.run,
          KeyInterval::of_tokens(*keyspaces_.begin(), first_token_of(range), last_token_of(range)));
    }
  }

  FoundRun& found_;
  std::set<KeyspaceNumber> keyspaces_;  // that are yet to be begun
  SourcePtr source_;
  RecordKey last_{0, 0, {}};  // before the damage
  bool is_in_remains_ = false;
};

}  // namespace

bool WantedKeyspaces::contains(KeyspaceNumber keyspace) const {
  if (is_hint_keyspace(keyspace)) return hints;
  return records && (only == nullptr || only->contains(keyspace));
}

RangeReader::RangeReader(DirectoryParts& all, RangeNumber range, FileReport& report,
                         Uncovered& uncovered)
    : all_(all),
      range_(range),
      parts_(all.runs.parts(range)),
      report_(report),
      uncovered_(uncovered) {
  if (parts_.is_uncovered) uncovered_.add_range(range);
}

// A run that was not entered may be torn, so the journal counts over it too, as far as nothing is
// missing between the two.
SourcePtr RangeReader::journal(bool of_unknown_commits) const {
  constexpr std::uint64_t kUnknown = FileReader::kUnknownCommit;
  const FileReader& file = all_.file;
  const FileReader::Journal& entries = file.journal(range_);
  if (of_unknown_commits) return std::make_unique<ClosedJournalCursor>(entries, kUnknown, kUnknown);
  std::uint64_t first = parts_.last_commit + 1;
  if (parts_.last_commit <= file.commits()) first = std::min(first, file.whole_from());
  return std::make_unique<ClosedJournalCursor>(entries, std::max(first, kUnknown + 1), UINT64_MAX);
}

// From new to old. An entry of unknown age counts only if its key has no record otherwise.
std::vector<RangeReader::Layer> RangeReader::layers(const WantedKeyspaces& wanted) {
  std::vector<Layer> out;
  out.push_back({journal(false)});
  for (FoundRun& run : parts_.runs) {
    out.push_back({std::make_unique<FoundRunCursor>(run, wanted), &run});
  }
  if (parts_.has_base) out.push_back({all_.file.base(range_, wanted.hints, wanted.records)});
  out.push_back({journal(true)});
  for (Layer& layer : out) layer.entry = layer.source->next();
  return out;
}

void RangeReader::read(const WantedKeyspaces& wanted,
                       const std::function<void(const SalvagedEntry&)>& see) {
  begin(wanted);
  while (const auto one = next()) see(*one);
}

void RangeReader::begin(const WantedKeyspaces& wanted) {
  wanted_ = wanted;
  layers_ = layers(wanted);
  current_.reset();
}

std::optional<SalvagedEntry> RangeReader::next() {
  const auto is_before = [](const Layer& a, const Layer& b) {
    return a.entry != nullptr && (b.entry == nullptr || a.entry->key < b.entry->key);
  };
  for (;;) {
    if (current_) advance(*current_);
    const auto first = std::ranges::min_element(layers_, is_before);
    if (first->entry == nullptr) break;
    current_ = static_cast<std::size_t>(first - layers_.begin());
    const KeyView key = first->entry->key;
    count_work(key.key.size() + first->entry->value_bytes);
    if (!wanted_.contains(key.keyspace)) continue;
    const auto one = newest(layers_, *current_);
    if (one && (!one->is_superseded || wanted_.with_superseded)) return one;
  }
  layers_.clear();
  if (wanted_.records) count_lost_pages();
  return std::nullopt;
}

void RangeReader::advance(std::size_t first) {
  const KeyView key = layers_[first].entry->key;
  for (Layer& older : std::span(layers_).subspan(first + 1)) {
    if (older.entry != nullptr && older.entry->key == key) older.entry = older.source->next();
  }
  layers_[first].entry = layers_[first].source->next();
}

void RangeReader::count_lost_pages() {
  if (parts_.has_gap) ++report_.bad_pages;
  for (const FoundRun& run : parts_.runs) {
    if (run.is_bad()) report_.bad_pages += run.remains ? run.remains->lost().size() : 1;
  }
}

std::optional<SalvagedEntry> RangeReader::newest(std::span<Layer> layers, std::size_t first) {
  const RunEntry& entry = *layers[first].entry;
  const KeyView& key = entry.key;
  SalvagedEntry out{{key, Condition::Damaged}};
  out.is_from_run = layers[first].run != nullptr;
  if (!out.is_from_run && !check_key(key, first == 0)) return std::nullopt;
  if (entry.condition == Condition::Missing) {
    const RunEntry* of_unknown_age = layers.back().entry;
    if (of_unknown_age == nullptr || of_unknown_age->key != key) return std::nullopt;
    return newest(layers, layers.size() - 1);
  }
  // A value that has rotted may be sound in an older layer.
  for (Layer& layer : layers.subspan(first)) {
    if (entry.condition != Condition::Sound) break;
    if (!layer.entry || layer.entry->digest != entry.digest || layer.entry->key != key) continue;
    const auto value = layer.source->value(Detail::Value);
    if (!value) continue;
    out.entry = {key, Condition::Sound, entry.digest};
    out.value = *value;
    break;
  }
  const bool is_hint = is_hint_keyspace(key.keyspace), is_sound = out.entry.digest != 0;
  if (!is_hint || is_sound) judge_losses(layers, first, out);
  if (out.is_uncovered) ++report_.uncovered;
  if (out.is_superseded) {
    parts_.has_superseded = true;
    return out;
  }
  if (is_sound) {
    ++(is_hint ? report_.hints : report_.records);
  } else {
    count_damaged(entry);
    if (is_hint && !wanted_.with_damaged_hints) return std::nullopt;
  }
  if (out.is_uncovered) uncovered_.add(key.token);
  return out;
}

// A run that was not entered may be a torn copy of those under it, which only labels tell. An entry
// of unknown age may be newer than all runs, or older than the erasure of its key.
void RangeReader::judge_losses(std::span<const Layer> layers, std::size_t first,
                               SalvagedEntry& one) const {
  if (first == 0) return;
  const KeyView& key = one.entry.key;
  const FoundRun* const its = layers[first].run;
  const bool is_age_known = first + 1 < layers.size();
  one.is_uncovered = !is_age_known;
  const auto lies_under = [&](const KeyFile& keys) {
    if (its == nullptr) return is_age_known;
    const auto label = its->label();
    return label && label->last_commit < keys.label().first_commit;
  };
  for (const Layer& layer : layers.first(first)) {
    const FoundRun* newer = layer.run;
    if (newer == nullptr || !newer->may_have_lost(key)) continue;
    const std::optional<bool> is_hidden = is_age_known ? newer->hides(key) : std::nullopt;
    if (is_hidden == false) continue;
    const bool is_certain = is_hidden && (parts_.is_as_entered || lies_under(*newer->keys));
    (is_certain ? one.is_superseded : one.is_uncovered) = true;
  }
  for (const auto& keys : parts_.keys_of_lost) {
    one.is_superseded |= lies_under(*keys) && keys->contains(key).value_or(false);
  }
  if (one.is_superseded) one.is_uncovered = false;
}

std::optional<std::vector<SalvagedEntry>> RangeReader::read_journal(const WantedKeyspaces& wanted) {
  if (parts_.is_damaged() || parts_.has_base) return std::nullopt;
  wanted_ = wanted;
  std::vector<RunPtr> runs;
  for (const FoundRun& found : parts_.runs) runs.push_back(found.run);
  std::vector<SalvagedEntry> out;
  const FileReport before = report_;
  const bool is_read = reads_without_damage([&] {
    for (const bool is_age_known : {true, false}) {
      const SourcePtr source = journal(!is_age_known);
      while (const RunEntry* entry = source->next()) {
        const auto one = over_runs(runs, *entry, source->value(Detail::Value), is_age_known);
        if (one) out.push_back(*one);
      }
    }
  });
  if (!is_read) {
    report_ = before;
    return std::nullopt;
  }
  std::ranges::sort(out, {}, [](const SalvagedEntry& one) { return one.entry.key; });
  return out;
}

// nullopt: the entry changes nothing.
std::optional<SalvagedEntry> RangeReader::over_runs(std::span<const RunPtr> runs,
                                                    const RunEntry& entry,
                                                    std::optional<ByteView> value,
                                                    bool is_age_known) {
  const KeyView& key = entry.key;
  if (!check_key(key, true)) return std::nullopt;
  const RunLookup older = get_newest(runs, key);
  count_work(kRunPageBytes + older.value_bytes);
  if (!is_age_known && older.found.condition != Condition::Missing) return std::nullopt;
  if (older.found.condition == entry.condition && older.digest == entry.digest) return std::nullopt;
  SalvagedEntry out{entry, value.value_or(ByteView())};
  if (entry.condition != Condition::Missing && !value) {
    count_damaged(entry);
    const bool is_dropped = is_hint_keyspace(key.keyspace) && !wanted_.with_damaged_hints;
    out.entry = {key, is_dropped ? Condition::Missing : Condition::Damaged};
  }
  out.entry.replaced = older.digest;
  out.entry.replaced_bytes = older.value_bytes;
  return out;
}

bool RangeReader::check_key(const KeyView& key, bool may_hide_others) {
  if (is_hint_keyspace(key.keyspace) ? hint_key_of(key).has_value() : !key.key.empty()) return true;
  ++report_.bad_rows;
  if (may_hide_others) uncovered_.add(key.token);
  return false;
}

void RangeReader::count_damaged(const RunEntry& entry) {
  ++report_.damaged;
  if (entry.condition != Condition::Sound) return;
  ++(is_hint_keyspace(entry.key.keyspace) ? report_.unmarked.hints : report_.unmarked.records);
}

void RangeReader::count_work(std::size_t bytes) {
  work_ += bytes;
  if (work_ < kWorkBetweenReports) return;
  work_ = 0;
  if (all_.directory.progress) all_.directory.progress();
}

}  // namespace parley::storage
