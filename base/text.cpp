#include "base/text.h"

#include <algorithm>
#include <cctype>
#include <numeric>
#include <utility>

#include "base/bytes.h"
#include "base/escape_controls.h"
#include "base/split.h"

namespace parley {
namespace {

constexpr std::string_view kBlanks = " \t\r\n\f\v";

// Letters to change, add, drop or swap with their neighbour (optimal string alignment).
std::size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> before, last, row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 1; i <= a.size(); ++i) {
    before = std::exchange(last, row);
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t changed = last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      row[j] = std::min({changed, row[j - 1] + 1, last[j] + 1});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) row[j] = std::min(row[j], before[j - 2] + 1);
    }
  }
  return row.back();
}

}  // namespace

std::string_view trimmed(std::string_view text) {
  const auto begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlanks) - begin + 1);
}

std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return out;
}

bool is_name(std::string_view text) {
  const bool sized = !text.empty() && text.size() <= kNameBytesMost;
  return sized && std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
         });
}

std::vector<std::string> split_list(std::string_view text) {
  return split(text, "," + std::string(kBlanks));
}

std::string nearest(std::string_view word, const std::vector<std::string>& known) {
  std::string best;
  // Of a short word two letters are most of it.
  const std::size_t size = word.size();
  const std::size_t most = size > 5 ? std::max<std::size_t>(2, size / 3) : size > 1 ? 1 : 0;
  std::size_t least = most + 1;
  for (const std::string& one : known) {
    const std::size_t off = distance(word, one);
    if (off >= least) continue;
    least = off;
    best = one;
  }
  return best;
}

std::string key_text(std::string_view key) {
  const bool plain = escape_controls(key, TextShape::OneLine) == key;
  return plain ? std::string(key) : "0x" + to_hex(key);
}

}  // namespace parley
