#include "api/admin/users/user_admin.h"

#include <algorithm>
#include <set>

#include "api/kv/keyspace_editor.h"
#include "api/kv/request.h"
#include "membership/node_address.h"

namespace parley::api {
namespace {

using UserAnswers = UserService::Answers;

// A machine is named once, if any of its nodes has not answered or saved.
std::vector<std::string> members_without(const membership::View& view, const UserAnswers& answers,
                                         bool needs_save) {
  std::vector<std::string> out;
  std::set<std::uint64_t> named;
  for (const auto& member : view.members) {
    const auto answer = answers.find(member.record.node);
    const bool has =
        answer != answers.end() && answer->second && (!needs_save || answer->second->is_saved);
    if (!has && named.insert(member.record.ring.machine_id()).second)
      out.push_back(member.record.address);
  }
  std::ranges::sort(out);
  return out;
}

template <typename Test>
membership::ViewPtr without_members(const membership::View& view, Test test) {
  auto out = std::make_shared<membership::View>(view);
  std::erase_if(out->members, [&test](const auto& member) { return test(member.record.node); });
  return out;
}

client::User user_row(const membership::View& view, const auth::User& user) {
  client::User out{.name = user.name,
                   .observe = user.holds({Right::Observe}),
                   .admin = user.holds({Right::Admin})};
  for (const auto& [right, id] : user.grants()) {
    const bool writes = right == Right::Write;
    if (!writes && (right != Right::Read || user.holds({Right::Write, id}))) continue;
    const auto found =
        std::ranges::find(view.keyspaces, id, &membership::KeyspaceRecord::rights_id);
    const bool is_known = found != view.keyspaces.end();
    if (id == auth::kEveryKeyspace) {
      out.read.emplace_back(client::kAllKeyspaces);
    } else if (is_known && !found->is_dropped()) {
      (writes ? out.write : out.read).push_back(found->name);
    } else {
      (writes ? out.dropped_write : out.dropped_read)
          .push_back(is_known ? found->name : to_text(id));
    }
  }
  for (auto* names : {&out.read, &out.write, &out.dropped_read, &out.dropped_write})
    std::ranges::sort(*names);
  return out;
}

// A revocation includes the trash, from where the right would else come back.
Result<auth::User> resolve_user(const membership::View& view, const client::User& user,
                                bool with_trash = false) {
  auth::User out{.name = user.name, .observe = user.observe, .admin = user.admin};
  for (const auto& [names, ids] :
       {std::pair{&user.write, &out.write}, std::pair{&user.read, &out.read}}) {
    for (const std::string& name : *names) {
      if (name.empty()) return invalid("the name of a keyspace must not be empty");
      if (name == client::kAllKeyspaces) {
        if (ids == &out.write) return invalid("only --admin may write all keyspaces");
        ids->insert(auth::kEveryKeyspace);
        continue;
      }
      bool is_in_trash = false;
      for (const auto& one : view.keyspaces) {
        if (!with_trash || one.name != name || !one.is_dropped() || one.is_truncated) continue;
        ids->insert(one.rights_id());
        is_in_trash = true;
      }
      const auto keyspace = kv::find_keyspace(view, name);
      if (keyspace) ids->insert((*keyspace)->rights_id());
      if (!keyspace && !is_in_trash) return keyspace.error();
    }
  }
  return out;
}

bool is_in_force(const auth::UserTable& table, const auth::User& rights, bool revokes) {
  for (const auto& [hash, user] : table.users()) {
    if (user.is_removed || user.name != rights.name) continue;
    for (const auth::Grant& one : rights.grants()) {
      if (user.has(one.right, one.keyspace) == revokes) return false;
    }
  }
  return true;
}

Error no_such_user(const std::string& name, const std::vector<std::string>& silent) {
  const std::string what = "there is no user '" + auth::redacted(name.substr(0, 64)) + "'";
  if (silent.empty()) return {ErrorCode::NotFound, what + "; `parley user list` shows them"};
  return {ErrorCode::Unavailable, what + " on the nodes that answered, so nothing was changed; " +
                                      silent.front() +
                                      " did not answer: repeat this when it is back, or there"};
}

}  // namespace

template <typename T, typename Next>
void UserAdmin::after_pull(Duration timeout, const Then<T>& done, Next next, Scope scope) {
  auto view = view_();
  if (!view)
    return done(Error{ErrorCode::NotReady, "this node is not a member of a cluster yet", 500});
  if (scope == Scope::OwnDc && view->has_dcs())
    view = without_members(*view, [&view](const NodeId& node) { return !view->is_local(node); });
  service_.pull(*view, std::min<Duration>(timeout / 4, 2s), std::bind_front(std::move(next), view));
}

void UserAdmin::push(const membership::ViewPtr& view, const auth::UserTable& table,
                     Duration timeout, const Then<client::UserChange>& done) {
  if (const auto all = view_(); all && all->has_dcs()) {
    const auto unawaited =
        without_members(*all, [&view](const NodeId& node) { return view->find(node) != nullptr; });
    service_.push(*unawaited, table, timeout, [](const UserAnswers&) {});
  }
  service_.push(*view, table, timeout / 2, [view, done](const UserAnswers& answers) {
    std::set<std::uint64_t> machines;
    for (const auto& member : view->members) machines.insert(member.record.ring.machine_id());
    done(client::UserChange{static_cast<std::uint32_t>(machines.size()),
                            members_without(*view, answers, true)});
  });
}

void UserAdmin::list(Duration timeout, const Then<client::Gathered<client::SavedUser>>& done) {
  after_pull(
      timeout, done, [this, done](const membership::ViewPtr& view, const UserAnswers& answers) {
        client::Gathered<client::SavedUser> out{{}, members_without(*view, answers, false)};
        for (const auto& [hash, user] : service_.table().users()) {
          if (!user.is_removed) out.rows.push_back({user_row(*view, user), hash});
        }
        std::ranges::stable_sort(
            out.rows, {}, [](const auto& one) -> const std::string& { return one.user.name; });
        done(std::move(out));
      });
}

void UserAdmin::add(const client::User& user, const Bytes& password_hash, Duration timeout,
                    const Then<client::UserChange>& done) {
  with_databases(user, timeout, done, [this, user, password_hash, done](Duration left) {
    add_to_table(user, password_hash, left, done);
  });
}

void UserAdmin::with_databases(const client::User& user, Duration timeout,
                               const Then<client::UserChange>& done,
                               std::function<void(Duration)> next) {
  const auto view = view_();
  kv::KeyspaceEditor::Names unused;
  for (const auto* names : {&user.read, &user.write}) {
    for (const std::string& name : *names) {
      if (view && kv::is_unused_database(*view, name)) unused.insert(name);
    }
  }
  if (unused.empty() || editor_ == nullptr) return next(timeout);
  auto then = [next = std::move(next), timeout, done](const Status& created) {
    if (created) return next(timeout / 2);
    done(Error{created.error().code, "no user was added or changed; " + created.error().message});
  };
  editor_->create_databases(std::move(unused), alive_.guard(std::move(then)));
}

void UserAdmin::add_to_table(const client::User& user, const Bytes& password_hash, Duration timeout,
                             const Then<client::UserChange>& done) {
  after_pull(
      timeout, done,
      [this, user, password_hash, timeout, done](const membership::ViewPtr& view,
                                                 const UserAnswers&) {
        auth::UserTable table = service_.table();
        auto resolved = resolve_user(*view, user);
        if (!resolved) return done(resolved.error());
        for (const KeyspaceId& id : resolved->write) resolved->read.erase(id);
        const Status added = table.add(password_hash, *resolved);
        if (!added) return done(added.error());
        push(view, table, timeout, done);
      },
      Scope::OwnDc);
}

void UserAdmin::remove(const std::string& name, Duration timeout,
                       const Then<client::UserChange>& done) {
  if (name == auth::kOperator)
    return done(invalid("the operator is whoever has the secret: rotate that"));
  after_pull(
      timeout, done,
      [this, name, timeout, done](const membership::ViewPtr& view, const UserAnswers& answers) {
        auth::UserTable table = service_.table();
        if (!table.remove(name))
          return done(no_such_user(name, members_without(*view, answers, false)));
        push(view, table, timeout, [this, name, done](Result<client::UserChange> change) {
          // A member that was too slow for the first question may have told of another password.
          const auto is_left = [&name](const auto& one) {
            return one.second.name == name && !one.second.is_removed;
          };
          if (std::ranges::none_of(service_.table().users(), is_left))
            return done(std::move(change));
          done(Error{ErrorCode::Unknown,
                     "user " + name +
                         " has a further password, which is still valid: repeat this command"});
        });
      });
}

void UserAdmin::change_rights(const client::User& user, bool revokes, Duration timeout,
                              const Then<client::UserChange>& done) {
  if (user.name == auth::kOperator)
    return done(invalid("the operator is whoever has the secret, and has all rights"));
  if (revokes) return change_in_table(user, true, timeout, done);
  with_databases(user, timeout, done,
                 [this, user, done](Duration left) { change_in_table(user, false, left, done); });
}

void UserAdmin::change_in_table(const client::User& user, bool revokes, Duration timeout,
                                const Then<client::UserChange>& done) {
  auto edit = [this, user, revokes, timeout, done](const membership::ViewPtr& view,
                                                   const UserAnswers& answers) {
    const auto rights = resolve_user(*view, user, revokes);
    if (!rights) return done(rights.error());
    auth::UserTable table = service_.table();
    const Status edited = revokes ? table.revoke(user.name, rights->grants())
                                  : table.grant(user.name, rights->grants());
    if (!edited && edited.error().code == ErrorCode::NotFound)
      return done(no_such_user(user.name, members_without(*view, answers, false)));
    if (!edited) return done(edited.error());
    push(view, table, timeout, [this, rights, revokes, done](Result<client::UserChange> change) {
      // A member that was too slow for the first question may have told of a later change.
      if (is_in_force(service_.table(), *rights, revokes)) return done(std::move(change));
      done(Error{ErrorCode::Unknown, "another change of user " + rights->name +
                                         " has crossed this one: repeat this command"});
    });
  };
  after_pull(timeout, done, std::move(edit), revokes ? Scope::Cluster : Scope::OwnDc);
}

void UserAdmin::security(Duration timeout, const Then<std::vector<client::NodeSecurity>>& done) {
  after_pull(timeout, done, [done](const membership::ViewPtr& view, const UserAnswers& answers) {
    std::vector<client::NodeSecurity> rows;
    for (const auto& member : view->members) {
      rows.push_back({node_address(member.record)});
      const auto found = answers.find(member.record.node);
      if (found == answers.end()) continue;
      const Result<UserMessage>& answer = found->second;
      if (answer) rows.back().fingerprints = answer->fingerprints;
      // A node without a secret does not serve the verb.
      rows.back().insecure =
          answer ? answer->insecure : answer.error().code == ErrorCode::Unsupported;
    }
    std::ranges::sort(rows, {}, &client::NodeSecurity::address);
    done(std::move(rows));
  });
}

}  // namespace parley::api
