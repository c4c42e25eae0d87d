#include "tests/sim/eventual/followers.h"

#include "base/feed_size.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::sim {

Followers::Followers(ClientHost& host) : host_(host), followers_(3) {
  for (Follower& one : followers_) {
    one.keyspace += static_cast<std::uint32_t>(host.random.below(host.scene.layouts->keyspaces()));
    one.options = {host.one_in(3)   ? ""
                   : host.one_in(3) ? "crdt"
                                    : "batch",
                   host.one_in(3) ? "start" : "now", keyspace_name(one.keyspace)};
    if (host.scene.has(Feature::Purges) && host.one_in(3)) one.options.prefix = "session";
    if (host.scene.has(Feature::Serial) && host.one_in(3)) one.options.prefix = "serial";
    if (host.scene.has(Feature::Partitions) && !one.options.prefix.empty() && host.one_in(2))
      one.options.prefix += {'1', kSeparator};
    one.mirror = FeedMirror(one.options.prefix);
  }
}

void Followers::start() {
  for (Follower& one : followers_) host_.after(10s, pulls_.guard([this, &one] { pull(one); }));
  if (host_.one_in(2)) resize_log();
}

void Followers::resize_log() {
  const std::string& name = followers_[host_.random.below(followers_.size())].options.keyspace;
  membership::KeyspaceSettings settings;
  settings.feed_bytes = host_.one_in(5) ? 0 : kMinFeedBytes;
  host_.scene.witness().propose(
      [name, settings](auto& layout) { return alter_keyspace(layout, name, settings); },
      [](const auto&) {});
  host_.work_after(40s, [this] { resize_log(); });
}

// Another centre may be behind. It has to reset the follower, which must_learn() would notice.
void Followers::move_to_any_dc(Follower& follower) {
  const ClientHost::Dc dc = host_.scene.draw_dc(host_.random);
  if (std::exchange(follower.dc, dc) != dc) follower.mirror.forget_order();
  follower.scopes |= only(scope_at(dc));
}

void Followers::pull(Follower& follower) {
  if (!follower.stream) {
    if (!follower.dc || (!host_.is_stopped && host_.one_in(10))) move_to_any_dc(follower);
    follower.stream = open_stream(host_.any_core(follower.dc), follower.options, Door::kTimeout);
    follower.opened = host_.now();
    host_.count("feed", "streams opened");
  }
  const auto then = [this, &follower](const Result<client::FeedPage>& page) {
    follower.last_error = page ? "" : ": " + page.error().message;
    if (page) take(follower, *page);
    const bool is_fickle = !host_.is_stopped;
    if (page ? is_fickle && host_.one_in(8) : host_.one_in(2)) follower.stream.reset();
    const Duration pause = is_fickle && host_.one_in(50) ? 30'000ms : page ? 200ms : 1000ms;
    host_.after(host_.one_in(2) ? 1ms : pause, pulls_.guard([this, &follower] { pull(follower); }));
  };
  follower.stream->next(2s, pulls_.guard(then));
}

void Followers::take(Follower& follower, const client::FeedPage& page) {
  using enum client::FeedEvent::Kind;
  if (!follower.before) {
    Contexts& before = follower.before.emplace();
    for (const auto& [key, versions] : stored_) before[key] = versions.context();
  }
  const std::string name = name_of(follower);
  for (const client::FeedEvent& event : page.events) {
    if (event.kind == Reset && follower.options.from != "start") host_.count("feed", "resets");
    if (event.kind != Change) {
      event.kind == Reset ? follower.mirror.reset() : follower.mirror.synced(host_.now());
      host_.tell(host_.scene.options.watch.value_or(""),
                 name + (event.kind == Reset ? " is reset" : " has synced"));
      continue;
    }
    const std::string key = full_key(follower.keyspace, event.key);
    const std::string text = name + " gets " + text_of(event.values);
    host_.tell(key, text);
    auto violation = follower.mirror.change({key,
                                             event.values,
                                             vector_of(event.context),
                                             {follower.opened, host_.now()},
                                             follower.dc.has_value()},
                                            stored_[key], host_.doubt(key), host_.excuses);
    if (violation) violation->what.insert(0, text + ", which ");
    host_.judge("followers", host_.loss_of(key, follower.scopes), violation);
  }
  follower.options.from = page.position;
}

