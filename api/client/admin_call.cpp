#include "api/client/admin_call.h"

#include <map>

namespace parley::client {
namespace {

class AdminCall final : public ClientCall {
 public:
  AdminCall(AdminRequest request, Duration timeout, bool hedging, Then<AdminAnswer> done,
            Purpose purpose)
      : ClientCall({purpose, std::nullopt, timeout, hedging}),
        request_(std::move(request)),
        done_(std::move(done)) {}

  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    AdminClient admin = to.admin();
    auto sent = request_.build(admin, timeout_ms)->send();
    return sent.then([this, attempt](capnp::Response<capnp::AnyPointer>&& response) {
      const capnp::AnyPointer::Reader& results = response;
      AdminAnswer result = request_.read(results);
      Verdict verdict{Outcome::Ok, std::nullopt};
      if (!result) {
        const ErrorCode code = result.error().code;
        const bool is_open = code == ErrorCode::Internal || code == ErrorCode::NoAnswer;
        const bool unknown =
            code == ErrorCode::Unknown || (is_open && terms().purpose == Purpose::ChangeOnce);
        verdict = {unknown ? Outcome::Unknown : Outcome::NotWritten, result.error()};
      }
      results_.insert_or_assign(attempt, std::move(result));
      return verdict;
    });
  }
  void finish(const CallPlan::Ending& ending) override {
    const auto found = ending.attempt ? results_.find(*ending.attempt) : results_.end();
    done_(found != results_.end() ? std::move(found->second) : AdminAnswer(*ending.error));
  }

 private:
  const AdminRequest request_;
  const Then<AdminAnswer> done_;
  std::map<std::size_t, AdminAnswer> results_;
};

}  // namespace

std::unique_ptr<ClientCall> admin_call(AdminRequest request, Duration timeout, bool hedging,
                                       Then<AdminAnswer> done, Purpose purpose) {
  return std::make_unique<AdminCall>(std::move(request), timeout, hedging, std::move(done),
                                     purpose);
}

}  // namespace parley::client
