#include "api/capnp/admin/admin_service.h"

#include <capnp/dynamic.h>

#include "api/capnp/admin/admin_methods.h"
#include "runtime/kj/later.h"

namespace parley::api {
namespace {

AdminMethods all_admin_methods() {
  AdminMethods methods;
  add_status_methods(methods);
  add_data_methods(methods);
  add_keyspace_methods(methods);
  add_ring_methods(methods);
  add_user_methods(methods);
  PARLEY_CHECK(methods.size() == capnp::Schema::from<schema::Admin>().getMethods().size());
  return methods;
}

}  // namespace

AdminService::DispatchCallResult AdminService::run_method(std::uint64_t interface_id,
                                                          std::uint16_t number,
                                                          CallGuard::Context context) {
  using WriteResults = UntypedAdminCall::WriteResults;
  static const AdminMethods kMethods = all_admin_methods();
  // The generated server refuses the methods of later releases as unimplemented.
  if (interface_id != capnp::typeId<schema::Admin>() || number >= kMethods.size())
    return Guarded::run_method(interface_id, number, context);
  const auto described = capnp::Schema::from<schema::Admin>().getMethods()[number];
  const AdminMethods::Method& method = kMethods.find(described);
  state_->require_open();
  const Result<kv::TicketPtr> admitted =
      method.needs_admission ? state_->access.admit(caller_, 1, 0) : kv::TicketPtr();
  if (!admitted) {
    auto results = context.getResults().getAs<capnp::DynamicStruct>(described.getResultType());
    client::write_failure(admitted.error(), results.init("failure").as<schema::Failure>());
    return {kj::READY_NOW, false};
  }
  auto finished = runtime::later<WriteResults>([&](const auto& done) {
    const auto finish = [done, held = *admitted](WriteResults write) { done(std::move(write)); };
    method.run({admin_, state_->access, *caller_, finish}, context.getParams());
  });
  return {finished.then([context](WriteResults&& write) mutable { write(context.getResults()); }),
          false};
}

}  // namespace parley::api
