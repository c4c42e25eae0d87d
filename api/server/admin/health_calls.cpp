#include "api/server/admin/health_calls.h"

#include "api/doctor/diagnosis.h"
#include "api/server/admin/gather_facts.h"

namespace parley::api {

kj::Promise<void> HealthCalls::doctor(DoctorContext context) {
  return answer_later<client::Diagnosis>(
      context,
      [this](auto in, auto done) {
        // A node that is no member yet still has the facts about itself.
        const auto then = [own = admin_.info(), done](Result<api::doctor::Facts> facts) {
          if (!facts) {
            facts = api::doctor::Facts();
            facts->self = own;
          }
          done(api::doctor::diagnose(*facts));
        };
        const auto may_read = [this](const std::string& keyspace) {
          return state_->access.permits(*caller_, Right::Read, keyspace);
        };
        gather_facts(admin_, timeout(in.getTimeoutMs()), may_read, then);
      },
      [](const auto& value, auto out) { write_struct(value, out.initDiagnosis()); });
}

kj::Promise<void> HealthCalls::clearFinding(ClearFindingContext context) {
  return answer_later<client::Gathered<std::string>>(
      context,
      [this](auto in, auto done) {
        admin_.clear_finding(client::text_of(in.getId()), timeout(in.getTimeoutMs()),
                             std::move(done));
      },
      [](const auto& value, auto out) {
        client::write_texts(value.rows, out.initCleared(client::count(value.rows.size())));
        client::write_texts(value.no_answer,
                            out.initNoAnswer(client::count(value.no_answer.size())));
      });
}

kj::Promise<void> HealthCalls::canStop(CanStopContext context) {
  return answer_later<client::StopVerdict>(
      context,
      [this](auto in, auto done) {
        admin_.can_stop(client::read_struct(in.getQuestion()), timeout(in.getTimeoutMs()),
                        std::move(done));
      },
      [](const auto& value, auto out) { write_struct(value, out.initVerdict()); });
}

kj::Promise<void> HealthCalls::slowRequests(SlowRequestsContext context) {
  return answer_later<client::Gathered<client::SlowRequest>>(
      context,
      [this](auto in, auto done) {
        admin_.slow_requests(timeout(in.getTimeoutMs()), std::move(done));
      },
      [this](auto gathered, auto out) {
        for (client::SlowRequest& row : gathered.rows) {
          if (!state_->access.permits(*caller_, Right::Read, row.keyspace)) row.key.clear();
        }
        kWriteGathered(gathered, out);
      });
}

}  // namespace parley::api
