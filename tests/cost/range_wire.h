// RangeWire: a write puts a row into the keyspace "sorted", and a read gets the last 50 rows of the
// partition that is its key. One request at a time.
#pragma once

#include "api/schema/client_codec.h"
#include "runtime/kj/segment_guard.h"
#include "tests/unit/api/raw_messages.h"
#include "tools/bench/load/wire.h"

namespace parley::cost {

class RangeWire final : public bench::Wire {
 public:
  static constexpr const char* kKeyspace = "sorted";
  static constexpr std::uint32_t kPageRows = 50;

  void open(Bytes& out) override {
    out += fake::bootstrap(0) + fake::key_value(1, {0, true, false});
  }
  bool is_open() const override { return is_open_; }
  void end_batch(Bytes& /*out*/) override {}

  // The message of a read is made once, so that little of the client's work is counted.
  void ask(const bench::Request& request, Bytes& out) override {
    if (!call_.empty()) out += finish_;
    if (call_.empty() || request.write || is_write_) call_ = call_of(request);
    is_write_ = request.write;
    out += call_;
  }

  Heard hear(ByteView& in, bench::Reply& reply) override {
    const std::size_t size = runtime::whole_message(in);
    if (size == 0) return Heard::Part;
    capnp::FlatArrayMessageReader reader(
        kj::arrayPtr(reinterpret_cast<const capnp::word*>(in.data()), size / sizeof(capnp::word)));
    in.remove_prefix(size);
    const auto answer = reader.getRoot<fake::RpcMessage>().getReturn();
    is_open_ = answer.getAnswerId() > 0;
    if (answer.getAnswerId() != kQuestion) return Heard::Other;
    const auto results = answer.getResults().getContent();
    const bool is_ok =
        is_write_ ? !results.getAs<Service::PutResults>().getResult().hasFailure()
                  : results.getAs<Service::RangeResults>().getPage().getRows().size() == kPageRows;
    reply.verdict = is_ok ? bench::Verdict::Ok : bench::Verdict::Refused;
    return Heard::Answer;
  }

 private:
  using Service = api::schema::KeyValue;
  static constexpr std::uint16_t kQuestion = 2, kRange = 15;

  static Bytes call_of(const bench::Request& request) {
    return fake::rpc_message([&](fake::RpcMessage::Builder out) {
      auto call =
          fake::begin_call<Service>(out, kQuestion, request.write ? fake::kPut : kRange, {1});
      auto params = call.initParams().getContent();
      if (request.write) {
        auto put = params.initAs<Service::PutParams>();
        put.getWrite().setKey(client::data_of(request.key));
        put.getWrite().setValue(client::data_of(request.value));
        put.getOptions().getLevel().setAll();
        return put.getOptions().setKeyspace(kKeyspace);
      }
      auto read = params.initAs<Service::RangeParams>();
      read.getRange().setPrefix(client::data_of(request.key));
      read.getRange().setReverse(true);
      read.getRange().setLimit(kPageRows);
      read.getOptions().getLevel().setQuorum();
      read.getOptions().setKeyspace(kKeyspace);
    });
  }

  const Bytes finish_ = fake::finish(kQuestion);
  Bytes call_;
  bool is_open_ = false, is_write_ = false;
};

}  // namespace parley::cost
