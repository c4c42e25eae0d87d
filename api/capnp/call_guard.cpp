#include "api/capnp/call_guard.h"

#include <capnp/dynamic.h>

#include "api/schema/client_codec.h"

namespace parley::api {
namespace {

static_assert(static_cast<int>(Right::Read) == static_cast<int>(schema::Right::READ) &&
              static_cast<int>(Right::Admin) == static_cast<int>(schema::Right::ADMIN));

bool has_field(capnp::StructSchema type, kj::StringPtr name) {
  return type.findFieldByName(name) != nullptr;
}

// Bytes are left out: they are users' keys, or the hash of a password.
std::string call_text(kj::StringPtr method, capnp::DynamicStruct::Reader params) {
  std::string out = method.cStr();
  for (const auto field : params.getSchema().getFields()) {
    const kj::StringPtr name = field.getProto().getName();
    if (field.getType().isData() || name == "timeoutMs") continue;
    out += kj::str(" ", name, "=", params.get(field)).cStr();
  }
  return out;
}

}  // namespace

Right right_of(capnp::InterfaceSchema::Method method) {
  for (const auto annotation : method.getProto().getAnnotations()) {
    if (annotation.getValue().isEnum()) return static_cast<Right>(annotation.getValue().getEnum());
  }
  PARLEY_UNREACHABLE();
}

bool CallGuard::refuses(capnp::InterfaceSchema::Method method, Context& context) {
  const kv::Access& access = state_->access;
  if (!access.is_secured()) return false;
  state_->require_open();
  const Right right = right_of(method);
  const auto type = method.getParamType();
  const bool is_of_keyspace = right == Right::Read || right == Right::Write;
  if (is_of_keyspace && has_field(type, "options")) return false;

  const auto params = context.getParams().getAs<capnp::DynamicStruct>(type);
  const Status allowed = access.authorize(
      *caller_, right,
      is_of_keyspace ? client::text_of(params.get("keyspace").as<capnp::Text>()) : "");
  if (!allowed) {
    auto results = context.getResults().initAs<capnp::DynamicStruct>(method.getResultType());
    client::write_failure(allowed.error(), results.init("failure").as<schema::Failure>());
    return true;
  }
  if (right == Right::Admin) {
    // Clients repeat these two several times a second while they wait.
    const kj::StringPtr name = method.getProto().getName();
    const bool is_polled = name == "changeRing" || name == "purge";
    const std::string call = call_text(name, params), by_user = caller_->login.password_hash + call;
    if (std::exchange(audited_last_, by_user) != by_user || !is_polled)
      access.audit(*caller_, call);
  }
  return false;
}

}  // namespace parley::api
