#include "api/rows/text_decoder.h"

#include <iconv.h>

#include <cerrno>
#include <cstdint>
#include <utility>

#include "api/rows/formats.h"

namespace parley::api {
namespace {

using namespace std::string_view_literals;

struct Signature {
  std::size_t at;
  ByteView bytes;
  const char* what;
};
constexpr Signature kSignatures[] = {
    {0, "PK\3\4", "a zip archive or a workbook (xlsx, ods): unpack it, or save it as CSV"},
    {0, "\xd0\xcf\x11\xe0", "an Excel workbook (xls): save it as CSV"},
    {0, "\x28\xb5\x2f\xfd", "compressed with zstd: unpack it, or use gzip"},
    {0, "\3757zXZ", "compressed with xz: unpack it, or use gzip"},
    {0, "\x04\x22\x4d\x18", "compressed with lz4: unpack it, or use gzip"},
    {4, "1AY&SY", "compressed with bzip2: unpack it, or use gzip"},
    {0, "\x1f\x8b", "compressed with gzip twice: unpack it once"},
    {0, "7z\xbc\xaf", "a 7z archive: unpack it"},
    {256, "\0ustar"sv, "a tar archive: unpack it"},
    {0, "SQLite format 3\0"sv, "an SQLite database: save a table with sqlite3 -csv -header"},
    {0, "PAR1\x15", "a Parquet file: save it as CSV"},
    {0, "<?xml ", "XML: save it as CSV"}};

// Empty for UTF-8.
std::string encoding_of(ByteView start) {
  if (start.starts_with("\xff\xfe\0\0"sv)) return "UTF-32LE";
  if (start.starts_with("\0\0\xfe\xff"sv)) return "UTF-32BE";
  if (start.starts_with("\xff\xfe")) return "UTF-16LE";
  if (start.starts_with("\xfe\xff")) return "UTF-16BE";
  // Without a mark, UTF-16 shows itself by a zero in every second byte of ASCII.
  std::string zeros;
  for (const char byte : start.substr(0, 6)) zeros += byte == 0 ? '0' : 'x';
  return zeros == "x0x0x0" ? "UTF-16LE" : zeros == "0x0x0x" ? "UTF-16BE" : "";
}

}  // namespace

TextDecoder::~TextDecoder() {
  if (converter_ != nullptr) iconv_close(converter_);
}

void TextDecoder::add(ByteView bytes, bool is_last) {
  if (!std::exchange(has_input_, true) && is_gzip(bytes)) gzip_ = std::make_unique<GzipReader>();
  ended_ = is_last;
  if (!gzip_) {
    plain_.append(bytes);
    return;
  }
  gzip_->add(bytes);
  if (is_last) gzip_->end();
}

Status TextDecoder::choose_encoding(ByteView start) {
  for (const auto& [at, bytes, what] : kSignatures) {
    if (start.size() > at && start.substr(at).starts_with(bytes)) {
      return invalid(std::string("this is ") + what);
    }
  }
  encoding_ = encoding_of(start);
  if (encoding_.empty()) return Done{};
  void* opened = iconv_open("UTF-8", encoding_.c_str());
  if (reinterpret_cast<std::intptr_t>(opened) == -1) {
    return invalid("this is " + encoding_ + ", which this system cannot read: save it as UTF-8");
  }
  converter_ = opened;
  return Done{};
}

Error TextDecoder::broken() const {
  return invalid("this is " + encoding_ + " with a broken character: save it as UTF-8");
}

Result<Bytes> TextDecoder::convert(Bytes bytes) {
  if (converter_ == nullptr) return bytes;
  bytes.insert(0, partial_);
  Bytes out(bytes.size() * 2, '\0');  // two bytes become three at most
  char *from = bytes.data(), *to = out.data();
  std::size_t left = bytes.size(), room = out.size();
  if (iconv(converter_, &from, &left, &to, &room) == SIZE_MAX && errno != EINVAL) return broken();
  partial_.assign(from, left);
  out.resize(out.size() - room);
  return out;
}

Result<Bytes> TextDecoder::next() {
  while (true) {
    auto bytes = gzip_ ? gzip_->next() : Result<Bytes>(std::exchange(plain_, {}));
    if (!bytes) return bytes;
    if (bytes->empty()) return ended_ && !partial_.empty() ? broken() : bytes;
    const bool is_first = !std::exchange(has_output_, true);
    if (const Status chosen = is_first ? choose_encoding(*bytes) : Done{}; !chosen) {
      return chosen.error();
    }
    auto text = convert(std::move(*bytes));
    if (text && is_first && text->starts_with(kByteOrderMark))
      text->erase(0, kByteOrderMark.size());
    if (!text || !text->empty()) return text;
  }
}

Result<Bytes> decode_text(ByteView bytes, std::size_t max_bytes) {
  TextDecoder decoder;
  decoder.add(bytes, true);
  Bytes all;
  while (true) {
    auto text = decoder.next();
    if (!text) return text;
    if (text->empty()) return all;
    if (text->size() > max_bytes - all.size()) {
      return Error{ErrorCode::TooLarge, "unpacked, the text has more than " +
                                            std::to_string(max_bytes) + " bytes: send it in parts"};
    }
    all = all.empty() ? std::move(*text) : std::move(all) + *text;
  }
}

}  // namespace parley::api
