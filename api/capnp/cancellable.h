// Cancellable<Interface>: the server of a capnp interface whose calls end as soon as their caller
// drops them. A method's parameters are gone once it has returned: it copies what it needs later.
#pragma once

#include <capnp/capability.h>

#include <cstdint>

namespace parley::api {

template <typename Interface>
class Cancellable : public Interface::Server {
 public:
  capnp::Capability::Server::DispatchCallResult dispatchCall(
      std::uint64_t interface_id, std::uint16_t method,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) override {
    auto result = run_method(interface_id, method, context);
    context.releaseParams();  // else the call would hold itself
#if CAPNP_VERSION < 1000000
    context.allowCancellation();
#else
    result.allowCancellation = true;
#endif
    return result;
  }

 protected:
  // A service overrides this if it looks its methods up by itself.
  virtual capnp::Capability::Server::DispatchCallResult run_method(
      std::uint64_t interface_id, std::uint16_t method,
      capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) {
    return Interface::Server::dispatchCall(interface_id, method, context);
  }
};

}  // namespace parley::api
