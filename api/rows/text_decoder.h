// TextDecoder: the bytes of a file become UTF-8 without a byte order mark. It undoes gzip, and
// hands an encoding that the options name to iconv.
#pragma once

#include <iconv.h>

#include <memory>

#include "api/rows/formats.h"
#include "api/rows/gzip.h"

namespace parley::api {

class TextDecoder {
 public:
  explicit TextDecoder(ImportOptions options) : options_(std::move(options)) {}

  // The first two bytes come together.
  void add(ByteView bytes, bool is_last);
  // Empty: more has to be added first, or there is no more. InvalidArgument: why it is no text.
  Result<Bytes> next();

 private:
  Result<Bytes> take_characters(bool is_last);

  const ImportOptions options_;
  std::unique_ptr<GzipReader> gzip_;
  std::unique_ptr<void, int (*)(iconv_t)> converter_{nullptr, iconv_close};
  Bytes in_;
  std::size_t line_ = 1;
  bool has_input_ = false, has_output_ = false, ended_ = false;
};

// All at once. TooLarge as soon as it gives more than `max_bytes`.
Result<Bytes> decode_text(ByteView bytes, std::size_t max_bytes, const ImportOptions& options = {});

}  // namespace parley::api
