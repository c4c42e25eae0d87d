#include "api/kv/keyspace_editor.h"

#include <iterator>

#include "base/feed_size.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api::kv {
namespace {

constexpr Duration kEditTimeout = 3s, kCreationPause = 250ms;

Error not_edited(const std::string& need, const Error& why) {
  const bool timed_out = why.code == ErrorCode::Unknown;
  return {timed_out ? ErrorCode::Unavailable : why.code,
          need + " first: " +
              (timed_out ? "no majority of the nodes agreed in time, so try again" : why.message),
          why.retry_after_ms};
}

Error not_created(const std::string& name, const Error& why) {
  return not_edited("the keyspace " + name + " has to be created", why);
}

}  // namespace

bool is_unused_database(const membership::View& view, std::string_view name) {
  if (!view.redis_compat || view.keyspace(name) != nullptr) return false;
  for (unsigned database = 1; database < membership::kRedisDatabases; ++database) {
    if (membership::redis_keyspace(database) == name) return true;
  }
  return false;
}

Status KeyspaceEditor::Edit::apply(membership::Layout& layout, Random ids, WallTime now,
                                   membership::TrashAccount* trash) const {
  if (kind == Kind::EnableFeed) {
    const auto* there = membership::find_keyspace(layout, *names.begin());
    if (there != nullptr && there->feed_bytes > 0) return Done{};
    return membership::alter_keyspace(layout, *names.begin(), {.feed_bytes = kDefaultFeedBytes});
  }
  const bool truncates = kind == Kind::Truncate;
  const Error outdated{ErrorCode::NotReady, "the keyspaces have just changed: try again", 100};
  if (!truncates && *names.begin() == membership::kSystemKeyspace)
    return membership::create_system_keyspace(layout, ids.id<KeyspaceId>());
  if (!layout.redis_compat) return outdated;
  for (const std::string& name : names) {
    const auto id = ids.id<KeyspaceId>();
    const auto* there = membership::find_keyspace(layout, name);
    Status status = Done{};
    if (truncates && there != nullptr) {
      if (allowed && !allowed->contains(there->rights_id())) return outdated;
      status = membership::truncate_keyspace(layout, name, id, now, trash);
    } else if (!truncates && there == nullptr) {
      status = membership::create_keyspace(
          layout, name, id, {.conflict_rule = membership::ConflictRule::LastWriterWins});
    }
    if (!status) return status;
  }
  return Done{};
}

void KeyspaceEditor::create_databases(Names names, Then done) {
  if (names.empty()) return done(Done{});
  if (loop_.now() < retry_at_) return done(not_created(*names.begin(), last_failure_));
  enqueue({Edit::Kind::Create, std::move(names)}, std::move(done));
}

void KeyspaceEditor::truncate(Names names, Allowed allowed, Then done) {
  enqueue({Edit::Kind::Truncate, std::move(names), std::move(allowed)}, std::move(done));
}

void KeyspaceEditor::enable_feed(const std::string& name, Then done) {
  enqueue({Edit::Kind::EnableFeed, {name}}, [name, done = std::move(done)](const Status& status) {
    done(status ? status
                : not_edited("the feed of " + name + " has to be turned on", status.error()));
  });
}

void KeyspaceEditor::enqueue(const Edit& edit, Then done) {
  if (waiting_ >= kMaxWaiting) {
    return done(
        Error{ErrorCode::Overloaded, "too many clients wait for a change of keyspaces", 1000});
  }
  ++waiting_;
  auto& queue = queues_[edit];
  queue.push_back(std::move(done));
  if (queue.size() == 1) propose(edit);
}

void KeyspaceEditor::propose(const Edit& edit) {
  auto apply = [edit, ids = random_.fork("edit")](
                   membership::Layout& layout, membership::TrashAccount* trash = nullptr,
                   WallTime now = {}) { return edit.apply(layout, ids, now, trash); };
  auto then = [this, edit,
               earlier = queues_[edit].size()](const Result<membership::LayoutPtr>& chosen) {
    // Whoever asked later may have written after this truncation, and needs another one.
    const std::size_t served = edit.kind == Edit::Kind::Truncate ? earlier : queues_[edit].size();
    if (chosen) return finish(edit, served, Done{});
    if (edit.kind != Edit::Kind::Create) return finish(edit, served, chosen.error());
    last_failure_ = chosen.error();
    retry_at_ = loop_.now() + kCreationPause;
    finish(edit, served, not_created(*edit.names.begin(), last_failure_));
  };
  if (edit.kind != Edit::Kind::Truncate)
    return proposer_.propose({std::move(apply), kEditTimeout}, alive_.guard(std::move(then)));
  trash_.propose(
      edit.names,
      [apply](auto& layout, auto& trash, WallTime now) { return apply(layout, &trash, now); },
      kEditTimeout, alive_.guard([then](const auto& chosen, const auto&) { then(chosen); }));
}

void KeyspaceEditor::finish(const Edit& edit, std::size_t served, const Status& status) {
  auto& queue = queues_[edit];
  const auto rest = queue.begin() + static_cast<std::ptrdiff_t>(served);
  const std::vector<Then> told(std::make_move_iterator(queue.begin()),
                               std::make_move_iterator(rest));
  queue.erase(queue.begin(), rest);
  waiting_ -= served;
  if (queue.empty()) {
    queues_.erase(edit);
  } else {
    propose(edit);
  }
  for (const Then& done : told) done(status);
}

}  // namespace parley::api::kv
