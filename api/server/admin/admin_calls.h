// AdminCalls: what the calls of the Admin interface share, which is their admission, their timeout
// and the writing of their answers. Loop thread only.
#pragma once

#include "api/schema/client_codec.h"
#include "api/server/admin/cluster_admin.h"
#include "api/server/key_value/kv_service.h"
#include "api/server/later.h"

namespace parley::api {

// This writes the rows of several nodes, and who did not answer.
inline constexpr auto kWriteGathered = [](const auto& gathered, auto out) {
  client::write_rows(gathered.rows, out.initRows(client::count(gathered.rows.size())));
  client::write_texts(gathered.no_answer,
                      out.initNoAnswer(client::count(gathered.no_answer.size())));
};

class AdminCalls : public Guarded<schema::Admin> {
 public:
  AdminCalls(ClusterAdmin& admin, ServeStatePtr state, kv::CallerPtr caller)
      : Guarded(state, caller),
        admin_(admin),
        state_(std::move(state)),
        caller_(std::move(caller)) {}

 protected:
  Duration timeout(std::uint32_t timeout_ms) const {
    return state_->access.timeout(kv::timeout_in_ms(timeout_ms));
  }

  // `begin` starts the work with a callback; `write` puts the value into the results.
  template <typename T, typename Context, typename Begin, typename Write>
  kj::Promise<void> answer_later(Context context, Begin begin, Write write) {
    state_->require_open();
    const auto ticket = state_->access.admit(caller_, 1, 0);
    if (!ticket) {
      client::write_failure(ticket.error(), context.getResults().initFailure());
      return kj::READY_NOW;
    }
    auto answer = later<Result<T>>([&](auto done) {
      begin(context.getParams(),
            [done, held = *ticket](Result<T> result) { done(std::move(result)); });
    });
    return answer.then([context, write](Result<T>&& result) mutable {
      if (result)
        write(*result, context.getResults());
      else
        client::write_failure(result.error(), context.getResults().initFailure());
    });
  }

  ClusterAdmin& admin_;
  const ServeStatePtr state_;
  const kv::CallerPtr caller_;
};

}  // namespace parley::api
