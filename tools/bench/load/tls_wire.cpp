#include "tools/bench/load/tls_wire.h"

#include <utility>

#include "base/check.h"
#include "base/crypto/tls_session.h"

namespace parley::bench {
namespace {

class TlsWire final : public Wire {
 public:
  TlsWire(std::unique_ptr<Wire> inner, crypto::TlsContextPtr context)
      : inner_(std::move(inner)), session_(std::move(context), "") {
    received_.reserve(4_KiB);  // on the heap, and so aligned
  }

  void open(Bytes& out) override { out += session_.take_output(); }
  bool is_open() const override { return has_begun_ && inner_->is_open(); }

  // The request waits in `out`, by which the driver sees that there is a batch to end.
  void ask(const Request& request, Bytes& out) override {
    const std::size_t before = out.size();
    inner_->ask(request, out);
    unsealed_ += out.size() - before;
  }

  void end_batch(Bytes& out) override {
    const std::size_t sealed = out.size() - std::exchange(unsealed_, 0);
    if (session_.is_established()) {
      if (!std::exchange(has_begun_, true)) inner_->open(out);
      inner_->end_batch(out);
    }
    if (out.size() > sealed) PARLEY_CHECK(session_.write(ByteView(out).substr(sealed)).ok());
    out.resize(sealed);
    out += session_.take_output();
  }

  Heard hear(ByteView& in, Reply& reply) override {
    if (!in.empty()) {
      received_.erase(0, received_.size() - unheard_.size());
      status_ = session_.read(std::exchange(in, {}), received_);
      unheard_ = received_;
    }
    const Heard heard = inner_->hear(unheard_, reply);
    if (heard != Heard::Part || status_) return heard;
    reply.why = status_.error().message;
    return Heard::End;
  }

 private:
  const std::unique_ptr<Wire> inner_;
  crypto::TlsSession session_;
  Status status_ = Done{};
  bool has_begun_ = false;
  std::size_t unsealed_ = 0;  // bytes at the end of the driver's buffer
  Bytes received_;
  ByteView unheard_;  // the end of received_
};

}  // namespace

std::unique_ptr<Wire> tls_wire(std::unique_ptr<Wire> inner, crypto::TlsContextPtr context) {
  return std::make_unique<TlsWire>(std::move(inner), std::move(context));
}

}  // namespace parley::bench
