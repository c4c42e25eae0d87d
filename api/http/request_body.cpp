#include "api/http/request_body.h"

#include <array>
#include <utility>

#include "api/http/request_head.h"
#include "api/rows/gzip.h"

namespace parley::api {
namespace {

constexpr std::size_t kReadMost = 16_MiB;

class Taking {
 public:
  Taking(kj::AsyncInputStream& body, KeepBytes keep, ContentCoding coding)
      : body_(body), keep_(std::move(keep)) {
    if (coding == ContentCoding::Gzip) gzip_.emplace();
  }

  kj::Promise<RequestBody> go_on() {
    return body_.tryRead(piece_.data(), 1, piece_.size())
        .then([this](std::size_t got) -> kj::Promise<RequestBody> {
          seen_ += got;
          if (!taken_.refusal && seen_ > 0) decode({piece_.data(), got});
          if (got == 0) return std::move(taken_);
          if (seen_ <= kReadMost) return go_on();
          taken_.end = RequestBody::End::Endless;
          return std::move(taken_);
        });
  }

 private:
  // An empty piece is the end.
  void decode(ByteView piece) {
    if (!gzip_) return take(piece);
    gzip_->add(piece);
    if (piece.empty()) gzip_->end();
    while (!taken_.refusal) {
      const auto plain = gzip_->next();
      if (!plain)
        return refuse(invalid("Content-Encoding says gzip, but " + plain.error().message));
      if (plain->empty()) return;
      take(*plain);
    }
  }

  void take(ByteView piece) {
    if (piece.empty()) return;
    const Status kept = keep_(taken_.bytes.size() + piece.size());
    if (!kept) return refuse(kept.error());
    taken_.bytes.append(piece);
  }

  void refuse(const Error& error) {
    taken_.refusal = error;
    Bytes().swap(taken_.bytes);
  }

  kj::AsyncInputStream& body_;
  const KeepBytes keep_;
  std::size_t seen_ = 0;
  RequestBody taken_;
  std::optional<GzipReader> gzip_;
  std::array<char, 16 * 1024> piece_{};
};

RequestBody ended(RequestBody::End end) { return {{}, {}, end}; }

}  // namespace

ContentCoding content_coding(const kj::HttpHeaders& headers) {
  auto codings = header_items(headers, "Content-Encoding");
  // Some clients put a character set here, or another word for bytes that are sent as they are.
  for (const char* plain :
       {"identity", "none", "binary", "utf-8", "utf8", "us-ascii", "iso-8859-1"}) {
    std::erase(codings, plain);
  }
  if (codings.empty()) return ContentCoding::None;
  const bool gzip = codings.size() == 1 && (codings[0] == "gzip" || codings[0] == "x-gzip");
  return gzip ? ContentCoding::Gzip : ContentCoding::Unsupported;
}

kj::Promise<RequestBody> take_body(const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                   KeepBytes keep, kj::Timer& timer, Duration patience) {
  auto taking = kj::heap<Taking>(body, std::move(keep), content_coding(headers));
  auto taken = taking->go_on().attach(kj::mv(taking));
  auto late = timer.afterDelay(patience.count() * kj::NANOSECONDS).then([] {
    return ended(RequestBody::End::Late);
  });
  return taken.exclusiveJoin(kj::mv(late))
      .catch_([](kj::Exception&& exception) -> kj::Promise<RequestBody> {
        if (exception.getType() == kj::Exception::Type::DISCONNECTED) return kj::mv(exception);
        return ended(RequestBody::End::Broken);
      });
}

}  // namespace parley::api
