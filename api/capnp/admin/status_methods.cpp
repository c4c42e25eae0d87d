// The methods of Admin that tell how the nodes are, and those that inject faults into one.
#include "api/admin/gather_facts.h"
#include "api/admin/keyspace_admin.h"
#include "api/capnp/admin/admin_methods.h"
#include "api/doctor/diagnosis.h"

namespace parley::api {
namespace {

using client::text_of;

void add_health_methods(AdminMethods& methods) {
  methods.add(&AdminRequests::doctorRequest, [](const auto& call) {
    const auto reply =
        call.reply([](const auto& value, auto out) { write_struct(value, out.initDiagnosis()); });
    // A node that is no member yet still has the facts about itself.
    const auto diagnose = [self = call.admin.info(), reply](Result<doctor::Facts> facts) {
      if (!facts) {
        facts = doctor::Facts();
        facts->self = self;
      }
      reply(Result(doctor::diagnose(*facts)));
    };
    const auto may_read = [&call](const std::string& keyspace) {
      return call.access.permits(call.caller, Right::Read, keyspace);
    };
    gather_facts(call.admin, call.timeout(), may_read, diagnose);
  });
  methods.add(&AdminRequests::clearFindingRequest, [](const auto& call) {
    const auto write = [](const auto& nodes, auto out) {
      client::write_texts(nodes.rows, out.initCleared(client::count(nodes.rows.size())));
      client::write_texts(nodes.no_answer, out.initNoAnswer(client::count(nodes.no_answer.size())));
    };
    call.admin.clear_finding(text_of(call.in.getId()), call.timeout(), call.reply(write));
  });
  methods.add(&AdminRequests::canStopRequest, [](const auto& call) {
    const auto write = [](const auto& value, auto out) { write_struct(value, out.initVerdict()); };
    call.admin.can_stop(client::read_struct(call.in.getQuestion()), call.timeout(),
                        call.reply(write));
  });
  methods.add(&AdminRequests::slowRequestsRequest, [](const auto& call) {
    // Results are written only while the service exists, which keeps these two alive.
    const auto write = [&access = call.access, &caller = call.caller](auto& gathered, auto out) {
      for (client::SlowRequest& row : gathered.rows) {
        if (!access.permits(caller, Right::Read, row.keyspace)) row.key.clear();
      }
      kWriteGathered(gathered, out);
    };
    call.admin.slow_requests(call.timeout(), call.reply(write));
  });
}

void add_fault_methods(AdminMethods& methods) {
  methods.add_immediate(&AdminRequests::faultsRequest,
                        [](const auto& call) { call.reply(kWriteRows)(call.admin.faults()); });
  methods.add_immediate(&AdminRequests::injectFaultRequest, [](const auto& call) {
    const auto write = [](std::uint64_t id, auto out) { out.setId(id); };
    call.reply(write)(call.admin.inject_fault(client::read_struct(call.in.getFault())));
  });
  methods.add_immediate(&AdminRequests::healFaultsRequest, [](const auto& call) {
    const auto write = [](std::uint64_t healed, auto out) { out.setHealed(healed); };
    call.reply(write)(call.admin.heal_faults(call.in.getId(), text_of(call.in.getPeer()),
                                             text_of(call.in.getNote())));
  });
}

}  // namespace

void add_status_methods(AdminMethods& methods) {
  methods.add(&AdminRequests::statusRequest, [](const auto& call) {
    const auto write = [](const auto& value, auto out) { write_struct(value, out.initStatus()); };
    const auto add_shares = [&keyspaces = call.admin.keyspace_admin(), reply = call.reply(write),
                             name = text_of(call.in.getKeyspace())](auto status) {
      if (!status || name.empty()) return reply(std::move(status));
      reply(keyspaces.with_shares_of(name, std::move(*status)));
    };
    call.admin.status(call.timeout(), add_shares);
  });
  methods.add_immediate(&AdminRequests::infoRequest, [](const auto& call) {
    const auto write = [](const auto& value, auto out) { write_struct(value, out.initInfo()); };
    call.reply(write)(Result(call.admin.info()));
  });
  methods.add_immediate(&AdminRequests::gossipRequest, [](const auto& call) {
    call.reply(kWriteRows)(Result(call.admin.gossip()));
  });
  methods.add_immediate(&AdminRequests::latenciesRequest, [](const auto& call) {
    const auto write = [](const auto& all, auto out) { write_struct(all, out.initLatencies()); };
    call.reply(write)(call.admin.latencies());
  });
  add_health_methods(methods);
  add_fault_methods(methods);
}

}  // namespace parley::api
