// An administration call is one request and one answer. All such calls are run by one class, which
// holds the answer's value as std::any: promises and callbacks for each type of answer would take
// long to compile. AdminAsk<T> keeps the type for the caller.
#pragma once

#include <any>
#include <functional>
#include <memory>
#include <utility>

#include "api/client/client_requests.h"
#include "api/schema/client_codec.h"

namespace parley::client {

using AdminClient = schema::Admin::Client;
// The wrapper keeps an Error from being taken for a value.
struct AdminValue {
  std::any value;
};
using AdminAnswer = Result<AdminValue>;

struct AdminRequest {
  std::function<kj::Own<capnp::RequestHook>(AdminClient&, std::uint32_t timeout_ms)> build;
  AdminAnswer (*read)(capnp::AnyPointer::Reader results);
};

std::unique_ptr<ClientCall> admin_call(AdminRequest request, Duration timeout, bool hedging,
                                       Then<AdminAnswer> done, Purpose purpose);

template <typename T>
struct AdminAsk {
  AdminRequest request;
};

inline constexpr auto kNoParams = [](auto&) {};
inline constexpr auto kReadNothing = [](auto) { return Done{}; };

// `fill` sets the parameters of each attempt, apart from the timeout. `Read` captures nothing, and
// turns results without a failure into the value.
template <typename Params, typename Results, typename Fill, typename Read>
auto admin_ask(
    capnp::Request<Params, Results> (AdminClient::*method)(kj::Maybe<capnp::MessageSize>),
    Fill fill, Read) {
  auto build = [method, fill = std::move(fill)](AdminClient& admin,
                                                [[maybe_unused]] std::uint32_t timeout_ms) {
    auto request = (admin.*method)(nullptr);
    fill(request);
    if constexpr (requires { request.setTimeoutMs(0); }) request.setTimeoutMs(timeout_ms);
    return capnp::RequestHook::from(std::move(request));
  };
  const auto read = [](capnp::AnyPointer::Reader results) -> AdminAnswer {
    const auto in = results.getAs<Results>();
    if (auto failure = read_failure(in.getFailure())) return *std::move(failure);
    return AdminValue{Read{}(in)};
  };
  return AdminAsk<std::invoke_result_t<Read, typename Results::Reader>>{{std::move(build), read}};
}

template <typename T>
Result<T> answer_as(AdminAnswer answer) {
  if (!answer) return answer.error();
  return std::any_cast<T>(std::move(answer->value));
}

// `done` takes a Result<T>.
template <typename T, typename Callback>
std::unique_ptr<ClientCall> admin_call(AdminAsk<T> ask, Duration timeout, bool hedging,
                                       Callback done, Purpose purpose = Purpose::Admin) {
  auto typed = [done = std::move(done)](AdminAnswer answer) mutable {
    done(answer_as<T>(std::move(answer)));
  };
  return admin_call(std::move(ask.request), timeout, hedging, std::move(typed), purpose);
}

}  // namespace parley::client
