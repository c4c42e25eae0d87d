#include "node/seed_book.h"

#include <algorithm>
#include <utility>

#include "base/address.h"

namespace parley::node {
namespace {

constexpr Duration kPauseLooking = 2s, kPause = 1min;
constexpr Duration kPatience = 10s, kFirstPatience = 2s;
constexpr Duration kComplainEvery = 1min;

}  // namespace

bool misses_members(const membership::ViewPtr& view) {
  return !view || !std::ranges::all_of(view->members, &membership::Member::is_up);
}

SeedBook::SeedBook(const std::vector<Endpoint>& seeds, Self self, runtime::Resolver* resolver,
                   std::function<bool()> looking, runtime::Loop& loop, Logger log)
    : self_(std::move(self)),
      resolver_(resolver),
      looking_(std::move(looking)),
      loop_(loop),
      log_(log),
      patience_(loop) {
  for (const Endpoint& seed : seeds) {
    entries_.push_back({seed});
    if (is_numeric_address(seed.address)) entries_.back().at = {as_told(seed)};
  }
}

void SeedBook::when_heard(std::function<void()> done) {
  when_heard_ = std::move(done);
  (void)now();
  const bool waits = std::any_of(entries_.begin(), entries_.end(),
                                 [](const Entry& entry) { return entry.asking && !entry.heard; });
  if (!waits) return tell();
  patience_.after(kFirstPatience, [this] { tell(); });
}

void SeedBook::tell() {
  patience_.cancel();
  if (when_heard_) std::exchange(when_heard_, nullptr)();
}

membership::Seeds SeedBook::now() {
  const Duration pause = looking_() ? kPauseLooking : kPause;
  membership::Seeds seeds;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    const Entry& entry = entries_[i];
    const bool due = !entry.asked_at || loop_.now() - *entry.asked_at >= pause;
    if (!is_numeric_address(entry.said.address) && due && !entry.asking) ask(i);
    seeds.push_back({to_text(entry.said), entry.at});
  }
  return seeds;
}

bool SeedBook::may_name_others() {
  const bool has_others = std::ranges::any_of(entries_, [this](const Entry& entry) {
    return entry.at.size() != 1 || entry.at.front() != self_.reached_at;
  });
  if (!has_others) (void)now();
  return has_others;
}

// A seed that is this very node must be known as such, however it was written; one beside it on a
// wildcard's machine is there at the address that others are told, too.
Endpoint SeedBook::as_told(const Endpoint& place) const {
  const Endpoint& own = self_.listens_at;
  const bool wildcard = is_wildcard_address(own.address);
  const auto& all = self_.machine_addresses;
  const bool listened_on = is_loopback_address(place.address) ||
                           std::find(all.begin(), all.end(), place.address) != all.end();
  const bool here = place.address == own.address || (wildcard && listened_on);
  if (here && place.port == own.port) return self_.reached_at;
  const bool beside = wildcard && place.address == own.address;
  return beside ? Endpoint{self_.reached_at.address, place.port} : place;
}

void SeedBook::ask(std::size_t entry) {
  entries_[entry].asked_at = loop_.now();
  if (resolver_ == nullptr) return;
  entries_[entry].asking = true;
  resolver_->resolve(entries_[entry].said.address, kPatience,
                     lifetime_.guard([this, entry](const Result<runtime::Addresses>& said) {
                       heard(entries_[entry], said);
                     }));
}

void SeedBook::heard(Entry& entry, const Result<runtime::Addresses>& said) {
  entry.asking = false;
  entry.heard = true;
  take(entry, said);
  const bool all = std::all_of(entries_.begin(), entries_.end(),
                               [](const Entry& one) { return one.heard || !one.asking; });
  if (all) tell();
}

void SeedBook::take(Entry& entry, const Result<runtime::Addresses>& said) {
  if (!said.ok()) {
    // Servers that are silent say nothing about the address: it may still be right.
    if (said.error().code == ErrorCode::NotFound) entry.at.clear();
    const Instant now = loop_.now();
    if (entry.complained_at && now - *entry.complained_at < kComplainEvery) return;
    entry.complained_at = now;
    log_.warn("seed.unresolved", {{"seed", entry.said}, {"reason", said.error().message}});
    return;
  }
  entry.complained_at.reset();
  std::vector<Endpoint> at;
  for (const std::string& address : *said) {
    // Hosts files often give a machine's own name a loopback address (127.0.1.1).
    const bool here =
        is_loopback_address(address) && !is_loopback_address(self_.reached_at.address);
    const Endpoint one = as_told({here ? self_.listens_at.address : address, entry.said.port});
    if (std::find(at.begin(), at.end(), one) == at.end()) at.push_back(one);
  }
  if (std::exchange(entry.at, at) == at) return;
  std::string list;
  for (const Endpoint& one : at) list += (list.empty() ? "" : ",") + one.address;
  log_.info("seed.resolved", {{"seed", entry.said}, {"addresses", list}});
}

}  // namespace parley::node
