#include "storage/due/due_keeper.h"

namespace parley::storage {

DueKeeper::DueKeeper(const StoreContext& context, Manifest& manifest, Memtable& memtable,
                     Flusher& flusher, ReportRot report_rot)
    : context_(context),
      manifest_(manifest),
      memtable_(memtable),
      flusher_(flusher),
      report_rot_(std::move(report_rot)),
      jobs_(context, 1, JobQueue::Priority::Normal) {
  if (context.settings.due_times == nullptr) return;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const UnflushedRange& records = memtable.range(range);
    for (auto position = records.first_position(); position < records.end_position(); ++position) {
      const DueTimes times = times_of(records.at(position));
      ranges_[range].unflushed.set(position, times);
      if (times.retry != DueTimes::kNever) latest_retry_ = std::max(latest_retry_, times.retry);
    }
    for (const RunPtr& run : manifest.snapshot(range)->runs) {
      for (const DueChunk& chunk : run->head().due) {
        if (kDueKinds[chunk.kind] == &DueTimes::retry)
          latest_retry_ = std::max(latest_retry_, chunk.last);
      }
    }
    follow_manifest(range);
  }
  manifest.on_changed([this](RangeNumber range) { follow_manifest(range); });
  memtable.on_change([this](const Version& version, std::uint64_t before, std::uint64_t position) {
    UnflushedDue& due = ranges_[range_of(version.key().token)].unflushed;
    if (before != position) due.set(before, {});
    due.set(position, times_of(version));
  });
}

DueTimes DueKeeper::times_of(const Version& version) const {
  const KeyspaceNumber keyspace = version.key().keyspace;
  if (version.condition() != Condition::Sound || is_hint_keyspace(keyspace)) return {};
  return context_.settings.due_times(keyspace, version.value());
}

void DueKeeper::follow_manifest(RangeNumber range) {
  const RangeState& state = *manifest_.snapshot(range);
  ranges_[range].unflushed.forget_before(memtable_.range(range).first_position());
  auto& stored = ranges_[range].stored;
  auto before = std::exchange(stored, {});
  const auto keep = [&](std::uint64_t id) { return stored.insert(before.extract(id)).inserted; };
  for (const RunPtr& run : state.runs) {
    const std::uint64_t id = run->info().name.id;
    if (run->head().due.empty() || keep(id)) continue;
    stored[id] = std::make_shared<StoredDue>(
        *run, state.due_from.contains(id) ? state.due_from.at(id) : DueTimes{0, 0, 0});
  }
}

std::int64_t DueKeeper::earliest(DueKind kind) const {
  std::int64_t time = DueTimes::kNever;
  for (const Range& range : ranges_) {
    time = std::min(time, range.unflushed.earliest(kind));
    for (const auto& [id, stored] : range.stored) time = std::min(time, stored->earliest().*kind);
  }
  return time;
}

bool DueKeeper::begin_search(DueKind kind, std::int64_t time) {
  Search& search = searches_[search_index(kind)];
  search.query = {kind, std::clamp<std::int64_t>(time, 0, DueTimes::kNever - 1)};
  waiting_ = nullptr;
  // The first page also clears away what is left of a search that was given up.
  search.is_first_page = std::exchange(search.is_open, true) || earliest(kind) <= search.query.time;
  return search.is_first_page;
}

void DueKeeper::rewind(Search& search) {
  search.searched_ranges = 0;
  search.position = 0;
  for (const Range& range : ranges_) {
    for (const auto& [id, stored] : range.stored) stored->rewind(search.query.kind);
  }
}

void DueKeeper::next_page(DueKind kind, std::size_t limit, std::function<void(DuePage)> done) {
  if (std::exchange(is_page_under_way_, true)) {
    waiting_ = [this, kind, limit, done = std::move(done)] { next_page(kind, limit, done); };
    return;
  }
  Search& search = searches_[search_index(kind)];
  if (std::exchange(search.is_first_page, false)) rewind(search);
  search.query.limit = limit;
  auto stored = next_stored(search);
  auto give = [this, &search, done = std::move(done)](const auto&...) {
    is_page_under_way_ = false;
    DuePage page = take_page(search);
    waiting_ ? std::exchange(waiting_, nullptr)() : done(std::move(page));
  };
  if (!stored) return context_.post(std::move(give));
  auto read = [this, stored = std::move(stored), query = search.query,
               snapshot = manifest_.snapshot(search.range())] {
    stored->read(*snapshot, query, finds_);
    return true;
  };
  jobs_.add({"read", std::move(read), std::move(give)});
}

// Goes on as far as that takes no read. nullptr: the page is full, or the search is at its end.
std::shared_ptr<StoredDue> DueKeeper::next_stored(Search& search) {
  for (; search.searched_ranges < kRanges; ++search.searched_ranges, search.position = 0) {
    search_memtable(search);
    if (finds_.is_full(search.query)) break;
    for (const auto& [id, stored] : ranges_[search.range()].stored) {
      if (stored->has_more(search.query)) return stored;
    }
  }
  return nullptr;
}

void DueKeeper::search_memtable(Search& search) {
  const DueQuery& query = search.query;
  for (auto& position = search.position; position && !finds_.is_full(query);) {
    position = ranges_[search.range()].unflushed.find(query.kind, query.time, *position);
    if (!position) return;
    const Version& version = memtable_.range(search.range()).at((*position)++);
    finds_.add(version.key(), version.found());
  }
}

// The memtable may have a newer record, or a sound copy of a rotten one.
DuePage DueKeeper::take_page(const Search& search) {
  DuePage page = std::exchange(finds_, {}).page;
  page.is_last = search.searched_ranges == kRanges;
  for (auto& [key, found] : page.records) {
    const Memtable::Record* const known = memtable_.peek(key);
    if (known != nullptr && known->committed.digest() != found.digest) {
      found = {};
    } else if (found.condition == Condition::Damaged) {
      if (known != nullptr && !known->unread) found = known->committed.found();
      report_rot_(key, found.digest);
    }
  }
  page.skipped += std::erase_if(page.records, [](const ListedRecord& record) {
    return record.found.condition != Condition::Sound;
  });
  return page;
}

// Values may expire all the time. What is not saved is only read once more after a start.
void DueKeeper::end_search(DueKind kind, std::int64_t left) {
  constexpr Duration kSaveInterval = 10s;
  Search& search = searches_[search_index(kind)];
  PARLEY_CHECK(!is_page_under_way_ && !search.is_first_page);
  search.is_open = false;
  if (search.searched_ranges != kRanges) {
    ++search.searched_ranges;
    search.first_range = search.range();
    search.searched_ranges = kRanges;
  }
  const bool may_save = kind == &DueTimes::purge || context_.loop.now() >= next_save_;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    for (const auto& [id, stored] : ranges_[range].stored) {
      if (stored->end_search(kind, left)) ranges_[range].is_saved = false;
    }
    if (ranges_[range].is_saved || !may_save) continue;
    next_save_ = context_.loop.now() + kSaveInterval;
    save(range);
  }
}

void DueKeeper::save(RangeNumber range) {
  Range& its = ranges_[range];
  its.is_saved = true;
  const auto edit = [&its](RangeState& state) {
    for (const auto& [id, stored] : its.stored) state.due_from[id] = stored->earliest();
  };
  manifest_.commit(range, edit,
                   [&its](const Status& saved) { its.is_saved = its.is_saved && saved; });
}

}  // namespace parley::storage
