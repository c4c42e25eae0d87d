#include "api/json/json_items.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace parley::api {

// Commas, the brackets of a list and the byte order marks of joined files stand between items.
bool JsonItems::begins_item(char c) {
  if (std::string_view(" \t\r\n,\xef\xbb\xbf").contains(c)) return false;
  if (c != (in_list_ ? ']' : '[')) return true;
  in_list_ = !in_list_;
  return false;
}

// A line that was cut short does not swallow the next one, unless its object could go on that way.
bool JsonItems::is_broken_off_by(char c) const {
  if (c == '\n') return in_string_ || depth_ == 0;
  return c == '{' && line_ > last_line_ && !std::string_view("[,:").contains(last_);
}

bool JsonItems::take(char c) {
  if (item_.text.size() <= kMaxItemBytes) item_.text += c;
  if (in_string_) {
    in_string_ = in_escape_ || c != '"';
    in_escape_ = !in_escape_ && c == '\\';
    return false;
  }
  if (c == ' ' || c == '\t' || c == '\r' || c == '\n') return false;
  last_ = c;
  last_line_ = line_;
  if (item_.text.front() != '{') return false;
  in_string_ = c == '"';
  if (c == '{') ++depth_;
  return c == '}' && --depth_ == 0;
}

JsonItem JsonItems::finish() {
  if (item_.text.size() > kMaxItemBytes) item_ = {item_.line, "", "the object is too long"};
  item_.is_alone = !in_list_ && last_line_ == item_.line;
  depth_ = 0;
  in_string_ = in_escape_ = false;
  return std::exchange(item_, {});
}

std::optional<JsonItem> JsonItems::next() {
  while (at_ < in_.size()) {
    if (in_string_ && !in_escape_) {  // Most bytes of a string need no closer look.
      const std::size_t first = at_;
      while (at_ + 1 < in_.size() && in_[at_] != '"' && in_[at_] != '\\' && in_[at_] != '\n') ++at_;
      item_.text.append(in_, first, std::min(at_ - first, kMaxItemBytes + 1 - item_.text.size()));
    }
    const char c = in_[at_];
    if (item_.line != 0 && is_broken_off_by(c)) return finish();
    ++at_;
    if (item_.line == 0 && begins_item(c)) {
      if (in_list_ && c != '{') return JsonItem{line_, "", "a list must hold only objects"};
      item_.line = line_;
    }
    if (item_.line != 0 && take(c)) return finish();
    if (c == '\n') ++line_;
  }
  in_.clear();
  at_ = 0;
  if (!ended_) return std::nullopt;
  if (item_.line != 0) return finish();
  if (std::exchange(in_list_, false)) return JsonItem{line_, "", "the list is cut short"};
  return std::nullopt;
}

}  // namespace parley::api
