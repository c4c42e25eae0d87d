// iconv for the static programs, from UTF-16 and UTF-32 to UTF-8. That of glibc loads its
// converters from shared libraries, which a host may lack or have in another version.
#include <iconv.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace {

struct Encoding {
  std::string_view name;
  std::size_t unit_bytes;
  bool is_big_endian;

  char32_t unit_at(const char* bytes) const {
    char32_t unit = 0;
    for (std::size_t i = 0; i < unit_bytes; ++i)
      unit = unit << 8 | static_cast<unsigned char>(bytes[is_big_endian ? i : unit_bytes - 1 - i]);
    return unit;
  }
};

Encoding encodings[] = {
    {"UTF-16LE", 2, false}, {"UTF-16BE", 2, true}, {"UTF-32LE", 4, false}, {"UTF-32BE", 4, true}};

bool is_high_surrogate(char32_t unit) { return unit >= 0xd800 && unit < 0xdc00; }
bool is_low_surrogate(char32_t unit) { return unit >= 0xdc00 && unit < 0xe000; }

std::size_t fail_with(int error) {
  errno = error;
  return SIZE_MAX;
}

}  // namespace

iconv_t iconv_open(const char* to, const char* from) {
  for (Encoding& encoding : encodings) {
    if (encoding.name == from && std::string_view(to) == "UTF-8") return &encoding;
  }
  // NOLINTNEXTLINE(performance-no-int-to-ptr): POSIX says so
  return reinterpret_cast<iconv_t>(fail_with(EINVAL));
}

int iconv_close(iconv_t) { return 0; }

std::size_t iconv(iconv_t converter, char** in, std::size_t* left, char** out, std::size_t* room) {
  const Encoding& encoding = *static_cast<const Encoding*>(converter);
  while (in != nullptr && *in != nullptr && *left > 0) {
    std::size_t taken = encoding.unit_bytes;
    if (*left < taken) return fail_with(EINVAL);
    char32_t code = encoding.unit_at(*in);
    if (taken == 2 && is_high_surrogate(code)) {
      taken = 4;
      if (*left < taken) return fail_with(EINVAL);
      const char32_t low = encoding.unit_at(*in + 2);
      if (is_low_surrogate(low)) code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    }
    if (is_high_surrogate(code) || is_low_surrogate(code) || code > 0x10ffff)
      return fail_with(EILSEQ);
    const std::size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    if (*room < size) return fail_with(E2BIG);
    for (std::size_t i = size - 1; i > 0; --i, code >>= 6)
      (*out)[i] = static_cast<char>(0x80 | (code & 0x3f));
    **out = static_cast<char>(size == 1 ? code : 0xff00U >> size | code);
    *in += taken, *left -= taken;
    *out += size, *room -= size;
  }
  return 0;
}
