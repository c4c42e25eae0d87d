#include "tests/fake/fake_world.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/hash.h"

namespace parley::fake {

Node::Node(World& world, std::string address)
    : world_(world),
      address_(std::move(address)),
      name_hash_(hash64(address_)),
      loop_(world, *this),
      network_(world, *this) {}

World::World(std::uint64_t seed) : random_(seed) {}

World::~World() {
  ending_ = true;  // what pending events own may still want to say goodbye
  posts_.clear();
  queue_.clear();
  for (auto& [address, one] : nodes_) one->forget_events();
}

Node& World::node(const std::string& address) {
  auto& slot = nodes_[address];
  if (!slot) slot = std::make_unique<Node>(*this, address);
  return *slot;
}

void World::run_for(Duration span) {
  const Instant end = now_ + span;
  while (step(end)) {
  }
  now_ = end;
}

bool World::run_until(const std::function<bool()>& done, Duration limit) {
  const Instant end = now_ + limit;
  while (!done()) {
    if (!step(end)) {
      now_ = end;
      return done();
    }
  }
  return true;
}

bool World::run_real_until(const std::function<bool()>& done, Duration limit) {
  const auto end = std::chrono::steady_clock::now() + limit;
  while (!done()) {
    if (step(now_)) continue;
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

LinkRules& World::rules(const std::string& from, const std::string& to) {
  return links_.own(from, to);
}

void World::forget_own_rules() { links_.forget(); }

void World::forget_own_rules(const std::string& from, const std::string& to) {
  links_.forget(from, to);
}

void World::set_latency(Duration least, Duration most) {
  links_.usual.latency_least = least;
  links_.usual.latency_most = most;
}

void World::kill(Node& node, bool machine) {
  for (const auto& weak : sides_) {
    const auto side = weak.lock();
    if (!side || side->node != &node) continue;
    side->filling.clear();
    side->silent = side->silent || machine;
    side->open = side->open && !machine;
  }
  node.off_ = machine;
}

void World::bury(Node& node) {
  node.thaw();
  auto dropped = queue_.take_of(node);  // destroyed last
  for (const auto& [key, event] : dropped) timers_.remove(key.second);
  node.forget_events();
  const std::lock_guard lock(posts_mutex_);
  std::erase_if(posts_, [&node](const auto& post) { return post.first == &node; });
  node.paused_ = false;
  node.loop_.set_lag(Duration{0});  // the next life was not away
}

void World::cut_one_way(const std::string& from, const std::string& to, Traffic what) {
  cuts_.add(from, to, what);
}

void World::cut(const std::string& a, const std::string& b, Traffic what) {
  cut_one_way(a, b, what);
  cut_one_way(b, a, what);
}

void World::mend_one_way(const std::string& from, const std::string& to, Traffic what) {
  cuts_.remove(from, to, what);
  release_stalled();
}

void World::mend(const std::string& a, const std::string& b, Traffic what) {
  cuts_.remove(a, b, what);
  mend_one_way(b, a, what);
}

void World::heal(const std::string& a, const std::string& b) {
  cuts_.clear(a, b);
  release_stalled();
}

void World::heal_all() {
  cuts_.clear();
  blocked_dials_.clear();
  release_stalled();
}

void World::enclose(const std::string& address, unsigned network) {
  cuts_.enclose(address, network);
  release_stalled();
}

bool World::is_cut(const std::string& from, const std::string& to, Traffic what) const {
  return cuts_.has(from, to, what);
}

void World::forget_streams(const std::string& a, const std::string& b) {
  for (const auto& weak : sides_) {
    const auto side = weak.lock();
    if (!side) continue;
    const std::string& own = side->node->address();
    const bool between =
        (own == a && side->peer_address == b) || (own == b && side->peer_address == a);
    if (between) side->black_hole = true;
  }
}

void World::block_dials(const std::string& from, const std::string& to, bool refuses) {
  blocked_dials_[{from, to}] = refuses;
  for (const auto& weak : sides_) {
    const auto side = weak.lock();
    if (side && side->node->address() == (side->has_dialled ? from : to) &&
        side->peer_address == (side->has_dialled ? to : from))
      side->black_hole = true;
  }
}

std::size_t World::open_streams() const {
  return static_cast<std::size_t>(std::count_if(sides_.begin(), sides_.end(), [](const auto& weak) {
    const auto side = weak.lock();
    return side && side->open;
  }));
}

bool World::step(Instant end) {
  take_posts();
  if (queue_.empty() || queue_.first().first > end) return false;
  const detail::EventKey key = queue_.first();
  detail::Event event = queue_.take_first();
  if (key.first > now_) {
    now_ = key.first;
    events_now_ = 0;
  }
  // A million events in one instant is a loop that never ends.
  PARLEY_CHECK(++events_now_ < 1'000'000);
  if (event.node->paused_) {
    hold(std::move(event), key);
    return true;
  }
  if (event.node->turns_.slow() && waits(event, key)) return true;
  run(event, key.second);
  return true;
}

void World::run(detail::Event& event, std::uint64_t sequence) {
  ++events_;
  note(static_cast<std::uint64_t>(now_.time_since_epoch().count()));
  note(sequence);
  if (event.kind == detail::EventKind::Timer && !timers_.remove(sequence)) return;
  event.task();
}

void World::hold(detail::Event event, detail::EventKey key) {
  auto& held = event.node->held_;
  held.emplace(std::pair{event.kind, key}, std::move(event));
}

std::uint64_t World::add(Instant at, Node& owner, detail::EventKind kind, Task task) {
  const std::uint64_t sequence = ++sequence_;
  if (ending_) return sequence;
  const Instant due = std::max(at, now_);
  queue_.add({due, sequence}, {&owner, kind, std::move(task)}, rank(owner, due));
  return sequence;
}

void World::take_posts() {
  if (!posted_.load(std::memory_order_acquire)) return;
  {
    const std::lock_guard lock(posts_mutex_);
    taken_.swap(posts_);
    posted_.store(false, std::memory_order_relaxed);
  }
  for (auto& [owner, task] : taken_) {
    add(now_, *owner, detail::EventKind::Post, std::move(task));
  }
  taken_.clear();
}

Duration World::latency(const LinkRules& link) {
  const auto spread = static_cast<std::uint64_t>((link.latency_most - link.latency_least).count());
  return spread == 0
             ? link.latency_least
             : link.latency_least + Duration(static_cast<std::int64_t>(random_.below(spread)));
}

Duration World::latency(const std::string& from, const std::string& to) {
  return latency(links_.of(from, to)) + sites_.delay(from, to);
}

std::uint64_t World::rank(const Node& node, Instant at) const {
  if (ties_ == 0) return 0;
  const auto time = static_cast<std::uint64_t>(at.time_since_epoch().count());
  std::uint64_t word = (time ^ ties_ ^ node.name_hash_) * 0x9e3779b97f4a7c15ULL;
  word = (word ^ (word >> 32)) * 0xd6e8feb86659fd93ULL;
  return word ^ (word >> 32);
}

void World::maybe_corrupt(const LinkRules& link, Bytes& bytes) {
  if (bytes.empty() || !chance(link.corrupt)) return;
  const auto bit = random_.below(bytes.size() * 8);
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8)));
}

