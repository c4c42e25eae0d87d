#include "api/rows/gzip.h"

#define ZLIB_CONST
#include <zlib.h>

#include <utility>

#include "base/units.h"

namespace parley::api {
namespace {

constexpr std::size_t kGzipPieceBytes = 64_KiB;
constexpr int kGzipWindowBits = MAX_WBITS + 16;  // 16 asks zlib for the header of gzip
constexpr int kGzipMemoryLevel = 8;              // zlib's default

void set_buffers(z_stream& stream, ByteView in, Bytes& out) {
  stream.next_in = reinterpret_cast<const Bytef*>(in.data());
  stream.avail_in = static_cast<uInt>(in.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
}

}  // namespace

GzipReader::GzipReader() : stream_(std::make_unique<z_stream>()) {
  const int status = inflateInit2(stream_.get(), kGzipWindowBits);
  PARLEY_CHECK(status == Z_OK);
}

GzipReader::~GzipReader() { inflateEnd(stream_.get()); }

void GzipReader::add(ByteView compressed) {
  in_.erase(0, std::exchange(at_, 0));
  in_.append(compressed);
}

Result<Bytes> GzipReader::next() {
  Bytes out(kGzipPieceBytes, '\0');
  set_buffers(*stream_, ByteView(in_).substr(at_), out);
  while (stream_->avail_out > 0) {
    if (is_whole_) {
      for (; stream_->avail_in > 0 && *stream_->next_in == 0; --stream_->avail_in) {
        ++stream_->next_in;
      }
      if (stream_->avail_in == 0) break;
      inflateReset(stream_.get());
    }
    const int status = inflate(stream_.get(), Z_NO_FLUSH);
    is_whole_ = status == Z_STREAM_END;
    if (status == Z_BUF_ERROR) break;  // it needs more input
    if (status != Z_OK && !is_whole_) return invalid("the gzip data is damaged");
  }
  at_ = in_.size() - stream_->avail_in;
  out.resize(out.size() - stream_->avail_out);
  if (out.empty() && ended_ && !is_whole_) return invalid("the gzip data is cut short");
  return out;
}

GzipWriter::GzipWriter(Level level)
    : stream_(std::make_unique<z_stream>()), buffer_(kGzipPieceBytes, '\0') {
  const int status =
      deflateInit2(stream_.get(), level == Level::Fastest ? Z_BEST_SPEED : Z_DEFAULT_COMPRESSION,
                   Z_DEFLATED, kGzipWindowBits, kGzipMemoryLevel, Z_DEFAULT_STRATEGY);
  PARLEY_CHECK(status == Z_OK);
}

GzipWriter::~GzipWriter() { deflateEnd(stream_.get()); }

Bytes GzipWriter::add(ByteView bytes) { return compress(bytes, Z_NO_FLUSH); }

Bytes GzipWriter::end() { return compress({}, Z_FINISH); }

Bytes GzipWriter::compress(ByteView bytes, int flush) {
  Bytes out;
  do {
    set_buffers(*stream_, bytes, buffer_);
    const int status = deflate(stream_.get(), flush);
    PARLEY_CHECK(status != Z_STREAM_ERROR);
    bytes.remove_prefix(bytes.size() - stream_->avail_in);
    out.append(buffer_, 0, buffer_.size() - stream_->avail_out);
  } while (stream_->avail_out == 0);
  return out;
}

}  // namespace parley::api
