#include "api/rows/text_decoder.h"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <ranges>
#include <utility>

#include "api/rows/rows.h"

namespace parley::api {

void TextDecoder::add(ByteView bytes, bool is_last) {
  if (!std::exchange(has_input_, true) && is_gzip(bytes)) gzip_ = std::make_unique<GzipReader>();
  ended_ = is_last;
  if (!gzip_) {
    in_.append(bytes);
    return;
  }
  gzip_->add(bytes);
  if (is_last) gzip_->end();
}

// The bytes of a character that may go on stay behind. A broken one gives a NUL, which no text has.
Result<Bytes> TextDecoder::take_characters(bool is_last) {
  std::size_t left = 0;
  if (options_.encoding.empty()) {
    while (!is_last && left < std::min<std::size_t>(in_.size(), 4)) {
      if ((in_[in_.size() - ++left] & 0xc0) != 0x80) break;
    }
    Bytes out = std::exchange(in_, in_.substr(in_.size() - left));
    out.resize(out.size() - left);
    return out;
  }
  if (!converter_) {
    iconv_t opened = iconv_open("UTF-8", options_.encoding.c_str());
    if (reinterpret_cast<std::intptr_t>(opened) == -1)
      return invalid("iconv has no module for " + options_.encoding +
                     " here, and the static programs have none at all: save the file as UTF-8");
    converter_.reset(opened);
  }
  Bytes out(3 * in_.size() + 16, '\0');
  char *from = in_.data(), *to = out.data();
  std::size_t room = out.size();
  left = in_.size();
  const bool has_stopped = iconv(converter_.get(), is_last && left == 0 ? nullptr : &from, &left,
                                 &to, &room) == SIZE_MAX;
  out.resize(out.size() - room);
  if (has_stopped && (errno == EILSEQ || (errno == EINVAL && is_last))) out += '\0';
  in_.erase(0, in_.size() - left);
  return out;
}

Result<Bytes> TextDecoder::next() {
  const auto is_text = [](ByteView text) { return !text.contains('\0') && is_utf8(text); };
  while (true) {
    auto more = gzip_ ? gzip_->next() : Bytes();
    if (!more) return more;
    in_ += *more;
    const std::size_t before = in_.size();
    auto text = take_characters(ended_ && more->empty());
    if (!text) return text;
    if (!is_text(*text)) {
      for (const auto line : std::views::split(*text, '\n')) {
        if (!is_text(ByteView(line))) break;
        ++line_;
      }
      return invalid(at_line(
          line_, "this is no text in " + (converter_ ? options_.encoding : "UTF-8") +
                     ": correct this line, or save the file as CSV or JSON in UTF-8; if the whole "
                     "file has another encoding, name it, as in " +
                     options_.spell("encoding", "UTF-16") + " or " +
                     options_.spell("encoding", "WINDOWS-1252")));
    }
    line_ += static_cast<std::size_t>(std::ranges::count(*text, '\n'));
    if (!text->empty() && !std::exchange(has_output_, true) && text->starts_with(kByteOrderMark))
      text->erase(0, kByteOrderMark.size());
    if (!text->empty() || (more->empty() && in_.size() == before)) return text;
  }
}

Result<Bytes> decode_text(ByteView bytes, std::size_t max_bytes, const ImportOptions& options) {
  TextDecoder decoder(options);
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
