// BodyFraming: which bytes of a connection are the body of a request (RFC 9112, 6 and 7). Pure.
// Chunk extensions and trailers are skipped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/result.h"

namespace parley::api {

class BodyFraming {
 public:
  // nullopt: the body comes in chunks.
  explicit BodyFraming(std::optional<std::uint64_t> bytes);

  // Moves as much of the body as it can from the front of `in` to `out`, and says how much.
  // A line that is not complete stays in `in`. InvalidArgument: the chunks are malformed.
  Result<std::size_t> take(ByteView& in, std::span<char> out);
  bool has_ended() const { return next_ == Part::End; }
  // Every proxy has seen the same end, so what follows is the next request.
  bool has_ended_cleanly() const { return has_ended() && !had_bare_line_feed_; }

 private:
  enum class Part : std::uint8_t { ChunkSize, Data, ChunkEnd, Trailer, End };
  bool take_line(ByteView line);

  bool is_chunked_;
  std::uint64_t left_;  // of the body, or of the chunk
  Part next_ = Part::ChunkSize;
  bool had_bare_line_feed_ = false;
};

}  // namespace parley::api
