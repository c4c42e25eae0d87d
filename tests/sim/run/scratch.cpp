#include "tests/sim/run/scratch.h"

#include <algorithm>

#include "membership/layout/keyspace_edits.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {
namespace {

using membership::Layout;

constexpr Duration kEraseTimeout = 120s;
constexpr std::int64_t kLongTtlMs = 1'000'000'000;

// 0: the node knows no such keyspace.
std::uint32_t number_at(const SimProcess& node, const std::string& name) {
  const auto layout = node.layout();
  const auto* keyspace = layout ? find_keyspace(*layout, name) : nullptr;
  return keyspace == nullptr ? 0 : keyspace->number;
}

// Tells later whether the name has meant one keyspace at this node since now.
auto is_same_keyspace(const SimProcess& node, const std::string& name) {
  return [&node, name, life = node.lives(), number = number_at(node, name)] {
    return node.lives() == life && number_at(node, name) == number;
  };
}

Status erase_scratch(Layout& layout) {
  std::erase_if(layout.keyspaces, [](const auto& one) { return one.name.starts_with("tmp"); });
  return Done{};
}

}  // namespace

Scratch::Scratch(Scene& scene)
    : scene_(scene),
      host_(scene.world.node("127.0.10.2")),
      random_(scene.draw("scratch")),
      timer_(host_.loop()) {}

// Each asks for another time to live, so only one can be told that it has what it asked for.
void Scratch::race(Random& random) {
  ++names_;
  for (std::int64_t racer = 0; racer < 3; ++racer) {
    const membership::KeyspaceSettings settings{
        .factor = static_cast<std::uint32_t>(1 + random.below(kMaxReplicas)),
        .ttl_ms = kLongTtlMs + racer};
    const auto edit = [&layouts = *scene_.layouts, name = name(), settings,
                       id = random.id<KeyspaceId>()](Layout& layout) {
      const Status first = layouts.provide(layout);  // those have the lowest numbers
      return first ? create_keyspace(layout, name, id, settings) : first;
    };
    const auto done = [this, name = name()](const auto& chosen) {
      if (chosen) judge_creation(name);
    };
    SimProcess& at = *scene_.nodes[random.below(scene_.nodes.size())];
    if (!scene_.is_lost(at)) at.propose(edit, alive_.guard(done));
  }
}

void Scratch::note(const Layout& chosen) {
  for (const auto& keyspace : chosen.keyspaces) {
    if (keyspace.name.starts_with("tmp"))
      min_factor_ = std::min<std::size_t>(min_factor_, keyspace.factors().total());
  }
}

void Scratch::judge_creation(const std::string& name) {
  if (created_.insert(name).second || dropped_.contains(name)) return;
  scene_.fail("winner", "", "two creations of " + name + " with different settings were ok");
}

std::string Scratch::stir(SimProcess& at, Random& random) {
  const auto what = random.below(8);
  if (names_ == 0 || what == 0) {
    race(random);
    return "races for " + name();
  }
  const auto order = [&](const char* verb, const auto& edit) {
    at.propose([edit, name = name()](Layout& layout) { return edit(layout, name); },
               [](const auto&) {});
    return verb + name() + " at " + at.name();
  };
  const WallTime now = at.wall();
  const auto id = random.id<KeyspaceId>();
  if (what == 1) return order("erases ", &membership::erase_keyspace);
  if (what <= 3) {
    return order("truncates ", [=](auto& layout, auto& name) {
      return truncate_keyspace(layout, name, id, now);
    });
  }
  if (number_at(at, name()) == 0) {
    return order("undrops ",
                 [](auto& layout, auto& name) { return undrop_keyspace(layout, name, name); });
  }
  dropped_.insert(name());
  return order("drops ",
               [=](auto& layout, auto& name) { return drop_keyspace(layout, name, now); });
}

void Scratch::start() {
  timer_.after(std::chrono::milliseconds(random_.below(1000)), [this] {
    start();
    SimProcess& at = *scene_.nodes[random_.below(scene_.nodes.size())];
    const std::uint32_t number = number_at(at, name());
    if (number != 0) random_.below(2) == 0 ? write(at, number) : read(at, number);
  });
}

