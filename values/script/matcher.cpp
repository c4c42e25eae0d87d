#include "values/script/matcher.h"

#include <algorithm>
#include <cctype>

namespace parley::values {
namespace {

constexpr int kMaxMatchDepth = 200;
constexpr std::size_t kMatchStepWork = 16, kClassByteWork = 8;

// Whether %NAME stands for this byte.
bool escape_has(unsigned char name, unsigned char byte) {
  int found = 0;
  switch (std::tolower(name)) {
    case 'a': found = std::isalpha(byte); break;
    case 'c': found = std::iscntrl(byte); break;
    case 'd': found = std::isdigit(byte); break;
    case 'l': found = std::islower(byte); break;
    case 'p': found = std::ispunct(byte); break;
    case 's': found = std::isspace(byte); break;
    case 'u': found = std::isupper(byte); break;
    case 'w': found = std::isalnum(byte); break;
    case 'x': found = std::isxdigit(byte); break;
    case 'z': found = byte == 0 ? 1 : 0; break;
    default: return name == byte;
  }
  return (found != 0) == (std::islower(name) != 0);
}

}  // namespace

Matcher::Matcher(lua_State* lua, ByteView text, ByteView pattern)
    : lua_(lua), sandbox_(Sandbox::of(lua)), text_(text), pattern_(pattern) {}

unsigned char Matcher::pattern_at(std::size_t offset) const {
  return offset < pattern_.size() ? static_cast<unsigned char>(pattern_[offset]) : 0;
}

unsigned char Matcher::text_at(std::size_t offset) const {
  return offset < text_.size() ? static_cast<unsigned char>(text_[offset]) : 0;
}

std::size_t Matcher::match_at(std::size_t start) {
  count_ = 0;
  const std::size_t end = match(start, 0);
  if (end != kNoMatch) whole_ = text_.substr(start, end - start);
  return end;
}

std::size_t Matcher::match(std::size_t at, std::size_t item) {
  if (++depth_ > kMaxMatchDepth) raise_error(lua_, "pattern too complex");
  const std::size_t end = match_items(at, item);
  --depth_;
  return end;
}

std::size_t Matcher::match_items(std::size_t at, std::size_t item) {
  while (at != kNoMatch) {
    sandbox_.spend(kMatchStepWork);
    const unsigned char first = pattern_at(item), second = pattern_at(item + 1);
    if (first == 0) break;  // a zero byte ends a pattern too
    if (first == '(') return open_capture(at, item);
    if (first == ')') return close_capture(at, item);
    if (first == '$' && second == 0) return at == text_.size() ? at : kNoMatch;
    if (first == '%' && second == 'b') {
      at = match_balanced(at, item);
    } else if (first == '%' && second == 'f') {
      at = match_frontier(at, item);
    } else if (first == '%' && std::isdigit(second) != 0) {
      at = match_backreference(at, item);
    } else {
      const std::size_t end = end_of_class(item);
      const unsigned char next = pattern_at(end);
      if (next == '*' || next == '+' || next == '-' || next == '?')
        return match_repeated(at, item, end);
      at = takes(at, item, end) ? at + 1 : kNoMatch;
      item = end;
    }
  }
  return at;
}

std::size_t Matcher::match_repeated(std::size_t at, std::size_t item, std::size_t end) {
  const unsigned char quantifier = pattern_at(end);
  if (quantifier == '-') {
    for (;; ++at) {
      const std::size_t found = match(at, end + 1);
      if (found != kNoMatch || !takes(at, item, end)) return found;
    }
  }
  const std::size_t max = quantifier == '?' ? 1 : text_.size();
  std::size_t count = 0;
  while (count < max && takes(at + count, item, end)) ++count;
  for (; count > 0; --count) {
    const std::size_t found = match(at + count, end + 1);
    if (found != kNoMatch) return found;
  }
  return quantifier == '+' ? kNoMatch : match(at, end + 1);
}

std::size_t Matcher::open_capture(std::size_t at, std::size_t item) {
  if (count_ == captures_.size()) raise_error(lua_, "too many captures");
  const bool is_position = pattern_at(item + 1) == ')';
  captures_[count_++] = {is_position ? Capture::State::Position : Capture::State::Open, at, at};
  const std::size_t found = match(at, item + (is_position ? 2 : 1));
  if (found == kNoMatch) --count_;
  return found;
}

std::size_t Matcher::close_capture(std::size_t at, std::size_t item) {
  for (std::size_t i = count_; i-- > 0;) {
    Capture& capture = captures_[i];
    if (capture.state != Capture::State::Open) continue;
    capture = {Capture::State::Closed, capture.start, at};
    const std::size_t found = match(at, item + 1);
    if (found == kNoMatch) capture.state = Capture::State::Open;
    return found;
  }
  raise_error(lua_, "invalid pattern capture");
}

std::size_t Matcher::match_balanced(std::size_t at, std::size_t& item) {
  const unsigned char open = pattern_at(item + 2), close = pattern_at(item + 3);
  if (open == 0 || close == 0) raise_error(lua_, "unbalanced pattern");
  item += 4;
  if (text_at(at) != open) return kNoMatch;
  for (std::size_t level = 1; ++at < text_.size();) {
    sandbox_.spend(kMatchStepWork);
    if (text_at(at) == close) {
      if (--level == 0) return at + 1;
    } else if (text_at(at) == open) {
      ++level;
    }
  }
  return kNoMatch;
}

std::size_t Matcher::match_frontier(std::size_t at, std::size_t& item) {
  const std::size_t set = item + 2;
  if (pattern_at(set) != '[') raise_error(lua_, "missing '[' after '%f' in pattern");
  item = end_of_class(set);
  const bool was_inside = class_has(set, item, at == 0 ? 0 : text_at(at - 1));
  return !was_inside && class_has(set, item, text_at(at)) ? at : kNoMatch;
}

std::size_t Matcher::match_backreference(std::size_t at, std::size_t& item) {
  const std::size_t index = std::size_t{pattern_at(item + 1)} - '1';
  item += 2;
  if (index >= count_ || captures_[index].state == Capture::State::Open) {
    raise_error(lua_, "invalid capture index");
  }
  const Capture& capture = captures_[index];
  if (capture.state == Capture::State::Position) return kNoMatch;
  const ByteView captured = text_.substr(capture.start, capture.end - capture.start);
  sandbox_.spend(captured.size());
  return text_.substr(at).starts_with(captured) ? at + captured.size() : kNoMatch;
}

std::size_t Matcher::end_of_class(std::size_t item) {
  if (pattern_at(item) == '%') {
    if (pattern_at(item + 1) == 0) raise_error(lua_, "malformed pattern (ends with '%')");
    return item + 2;
  }
  if (pattern_at(item) != '[') return item + 1;
  std::size_t end = item + (pattern_at(item + 1) == '^' ? 2 : 1);
  do {  // the first byte of a set does not close it
    sandbox_.spend(kClassByteWork);
    if (pattern_at(end) == '%') ++end;
    if (pattern_at(end) == 0) raise_error(lua_, "malformed pattern (missing ']')");
  } while (pattern_at(++end) != ']');
  return end + 1;
}

bool Matcher::class_has(std::size_t item, std::size_t end, unsigned char byte) {
  sandbox_.spend((end - item) * kClassByteWork);
  if (pattern_at(item) == '%') return escape_has(pattern_at(item + 1), byte);
  if (pattern_at(item) != '[') return pattern_at(item) == '.' || pattern_at(item) == byte;
  const bool excludes = pattern_at(item + 1) == '^';
  bool found = false;
  for (std::size_t i = item + (excludes ? 2 : 1); !found && i + 1 < end; ++i) {
    if (pattern_at(i) == '%') {
      found = escape_has(pattern_at(++i), byte);
    } else if (pattern_at(i + 1) == '-' && i + 3 < end) {
      found = pattern_at(i) <= byte && byte <= pattern_at(i + 2);
      i += 2;
    } else {
      found = pattern_at(i) == byte;
    }
  }
  return found != excludes;
}

bool Matcher::takes(std::size_t at, std::size_t item, std::size_t end) {
  return at < text_.size() && class_has(item, end, text_at(at));
}

void Matcher::push_capture(std::size_t index) {
  if (index == 0 && count_ == 0) return push_bytes(lua_, whole_);
  if (index >= count_) raise_error(lua_, "invalid capture index");
  const Capture& capture = captures_[index];
  if (capture.state == Capture::State::Open) raise_error(lua_, "unfinished capture");
  if (capture.state == Capture::State::Position) {
    return lua_pushnumber(lua_, static_cast<double>(capture.start + 1));
  }
  push_bytes(lua_, text_.substr(capture.start, capture.end - capture.start));
}

int Matcher::push_captures() {
  const std::size_t count = std::max<std::size_t>(count_, 1);
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (std::size_t i = 0; i < count; ++i) push_capture(i);
  return static_cast<int>(count);
}

}  // namespace parley::values
