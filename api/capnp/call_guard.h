// CallGuard: checks each Cap'n Proto call against the right that the schema names for its method,
// before the method runs, and logs those that need `admin`. Calls with options name their keyspace
// there, and kv::Access checks them when it plans them. Loop thread only.
#pragma once

#include <capnp/schema.h>

#include <string>

#include "api/capnp/cancellable.h"
#include "api/capnp/kv_calls.h"

namespace parley::api {

// As $right says it. The build has checked that every method has one.
Right right_of(capnp::InterfaceSchema::Method method);

class CallGuard {
 public:
  using Context = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

  CallGuard(ServeStatePtr state, kv::CallerPtr caller)
      : state_(std::move(state)), caller_(std::move(caller)) {}
  // True: the results hold the refusal.
  bool refuses(capnp::InterfaceSchema::Method method, Context& context);

 private:
  const ServeStatePtr state_;
  const kv::CallerPtr caller_;
  std::string audited_last_;
};

// The base of each service.
template <typename Interface>
class Guarded : public Cancellable<Interface> {
 public:
  Guarded(ServeStatePtr state, kv::CallerPtr caller)
      : guard_(std::move(state), std::move(caller)) {}

  capnp::Capability::Server::DispatchCallResult dispatchCall(std::uint64_t interface_id,
                                                             std::uint16_t method,
                                                             CallGuard::Context context) override {
    const auto methods = capnp::Schema::from<Interface>().getMethods();
    const bool is_known = interface_id == capnp::typeId<Interface>() && method < methods.size();
    if (is_known && guard_.refuses(methods[method], context)) return {kj::READY_NOW, false};
    return Cancellable<Interface>::dispatchCall(interface_id, method, context);
  }

 private:
  CallGuard guard_;
};

}  // namespace parley::api
