// The methods of Admin that show and change keyspaces.
#include "api/admin/keyspace_admin.h"
#include "api/capnp/admin/admin_methods.h"

namespace parley::api {
namespace {

using client::text_of;

constexpr auto kWriteKeyspace = [](const client::KeyspaceInfo& keyspace, auto out) {
  write_struct(keyspace, out.initKeyspace());
};
constexpr auto kWriteErased = [](const KeyspaceAdmin::Trashed& trashed, auto out) {
  write_rows(trashed.erased, out.initErased(client::count(trashed.erased.size())));
};

void add_trash_methods(AdminMethods& methods) {
  methods.add(&AdminRequests::truncateKeyspaceRequest, [](const auto& call) {
    if (call.access.is_overdue(call.caller, call.timeout()))
      return call.fail(call.access.refuse(kv::overdue_write()));
    const auto write = [](const auto& trashed, auto out) {
      kWriteKeyspace(trashed.keyspace, out);
      kWriteErased(trashed, out);
    };
    call.admin.keyspace_admin().truncate(text_of(call.in.getName()), call.timeout(),
                                         call.reply(write));
  });
  methods.add(&AdminRequests::dropKeyspaceRequest, [](const auto& call) {
    call.admin.keyspace_admin().drop(text_of(call.in.getName()), call.timeout(),
                                     call.reply(kWriteErased));
  });
  methods.add(&AdminRequests::undropKeyspaceRequest, [](const auto& call) {
    call.admin.keyspace_admin().undrop(text_of(call.in.getName()), text_of(call.in.getNewName()),
                                       call.timeout(), call.reply(kWriteKeyspace));
  });
  methods.add(&AdminRequests::eraseKeyspaceRequest, [](const auto& call) {
    call.admin.keyspace_admin().erase(text_of(call.in.getName()), call.timeout(), call.reply());
  });
}

}  // namespace

void add_keyspace_methods(AdminMethods& methods) {
  methods.add_immediate(&AdminRequests::keyspaceRequest, [](const auto& call) {
    call.reply(kWriteKeyspace)(call.admin.keyspace(text_of(call.in.getName())));
  });
  methods.add_immediate(&AdminRequests::keyspacesRequest, [](const auto& call) {
    const auto write = [](const auto& list, auto out) { write_struct(list, out.initList()); };
    call.reply(write)(call.admin.keyspace_admin().list());
  });
  const auto create = [](const auto& call) {
    call.admin.keyspace_admin().create(text_of(call.in.getName()),
                                       client::read_struct(call.in.getSettings()), call.timeout(),
                                       call.reply(kWriteKeyspace));
  };
  const auto alter = [](const auto& call) {
    call.admin.keyspace_admin().alter(text_of(call.in.getName()),
                                      client::read_struct(call.in.getSettings()), call.timeout(),
                                      call.reply(kWriteKeyspace));
  };
  // The schema names several methods for each of the two, and each method takes all settings.
  methods.add(&AdminRequests::createKeyspaceRequest, create);
  methods.add(&AdminRequests::createSortedKeyspaceRequest, create);
  methods.add(&AdminRequests::createKeyspaceInDcsRequest, create);
  methods.add(&AdminRequests::alterKeyspaceRequest, alter);
  methods.add(&AdminRequests::alterKeyspaceInDcsRequest, alter);
  methods.add(&AdminRequests::setConsistencyRequest, [](const auto& call) {
    call.admin.set_consistency(
        text_of(call.in.getName()), client::read_level(call.in.getReadLevel()),
        client::read_level(call.in.getWriteLevel()), call.timeout(), call.reply(kWriteKeyspace));
  });
  methods.add(&AdminRequests::setRedisCompatRequest, [](const auto& call) {
    call.admin.keyspace_admin().set_redis_compat(call.in.getEnabled(), call.timeout(),
                                                 call.reply());
  });
  add_trash_methods(methods);
}

}  // namespace parley::api
