// Takes the body of a request, within limits.
#pragma once

#include <kj/async-io.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <cstddef>
#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api {

struct RequestBody {
  enum class End : std::uint8_t { Whole, Endless, Late, Broken };
  Bytes bytes;                        // empty if they were not to be kept
  std::optional<Error> refusal = {};  // why
  End end = End::Whole;               // but for Whole, more of it may come
};

// May so many bytes be kept? Asked before each more that come; after an error no more.
using KeepBytes = std::function<Status(std::size_t bytes)>;

enum class ContentCoding : std::uint8_t { None, Gzip, Unsupported };
// What Content-Encoding says of the body.
ContentCoding content_coding(const kj::HttpHeaders& headers);

// A body in gzip is decompressed, and `keep` is asked about the bytes that this gives.
// What is not kept is read all the same, up to a bound: a client that still sends would not see the
// answer. That holds with Expect too, since the client of Java 17 hangs without 100 Continue.
kj::Promise<RequestBody> take_body(const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                                   KeepBytes keep, kj::Timer& timer, Duration patience);

}  // namespace parley::api
