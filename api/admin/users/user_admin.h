// UserAdmin: what an operator can ask about users and secrets, in the words of the client library.
// Each call first learns what the members that are up know. A change needs no other member, and
// tells which do not have it. `done` may come inside the call. Loop thread only.
#pragma once

#include "api/admin/users/user_service.h"
#include "api/schema/admin_rows.h"
#include "api/schema/users.h"
#include "base/lifetime.h"

namespace parley::api {

namespace kv {
class KeyspaceEditor;
}

class UserAdmin {
 public:
  template <typename T>
  using Then = std::function<void(Result<T>)>;

  UserAdmin(UserService& service, std::function<membership::ViewPtr()> view,
            kv::KeyspaceEditor* editor = nullptr)
      : service_(service), view_(std::move(view)), editor_(editor) {}

  void list(Duration timeout, const Then<client::Gathered<client::SavedUser>>& done);
  // A right to a Redis database that was never used creates its keyspace, which needs a majority.
  void add(const client::User& user, const Bytes& password_hash, Duration timeout,
           const Then<client::UserChange>& done);
  void remove(const std::string& name, Duration timeout, const Then<client::UserChange>& done);
  // Grants or revokes the rights that `user` lists.
  void change_rights(const client::User& user, bool revokes, Duration timeout,
                     const Then<client::UserChange>& done);
  void security(Duration timeout, const Then<std::vector<client::NodeSecurity>>& done);

 private:
  // Whom a call awaits and counts. A revocation may be called done only if it holds everywhere.
  enum class Scope : std::uint8_t { OwnDc, Cluster };

  // `next` gets the time that is left.
  void with_databases(const client::User& user, Duration timeout,
                      const Then<client::UserChange>& done, std::function<void(Duration)> next);
  void change_in_table(const client::User& user, bool revokes, Duration timeout,
                       const Then<client::UserChange>& done);
  void add_to_table(const client::User& user, const Bytes& password_hash, Duration timeout,
                    const Then<client::UserChange>& done);
  template <typename T, typename Next>
  void after_pull(Duration timeout, const Then<T>& done, Next next, Scope scope = Scope::Cluster);
  void push(const membership::ViewPtr& view, const auth::UserTable& table, Duration timeout,
            const Then<client::UserChange>& done);

  UserService& service_;
  const std::function<membership::ViewPtr()> view_;
  kv::KeyspaceEditor* const editor_;
  Lifetime alive_;
};

}  // namespace parley::api
