// HttpConnection: reads the requests of one client, one after the other, and sends the site's
// answers. A driver; loop thread only.
#pragma once

#include <kj/async-io.h>
#include <kj/timer.h>
#include <memory>

#include <span>

#include "api/http/body_framing.h"
#include "api/http/http_port.h"
#include "api/http/request_head.h"
#include "api/kv/connection_room.h"
#include "runtime/kj/kj_port.h"
#include "runtime/loop.h"

namespace parley::api {

// To the site it is the stream of the current request's body.
class HttpConnection final : private kj::AsyncInputStream {
 public:
  struct World {
    HttpSite& site;
    const HttpLimits& limits;
    kj::Timer& timer;
    const runtime::Clock& clock;
    MetricFamily<Counter>& requests;  // by status
  };
  // `taken` is kept up to date with the bytes that were last read from the stream.
  HttpConnection(const World& world, kj::Own<kj::AsyncIoStream> stream, std::string host,
                 runtime::LoginStatePtr login, std::shared_ptr<const runtime::TakenBytes> taken);

  // Ends when the connection is to be closed. Destroy the promise before the connection.
  kj::Promise<void> serve();
  Guest as_guest(std::uint64_t id, Instant now) const;
  // Of the request, apart from the body that the site keeps.
  std::size_t buffer_bytes() const;

 private:
  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min, std::size_t max) override;
  kj::Maybe<std::uint64_t> tryGetLength() override;

  kj::Promise<void> receive(std::size_t max_bytes);
  kj::Promise<void> after(Duration delay);
  kj::Promise<void> await_request();
  kj::Promise<void> read_head(std::size_t searched);
  kj::Promise<void> read_head_in_time();
  kj::Promise<std::size_t> read_body(std::span<char> out, std::size_t min, std::size_t got);
  kj::Promise<void> serve_requests();
  kj::Promise<HttpReply> ask_site();
  kj::Promise<void> send(HttpReply reply);
  kj::Promise<void> send_stream(BodyStream& body);

  const World world_;
  kj::Own<kj::AsyncIoStream> stream_;
  const std::string host_;
  const runtime::LoginStatePtr login_;
  const std::shared_ptr<const runtime::TakenBytes> taken_;
  Bytes in_;  // received, and not yet taken
  kj::HttpHeaders headers_;
  RequestHead head_;
  std::size_t head_bytes_ = 0;
  BodyFraming body_{0};
  Instant quiet_since_;    // or since when less than a piece of a body has come
  std::size_t piece_ = 0;  // what has come of that piece
  bool has_asked_ = false, has_request_ = false, awaits_body_ = false;
};

}  // namespace parley::api
