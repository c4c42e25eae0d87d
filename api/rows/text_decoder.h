// TextDecoder: the bytes of a file become UTF-8 without a byte order mark. It undoes gzip, UTF-16
// and UTF-32, and names files that hold no text. Pure.
#pragma once

#include <memory>
#include <string>

#include "api/rows/gzip.h"

namespace parley::api {

class TextDecoder {
 public:
  TextDecoder() = default;
  ~TextDecoder();
  TextDecoder(const TextDecoder&) = delete;
  TextDecoder& operator=(const TextDecoder&) = delete;

  // The first bytes tell what the file is, so they are at least 1 KiB, or all of it.
  void add(ByteView bytes, bool is_last);
  // Empty: more has to be added first, or there is no more. InvalidArgument: why it is no text.
  Result<Bytes> next();

 private:
  Status choose_encoding(ByteView start);
  Result<Bytes> convert(Bytes bytes);
  Error broken() const;

  std::unique_ptr<GzipReader> gzip_;
  Bytes plain_;  // added, if it is no gzip
  bool has_input_ = false, has_output_ = false, ended_ = false;
  std::string encoding_;
  void* converter_ = nullptr;  // of iconv; null: it is UTF-8 already
  Bytes partial_;              // the first bytes of a character
};

// All at once. TooLarge as soon as it gives more than `max_bytes`.
Result<Bytes> decode_text(ByteView bytes, std::size_t max_bytes);

}  // namespace parley::api
