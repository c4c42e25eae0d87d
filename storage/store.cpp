#include "storage/store.h"

#include <algorithm>
#include <array>
#include <memory>

#include "base/hash.h"

namespace parley::storage {

std::uint64_t record_digest(ByteView key, ByteView value) {
  const std::uint64_t digest = hash64(value, hash64(key));
  return digest == 0 ? 1 : digest;
}

std::uint64_t slot_term(Token token, ByteView key, std::uint64_t digest) {
  // Observers cannot tell a missing record from a damaged one (both are 0), so both must add
  // nothing; a damaged record then differs from the sound one that peers have.
  if (digest == 0) return 0;
  const std::array<std::uint64_t, 2> seed{token, digest};
  return hash64({reinterpret_cast<const char*>(seed.data()), sizeof seed}, hash64(key));
}

KeyInterval KeyInterval::of_tokens(KeyspaceNumber keyspace, Token first, Token last) {
  if (last == UINT64_MAX) return {{keyspace, first, {}}, std::nullopt};
  return {{keyspace, first, {}}, RecordKey{keyspace, last + 1, {}}};
}

KeyInterval KeyInterval::of_slot(KeyspaceNumber keyspace, Slot slot) {
  const Token first = static_cast<Token>(slot) << 48;
  return of_tokens(keyspace, first, first | UINT64_MAX >> 16);
}

// --- Intervals by listing, for a store that has no better way. ---

namespace {

using Listed = std::vector<ListedRecord>;

void list_all(Store& store, const KeyInterval& interval, const DetailOf& detail,
              const Completion<Listed>& done,
              const std::shared_ptr<Listed>& so_far = std::make_shared<Listed>()) {
  constexpr std::size_t kPageRecords = 256;
  store.scan_interval(
      interval, kPageRecords, 1_MiB, detail,
      [&store, last = interval.last, detail, so_far, done](const Result<Listed>& page) {
        if (!page) return done(page.error());
        if (page->empty()) return done(std::move(*so_far));
        so_far->insert(so_far->end(), page->begin(), page->end());
        list_all(store, {page->back().key, last}, detail, done, so_far);
      });
}

void list_digests(Store& store, const KeyInterval& interval, const Completion<Listed>& done) {
  const auto only_digest = [](const RecordKey&) { return Detail::Digest; };
  list_all(store, interval, only_digest, done);
}

bool lies_in(const KeyInterval& interval, const RecordKey& key) {
  return key > interval.after && (!interval.last || key <= *interval.last);
}

}  // namespace

void Store::scan_interval(const KeyInterval& interval, std::size_t limit, std::size_t bytes_limit,
                          const DetailOf& detail, Completion<Listed> done) {
  scan_records(interval.after, limit, bytes_limit, detail,
               [interval, done = std::move(done)](Result<Listed> page) {
                 const auto is_outside = [&](const auto& one) {
                   return !lies_in(interval, one.key);
                 };
                 if (page) std::erase_if(*page, is_outside);
                 done(std::move(page));
               });
}

void Store::scan_backward(const KeyInterval& interval, std::size_t limit, std::size_t bytes_limit,
                          const DetailOf& detail, Completion<Listed> done) {
  auto take_last = [last = interval.last, limit, bytes_limit,
                    done = std::move(done)](Result<Listed> all) {
    if (!all) return done(all.error());
    if (!all->empty() && all->back().key == last) all->pop_back();
    Listed page;
    for (std::size_t bytes = 0; !all->empty() && page.size() < limit; all->pop_back()) {
      bytes += all->back().found.value.size();
      if (bytes > bytes_limit && !page.empty()) break;
      page.push_back(std::move(all->back()));
    }
    done(std::move(page));
  };
  list_all(*this, interval, detail, std::move(take_last));
}

void Store::sum_intervals(std::vector<KeyInterval> intervals,
                          Completion<std::vector<IntervalSum>> done) {
  PARLEY_CHECK(!intervals.empty());
  const KeyInterval whole{intervals.front().after, intervals.back().last};
  auto add_up = [intervals = std::move(intervals),
                 done = std::move(done)](const Result<Listed>& all) {
    if (!all) return done(all.error());
    std::vector<IntervalSum> sums(intervals.size());
    for (std::size_t i = 0; i < sums.size(); ++i) {
      for (const auto& [key, found] : *all) {
        if (found.digest == 0 || !lies_in(intervals[i], key)) continue;
        sums[i].sum += slot_term(key.token, key.key, found.digest);
        ++sums[i].records;
      }
    }
    done(std::move(sums));
  };
  list_digests(*this, whole, std::move(add_up));
}

void Store::split_interval(const KeyInterval& interval, std::size_t parts,
                           Completion<std::vector<RecordKey>> done) {
  auto choose = [parts, done = std::move(done)](const Result<Listed>& all) {
    if (!all) return done(all.error());
    const std::size_t count = std::min(parts, all->size());
    std::vector<RecordKey> cuts;
    for (std::size_t i = 1; i < count; ++i) cuts.push_back((*all)[i * all->size() / count - 1].key);
    done(std::move(cuts));
  };
  list_digests(*this, interval, std::move(choose));
}

}  // namespace parley::storage
