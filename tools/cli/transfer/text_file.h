// The file of `parley import`, which is read as UTF-8, a piece at a time.
#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>

#include "api/rows/text_decoder.h"
#include "base/bytes.h"
#include "base/result.h"

namespace parley::cli {

inline constexpr const char* kEncodingHelp =
    "The file's encoding as iconv names it, such as UTF-16 or WINDOWS-1252 [UTF-8]";

class TextFile {
 public:
  // "-" is standard input. InvalidArgument: it cannot be read.
  static Result<std::unique_ptr<TextFile>> open(const std::string& name,
                                                const api::ImportOptions& options = {});
  ~TextFile();
  TextFile(const TextFile&) = delete;
  TextFile& operator=(const TextFile&) = delete;

  // At least `least` bytes, unless the file ends before; empty: it has ended.
  Result<Bytes> read(std::size_t least = 1);
  // Which share of it was read, 0 to 1; below 0: nobody knows how long it is.
  double share() const;

 private:
  TextFile(std::string name, std::FILE* file, const api::ImportOptions& options);
  Result<Bytes> read_some();
  Status check_gzip();

  const std::string name_;
  std::FILE* const file_;
  std::uint64_t size_ = 0, read_ = 0;  // size 0: not known
  bool ended_ = false;
  api::TextDecoder decoder_;
};

}  // namespace parley::cli
