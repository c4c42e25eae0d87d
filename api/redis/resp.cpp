#include "api/redis/resp.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

#include "base/parse_number.h"

namespace parley::api {
namespace {

// As Redis has them; more is no honest length.
constexpr std::int64_t kWordBytesMost = 512 << 20;
constexpr std::int64_t kCountMost = std::numeric_limits<std::int32_t>::max();
constexpr std::size_t kTakenMost = 64_KiB;  // before the rest is moved to the front
// Of a command that is refused: its name and its key.
constexpr std::size_t kRefusedWords = 2, kRefusedWordBytes = 4_KiB;

Error broken(const std::string& message) {
  return {ErrorCode::InvalidArgument, "Protocol error: " + message};
}

bool is_space(char c) { return c == ' ' || c == '\t'; }

// What a backslash and the letters behind it stand for between double quotes. `i` is at the
// backslash, and then at the last letter.
char unescaped(ByteView line, std::size_t& i) {
  constexpr std::string_view kLetters = "nrtba", kMeant = "\n\r\t\b\a";
  const char c = line[++i];
  const char* digits = line.data() + i + 1;
  unsigned value = 0;
  if (c == 'x' && i + 2 < line.size() &&
      std::from_chars(digits, digits + 2, value, 16).ptr == digits + 2) {
    i += 2;
    return static_cast<char>(value);
  }
  const auto letter = kLetters.find(c);
  return letter == kLetters.npos ? c : kMeant[letter];
}

// What a person typed: words, perhaps in quotes, as Redis reads them. nullopt: a quote is not
// closed, or more follows it in the same word.
std::optional<std::vector<Bytes>> typed_words(ByteView line) {
  std::vector<Bytes> words;
  for (std::size_t i = 0; i < line.size();) {
    if (is_space(line[i])) {
      ++i;
      continue;
    }
    Bytes word;
    char quote = 0;
    for (; i < line.size() && (quote != 0 || !is_space(line[i])); ++i) {
      const char c = line[i];
      const char next = i + 1 < line.size() ? line[i + 1] : ' ';
      if (quote == 0 && (c == '"' || c == '\'')) {
        quote = c;
      } else if (quote != 0 && c == quote) {
        if (!is_space(next)) return std::nullopt;
        quote = 0;
      } else if (quote == '"' && c == '\\' && i + 1 < line.size()) {
        word += unescaped(line, i);
      } else if (quote == '\'' && c == '\\' && next == '\'') {
        word += line[++i];
      } else {
        word += c;
      }
    }
    if (quote != 0) return std::nullopt;
    words.push_back(std::move(word));
  }
  return words;
}

}  // namespace

Result<std::optional<ByteView>> RespReader::take_line() {
  const std::size_t end = in_.find('\n', std::max(at_, seen_));
  if (end == in_.npos) {
    seen_ = in_.size();
    if (in_.size() - at_ > kLineMost) return broken("too big a line");
    return std::optional<ByteView>();
  }
  ByteView line = ByteView(in_).substr(at_, end - at_);
  at_ = end + 1;
  if (line.ends_with('\r')) line.remove_suffix(1);
  return std::optional(line);
}

Status RespReader::begin_command(ByteView line) {
  command_ = {};
  bytes_ = 0;
  if (!line.starts_with('*')) {
    auto words = typed_words(line);
    if (!words) return broken("unbalanced quotes in request");
    command_.words = std::move(*words);
    return Done{};
  }
  const auto count = parse_number<std::int64_t>(line.substr(1));
  if (!count || *count > kCountMost) return broken("invalid multibulk length");
  left_ = static_cast<std::size_t>(std::max<std::int64_t>(*count, 0));
  if (left_ > kWordsMost) {
    refuse({ErrorCode::TooLarge,
            "a command has at most " + std::to_string(kWordsMost) + " arguments"});
  }
  return Done{};
}

Status RespReader::begin_word(ByteView line) {
  const auto size =
      line.starts_with('$') ? parse_number<std::int64_t>(line.substr(1)) : std::nullopt;
  if (!size || *size < 0 || *size > kWordBytesMost) return broken("invalid bulk length");
  const auto bytes = static_cast<std::size_t>(*size);
  if (bytes_ + bytes > kCommandBytesMost) {
    refuse({ErrorCode::TooLarge,
            "a command has at most " + std::to_string(kCommandBytesMost >> 20) + " MiB"});
  }
  word_ = bytes;
  skips_ =
      command_.refusal && (command_.words.size() >= kRefusedWords || bytes > kRefusedWordBytes);
  return Done{};
}

void RespReader::refuse(Error error) {
  if (!command_.refusal) command_.refusal = std::move(error);
  command_.words.resize(std::min(command_.words.size(), kRefusedWords));
  bytes_ = 0;
  for (Bytes& word : command_.words) {
    word.substr(0, kRefusedWordBytes).swap(word);
    bytes_ += word.size();
  }
  if (!word_) return;
  skips_ = true;
  skip_bytes();
  let_go();
}

std::size_t RespReader::trim() {
  if (in_.size() <= kTakenMost) in_.shrink_to_fit();
  return at_ + kept_bytes() + command_.words.capacity() * sizeof(Bytes);
}

void RespReader::skip_bytes() {
  const std::size_t gone = std::min(in_.size() - at_, *word_);
  at_ += gone;
  *word_ -= gone;
}

// What was taken needs no memory any more.
void RespReader::let_go() {
  if (at_ < in_.size() && at_ <= kTakenMost) return;
  in_.erase(0, at_);
  if (in_.capacity() > std::max(kTakenMost, 2 * in_.size())) in_.shrink_to_fit();
  seen_ = at_ = 0;
}

Result<bool> RespReader::take_word() {
  if (skips_) skip_bytes();
  if (in_.size() - at_ < *word_ + 2) return false;
  if (ByteView(in_).substr(at_ + *word_, 2) != "\r\n") return broken("an argument is too long");
  if (!skips_ || command_.words.size() < kRefusedWords) {
    command_.words.emplace_back(in_, at_, *word_);
  }
  bytes_ += *word_;
  at_ += *word_ + 2;
  word_.reset();
  --left_;
  return true;
}

Result<std::optional<RedisCommand>> RespReader::next() {
  for (;;) {
    let_go();
    if (word_) {
      const auto taken = take_word();
      if (!taken) return taken.error();
      if (!*taken) return std::optional<RedisCommand>();
      if (left_ == 0) return std::optional(std::move(command_));
      continue;
    }
    const auto line = take_line();
    if (!line) return line.error();
    if (!*line) return std::optional<RedisCommand>();
    const Status begun = left_ > 0 ? begin_word(**line) : begin_command(**line);
    if (!begun) return begun.error();
    if (left_ == 0 && !word_ && !command_.words.empty()) return std::optional(std::move(command_));
  }
}

RespAnswer& RespAnswer::line(char kind, std::string_view rest) {
  out_ += kind;
  out_ += rest;
  out_ += "\r\n";
  return *this;
}

RespAnswer& RespAnswer::text(std::string_view line_text) { return line('+', line_text); }

static std::string without_line_ends(std::string_view text) {
  std::string one(text);
  std::replace_if(
      one.begin(), one.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return one;
}

RespAnswer& RespAnswer::error(std::string_view line_text) {
  return line('-', without_line_ends(line_text));
}

RespAnswer& RespAnswer::number(std::int64_t value) { return line(':', std::to_string(value)); }

RespAnswer& RespAnswer::bytes(ByteView value) {
  line('$', std::to_string(value.size()));
  out_ += value;
  out_ += "\r\n";
  return *this;
}

RespAnswer& RespAnswer::nothing() { return version_ >= 3 ? line('_', "") : line('$', "-1"); }

RespAnswer& RespAnswer::no_array() { return version_ >= 3 ? nothing() : line('*', "-1"); }

RespAnswer& RespAnswer::reply(const CommandReply& value) {
  using Kind = CommandReply::Kind;
  switch (value.kind) {
    case Kind::Nil: return nothing();
    case Kind::Integer: return number(value.integer);
    case Kind::String: {
      const char type = value.resp3_type[0];
      if (version_ < 3 || type == 0) return bytes(value.text);
      if (type != '=') return line(type, value.text);
      line(type, std::to_string(value.text.size() + 4));
      out_.append(&value.resp3_type[1], 3);
      return line(':', value.text);
    }
    case Kind::Status: return text(without_line_ends(value.text));
    case Kind::Error: return error(value.text);
    case Kind::Array: array(value.items.size()); break;
    case Kind::Map: map(value.items.size() / 2); break;
    case Kind::Set: line(version_ >= 3 ? '~' : '*', std::to_string(value.items.size())); break;
  }
  for (const CommandReply& item : value.items) reply(item);
  return *this;
}

RespAnswer& RespAnswer::array(std::size_t count) { return line('*', std::to_string(count)); }

RespAnswer& RespAnswer::push(std::size_t count) {
  return line(version_ >= 3 ? '>' : '*', std::to_string(count));
}

RespAnswer& RespAnswer::map(std::size_t pairs) {
  return version_ >= 3 ? line('%', std::to_string(pairs)) : array(2 * pairs);
}

}  // namespace parley::api
