// Flat Cap'n Proto messages, as peers send them. Every codec reads them through read_flat(), which
// checks the segment table before Cap'n Proto sees it, because version 0.9.2 trusts a hostile one.
// It also bounds the depth of a message, and the work of reading it by its size.
//
// All of it stands in this header, so that a codec need not link the runtime.
#pragma once

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

#include <cstdint>
#include <cstring>
#include <utility>

#include "base/bytes.h"
#include "base/codec.h"

namespace parley::runtime {

inline constexpr std::uint32_t kMaxFlatSegments = 16;

inline Bytes flat_bytes(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = words.asBytes();
  return {reinterpret_cast<const char*>(bytes.begin()), bytes.size()};
}

// The result names what is wrong, and is null if the table describes exactly these bytes.
inline const char* segment_table_flaw(ByteView bytes, std::uint32_t max_segments) {
  constexpr std::size_t kWord = sizeof(capnp::word);
  if (bytes.size() < 2 * kWord || bytes.size() % kWord != 0) return "its length";
  ByteReader reader(bytes);
  const std::uint64_t segments = std::uint64_t{reader.number<std::uint32_t>()} + 1;
  if (segments > max_segments) return "its segments";
  std::uint64_t words = segments / 2 + 1;
  for (std::uint64_t i = 0; i < segments; ++i) words += reader.number<std::uint32_t>();
  return reader.ok() && words * kWord == bytes.size() ? nullptr : "its length";
}

// The result is that of `read(Message::Reader)`, or that of `refuse(const char* flaw)` if the
// message is malformed, which may show only while it is read. Neither may keep its argument.
template <typename Message, typename Read, typename Refuse>
auto read_flat(ByteView bytes, Read read, Refuse refuse,
               std::uint32_t max_segments = kMaxFlatSegments)
    -> decltype(read(std::declval<typename Message::Reader>())) {
  if (const char* flaw = segment_table_flaw(bytes, max_segments)) return refuse(flaw);
  try {
    // Cap'n Proto needs aligned words, but a frame's body may start anywhere.
    kj::ArrayPtr<const capnp::word> words(reinterpret_cast<const capnp::word*>(bytes.data()),
                                          bytes.size() / sizeof(capnp::word));
    kj::Array<capnp::word> aligned;
    if (reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(std::uint64_t) != 0) {
      aligned = kj::heapArray<capnp::word>(words.size());
      std::memcpy(aligned.begin(), bytes.data(), bytes.size());
      words = aligned;
    }
    capnp::ReaderOptions limits;
    limits.traversalLimitInWords = words.size() * 4 + 64;
    limits.nestingLimit = 16;
    capnp::FlatArrayMessageReader message(words, limits);
    return read(message.getRoot<Message>());
  } catch (const kj::Exception& error) {
    return refuse(error.getDescription().cStr());
  }
}

}  // namespace parley::runtime
