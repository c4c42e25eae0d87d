#include "tests/sim/partitions/row_clients.h"

#include <algorithm>
#include <set>

#include "tests/sim/history/range_pages.h"
#include "tests/sim/world/range_draw.h"

namespace parley::sim {
namespace {

constexpr std::size_t kRowPartitions = 5, kPartitionRows = 16;

// Some are empty or the prefix of another, have the lowest and highest bytes or a second separator,
// or differ only behind the 320 bytes that earlier formats keep in a row.
std::set<Bytes> draw_sort_keys(Random& random) {
  const Bytes stems[] = {"", "", "m", {'m', kSeparator}, Bytes(330, 'm'), Bytes(1, '\0'), "\xff"};
  std::set<Bytes> keys;
  while (keys.size() < kPartitionRows) {
    const Bytes& stem = stems[random.below(std::size(stems))];
    keys.insert(random.below(6) == 0 ? stem : stem + std::to_string(random.below(12)));
  }
  return keys;
}

}  // namespace

std::optional<Violation> judge_deletion(const client::Range& range,
                                        const client::RangeDeletion& page) {
  if (page.deleted <= range.limit) return judge_cursor(range, page.next);
  return Violation{"order", "",
                   "the delete of " + page_text(range, page.next) + " exceeds its limit"};
}

RowClients::RowClients(Scene& scene) : host_(scene, "row clients", "127.0.14.1") {
  scene.history.excuses.expect("rows");
  const History& history = scene.history;
  const std::vector<std::uint32_t> keyspaces(history.partitioned.begin(),
                                             history.partitioned.end());
  // An operator's fault may slow down the trips by which a late attempt is dated.
  const Duration stamp_slack =
      2 * history.max_dating_error.value_or(0ms) + (scene.has(Fault::Operator) ? 600ms : 0ms);
  for (std::size_t i = 0; i < kRowPartitions; ++i) {
    const std::string prefix =
        "row" + std::to_string(100 * i + host_.random.below(100)) + kSeparator;
    Partition& keys = partitions_.emplace_back();
    for (const Bytes& sort_key : draw_sort_keys(host_.random)) {
      const auto& key =
          keys.emplace_back(full_key(keyspaces[i % keyspaces.size()], prefix + sort_key));
      const auto since = std::bind_front(&History::replicas_since, &history, keyspace_of(key));
      rows_.try_emplace(
          key, RowModel::Terms{history.replicas_of(key), history.is_lww(key), stamp_slack, since});
      scene.listings.may_appear(key);
    }
  }
  // Most hand-overs are shorter than the pause between two acts.
  scene.layouts->on_epoch = host_.alive.guard([this, others = scene.layouts->on_epoch] {
    if (others) others();
    host_.work_after(30ms, [this] {
      const Partition& keys = partitions_[first_in_use_];
      read(keys, draw_range(partition_prefix(keys.front()), keys, host_.random), "quorum");
    });
  });
  host_.work_after(1s, [this] { act(); });
}

std::string RowClients::draw_level() {
  static constexpr const char* kLevels[] = {"all", "all", "one", "any", "2"};
  if (host_.scene.dcs && host_.one_in(2)) return host_.one_in(4) ? "each_quorum" : "local_quorum";
  return host_.one_in(3) ? kLevels[host_.random.below(std::size(kLevels))] : "quorum";
}

// An act does not wait for the one before.
void RowClients::act() {
  host_.work_after(host_.one_in(3) ? 10ms : 1000ms, [this] { act(); });
  const Partition& keys = partitions_[first_in_use_ + host_.random.below(2)];
  const std::uint64_t choice = host_.random.below(10);
  const client::Range range = draw_range(partition_prefix(keys.front()), keys, host_.random);
  if (choice > 3) return read(keys, range, host_.one_in(10) ? "serial" : draw_level());
  if (host_.one_in(2)) stall_replica(keys);
  if (choice == 3) {
    remove(keys, range, draw_level());
  } else {
    const std::size_t first = host_.random.below(keys.size());
    for (auto left = 1 + host_.random.below(6); left > 0; --left)
      put(keys[(first + left) % keys.size()]);
  }
  chosen_node_ = nullptr;
}

// Hints and repair are so quick that faults alone seldom let a range meet replicas that differ. So
// the next writes go to one owner, whose link to another one stalls while that one is read.
void RowClients::stall_replica(const Partition& keys) {
  fake::World& world = host_.scene.world;
  if (!host_.scene.layouts->ledger().newest()) return;
  const auto owners = host_.owners(keys.front());
  if (owners.size() < 2) return;
  const std::size_t first = host_.random.below(owners.size());
  const SimProcess* behind =
      owners[(first + 1 + host_.random.below(owners.size() - 1)) % owners.size()];
  chosen_node_ = owners[first];
  world.cut_one_way(chosen_node_->address(), behind->address(), fake::Traffic::Streams);
  host_.after(100ms, [&world, from = chosen_node_->address(), to = behind->address()] {
    world.mend_one_way(from, to, fake::Traffic::Streams);
  });
  host_.work_after(50ms, [this, &keys, behind] {
    if (!host_.scene.is_lost(*behind)) chosen_node_ = behind;
    for (int i = 0; i < 2; ++i)
      read(keys, draw_range(partition_prefix(keys.front()), keys, host_.random),
           host_.scene.dcs && i == 0 ? "local_quorum" : "quorum");
    chosen_node_ = nullptr;
  });
}

std::size_t RowClients::draw_dc() {
  return chosen_node_ != nullptr ? host_.scene.dc_of(*chosen_node_)
                                 : host_.scene.draw_dc(host_.random).value_or(0);
}

client::ClientCore& RowClients::core(std::size_t dc) {
  host_.clocks();  // Even a short jump of a clock may give this call its stamp.
  return chosen_node_ != nullptr ? host_.scene.door(*chosen_node_).core() : host_.any_core(dc);
}

void RowClients::put(const std::string& key) {
  RowWrite& write = rows_.at(key).add({"r" + std::to_string(++puts_), draw_level(), host_.now()});
  client::WriteOptions options{write.level,        {}, false, host_.random.id<OpId>(),
                               keyspace_name(key), {}};
  if (host_.one_in(4)) {
    write.expires = host_.now() + std::chrono::milliseconds(host_.random.below(6000));
    options.expiry = Expiry::at(fake::wall_at(write.expires));
  }
  host_.losses.note_use(key);
  const auto done = [this, &key, &write](const client::WriteResult& result) {
    host_.tell(key, "the put of " + *write.value + " at " + write.level + " is " + text_of(result));
    write.is_void = result.outcome == client::Outcome::NotWritten;
    if (!result.error) write.acked = host_.now();
    if (result.error) write.given_up = host_.now();
  };
  write.dc = draw_dc();
  core(write.dc).run(client::write_call({bare_key(key), write.value}, options, Door::kTimeout,
                                        host_.alive.guard(done)));
}

void RowClients::remove(const Partition& keys, const client::Range& range,
                        const std::string& level) {
  const Call call{host_.now(), host_.one_in(4) ? host_.draw_timeout() : Door::kTimeout};
  const std::size_t dc = draw_dc();
  std::map<std::string, RowWrite*> deletes;
  for (const std::string& key : keys) {
    if (page_covers(range, "", bare_key(key)))
      deletes[key] = &rows_.at(key).add(
          {.value = std::nullopt, .level = level, .begun = call.begun, .dc = dc});
  }
  const auto done = [=, this, &keys](const client::RangeDeletion& result) {
    const std::string outcome = text_of(result.outcome);
    host_.scene.history.check_deadline("", "a range delete", call, host_.now());
    host_.count("ranges", "deletes " + outcome);
    const bool is_ok = result.outcome == client::Outcome::Ok;
    const std::string text =
        "the delete at " + level + " of " + page_text(range, result.next) + " is " + outcome;
    for (const auto& [key, write] : deletes) {
      host_.tell(key, text);
      if (is_ok) write->acked = host_.now();
      if (!is_ok) write->given_up = host_.now();
      write->is_void = is_ok ? !page_covers(range, result.next, bare_key(key))
                             : result.outcome == client::Outcome::NotWritten;
    }
    // A delete that may yet happen excuses the absence of its rows for ever, so clients move on.
    if (result.outcome == client::Outcome::Unknown && host_.one_in(2))
      first_in_use_ = std::min(first_in_use_ + 1, partitions_.size() - 2);
    if (!is_ok) return;
    host_.judge("rows", nullptr, judge_deletion(range, result));
    if (result.next.empty()) return;
    client::Range rest = range;
    rest.after = result.next;
    host_.work_after(20ms, [=, this, &keys] { remove(keys, rest, level); });
  };
  const client::WriteOptions options{level, {}, false, {}, keyspace_name(keys.front()), {}};
  core(dc).run(client::delete_range_call(range, options, call.timeout, host_.alive.guard(done)));
}

void RowClients::read(const Partition& keys, const client::Range& range, const std::string& level) {
  read_page(keys, range, level, [=, this, &keys](const client::RangePage& page) {
    if (page.error ? host_.one_in(2) : page.next.empty()) return;
    client::Range rest = range;
    if (!page.error) rest.after = page.next;
    host_.work_after(host_.one_in(8) ? 3000ms : 20ms,
                     [=, this, &keys] { read(keys, rest, level); });
  });
}

void RowClients::read_page(const Partition& keys, const client::Range& range,
                           const std::string& level, const client::Then<client::RangePage>& done) {
  const Call call{host_.now(), host_.is_stopped ? Door::kTimeout : host_.draw_timeout()};
  const client::ReadOptions options{level, keyspace_name(keys.front()), {}};
  const std::size_t dc = draw_dc();
  const std::size_t number = host_.scene.listings.begin(range, options, call.begun, dc);
  const std::string chosen = chosen_node_ != nullptr ? chosen_node_->address() : "";
  const auto ended = [=, this, &keys](const client::RangePage& page) {
    Call routed = call;
    routed.asked = chosen.empty() ? host_.asked_since(call.begun) : Addresses{chosen};
    host_.scene.listings.end(number, routed, page, host_.now());
    host_.count("ranges", page.error ? "pages failed" : "pages");
    host_.count("ranges", "rows skipped", page.skipped);
    if (!page.error) judge(keys, range, page, call.begun, dc);
    done(page);
  };
  core(dc).run(client::range_call(range, options, call.timeout, host_.alive.guard(ended)));
}

void RowClients::judge(const Partition& keys, const client::Range& range,
                       const client::RangePage& page, Instant begun, std::size_t dc) {
  RowRead read{page.level, begun, host_.now(), host_.clocks().doubt(true), false, dc};
  read.sums_count = page.level != "any";
  read.max_clock_lag = host_.clocks().max_lag_since(begun);
  read.max_clock_error = host_.clocks().max_error();
  const std::string text = page_text(range, page.next) + " at " + page.level + " ";
  const Replicas met = host_.scene.history.replicas_since(keyspace_of(keys.front()), begun);
  const Scopes scopes = only(kQuorumScope) | scopes_of(page.level, met.at(dc));
  RowCount count;
  for (const std::string& key : keys) {
    if (!page_covers(range, page.next, bare_key(key))) continue;
    const RowModel& model = rows_.at(key);
    read.is_lost = host_.losses.of(key, scopes);
    read.excuse_for_miss = std::bind_front(&History::excuse_for_miss, &host_.scene.history, key);
    host_.excuses.count("rows", !host_.losses.has(key, scopes) && !model.is_excused(read));
    if (range.wants == client::ScanWants::Count) {
      count.add(model, read, host_.losses.is_on_old_disk(key));
      continue;
    }
    const auto row = std::ranges::find(page.rows, bare_key(key), &client::ScannedKey::key);
    const bool is_present = row != page.rows.end();
    const auto violation = is_present && !row->values.empty()
                               ? model.judge(read, row->values, host_.excuses)
                               : model.judge_presence(read, is_present, host_.excuses);
    if (violation) host_.report({violation->rule, key, text + violation->what});
  }
  if (range.wants != client::ScanWants::Count) return;
  if (const auto found = count.judge(page.count, host_.excuses))
    host_.scene.fail(found->rule, "", text + found->what);
}

void RowClients::must_serve(const Partition& keys, bool is_reverse) {
  client::Range range{.prefix = partition_prefix(keys.front()), .reverse = is_reverse, .limit = 3};
  std::string error = "it does not end";
  for (const Instant limit = host_.now() + ClientHost::kSettleTimeout; host_.now() < limit;) {
    const auto answer = std::make_shared<std::optional<client::RangePage>>();
    read_page(keys, range, "quorum", [answer](const client::RangePage& page) { *answer = page; });
    if (!host_.scene.world.run_until([&] { return answer->has_value(); }, 2 * Door::kTimeout))
      break;
    const client::RangePage& page = **answer;
    if (page.error) {
      const auto is_readable = [this](const auto& key) { return host_.is_readable(key); };
      if (host_.excuses.use_if("unreadable_key", !std::ranges::all_of(keys, is_readable))) return;
      error = page.error->message;
      host_.scene.pass(5s);
    } else if (page.next.empty() || judge_cursor(range, page.next)) {
      return;
    } else {
      range.after = page.next;
    }
  }
  host_.scene.fail("available", "", page_text(range, "") + " fails after healing: " + error);
}

void RowClients::must_serve() {
  for (std::size_t i = 0; i < first_in_use_ + 2; ++i) {
    for (const bool is_reverse : {false, true}) must_serve(partitions_[i], is_reverse);
  }
}

}  // namespace parley::sim
