// The methods of Admin that show and change the ring and its data centres.
#include "api/admin/dc_admin.h"
#include "api/admin/gather_facts.h"
#include "api/capnp/admin/admin_methods.h"
#include "api/doctor/dc_status.h"

namespace parley::api {
namespace {

constexpr auto kWritePlan = [](const auto& plan, auto out) { write_struct(plan, out.initPlan()); };

}  // namespace

void add_ring_methods(AdminMethods& methods) {
  using client::text_of;
  methods.add_immediate(&AdminRequests::ringRequest, [](const auto& call) {
    const auto write = [](const auto& ring, auto out) { write_struct(ring, out.initRing()); };
    call.reply(write)(call.admin.ring());
  });
  methods.add_immediate(&AdminRequests::endpointsRequest, [](const auto& call) {
    const auto write = [](const auto& rows, auto out) {
      write_rows(rows, out.initReplicas(client::count(rows.size())));
    };
    call.reply(write)(
        call.admin.endpoints(text_of(call.in.getKeyspace()), client::bytes_of(call.in.getKey())));
  });
  methods.add(&AdminRequests::changeRingRequest, [](const auto& call) {
    const auto order = client::read_struct(call.in.getOrder());
    if (!order) return call.fail({ErrorCode::Unsupported, "this version does not know that order"});
    call.admin.change_ring(*order, call.timeout(), call.reply(kWritePlan));
  });
  methods.add(&AdminRequests::ringChangeRequest, [](const auto& call) {
    const auto write = [](const auto& value, auto out) {
      write_struct(value, out.initChange());
      client::write_texts(value.no_answer, out.initNoAnswer(client::count(value.no_answer.size())));
    };
    call.admin.ring_change(call.timeout(), call.reply(write));
  });
  methods.add(&AdminRequests::ringHistoryRequest, [](const auto& call) {
    call.admin.ring_history(call.timeout(), call.reply(kWriteGathered));
  });
  methods.add(&AdminRequests::dcStatusRequest, [](const auto& call) {
    const auto write = [](const doctor::Facts& facts, auto out) {
      write_struct(doctor::dc_status(facts), out.initStatus());
    };
    gather_facts(call.admin, call.timeout(), nullptr, call.reply(write));
  });
  methods.add(&AdminRequests::addDcRequest, [](const auto& call) {
    call.admin.dc_admin().add(text_of(call.in.getName()), text_of(call.in.getFirst()),
                              call.timeout(), call.reply());
  });
  methods.add(&AdminRequests::removeDcRequest, [](const auto& call) {
    call.admin.dc_admin().remove(client::read_struct(call.in.getRemoval()), call.timeout(),
                                 call.reply(kWritePlan));
  });
}

}  // namespace parley::api
