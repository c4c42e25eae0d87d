// AdminMethods: the table of the methods of the interface Admin (api/parley.capnp). Each file named
// *_methods.cpp adds those of one subject. A method only translates: it reads its parameters, calls
// ClusterAdmin, and says how the result is written. Loop thread only.
#pragma once

#include <capnp/schema.h>

#include <functional>
#include <map>

#include "api/admin/cluster_admin.h"
#include "api/capnp/kv_calls.h"
#include "api/schema/client_codec.h"

namespace parley::api {

using AdminRequests = schema::Admin::Client;

// What a method gets whatever its types. Its results are written later, and only if the caller
// still waits for them, so `finish` takes a function that writes them.
struct UntypedAdminCall {
  using WriteResults = std::function<void(capnp::AnyPointer::Builder)>;

  ClusterAdmin& admin;
  kv::Access& access;
  const kv::Caller& caller;
  std::function<void(WriteResults)> finish;
};

// A call is valid only while its method runs, but the callbacks that it returns may be kept.
template <typename Params, typename Results>
struct AdminCall : UntypedAdminCall {
  typename Params::Reader in;

  Duration timeout() const { return access.timeout(kv::timeout_in_ms(in.getTimeoutMs())); }

  // Returns a callback for a Result. It answers by `write(value, results)`, or with the error,
  // which it passes through Access::refuse().
  template <typename Write>
  auto reply(Write write) const {
    return [finish = finish, &port = access, write](auto result) {
      finish(
          [&port, write, result = std::move(result)](capnp::AnyPointer::Builder results) mutable {
            auto out = results.getAs<Results>();
            result ? write(*result, out)
                   : client::write_failure(port.refuse(result.error()), out.initFailure());
          });
    };
  }
  auto reply() const {
    return reply([](Done, auto) {});
  }
  // This does not count the error, since one from Access is counted already.
  void fail(const Error& error) const {
    finish([error](capnp::AnyPointer::Builder results) {
      client::write_failure(error, results.getAs<Results>().initFailure());
    });
  }
};

// This writes the rows of several nodes, and the addresses of those that did not answer.
inline constexpr auto kWriteGathered = [](const auto& gathered, auto out) {
  client::write_rows(gathered.rows, out.initRows(client::count(gathered.rows.size())));
  client::write_texts(gathered.no_answer,
                      out.initNoAnswer(client::count(gathered.no_answer.size())));
};
inline constexpr auto kWriteRows = [](const auto& rows, auto out) {
  client::write_rows(rows, out.initRows(client::count(rows.size())));
};

class AdminMethods {
 public:
  struct Method {
    std::function<void(UntypedAdminCall, capnp::AnyPointer::Reader)> run;
    bool needs_admission;
  };
  template <typename Params, typename Results>
  using Request =
      capnp::Request<Params, Results> (AdminRequests::*)(kj::Maybe<capnp::MessageSize> size);

  // A method is named by the function that requests it, since that gives its types. It counts
  // against the limits of clients until it has replied.
  template <typename Params, typename Results, typename Run>
  void add(Request<Params, Results> /*request*/, Run run, bool needs_admission = true) {
    const auto typed = [run](UntypedAdminCall call, capnp::AnyPointer::Reader params) {
      run(AdminCall<Params, Results>{std::move(call), params.getAs<Params>()});
    };
    const bool is_new =
        methods_.emplace(capnp::typeId<Params>(), Method{typed, needs_admission}).second;
    PARLEY_CHECK(is_new);
  }
  // Such a method replies at once from memory, so it is served even when the node is overloaded.
  template <typename Params, typename Results, typename Run>
  void add_immediate(Request<Params, Results> request, Run run) {
    add(request, std::move(run), false);
  }

  std::size_t size() const { return methods_.size(); }
  const Method& find(capnp::InterfaceSchema::Method method) const {
    return methods_.at(method.getProto().getParamStructType());
  }

 private:
  std::map<std::uint64_t, Method> methods_;  // The key is the type id of the parameters.
};

void add_status_methods(AdminMethods& methods);
void add_data_methods(AdminMethods& methods);
void add_keyspace_methods(AdminMethods& methods);
void add_ring_methods(AdminMethods& methods);
void add_user_methods(AdminMethods& methods);

}  // namespace parley::api
