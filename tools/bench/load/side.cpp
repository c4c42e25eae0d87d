#include "tools/bench/load/side.h"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "ring/ring.h"

namespace parley::bench {
namespace {

constexpr int kFillings = 5;                  // of keys that were refused
constexpr std::size_t kFillingBytes = 8_MiB;  // under way at once
// What nodes do while nobody asks them is far less than this share of a processor.
constexpr double kIdleShare = 0.04;
// etcd goes on dialling a member that is down, which may take more, and varies by this factor.
constexpr double kRestMargin = 3;
constexpr Duration kLook = 100ms, kIdleMost = 120s, kRestSample = 500ms;
constexpr int kDrawsMost = 10'000;
constexpr double kRedrawnToTell = 0.05;  // less hardly changes a distribution

double in_millis(Duration duration) { return to_seconds(duration) * 1e3; }

double difference(std::optional<double> before, std::optional<double> after) {
  return before && after ? *after - *before : std::numeric_limits<double>::quiet_NaN();
}

template <typename Member>
std::optional<double> part(const std::optional<Used>& used, Member member) {
  return used ? std::optional((*used).*member) : std::nullopt;
}

}  // namespace

Trouble::Trouble(const Figures& figures)
    : not_ok(figures.not_ok.begin(), figures.not_ok.end()),
      wrong(figures.wrong),
      siblings(figures.siblings),
      never_sent(figures.never_sent),
      wrong_example(figures.wrong_example),
      refused_p50(in_millis(figures.refusals.at(0.5))),
      refused_p99(in_millis(figures.refusals.at(0.99))),
      later_refused_p99(in_millis(figures.later_refusals.at(0.99))) {}

void Trouble::add(const Trouble& other) {
  for (const auto& [why, times] : other.not_ok) not_ok[why] += times;
  wrong += other.wrong;
  siblings += other.siblings;
  never_sent += other.never_sent;
  if (wrong_example.empty()) wrong_example = other.wrong_example;
  refused_p50 = std::max(refused_p50, other.refused_p50);
  refused_p99 = std::max(refused_p99, other.refused_p99);
  later_refused_p99 = std::max(later_refused_p99, other.later_refused_p99);
  redrawn = std::max(redrawn, other.redrawn);
}

std::string Trouble::text() const {
  std::string out;
  const auto say = [&out](const std::string& what) { out += (out.empty() ? "" : ", ") + what; };
  if (wrong > 0) say(fmt::format("{} WRONG ANSWERS (key {})", wrong, wrong_example));
  for (const auto& [why, times] : not_ok) say(fmt::format("{} {}", times, why));
  if (refused_p99 > 0) {
    say(fmt::format("refusals took {:.2f} ms (p50) and {:.2f} ms (p99)", refused_p50, refused_p99));
  }
  if (later_refused_p99 > 0) {
    say(fmt::format("after the first second {:.2f} ms (p99)", later_refused_p99));
  }
  if (siblings > 0) say(fmt::format("{} reads found several values", siblings));
  if (never_sent > 0) say(fmt::format("{} were due and found no free connection", never_sent));
  if (redrawn >= kRedrawnToTell) {
    say(fmt::format(
        "up to {:.0f} % of the writes went to another key (the drawn one was being written)",
        100 * redrawn));
  }
  return out;
}

Side::Side(std::unique_ptr<Servers> servers, const Population& population,
           const std::atomic<bool>& interrupted)
    : servers_(std::move(servers)),
      population_(population),
      interrupted_(interrupted),
      random_(fresh_random()),
      keys_(population.keys, population.sizes.key, population.sizes.value, random_.fork("keys")) {}

Status Side::prepare() {
  if (const Status started = servers_->start(interrupted_); !started) return started.error();
  if (const Status filled = fill({Work::Kind::Put, "all"}); !filled) return filled.error();
  if (!population_.one_down) return Done{};
  if (Status killed = servers_->kill_replica(interrupted_); !killed) return killed;
  const Instant begun = real_now();
  const auto before = servers_->used();
  poll(nullptr, 0, static_cast<int>(to_millis(kRestSample)));
  if (const auto after = servers_->used(); before && after)
    resting_share_ = (after->cpu - before->cpu) / to_seconds(real_now() - begun);
  return Done{};
}

KeyBook& Side::keys_of(const Work& work) {
  if (work.kind != Work::Kind::Cas) return keys_;
  if (cas_keys_) return *cas_keys_;
  return cas_keys_.emplace(population_.keys, population_.sizes.key, population_.sizes.value,
                           random_.fork("cas"));
}

Status Side::fill(const Work& work) {
  Pace pace;
  const std::size_t at_once =
      std::max(kFillingBytes / population_.sizes.value, servers_->nodes().size());
  pace.connections = std::min(pace.connections, at_once);
  pace.in_flight = std::min<std::size_t>(16, at_once / pace.connections);
  pace.warm_up = 0s;
  pace.measured = 24h;  // as long as it takes
  for (int i = 0; i < kFillings && !interrupted_; ++i) {
    const auto filled = put_load(work, pace, filling(keys_of(work)));
    if (!filled) return filled.error();
    if (filled->failed() == 0) break;
    if (i + 1 < kFillings) continue;
    return Error{ErrorCode::Unavailable,
                 "the keys could not be written: " + Trouble(*filled).text()};
  }
  wait_until_idle(true);
  return Done{};
}

Result<Figures> Side::put_load(const Work& work, const Pace& pace, Source source) {
  Rules rules;
  rules.quorum_reads = rules.quorum_writes = work.is_quorum();
  rules.contexts = population_.writes != Writes::Blind;
  rules.write_kind = work.write_kind();
  Driver driver(servers_->nodes(), servers_->wires(work, population_.sizes), keys_of(work), rules,
                interrupted_);
  return driver.run(pace, std::move(source));
}

Result<Figures> Side::count_up(const Work& work, const Pace& pace) {
  Act act{true, keys_.fresh_key()};
  std::size_t leader = 0;
  while (leader + 1 < servers_->nodes().size() && !holds(leader, keys_, act)) ++leader;
  Driver driver({servers_->nodes()[leader]}, servers_->wires(work, population_.sizes), keys_,
                {.write_kind = WriteKind::Increment}, interrupted_);
  return driver.run(pace, [act](std::size_t) { return act; });
}

// Is this a node that a client would ask for the key?
bool Side::holds(std::size_t node, KeyBook& keys, const Act& act) {
  const Placement* const placement = servers_->placement();
  if (placement == nullptr) return true;
  const Slot slot = slot_of(kWholeKeys.token_of(keys.name(act.key)));
  return act.write ? placement->first[slot] == node : (placement->replicas[slot] >> node & 1) != 0;
}

// Each key that was not written yet, at its node.
Source Side::filling(KeyBook& keys) {
  return [this, &keys, next = std::vector<std::uint64_t>(servers_->nodes().size())](
             std::size_t node) mutable -> std::optional<Act> {
    while (next[node] < keys.keys()) {
      const Act act{true, next[node]++};
      const KeyBook::Known& known = keys.known(act.key);
      if (known.acknowledged == 0 && !known.writing && holds(node, keys, act)) return act;
    }
    return std::nullopt;
  };
}

Source Side::drawing(const Work& work) {
  KeyBook& keys = keys_of(work);
  const double reads = work.reads(population_.reads);
  const auto draw = Draw::parse(work.is_ycsb() ? "zipf" : population_.drawn, keys.keys());
  const Writes writes = work.is_composite() ? Writes::Fresh : population_.writes;
  return [this, &keys, reads, writes, any_node = work.uses_library,
          draw = *draw](std::size_t node) -> std::optional<Act> {
    Act act;
    act.write = reads == 0 || (reads < 1 && random_.unit() >= reads);
    const bool fresh = act.write && writes == Writes::Fresh;
    const bool alone = act.write && writes == Writes::Replace;
    if (act.write) ++writes_;
    bool was_redrawn = false;
    for (int i = 0; i < kDrawsMost; ++i) {
      act.key = fresh ? keys.fresh_key() : draw.next(random_);
      if (!any_node && !holds(node, keys, act)) continue;
      if (!alone || !keys.known(act.key).writing) return act;
      if (!std::exchange(was_redrawn, true)) ++redrawn_;
    }
    return act;
  };
}

Side::WorkAfterLoad Side::wait_until_idle(bool wrote) {
  if (!population_.awaits_idle) return {};
  const Instant begun = real_now();
  const double settle = wrote && servers_->flushes_when_idle() ? population_.settle : 0;
  const double idle_share =
      std::max(kIdleShare * static_cast<double>(servers_->nodes_per_machine()),
               kRestMargin * resting_share_);
  WorkAfterLoad work;
  // Twice in a row: on a busy machine they may not have had their turn.
  int idle = 0;
  for (auto before = servers_->used(); before && idle < 2 && !interrupted_;) {
    const Instant looked = real_now();
    poll(nullptr, 0, static_cast<int>(to_millis(kLook)));
    const auto after = servers_->used();
    const bool works = after && after->cpu - before->cpu >= idle_share * to_seconds(kLook);
    idle = works || to_seconds(real_now() - begun) < settle ? 0 : idle + 1;
    if (works) work = {real_now() - begun, work.busy + (real_now() - looked)};
    if (work.until_idle > kIdleMost) break;
    before = after;
  }
  return work;
}

Result<Row> Side::run(const Work& work, const Pace& pace, Trouble& trouble) {
  if (work.kind == Work::Kind::Cas && !cas_keys_) {
    if (const Status filled = fill({Work::Kind::Cas, "quorum"}); !filled) return filled.error();
  }
  // The nodes are asked for these first and last, since that takes CPU and bytes.
  const auto fsyncs_before = servers_->fsyncs();
  const auto before = servers_->used();
  const auto passed_before = loopback_bytes();
  writes_ = redrawn_ = 0;
  const auto figures =
      work.kind == Work::Kind::Incr ? count_up(work, pace) : put_load(work, pace, drawing(work));
  if (!figures) return figures.error();
  trouble = Trouble(*figures);
  if (writes_ > 0) trouble.redrawn = static_cast<double>(redrawn_) / static_cast<double>(writes_);
  const WorkAfterLoad left_over = wait_until_idle(figures->puts > 0);
  const auto after = servers_->used();
  const double ok = std::max(1.0, static_cast<double>(figures->ok));
  Row row;
  const auto set = [&row](Row::Column column, double value) { row.values[column] = value; };
  set(Row::PerSecond, static_cast<double>(figures->measured) / to_seconds(figures->span));
  set(Row::Sustained,
      static_cast<double>(figures->measured) / to_seconds(figures->span + left_over.busy));
  set(Row::P50, in_millis(figures->latencies.at(0.5)));
  set(Row::P99, in_millis(figures->latencies.at(0.99)));
  set(Row::P999, in_millis(figures->latencies.at(0.999)));
  set(Row::ServerCpu, difference(part(before, &Used::cpu), part(after, &Used::cpu)) / ok * 1e6);
  set(Row::OwnCpu, figures->own_cpu / ok * 1e6);
  set(Row::Resident, part(after, &Used::resident).value_or(std::nan("")) / 1e6);
  set(Row::Loopback, difference(passed_before, loopback_bytes()) / ok);
  const double disk = difference(part(before, &Used::disk), part(after, &Used::disk));
  set(Row::Disk, disk / ok);
  set(Row::DiskPerPut,
      figures->puts > 0 ? disk / static_cast<double>(figures->puts) : std::nan(""));
  set(Row::Peak, part(after, &Used::peak).value_or(std::nan("")) / 1e6);
  set(Row::LeftOver, to_seconds(left_over.until_idle));
  set(Row::Fsyncs, difference(fsyncs_before, servers_->fsyncs()) / ok);
  return row;
}

}  // namespace parley::bench
