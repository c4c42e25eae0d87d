#include "api/http/body_framing.h"

#include <algorithm>
#include <charconv>

#include "base/text.h"
#include "base/units.h"

namespace parley::api {

BodyFraming::BodyFraming(std::optional<std::uint64_t> bytes)
    : is_chunked_(!bytes), left_(bytes.value_or(0)) {
  if (!is_chunked_) next_ = left_ == 0 ? Part::End : Part::Data;
}

Result<std::size_t> BodyFraming::take(ByteView& in, std::span<char> out) {
  constexpr std::size_t kMaxLineBytes = 8_KiB;
  std::size_t taken = 0;
  while (!has_ended() && !in.empty() && taken < out.size()) {
    if (next_ == Part::Data) {
      const std::size_t bytes =
          in.copy(out.data() + taken, std::min<std::uint64_t>(left_, out.size() - taken));
      in.remove_prefix(bytes);
      taken += bytes;
      left_ -= bytes;
      if (left_ == 0) next_ = is_chunked_ ? Part::ChunkEnd : Part::End;
      continue;
    }
    const ByteView line = in.substr(0, in.find('\n'));
    if (line.size() > kMaxLineBytes) return invalid("a line between chunks is too long");
    if (line.size() == in.size()) break;
    if (!take_line(line)) return invalid("a chunk is malformed");
    in.remove_prefix(line.size() + 1);
  }
  return taken;
}

bool BodyFraming::take_line(ByteView line) {
  if (line.ends_with('\r')) {
    line.remove_suffix(1);
  } else {
    had_bare_line_feed_ = true;
  }
  if (line.find('\r') != line.npos) return false;
  if (next_ == Part::Trailer) {
    if (line.empty()) next_ = Part::End;
    return true;
  }
  if (next_ == Part::ChunkEnd) {
    next_ = Part::ChunkSize;
    return line.empty();
  }
  const char* end = line.data() + line.size();
  const auto size = std::from_chars(line.data(), end, left_, 16);
  const ByteView extension = trimmed({size.ptr, end});
  next_ = left_ == 0 ? Part::Trailer : Part::Data;
  return size.ec == std::errc{} && (extension.empty() || extension.starts_with(';'));
}

}  // namespace parley::api