std::pair<World::SidePtr, World::SidePtr> World::make_stream(Node& dialler, Endpoint dialler_at,
                                                             Node& listener, Endpoint listener_at) {
  auto near = std::make_shared<Side>();
  auto far = std::make_shared<Side>();
  near->world = far->world = this;
  near->node = &dialler;
  near->has_dialled = true;
  far->node = &listener;
  far->made = listener.loop().now();
  near->peer_address = listener.address();
  far->peer_address = dialler.address();
  near->remote = std::move(listener_at);
  far->remote = std::move(dialler_at);
  near->peer = far;
  far->peer = near;
  if (sides_.size() >= sides_most_) {
    std::erase_if(sides_, [](const auto& weak) { return weak.expired(); });
    sides_most_ = 2 * sides_.size() + 64;
  }
  sides_.push_back(near);
  sides_.push_back(far);
  return {near, far};
}

void Loop::post(Task task) {
  const std::lock_guard lock(world_.posts_mutex_);
  world_.posts_.emplace_back(&node_, std::move(task));
  world_.posted_.store(true, std::memory_order_release);
}

TimerId Loop::start_timer(Instant at, Task task) {
  const auto id = world_.add(drift_.when(at), node_, detail::EventKind::Timer, std::move(task));
  world_.timers_.add(id);
  return TimerId{id};
}

void Loop::cancel_timer(TimerId id) { world_.timers_.remove(static_cast<std::uint64_t>(id)); }

}  // namespace parley::fake
