#include "tools/bench/load/etcd_wire.h"

#ifdef PARLEY_HAS_NGHTTP2
#include <nghttp2/nghttp2.h>

#include <array>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "base/check.h"
#include "tools/bench/load/etcd_messages.h"

namespace parley::bench {
namespace {

// Flow control never holds an answer up.
constexpr std::int32_t kWindowBytes = 1 << 30;

// nghttp2 copies both texts, and changes neither.
nghttp2_nv http2_header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

ByteView http2_bytes(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

class EtcdWire final : public Wire {
 public:
  explicit EtcdWire(bool serializable) : serializable_(serializable) {
    nghttp2_session_callbacks* callbacks = nullptr;
    const int allocated = nghttp2_session_callbacks_new(&callbacks);
    PARLEY_CHECK(allocated == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    const int made = nghttp2_session_client_new(&session_, callbacks, this);
    PARLEY_CHECK(made == 0);
    nghttp2_session_callbacks_del(callbacks);
  }
  ~EtcdWire() override { nghttp2_session_del(session_); }
  EtcdWire(const EtcdWire&) = delete;
  EtcdWire& operator=(const EtcdWire&) = delete;

  void open(Bytes& out) override {
    const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
    end_batch(out);
  }
  bool is_open() const override { return heard_; }

  void ask(const Request& request, Bytes& out) override {
    const bool is_txn = request.kind == WriteKind::CompareAndSet;
    const char* const write_path = is_txn ? "/etcdserverpb.KV/Txn" : "/etcdserverpb.KV/Put";
    const std::array headers = {
        http2_header(":method", "POST"),
        http2_header(":scheme", "http"),
        http2_header(":path", request.write ? write_path : "/etcdserverpb.KV/Range"),
        http2_header(":authority", "etcd"),
        http2_header("content-type", "application/grpc"),
        http2_header("te", "trailers"),
        http2_header("grpc-timeout", "2S")};
    const nghttp2_data_provider body{{}, read_request};
    const std::int32_t stream =
        nghttp2_submit_request(session_, nullptr, headers.data(), headers.size(), &body, nullptr);
    if (stream < 0) return;  // the driver replaces a connection that falls silent
    Call& call = calls_[stream];
    call.slot = request.slot;
    call.is_txn = is_txn;
    call.request = is_txn          ? etcd_txn(request.key, request.value, request.context)
                   : request.write ? etcd_put(request.key, request.value)
                                   : etcd_range(request.key, serializable_);
    end_batch(out);
  }

  void end_batch(Bytes& out) override {
    while (true) {
      const std::uint8_t* data = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &data);
      if (size <= 0) return;
      out += http2_bytes(data, static_cast<std::size_t>(size));
    }
  }

  Heard hear(ByteView& in, Reply& reply) override {
    reply = Reply{};
    heard_ = true;
    const ssize_t taken = nghttp2_session_mem_recv(
        session_, reinterpret_cast<const std::uint8_t*>(in.data()), in.size());
    if (taken >= 0) in.remove_prefix(static_cast<std::size_t>(taken));
    if (taken < 0 || nghttp2_session_want_read(session_) == 0) {
      reply.why = "the HTTP/2 session has ended";
      return Heard::End;
    }
    if (ended_.empty()) return Heard::Part;
    told_ = std::move(ended_.front());
    ended_.pop_front();
    reply.slot = told_.slot;
    if (!told_.ok) {
      reply.verdict = Verdict::Unknown;
      reply.why =
          told_.why.empty() ? std::string_view("no answer in time") : std::string_view(told_.why);
    } else if (told_.is_txn) {
      const EtcdTxnResult result = etcd_txn_result(told_.answer);
      reply.context = result.revision;
      if (!result.succeeded) {
        reply.verdict = Verdict::Refused;
        reply.why = "condition_failed";
      }
    } else if (const auto value = etcd_value(told_.answer)) {
      value_ = *value;
      reply.values = {&value_, 1};
    }
    return Heard::Answer;
  }

 private:
  struct Call {
    std::uint32_t slot = 0;
    Bytes request, answer;
    std::size_t sent = 0;  // bytes of the request
    bool ok = false, is_txn = false;
    std::string why;
  };

  static Call& call_of(void* wire, std::int32_t stream) {
    return static_cast<EtcdWire*>(wire)->calls_[stream];
  }

  static ssize_t read_request(nghttp2_session*, std::int32_t stream, std::uint8_t* to,
                              std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                              void* wire) {
    Call& call = call_of(wire, stream);
    const std::size_t size = call.request.copy(reinterpret_cast<char*>(to), room, call.sent);
    call.sent += size;
    if (call.sent == call.request.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t, void* wire) {
    Call& call = call_of(wire, frame->hd.stream_id);
    const ByteView header = http2_bytes(name, name_size), text = http2_bytes(value, value_size);
    if (header == "grpc-status") call.ok = text == "0";
    if (header == "grpc-message") call.why = text;
    return 0;
  }

  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                     std::size_t size, void* wire) {
    call_of(wire, stream).answer += http2_bytes(data, size);
    return 0;
  }

  static int on_close(nghttp2_session*, std::int32_t stream, std::uint32_t, void* wire) {
    auto& self = *static_cast<EtcdWire*>(wire);
    if (auto call = self.calls_.extract(stream)) self.ended_.push_back(std::move(call.mapped()));
    return 0;
  }

  const bool serializable_;
  nghttp2_session* session_ = nullptr;
  bool heard_ = false;
  std::map<std::int32_t, Call> calls_;  // by their streams
  std::deque<Call> ended_;
  Call told_;  // the last reply points into it
  ByteView value_;
};

}  // namespace

std::unique_ptr<Wire> etcd_wire(bool serializable) {
  return std::make_unique<EtcdWire>(serializable);
}

}  // namespace parley::bench
#else
std::unique_ptr<parley::bench::Wire> parley::bench::etcd_wire(bool) { return nullptr; }
#endif
