#include "api/http/keyspace_routes.h"

#include <utility>

#include "api/admin/keyspace_admin.h"
#include "api/http/kv_reply.h"
#include "api/json/keyspace_json.h"
#include "api/rows/json_rows.h"
#include "base/text.h"
#include "runtime/kj/later.h"

namespace parley::api {
namespace {

HttpReply failed_change_reply(Error error) {
  const bool may_take_effect = error.code == ErrorCode::Unknown ||
                               error.code == ErrorCode::NoAnswer ||
                               error.code == ErrorCode::Internal;
  if (!may_take_effect) return refusal_reply(error, true);
  error.message += "; GET /v1/:keyspaces shows whether it has taken effect";
  return error_reply(504, std::move(error), {{"outcome", "unknown"}});
}

Result<client::KeyspaceSettings> settings_in(ByteView body) {
  constexpr std::size_t kMaxSettingValues = 256;  // as parse_json() counts them
  if (trimmed(body).empty()) return client::KeyspaceSettings{};
  const auto json = parse_json(body, kMaxSettingValues);
  if (!json) return invalid("the body: " + json.error().message);
  return keyspace_settings_of(*json);
}

// After a standstill the client may have given up, and used the name for something else.
Status begin_change(const KeyspaceCall& call, const std::string& what) {
  if (call.access.is_overdue(*call.caller, call.timeout))
    return call.access.refuse(kv::overdue_write());
  call.access.audit(*call.caller, what);
  return Done{};
}

std::string audited_path(const KeyspaceCall& call) {
  return "/v1/" + key_text(call.name.substr(0, 64)) + ":keyspace";
}

}  // namespace

HttpReply list_keyspaces(ClusterAdmin& admin) {
  const auto list = admin.keyspace_admin().list();
  if (!list) return refusal_reply(list.error());
  return json_reply({{"keyspaces", keyspaces_json(list->keyspaces)}});
}

HttpReply show_keyspace(const KeyspaceCall& call) {
  const auto found = call.admin.keyspace(call.name);
  return found ? json_reply(keyspace_json(*found)) : refusal_reply(found.error());
}

kj::Promise<HttpReply> create_keyspace(const KeyspaceCall& call, ByteView body) {
  const auto settings = settings_in(body);
  if (!settings) return refusal_reply(settings.error(), true);
  if (const Status begun = begin_change(call, "PUT " + audited_path(call)); !begun)
    return refusal_reply(begun.error(), true);
  using Made = Result<client::KeyspaceInfo>;
  return runtime::later<Made>([&](const auto& done) {
           call.admin.keyspace_admin().create(call.name, *settings, call.timeout, done);
         })
      .then([&access = call.access](Made&& made) {
        return made ? json_reply(keyspace_json(*made))
                    : failed_change_reply(access.refuse(made.error()));
      });
}

kj::Promise<HttpReply> drop_keyspace(const KeyspaceCall& call) {
  if (const Status begun = begin_change(call, "DELETE " + audited_path(call)); !begun)
    return refusal_reply(begun.error(), true);
  using Dropped = Result<KeyspaceAdmin::Trashed>;
  return runtime::later<Dropped>(
             [&](auto done) { call.admin.keyspace_admin().drop(call.name, call.timeout, done); })
      .then([&access = call.access, name = call.name](Dropped&& dropped) {
        if (!dropped) return failed_change_reply(access.refuse(dropped.error()));
        return json_reply(
            {{"outcome", "ok"}, {"keyspace", name}, {"erased", keyspaces_json(dropped->erased)}});
      });
}

}  // namespace parley::api