void Followers::stored(const std::string& key, const replication::VersionSet& set) {
  stored_[key].add(set);
}

bool Followers::is_followed(const Follower& follower, const std::string& key) const {
  return keyspace_of(key) == follower.keyspace && key.starts_with(follower.options.prefix);
}

std::string Followers::name_of(const Follower& follower) const {
  return "follower " + std::to_string(&follower - followers_.data());
}

// The feed skips nothing, so it stops at what nobody can read. A scan needs every range.
bool Followers::is_blocked(const Follower& follower) {
  Scene& scene = host_.scene;
  const auto is_lost = [&scene](const auto& node) { return scene.is_lost(*node); };
  const auto is_unreadable = [&](const auto& one) {
    return keyspace_of(one.first) == follower.keyspace && !host_.is_readable(one.first);
  };
  return scene.history.replicas.at(follower.keyspace).min_in_dc() <= 2 &&
         (std::ranges::any_of(scene.nodes, is_lost) || std::ranges::any_of(stored_, is_unreadable));
}

void Followers::must_learn(const Follower& follower, const std::string& key, Instant limit) {
  for (; const auto result = host_.must_read(key); host_.scene.pass(2s)) {
    const auto context = vector_of(result->context);
    const bool is_unchanged = context && follower.before && follower.before->contains(key) &&
                              follower.before->at(key).covers(*context);
    if (is_unchanged && !follower.mirror.tracks(key)) return;
    auto violation = follower.mirror.judge_final(key, result->values);
    const char* loss = host_.loss_of(key, follower.scopes);
    if (violation && host_.now() < limit && loss == nullptr) continue;
    if (violation)
      violation->what =
          name_of(follower) + " never gets " + text_of(result->values) + follower.last_error;
    return host_.judge("followers", loss, violation);
  }
}

void Followers::must_catch_up() {
  // An expiry is told when its grace ends, and a seed may draw a longer one than the default.
  Duration longer{};
  for (const auto& node : host_.scene.nodes)
    longer = std::max<Duration>(longer, node->config().replication.expiry_grace() - 60s);
  const Instant limit = host_.now() + ClientHost::kSettleTimeout + longer;
  for (const Follower& follower : followers_) {
    const bool is_excused = host_.excuses.use_if("unreadable_key", is_blocked(follower));
    for (const auto& [key, versions] : stored_) {
      if (!is_followed(follower, key) || !host_.scene.report.violations.empty()) continue;
      is_excused ? host_.excuses.count("followers", false) : must_learn(follower, key, limit);
    }
  }
  stop();
}

// The clients of batches and CRDTs have ended the losses of their keys, after deleting them.
void Followers::resume() {
  KeyLosses& losses = host_.losses;
  for (Follower& follower : followers_) {
    bool has_any_ended = false;
    for (const auto& [key, versions] : stored_) {
      if (!is_followed(follower, key)) continue;
      const bool is_reused = is_batch_key(key) || is_crdt_key(key);
      if (!is_reused && losses.has_any(key)) losses.end(key);
      if (!losses.has_ended(key)) continue;
      has_any_ended = true;
      follower.mirror.forget(key);
      if (is_reused) follower.reused.push_back(key);
    }
    if (has_any_ended && follower.before && !is_blocked(follower)) {
      pull(follower);
    } else {
      follower.reused.clear();
    }
  }
}

void Followers::must_learn_reused() {
  const Instant limit = host_.now() + ClientHost::kSettleTimeout;
  for (const Follower& follower : followers_) {
    for (const std::string& key : follower.reused) {
      if (host_.scene.report.violations.empty()) must_learn(follower, key, limit);
    }
  }
  stop();
}

void Followers::stop() {
  pulls_.reset();
  for (Follower& follower : followers_) follower.stream.reset();
}

}  // namespace parley::sim
