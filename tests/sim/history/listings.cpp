#include "tests/sim/history/listings.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "tests/sim/history/levels.h"
#include "tests/sim/history/range_pages.h"

namespace parley::sim {

using client::ScanWants;

Listings::Position Listings::position_of(const std::string& key) const {
  return {history_.token_of_key(key), bare_key(key)};
}

bool Listings::is_in(const std::string& key, const Asked& asked,
                     const client::ScanPage& page) const {
  const client::ScanOptions& scan = asked.options;
  if (keyspace_name(key) != scan.keyspace) return false;
  if (asked.range) return page_covers(*asked.range, page.after, bare_key(key));
  const Position position = position_of(key);
  return key.starts_with(scan.prefix) && position > Position(scan.from, scan.after.value_or("")) &&
         (page.is_last() || position <= Position(page.next, page.after));
}

std::string Listings::named(const Asked& asked, const client::ScanPage& page) {
  std::ostringstream out;
  out.setf(std::ios::fixed);
  out.precision(3);
  if (asked.range) {
    out << page_text(*asked.range, page.after);
  } else {
    out << "a listing from " << asked.options.from << " "
        << short_key(asked.options.after.value_or("")) << " to " << page.next << " "
        << short_key(page.after);
  }
  out << " at " << page.level << ", begun at " << to_seconds(asked.begun.time_since_epoch()) - 1000
      << ",";
  return out.str();
}

std::size_t Listings::begin(const client::ScanOptions& options, Instant now, std::size_t dc) {
  Asked asked{options, now, {}, history_.replicas.at(keyspace_named(options.keyspace)).at(dc)};
  if (asked.replicas.spreads != nullptr &&
      (is_local_level(options.level) || options.level == "each_quorum"))
    asked.scope = local_scope(dc);
  for (const auto& [key, model] : history_.models(asked.scope))
    asked.then.emplace(key, model.now());
  pages_.push_back(std::move(asked));
  return pages_.size() - 1;
}

void Listings::end(std::size_t number, const Call& call, client::ScanPage page, Instant now) {
  Asked asked = std::exchange(pages_.at(number), {});
  history_.check_deadline("", "a page of a listing", call, now);
  if (page.error) return;
  const std::uint32_t keyspace = keyspace_named(asked.options.keyspace);
  asked.replicas = history_.replicas_of_call(keyspace, asked.begun).at(asked.replicas.dc);
  if (!judge_level(asked, call, page)) return;
  for (auto& row : page.rows) row.key = full_key(keyspace, row.key);
  if (!asked.range) judge_order(asked, page);
  judge_values(asked, page, now);
  judge_keys(asked, page);
}

std::size_t Listings::begin(const client::Range& range, const client::ReadOptions& options,
                            Instant now, std::size_t dc) {
  client::ScanOptions scan;
  scan.keyspace = options.keyspace;
  scan.level = options.level == "serial" ? "quorum" : options.level;
  scan.wants = range.wants;
  const std::size_t number = begin(scan, now, dc);
  pages_[number].range = range;
  return number;
}

void Listings::end(std::size_t number, const Call& call, const client::RangePage& page,
                   Instant now) {
  if (const auto wrong = judge_page(*pages_.at(number).range, page))
    history_.fail(wrong->rule, "", wrong->what);
  client::ScanPage listed;
  listed.error = page.error;
  listed.rows = page.rows;
  listed.count = page.count;
  listed.level = page.level;
  listed.after = page.next;
  end(number, call, std::move(listed), now);
}

// api/parley.capnp, ScanPage.level.
bool Listings::judge_level(const Asked& asked, const Call& call, const client::ScanPage& page) {
  const std::string& level = asked.options.level;
  const bool right = level.empty()    ? history_.defaults.may_read_at(page.level)
                     : level == "any" ? page.level == "one"
                                      : page.level == level;
  const std::size_t max = asked.replicas.max;
  if (right && replicas_asked(page.level, max) <= max) return true;
  if (level.ends_with("quorum") && page.level == "quorum" &&
      history_.excuses.use_if("no_centre", history_.may_lack_dc({"", asked.begun, call.asked})))
    return true;
  history_.fail("receipt", "", "a listing at '" + level + "' was done at '" + page.level + "'");
  return false;
}

// By token, then key; where the next page begins no token is behind, and none is left out.
void Listings::judge_order(const Asked& asked, const client::ScanPage& page) {
  const Position from(asked.options.from, asked.options.after.value_or(""));
  const auto fail = [&](const std::string& key, const std::string& what) {
    history_.fail("order", key, named(asked, page) + " " + what);
  };
  if (!page.is_last() && Position(page.next, page.after) <= from) fail("", "does not go on");
  const std::string* last = nullptr;
  for (const client::ScannedKey& row : page.rows) {
    if (!is_in(row.key, asked, page)) fail(row.key, "has a key of another page");
    if (last != nullptr && position_of(*last) >= position_of(row.key))
      fail(row.key, "has a key after its place");
    last = &row.key;
  }
  const bool counts = asked.options.wants == ScanWants::Count;
  if (counts ? !page.rows.empty() : page.count != page.rows.size()) {
    fail("", "has " + std::to_string(page.rows.size()) + " keys and says " +
                 std::to_string(page.count));
  }
}

void Listings::judge_values(const Asked& asked, const client::ScanPage& page, Instant now) {
  for (const client::ScannedKey& row : page.rows) {
    if (row.values.empty() == (asked.options.wants == ScanWants::Values)) {
      history_.fail(
          "receipt", row.key,
          named(asked, page) + " has " + std::to_string(row.values.size()) + " values of it");
    }
    if (row.values.empty() || !history_.models().contains(row.key)) continue;
    const auto then = asked.then.find(row.key);
    ReadRecord read;
    read.key = row.key;
    read.replicas = asked.replicas;
    read.level = page.level;
    read.begun = asked.begun;
    read.ended = now;
    read.done = true;
    read.result.values = row.values;
    read.result.context = row.context;
    history_.judge_listed(std::move(read), asked.scope,
                          then == asked.then.end() ? KeyModel::Snapshot{} : then->second);
  }
}

// Somebody has put it, and no majority knows for certain that it is gone, or there is an excuse.
Listings::Keys Listings::possible(const Asked& asked, const client::ScanPage& page) const {
  const bool counts = level_counts(page.level, asked.replicas, asked.scope);
  Keys out;
  for (const std::string& key : others_) {
    if (is_in(key, asked, page)) out[key] = nullptr;
  }
  for (const WriteRecord& write : history_.writes()) {
    if (write.is_delete || write.calls == 0 || write.never()) continue;
    const auto known = out.find(write.key);
    if (known != out.end() ? known->second == nullptr : !is_in(write.key, asked, page)) continue;
    const auto then = asked.then.find(write.key);
    const auto dot = parse_dot(write.result.version);
    const bool was_settled =
        history_.was_sent_once(write) || (write.acked && *write.acked <= asked.begun &&
                                          level_counts(write.level, write.replicas, asked.scope));
    const bool gone = counts && then != asked.then.end() && write.ok() && dot && was_settled &&
                      then->second.replaced.covers(*dot);
    if (!gone) {
      out[write.key] = nullptr;
    } else if (const char* excuse = history_.excuse_for_return(write, then->second.replaced)) {
      out[write.key] = excuse;
    } else if (history_.models(asked.scope)
                   .at(write.key)
                   .may_go_back(page.level, asked.replicas, asked.begun)) {
      out[write.key] = "old_copy";
    }
  }
  return out;
}

// A majority had a value of it all the time. With an excuse it may be missing.
Listings::Keys Listings::needed(const Asked& asked, const client::ScanPage& page) const {
  Keys out;
  if (!level_counts(page.level, asked.replicas, asked.scope)) return out;
  for (const auto& [key, known] : asked.then) {
    if (!is_in(key, asked, page)) continue;
    const char* excuse =
        history_.excuse_for_read(key, asked.scope, page.level, asked.replicas, asked.begun);
    history_.excuses.count("listed keys", excuse == nullptr);
    if (history_.had_value(key, asked.scope, asked.begun, known)) out[key] = excuse;
  }
  return out;
}

// The rule that is broken where an impossible key is listed.
const char* Listings::why_not(const std::string& key) const {
  if (!history_.models().contains(key)) return "phantom";
  const auto& writes = history_.writes();
  const bool put = std::any_of(writes.begin(), writes.end(), [&key](const WriteRecord& write) {
    return write.key == key && !write.is_delete && !write.never();
  });
  return put ? "resurrected" : "ghost";
}

// Each key that is too many or too few needs an excuse of its own.
void Listings::judge_count(const Asked& asked, const client::ScanPage& page, const Keys& may,
                           const Keys& must) {
  std::size_t min = must.size();
  auto max = static_cast<std::size_t>(
      std::ranges::count_if(may, [](const auto& one) { return one.second == nullptr; }));
  for (const auto& [key, excuse] : must) {
    if (excuse != nullptr && history_.excuses.use_if(excuse, page.count < min)) --min;
  }
  for (const auto& [key, excuse] : may) {
    if (excuse != nullptr && history_.excuses.use_if(excuse, page.count > max)) ++max;
  }
  if (page.count >= min && page.count <= max) return;
  history_.fail("unlisted", must.empty() ? "" : must.begin()->first,
                named(asked, page) + " counts " + std::to_string(page.count) +
                    " keys, and there are " + std::to_string(min) + " to " + std::to_string(max));
}

void Listings::judge_keys(const Asked& asked, const client::ScanPage& page) {
  const std::string who = named(asked, page);
  const Keys may = possible(asked, page);
  Keys must = needed(asked, page);
  if (asked.options.wants == ScanWants::Count) return judge_count(asked, page, may, must);
  for (const client::ScannedKey& row : page.rows) {
    must.erase(row.key);
    const auto known = may.find(row.key);
    if (known != may.end() ? known->second == nullptr : !is_in(row.key, asked, page)) continue;
    history_.report(row.key, {why_not(row.key), who + " has it, and nobody can have put it there",
                              known != may.end() ? known->second : nullptr});
  }
  for (const auto& [key, excuse] : must)
    history_.report(key, {"unlisted", who + " lacks it, and it was there all the time", excuse});
}

}  // namespace parley::sim