client::ClientCore& Scratch::core(const SimProcess& at) {
  auto& slot = cores_[at.client_key()];
  if (!slot) {
    slot =
        std::make_unique<client::ClientCore>(std::vector{at.client_endpoint()}, false, host_.loop(),
                                             host_.network(), random_.fork("core"), scene_.login());
  }
  return *slot;
}

// Without a context, so that all values stay.
void Scratch::write(SimProcess& at, std::uint32_t number) {
  client::WriteOptions options;
  options.keyspace = name();
  options.op = random_.id<OpId>();
  const Bytes value = "v" + std::to_string(++writes_);
  note_write(number);
  const auto then = [=, this, begun = scene_.world.now(),
                     is_same = is_same_keyspace(at, name())](const client::WriteResult& result) {
    if (result.outcome == client::Outcome::Ok && is_same()) acked_[value] = {number, begun};
  };
  core(at).run(client::write_call({kScratchKey, value, std::nullopt}, options, Door::kTimeout,
                                  alive_.guard(then)));
}

void Scratch::read(SimProcess& at, std::uint32_t number) {
  client::ReadOptions options;
  options.keyspace = name();
  const auto then = [this, number, acked = acked_,
                     is_same = is_same_keyspace(at, name())](const client::ReadResult& result) {
    if (!result.error && is_same()) judge_read(number, acked, result);
  };
  core(at).run(client::read_call(kScratchKey, options, Door::kTimeout, alive_.guard(then)));
}

// A quorum of several replicas outlasts the loss of one disk.
bool Scratch::may_be_lost(const Acked& write, std::size_t required) const {
  const std::string key = full_key(write.keyspace, kScratchKey);
  const History& history = scene_.history;
  if (history.excuse_for_miss(key, write.begun) == nullptr) return false;
  const auto is_lost = [&](const NodeId& owner) {
    return history.losses().is_lost(scene_.ledger.address_of(owner), write.begun);
  };
  return required <= 1 || history.is_void(key, write.begun) ||
         scene_.layouts->ledger().has_quorum(key, is_lost);
}

void Scratch::judge_read(std::uint32_t keyspace, const AckedValues& before,
                         const client::ReadResult& result) {
  const std::string key = full_key(keyspace, kScratchKey);
  const History& history = scene_.history;
  for (const auto& [value, write] : before) {
    const bool is_shown = std::ranges::count(result.values, value, &client::Value::value) > 0;
    if (is_shown && write.keyspace != keyspace)
      scene_.fail("truncated", key, "a read shows " + value + " of another keyspace");
    if (!is_shown && write.keyspace == keyspace &&
        !history.excuses.use_if("lost_quorum", may_be_lost(write, result.required)) &&
        !history.excuses.use_if("old_copy", history.has_old_copy(key, write.begun)))
      scene_.fail("lost", key, "a read lacks " + value + ", which was ok");
  }
}

std::string Scratch::who_keeps_rows() {
  for (const auto& node : scene_.nodes) {
    if (scene_.is_lost(*node)) continue;
    for (const std::uint32_t number : written_) {
      const std::string key = full_key(number, kScratchKey);
      const auto copy = scene_.truth.look(node->name(), key);
      if (!copy || copy->condition != storage::Condition::Missing)
        return node->name() + " keeps " + key;
      if (!copy->hints.empty()) return node->name() + " keeps a hint of " + key;
    }
  }
  return {};
}

void Scratch::must_vanish() {
  if (!scene_.layouts->must_choose(erase_scratch)) return;
  const Instant limit = scene_.world.now() + kEraseTimeout;
  for (std::string who; !(who = who_keeps_rows()).empty(); scene_.pass(2s)) {
    if (scene_.world.now() >= limit)
      return scene_.fail("trash", "", who + " long after its keyspace was erased");
  }
}

}  // namespace parley::sim
