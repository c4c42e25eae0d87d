#include "api/server/users/user_admin.h"

#include <algorithm>

#include "api/kv/keyspace_editor.h"
#include "api/kv/request.h"

namespace parley::api {
namespace {

using UserAnswers = UserService::Answers;

std::vector<std::string> members_without(const membership::View& view, const UserAnswers& answers,
                                         bool needs_save) {
  std::vector<std::string> out;
  for (const auto& member : view.members) {
    const auto answer = answers.find(member.record.node);
    const bool has =
        answer != answers.end() && answer->second && (!needs_save || answer->second->is_saved);
    if (!has) out.push_back(member.record.address);
  }
  std::ranges::sort(out);
  return out;
}

std::vector<std::string> keyspace_names(const membership::View& view,
                                        const std::set<KeyspaceId>& ids) {
  std::vector<std::string> out;
  for (const auto& keyspace : view.keyspaces) {
    if (!keyspace.is_dropped() && ids.contains(keyspace.rights_id())) out.push_back(keyspace.name);
  }
  std::ranges::sort(out);
  return out;
}

Result<auth::User> resolve_user(const membership::View& view, const client::User& user) {
  auth::User out{.name = user.name, .observe = user.observe, .admin = user.admin};
  for (const auto& [names, ids] :
       {std::pair{&user.write, &out.write}, std::pair{&user.read, &out.read}}) {
    for (const std::string& name : *names) {
      if (name.empty()) return invalid("the name of a keyspace must not be empty");
      const auto keyspace = kv::find_keyspace(view, name);
      if (!keyspace) return keyspace.error();
      const KeyspaceId& id = (*keyspace)->rights_id();
      if (!out.write.contains(id)) ids->insert(id);
    }
  }
  return out;
}

Error no_such_user(const std::string& name, const std::vector<std::string>& silent) {
  const std::string what = "there is no user '" + auth::redacted(name.substr(0, 64)) + "'";
  if (silent.empty()) return {ErrorCode::NotFound, what + "; `parley user list` shows them"};
  return {ErrorCode::Unavailable, what + " on the nodes that answered, so nothing was removed; " +
                                      silent.front() +
                                      " did not answer: repeat this when it is back, or there"};
}

}  // namespace

template <typename T, typename Next>
void UserAdmin::after_pull(Duration timeout, const Then<T>& done, Next next) {
  const auto view = view_();
  if (!view)
    return done(Error{ErrorCode::NotReady, "this node is not a member of a cluster yet", 500});
  service_.pull(*view, std::min<Duration>(timeout / 4, 2s), std::bind_front(std::move(next), view));
}

void UserAdmin::push(const membership::ViewPtr& view, const auth::UserTable& table,
                     Duration timeout, const Then<client::UserChange>& done) {
  service_.push(*view, table, timeout / 2, [view, done](const UserAnswers& answers) {
    done(client::UserChange{static_cast<std::uint32_t>(view->members.size()),
                            members_without(*view, answers, true)});
  });
}

void UserAdmin::list(Duration timeout, const Then<client::Gathered<client::User>>& done) {
  after_pull(timeout, done,
             [this, done](const membership::ViewPtr& view, const UserAnswers& answers) {
               client::Gathered<client::User> out{{}, members_without(*view, answers, false)};
               for (const auto& [hash, user] : service_.table().users()) {
                 if (user.is_removed) continue;
                 out.rows.push_back({user.name, keyspace_names(*view, user.read),
                                     keyspace_names(*view, user.write), user.observe, user.admin});
               }
               std::ranges::sort(out.rows, {}, &client::User::name);
               done(std::move(out));
             });
}

void UserAdmin::add(const client::User& user, const Bytes& password_hash, Duration timeout,
                    const Then<client::UserChange>& done) {
  const auto view = view_();
  kv::KeyspaceEditor::Names unused;
  for (const auto* names : {&user.read, &user.write}) {
    for (const std::string& name : *names) {
      if (view && kv::is_unused_database(*view, name)) unused.insert(name);
    }
  }
  if (unused.empty() || editor_ == nullptr) return add_to_table(user, password_hash, timeout, done);
  auto then = [this, user, password_hash, timeout, done](const Status& created) {
    if (created) return add_to_table(user, password_hash, timeout / 2, done);
    done(Error{created.error().code, "no user was added; " + created.error().message});
  };
  editor_->create_databases(std::move(unused), alive_.guard(std::move(then)));
}

void UserAdmin::add_to_table(const client::User& user, const Bytes& password_hash, Duration timeout,
                             const Then<client::UserChange>& done) {
  after_pull(timeout, done,
             [this, user, password_hash, timeout, done](const membership::ViewPtr& view,
                                                        const UserAnswers&) {
               auth::UserTable table = service_.table();
               const auto resolved = resolve_user(*view, user);
               const Status added =
                   resolved ? table.add(password_hash, *resolved) : resolved.error();
               if (!added) return done(added.error());
               push(view, table, timeout, done);
             });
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

void UserAdmin::security(Duration timeout, const Then<std::vector<client::NodeSecurity>>& done) {
  after_pull(timeout, done, [done](const membership::ViewPtr& view, const UserAnswers& answers) {
    std::vector<client::NodeSecurity> rows;
    for (const auto& member : view->members) {
      rows.push_back({member.record.address});
      const auto found = answers.find(member.record.node);
      if (found == answers.end()) continue;
      const Result<UserMessage>& answer = found->second;
      if (answer) rows.back().fingerprints = answer->fingerprints;
      rows.back().insecure =
          answer ? answer->insecure : answer.error().code == ErrorCode::Unsupported;
    }
    std::ranges::sort(rows, {}, &client::NodeSecurity::address);
    done(std::move(rows));
  });
}

}  // namespace parley::api
