// The gzip format (RFC 1952), read and written a piece at a time. Pure.
#pragma once

#include <cstddef>
#include <memory>

#include "base/bytes.h"
#include "base/result.h"

struct z_stream_s;

namespace parley::api {

inline bool is_gzip(ByteView start) { return start.starts_with("\x1f\x8b"); }

// Like gzip itself, it reads files that were joined, and ignores zero bytes behind them.
class GzipReader {
 public:
  GzipReader();
  ~GzipReader();

  void add(ByteView compressed);
  void end() { ended_ = true; }  // no more bytes come
  // Up to 64 KiB. Empty: more has to be added first, or there is no more.
  // InvalidArgument: the data is damaged or cut short.
  Result<Bytes> next();

 private:
  const std::unique_ptr<z_stream_s> stream_;
  Bytes in_;
  std::size_t at_ = 0;
  bool ended_ = false, is_whole_ = false;
};

// Each call returns the next bytes of the file, if there are any yet.
class GzipWriter {
 public:
  enum class Level : bool { Default, Fastest };
  explicit GzipWriter(Level level = Level::Default);
  ~GzipWriter();

  Bytes add(ByteView bytes);
  Bytes end();

 private:
  Bytes compress(ByteView bytes, int flush);

  const std::unique_ptr<z_stream_s> stream_;
  Bytes buffer_;
};

}  // namespace parley::api
