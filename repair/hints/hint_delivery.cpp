#include "repair/hints/hint_delivery.h"

#include <algorithm>
#include <utility>

#include "membership/layout/erased.h"
#include "repair/ownership.h"
#include "repair/portions.h"

namespace parley::repair {
namespace {

constexpr std::size_t kStreamsMost = 8;  // to each data centre
constexpr std::size_t kReportedMost = 1024;
constexpr Duration kSoon = 10ms;

KeyedSet copy_of(const storage::HintRow& row) { return {row.key.record.key, row.value}; }

std::size_t value_bytes(const std::vector<storage::HintRow>& rows) {
  std::size_t bytes = 0;
  for (const storage::HintRow& row : rows) bytes += row.value.size();
  return bytes;
}

}  // namespace

HintDelivery::HintDelivery(const RepairWorld& world, CopySender& sender,
                           std::function<void(const NodeId&)> left_over)
    : world_(world),
      sender_(sender),
      left_over_(std::move(left_over)),
      pace_(repair_job(world, world.options.min_hint_rate, [] { return false; })),
      urgent_pace_(repair_job(world, world.options.min_hint_rate, [] { return true; })),
      timer_(world.loop),
      pace_timer_(world.loop),
      delivered_(world.metrics, "hints_delivered_total",
                 "Hints that their target holds durably now."),
      readdressed_(world.metrics, "hints_readdressed_total",
                   "Hints that went to the owners of their key, and not only to their target."),
      useless_(world.metrics, "hints_useless_total",
               "Hints found damaged; they stay, and anti-entropy repairs their target.") {}

void HintDelivery::start() {
  started_ = true;
  look();
}

void HintDelivery::look_soon() {
  if (started_) timer_.after(kSoon, [this] { look(); });
}

void HintDelivery::look() {
  timer_.after(world_.options.hint_retry(), [this] { look(); });
  pace_.wait();  // so that a new stream knows of recent clients
  const auto view = world_.view();
  if (view == nullptr) return;
  std::erase_if(resumes_after_,
                [&](const auto& one) { return !world_.hints.totals().contains(one.first); });
  std::map<ring::DcId, std::size_t> streams_to;
  for (const auto& [target, stream] : streams_) ++streams_to[view->dc_of(target)];
  std::vector<NodeId> fresh;
  for (const auto& [target, totals] : world_.hints.totals()) {
    const bool has_left = view->find(target) == nullptr;
    if (totals.hints == 0 || streams_.contains(target)) continue;
    const bool is_down = !has_left && !view->is_up(target);
    if (is_down && (totals.sole_hints == 0 || !leaves())) continue;
    if (streams_to[view->dc_of(target)]++ >= kStreamsMost) continue;
    if (!view->is_local(target)) streams_[target].window.emplace();
    streams_[target].work = world_.rpc.fence().token();
    if (auto resume = resumes_after_.extract(target)) streams_[target].after = resume.mapped();
    streams_[target].wraps = streams_[target].after.has_value();
    streams_[target].hands_on = is_down;
    fresh.push_back(target);
  }
  for (const NodeId& target : fresh) pump(target);
}

// A window would run empty if it waited for each erasure.
bool HintDelivery::has_room(const Stream& stream) const {
  if (!stream.window) return stream.in_flight < world_.options.hint_batches_in_flight();
  return stream.in_flight - stream.erasing < stream.window->calls() &&
         stream.erasing < 2 * kMaxPortion;
}

std::size_t HintDelivery::batch_bytes(const Stream& stream) const {
  return stream.window ? wan_batch_bytes(world_.options) : world_.options.batch_bytes();
}

void HintDelivery::pump(const NodeId& target) {
  Stream& stream = streams_.at(target);
  while (!stream.ended && has_room(stream) && (stream.drains || stream.batches.is_full())) {
    send_batch(target);
  }
  if (stream.ended) {
    if (stream.in_flight == 0 && !stream.listing) streams_.erase(target);
    return;
  }
  if (stream.listing || !has_room(stream)) return;
  runtime::Pacer::Job& pace = is_urgent(target) ? urgent_pace_ : pace_;
  if (const Duration wait = pace.wait(); wait > Duration{0}) {
    if (!pace_timer_.pending()) pace_timer_.after(wait, [this] { pump_all(); });
    return;
  }
  stream.listing = true;
  world_.hints.list(
      target, stream.after, pace.portion(kMinPortion, kMaxPortion), batch_bytes(stream),
      alive_.guard([this, target, &pace](Result<std::vector<storage::HintRow>> listed) {
        if (listed) pace.charge(weight_of_copies(listed->size(), value_bytes(*listed)));
        on_listed(target, std::move(listed));
      }));
}

// No replica can answer with a write whose only copy is a hint. And the last step of a leave, which
// waits for all hints, has a deadline.
bool HintDelivery::is_urgent(const NodeId& target) const {
  const auto& totals = world_.hints.totals();
  const auto found = totals.find(target);
  return leaves() || (found != totals.end() && found->second.sole_hints > 0);
}

void HintDelivery::pump_all() {
  // pump() may erase its stream.
  for (auto next = streams_.begin(); next != streams_.end();) {
    const NodeId target = (next++)->first;
    pump(target);
  }
}

void HintDelivery::on_listed(const NodeId& target, Result<std::vector<storage::HintRow>> listed) {
  Stream& stream = streams_.at(target);
  stream.listing = false;
  stream.drains = listed && listed->empty() && !stream.batches.is_empty();
  if (stream.drains) return pump(target);
  if (listed && listed->empty() && stream.in_flight == 0 && std::exchange(stream.wraps, false)) {
    stream.after.reset();
    return pump(target);
  }
  if (!listed || listed->empty()) {
    // An only copy that has rotted counts in the totals for as long as its target has any hint.
    if (listed && stream.hands_on && !stream.has_met_sole && leaves()) drop(target);
    stream.ended = true;
    return pump(target);
  }
  stream.after = listed->back().key;
  queue(stream, std::move(*listed));
  if (!stream.batches.is_empty() && !stream.ended) send_batch(target);
  pump(target);
}

void HintDelivery::queue(Stream& stream, std::vector<storage::HintRow> listed) {
  const auto view = world_.view();
  for (storage::HintRow& row : listed) {
    stream.has_met_sole = stream.has_met_sole || row.sole;
    const storage::KeyspaceNumber keyspace = row.key.record.keyspace;
    if (view != nullptr && keyspace_record(*view, keyspace) == nullptr) {
      if (is_erased(*view, keyspace)) erase(row.key.target, row);
    } else if (row.damaged) {
      useless(row, "it failed its checksum");
    } else if (row.sole || !stream.hands_on) {
      stream.batches.add(std::move(row));
    }
  }
}

void HintDelivery::send_batch(const NodeId& target) {
  Stream& stream = streams_.at(target);
  auto batch = stream.batches.take(kMaxPortion, batch_bytes(stream));
  stream.drains = stream.drains && !stream.batches.is_empty();
  const auto view = world_.view();
  if (view == nullptr) return stop(target);
  if (stream.hands_on || view->find(target) == nullptr) return readdress(target, std::move(batch));
  const auto direct = std::make_shared<std::vector<storage::HintRow>>();
  std::vector<storage::HintRow> moving;
  for (storage::HintRow& row : batch) {
    auto& rows = is_target_moving(*view, row.key) ? moving : *direct;
    rows.push_back(std::move(row));
  }
  if (!direct->empty()) send(target, direct);
  if (!moving.empty()) readdress(target, std::move(moving));
}

void HintDelivery::send(const NodeId& target, Rows rows) {
  ++streams_.at(target).in_flight;
  std::vector<KeyedSet> copies;
  std::transform(rows->begin(), rows->end(), std::back_inserter(copies), copy_of);
  const auto keyspace = rows->front().key.record.keyspace;
  sender_.send(target, kDeliverHints, keyspace, std::move(copies),
               alive_.guard([this, target, rows = std::move(rows),
                             begun = world_.loop.now()](const Result<StoreReply>& reply) {
                 if (auto& window = streams_.at(target).window)
                   window->answered(world_.loop.now() - begun, value_bytes(*rows));
                 on_sent(target, rows, reply);
               }));
}

void HintDelivery::on_sent(const NodeId& target, const Rows& rows,
                           const Result<StoreReply>& reply) {
  if (!reply) {
    world_.log.debug("hint.not_delivered", {{"target", target}, {"why", reply.error().message}});
    stop(target);
    return release(target);
  }
  std::vector<storage::HintRow> moved;
  for (std::size_t i = 0; i < rows->size(); ++i) {
    const storage::HintRow& row = (*rows)[i];
    switch (reply->outcomes[i]) {
      case StoreOutcome::Stored:
        delivered_.add();
        erase(target, row);
        break;
      case StoreOutcome::NotOwner: moved.push_back(row); break;
      case StoreOutcome::Failed: stop(target); break;
      case StoreOutcome::Damaged: break;  // it stays for a later look, and holds no other up
      case StoreOutcome::Refused: useless(row, "its target refused it as no version set"); break;
    }
  }
  if (std::ranges::count(reply->outcomes, StoreOutcome::Failed) > 0) refused(rows->back().key);
  if (!moved.empty()) readdress(target, std::move(moved));
  release(target);
}

// A batch counts as under way until its rows are gone, so that erasing cannot fall behind.
void HintDelivery::erase(const NodeId& target, const storage::HintRow& row) {
  ++streams_.at(target).in_flight;
  ++streams_.at(target).erasing;
  world_.hints.erase(row.key, row.digest, alive_.guard([this, target](const Result<bool>& erased) {
    --streams_.at(target).erasing;
    if (!erased) stop(target);
    release(target);
  }));
}

void HintDelivery::readdress(const NodeId& target, std::vector<storage::HintRow> moved) {
  const auto view = world_.view();
  if (view == nullptr) return stop(target);
  const auto rows = std::make_shared<std::vector<storage::HintRow>>(std::move(moved));
  const auto routes = std::make_shared<std::vector<HintRoute>>();
  routes->reserve(rows->size());
  std::map<NodeId, std::vector<std::size_t>> by_owner;
  for (std::size_t i = 0; i < rows->size(); ++i) {
    const storage::HintRow& row = (*rows)[i];
    const HintRoute& route = routes->emplace_back(*view, row.key);
    for (const NodeId& node : route.receivers()) by_owner[node].push_back(i);
    // One of the owners has it, and a leave does not wait for them.
    if (route.receivers().empty() && !row.sole && leaves()) erase(target, row);
  }
  for (const auto& [owner, which] : by_owner) send_to_owner(target, owner, rows, routes, which);
}

void HintDelivery::send_to_owner(const NodeId& target, const NodeId& owner, const Rows& rows,
                                 const std::shared_ptr<std::vector<HintRoute>>& routes,
                                 const std::vector<std::size_t>& which) {
  ++streams_.at(target).in_flight;
  std::vector<KeyedSet> copies;
  copies.reserve(which.size());
  for (const std::size_t i : which) copies.push_back(copy_of((*rows)[i]));
  sender_.send(owner, kDeliverHints, rows->front().key.record.keyspace, std::move(copies),
               alive_.guard([this, target, owner, rows, routes, which](Result<StoreReply> reply) {
                 for (std::size_t n = 0; reply.ok() && n < which.size(); ++n) {
                   const std::size_t i = which[n];
                   if (reply->outcomes[n] == StoreOutcome::Refused && owner == target)
                     useless((*rows)[i], "its target refused it as no version set");
                   const bool stored = reply->outcomes[n] == StoreOutcome::Stored;
                   if (!stored || !(*routes)[i].stored_by(owner)) continue;
                   readdressed_.add();
                   erase(target, (*rows)[i]);
                 }
                 release(target);
               }));
}

// A node that leaves does not wait for a target with a full disk, which anti-entropy can repair.
void HintDelivery::refused(const storage::HintKey& last) {
  resumes_after_[last.target] = last;
  if (leaves()) drop(last.target);
}

void HintDelivery::drop(const NodeId& target) {
  ++streams_.at(target).in_flight;
  world_.hints.drop(target, alive_.guard([this, target](const auto&) { release(target); }));
}

bool HintDelivery::leaves() const {
  const auto view = world_.view();
  return view != nullptr && is_emptying(*view);
}

void HintDelivery::useless(const storage::HintRow& row, const char* why) {
  // A node that leaves waits until no hint is left. What may be the only copy of a write, and is
  // whole, holds it up: an operator has to know.
  const bool drops = leaves() && (row.damaged || !row.sole);
  if (drops) erase(row.key.target, row);
  if (reported_.contains(row.key)) return;
  const bool is_told = reported_.size() < kReportedMost;
  if (is_told || drops) useless_.add();
  if (!is_told) return;
  reported_.insert(row.key);
  left_over_(row.key.target);
  world_.log.warn("hint.useless",
                  {{"target", row.key.target}, {"key", to_hex(row.key.record.key)}, {"why", why}});
}

void HintDelivery::stop(const NodeId& target) { streams_.at(target).ended = true; }

void HintDelivery::release(const NodeId& target) {
  --streams_.at(target).in_flight;
  pump(target);
}

}  // namespace parley::repair
