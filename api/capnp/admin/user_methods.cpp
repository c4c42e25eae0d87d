// The methods of Admin that manage users, and the one that shows how each node is secured.
#include "api/admin/users/user_admin.h"
#include "api/capnp/admin/admin_methods.h"

namespace parley::api {
namespace {

constexpr auto kWriteUserChange = [](const client::UserChange& change, auto out) {
  write_struct(change, out.initChange());
};

// `run` gets the call and the UserAdmin, but only over TLS. Under --insecure anybody could
// otherwise add an admin, who would stay when the cluster is secured.
template <typename Run>
auto with_users(Run run) {
  return [run](const auto& call) {
    UserAdmin* const users = call.admin.user_admin();
    if (users == nullptr) {
      return call.fail(
          {ErrorCode::Refused, "this node has no users: start all nodes with --secret-file"});
    }
    if (call.access.needs_login(call.caller)) return run(call, *users);
    call.fail({ErrorCode::Unauthenticated,
               "users are managed only over TLS: add --secret-file, or log in as an admin"});
  };
}

}  // namespace

void add_user_methods(AdminMethods& methods) {
  const auto list = [](const auto& call, UserAdmin& users) {
    const auto write = [with_hashes = call.in.getWithHashes()](const auto& saved, auto out) {
      client::Gathered<client::User> listed{{}, saved.no_answer};
      for (const client::SavedUser& one : saved.rows) listed.rows.push_back(one.user);
      kWriteGathered(listed, out);
      if (!with_hashes) return;
      auto hashes = out.initPasswordHashes(client::count(saved.rows.size()));
      for (unsigned i = 0; i < hashes.size(); ++i)
        hashes.set(i, client::data_of(saved.rows[i].password_hash));
    };
    users.list(call.timeout(), call.reply(write));
  };
  const auto add = [](const auto& call, UserAdmin& users) {
    users.add(client::read_struct(call.in.getUser()), client::bytes_of(call.in.getPasswordHash()),
              call.timeout(), call.reply(kWriteUserChange));
  };
  const auto remove = [](const auto& call, UserAdmin& users) {
    users.remove(client::text_of(call.in.getName()), call.timeout(), call.reply(kWriteUserChange));
  };
  const auto change_rights = [](const auto& call, UserAdmin& users) {
    users.change_rights(client::read_struct(call.in.getUser()), call.in.getRevokes(),
                        call.timeout(), call.reply(kWriteUserChange));
  };
  methods.add(&AdminRequests::usersRequest, with_users(list));
  methods.add(&AdminRequests::addUserRequest, with_users(add));
  methods.add(&AdminRequests::removeUserRequest, with_users(remove));
  methods.add(&AdminRequests::changeRightsRequest, with_users(change_rights));
  methods.add(&AdminRequests::securityRequest, [](const auto& call) {
    UserAdmin* const users = call.admin.user_admin();
    if (users != nullptr) return users->security(call.timeout(), call.reply(kWriteRows));
    call.reply(kWriteRows)(Result(std::vector<client::NodeSecurity>()));
  });
}

}  // namespace parley::api
