#include "api/http/http_connection.h"

#include <kj/debug.h>
#include <algorithm>

#include <utility>

#include "api/http/body_stream.h"
#include "api/http/request_body.h"

namespace parley::api {
namespace {

constexpr std::size_t kMaxHeadBytes = 128_KiB, kHeadReadBytes = 2_KiB;
// Nothing of a request begins before its body is there. If a piece of it takes longer than this,
// its connection may be closed for a new one.
constexpr Duration kPieceTimeout = 2s;
constexpr std::string_view kContinueLine = "HTTP/1.1 100 Continue\r\n\r\n";

// With the empty line that ends it; 0: that has not come yet.
std::size_t head_size(ByteView in, std::size_t searched) {
  for (auto at = in.find('\n', searched); at != in.npos; at = in.find('\n', at + 1)) {
    const ByteView before = in.substr(0, at);
    if (before.ends_with('\n') || before.ends_with("\n\r")) return at + 1;
  }
  return 0;
}

}  // namespace

HttpConnection::HttpConnection(const World& world, kj::Own<kj::AsyncIoStream> stream,
                               std::string host, runtime::LoginStatePtr login,
                               std::shared_ptr<const runtime::TakenBytes> taken)
    : world_(world),
      stream_(kj::mv(stream)),
      host_(std::move(host)),
      login_(std::move(login)),
      taken_(std::move(taken)),
      headers_(world.site.header_table()),
      quiet_since_(world.clock.now()) {}

kj::Promise<void> HttpConnection::serve() {
  return serve_requests().exclusiveJoin(stream_->whenWriteDisconnected());
}

Guest HttpConnection::as_guest(std::uint64_t id, Instant now) const {
  const bool busy = has_request_ && (!awaits_body_ || now - quiet_since_ < kPieceTimeout);
  return {id, host_, quiet_since_, busy, has_asked_ || !world_.limits.newcomers_stay};
}

std::size_t HttpConnection::buffer_bytes() const {
  constexpr std::size_t kBodyPieceBytes = 16_KiB, kGzipBytes = 64_KiB;
  std::size_t bytes = in_.capacity();
  if (has_request_)
    bytes += head_bytes_ + head_.target.size() + headers_.size() * 2 * sizeof(kj::StringPtr);
  if (awaits_body_)
    bytes += kBodyPieceBytes + (content_coding(headers_) == ContentCoding::Gzip ? kGzipBytes : 0);
  return bytes;
}

// If this is cancelled, `in_` is of no further use. Its request has then not ended, and is the
// last.
kj::Promise<void> HttpConnection::receive(std::size_t max_bytes) {
  const std::size_t had = in_.size();
  in_.resize(had + max_bytes);
  return stream_->tryRead(in_.data() + had, 1, max_bytes)
      .then([this, had](std::size_t got) -> kj::Promise<void> {
        in_.resize(had + got);
        if (got == 0) return KJ_EXCEPTION(DISCONNECTED, "the client has left");
        return kj::READY_NOW;
      });
}

kj::Promise<void> HttpConnection::after(Duration delay) {
  return world_.timer.afterDelay(delay.count() * kj::NANOSECONDS);
}

// Empty lines may precede a request.
kj::Promise<void> HttpConnection::await_request() {
  in_.erase(0, in_.find_first_not_of("\r\n"));
  if (!in_.empty()) return kj::READY_NOW;
  if (in_.capacity() > 2 * kHeadReadBytes) in_.shrink_to_fit();
  return receive(kHeadReadBytes).then([this] { return await_request(); });
}

kj::Promise<void> HttpConnection::read_head(std::size_t searched) {
  const std::size_t size = head_size(ByteView(in_).substr(0, kMaxHeadBytes), searched);
  if (in_.front() < 'A' || in_.front() > 'Z') {
    head_.error.emplace();  // TLS or another port's protocol, which would never end a head
  } else if (size > 0) {
    head_ = read_request_head(ByteView(in_).substr(0, size), headers_);
    head_bytes_ = size;
    in_.erase(0, size);
  } else if (in_.size() >= kMaxHeadBytes) {
    head_.error = HeadError{in_.find('\n') == in_.npos ? 414U : 431U,
                            "the URL and the headers together have at most " +
                                std::to_string(kMaxHeadBytes) + " bytes"};
  } else {
    searched = in_.size();
    return receive(kHeadReadBytes).then([this, searched] { return read_head(searched); });
  }
  return kj::READY_NOW;
}

// A new connection that seems silent is answered too: on a busy node its request may be waiting in
// the kernel, and the client has to learn that nothing was done.
kj::Promise<void> HttpConnection::read_head_in_time() {
  const HttpLimits& limits = world_.limits;
  const Duration timeout =
      limits.head_timeout ? limits.head_timeout(!has_asked_) : limits.request_timeout;
  auto late = after(timeout).then([this] {
    head_.error = HeadError{408, "the request did not arrive in time; send it again"};
  });
  return await_request().then([this] { return read_head(0); }).exclusiveJoin(kj::mv(late));
}

kj::Promise<void> HttpConnection::serve_requests() {
  return read_head_in_time()
      .then([this] { return ask_site(); })
      .then([this](HttpReply&& reply) { return send(kj::mv(reply)); })
      .then([this]() -> kj::Promise<void> {
        has_request_ = false;
        quiet_since_ = world_.clock.now();
        if (!std::exchange(head_, {}).keeps_alive) return kj::READY_NOW;
        headers_ = kj::HttpHeaders(world_.site.header_table());  // clear() would keep their text
        auto idle = after(world_.limits.idle_timeout).then([]() -> kj::Promise<void> {
          return KJ_EXCEPTION(DISCONNECTED, "no request came in time");
        });
        return await_request().exclusiveJoin(kj::mv(idle)).then([this] {
          return serve_requests();
        });
      });
}

kj::Promise<HttpReply> HttpConnection::ask_site() {
  HttpSite& site = world_.site;
  has_asked_ = has_request_ = true;
  const Instant answered = std::exchange(quiet_since_, world_.clock.now());
  site.asked_after = quiet_since_ - std::max(answered, taken_->came);
  site.asked_at = taken_->arrived;
  piece_ = 0;
  body_ = BodyFraming(head_.body_bytes);
  if (head_.error) return site.malformed(head_.error->status, head_.error->why);
  if (!head_.method) return site.refusal(HttpTrouble::UnknownMethod);
  site.asked_from = host_;
  site.asked_over = login_;
  const kj::HttpMethod method = *head_.method;
  return kj::evalNow([&] { return site.answer(method, head_.target.c_str(), headers_, *this); })
      .catch_([this](kj::Exception&& exception) -> kj::Promise<HttpReply> {
        if (exception.getType() == kj::Exception::Type::DISCONNECTED) return kj::mv(exception);
        head_.keeps_alive = false;
        return world_.site.refusal(HttpTrouble::Failed);
      });
}

kj::Promise<void> HttpConnection::send(HttpReply reply) {
  world_.requests.with({std::to_string(reply.status)}).add();
  awaits_body_ = false;
  // A stranger would be cut off in some later request.
  if (runtime::is_stranger(login_) || head_.error || !head_.method || reply.is_last ||
      reply.stream || !body_.has_ended_cleanly()) {
    head_.keeps_alive = false;
  }
  if (!head_.keeps_alive || head_.is_http_1_0) {
    reply.headers.emplace_back("Connection", head_.keeps_alive ? "keep-alive" : "close");
  }
  if (reply.stream && !head_.is_http_1_0)
    reply.headers.emplace_back("Transfer-Encoding", "chunked");
  world_.site.add_common_headers(reply);
  const Bytes head = reply_head(reply, world_.clock.wall());
  if (head_.method == kj::HttpMethod::HEAD) reply.body.clear();
  const kj::ArrayPtr<const kj::byte> pieces[] = {
      kj::arrayPtr(head.data(), head.size()).asBytes(),
      kj::arrayPtr(reply.body.c_str(), reply.body.size()).asBytes()};
  auto written = stream_->write(kj::arrayPtr(pieces, 2));  // which copies them at once
  if (!reply.stream) return written.attach(std::move(reply.held));
  return written.then([this, &body = *reply.stream] { return send_stream(body); })
      .attach(std::shared_ptr(reply.stream));
}

kj::Promise<void> HttpConnection::send_stream(BodyStream& body) {
  return body.next().then([this, &body](Bytes&& piece) {
    const bool is_last = piece.empty();
    if (!head_.is_http_1_0) piece = kj::str(kj::hex(piece.size()), "\r\n").cStr() + piece + "\r\n";
    auto bytes = kj::heap<Bytes>(std::move(piece));
    auto written = stream_->write(bytes->data(), bytes->size());
    written = written.attach(kj::mv(bytes));
    if (is_last) return written;
    return written.then([this, &body] { return send_stream(body); });
  });
}

kj::Maybe<std::uint64_t> HttpConnection::tryGetLength() {
  if (!head_.body_bytes) return nullptr;
  return *head_.body_bytes;
}

// A client that expects it is told to continue when the site first reads the body.
kj::Promise<std::size_t> HttpConnection::tryRead(void* buffer, std::size_t min, std::size_t max) {
  const std::span<char> out(static_cast<char*>(buffer), max);
  if (!std::exchange(head_.expects_continue, false)) return read_body(out, min, 0);
  return stream_->write(kContinueLine.data(), kContinueLine.size()).then([this, out, min] {
    return read_body(out, min, 0);
  });
}

kj::Promise<std::size_t> HttpConnection::read_body(std::span<char> out, std::size_t min,
                                                   std::size_t got) {
  ByteView rest = in_;
  const auto taken = body_.take(rest, out.subspan(got));
  if (!taken) return KJ_EXCEPTION(FAILED, taken.error().message.c_str());
  in_.erase(0, in_.size() - rest.size());
  got += *taken;
  piece_ += *taken;
  if (piece_ >= kPieceLeast) {
    piece_ = 0;
    quiet_since_ = world_.clock.now();
  }
  awaits_body_ = got < min && !body_.has_ended();
  if (!awaits_body_) return got;
  return receive(out.size()).then([this, out, min, got] { return read_body(out, min, got); });
}

}  // namespace parley::api
