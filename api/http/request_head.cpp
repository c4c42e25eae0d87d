#include "api/http/request_head.h"

#include <strings.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "base/text.h"

namespace parley::api {
namespace {

using HeadCheck = std::optional<HeadError>;
constexpr const char* kHttpBlanks = " \t";

std::string_view take_head_line(std::string_view& text) {
  std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line.substr(0, line.find_last_not_of(" \t\r") + 1);
}

std::string_view take_head_word(std::string_view& line) {
  const std::string_view word = line.substr(0, line.find_first_of(kHttpBlanks));
  line = trimmed(line.substr(word.size()));
  return word;
}

bool header_has(const kj::HttpHeaders& headers, const char* name, std::string_view item) {
  const auto items = header_items(headers, name);
  return std::find(items.begin(), items.end(), item) != items.end();
}

HeadCheck read_request_line(std::string_view line, RequestHead& head) {
  if (line.find('\r') != line.npos) return HeadError{};
  KJ_IF_MAYBE (method, kj::tryParseHttpMethod(std::string(take_head_word(line)).c_str())) {
    head.method = *method;
  }
  head.target = take_head_word(line);
  const std::string version = lower_case(line);
  // Health checks that were written by hand may name no version.
  head.is_http_1_0 = version == "http/1.0" || version.empty();
  if (version.empty() && head.method && !head.target.empty()) return std::nullopt;
  const auto at = version.rfind("http/");
  if (at == version.npos) return HeadError{};
  if (at > 0) return HeadError{400, "the URL has a space in it; write %20 instead"};
  if (version.starts_with("http/1.")) return std::nullopt;
  return HeadError{505, "this port speaks HTTP/1.1 and HTTP/1.0"};
}

// One line for each name, by that name in lower case. nullopt: a line is malformed.
// KJ would accept blanks before a colon, and keep those behind a value. For a repeated header it
// would keep a copy of all earlier values each time, so that one head could take a gigabyte.
std::optional<std::map<std::string, std::string>> joined_header_lines(std::string_view text) {
  std::map<std::string, std::string> lines;
  std::string* last = nullptr;
  while (!text.empty()) {
    const std::string_view line = take_head_line(text);
    if (line.empty()) continue;
    if (line.find('\r') != line.npos) return std::nullopt;
    const auto blank = line.find_first_of(kHttpBlanks), colon = line.find(':');
    if (blank == 0 && last != nullptr) {  // it continues the line before
      last->append(line);
      continue;
    }
    if (colon == line.npos || blank < colon) return std::nullopt;
    last = &lines[lower_case(line.substr(0, colon))];
    if (last->size() > colon + 1) {
      last->append(", ").append(trimmed(line.substr(colon + 1)));
    } else {
      *last = line;
    }
  }
  return lines;
}

HeadCheck read_header_lines(std::string_view text, const RequestHead& head,
                            kj::HttpHeaders& headers) {
  const auto malformed = [] { return HeadError{400, "a header is not of the form Name: value"}; };
  const auto lines = joined_header_lines(text);
  if (!lines) return malformed();
  std::string all;
  for (const auto& [name, line] : *lines) all.append(line).append("\r\n");
  all += "\r\n";
  auto owned = kj::heapArray<char>(all.data(), all.size());
  const bool parsed = headers.tryParse(owned);
  headers.takeOwnership(kj::mv(owned));
  if (!parsed) return malformed();
  // KJ drops these two if they are empty, and the body would be taken for an empty one.
  const bool takes_body = head.method == kj::HttpMethod::PUT || head.method == kj::HttpMethod::POST;
  if (takes_body && (lines->contains("content-length") || lines->contains("transfer-encoding")) &&
      headers.get(kj::HttpHeaderId::CONTENT_LENGTH) == nullptr &&
      headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) == nullptr) {
    return HeadError{400, "Content-Length or Transfer-Encoding is empty"};
  }
  return std::nullopt;
}

// The host of an absolute target takes the place of Host, which HTTP/1.0 need not send at all.
void settle_host(RequestHead& head, kj::HttpHeaders& headers) {
  const std::string start = lower_case(std::string_view(head.target).substr(0, 8));
  if (start.starts_with("http://") || start == "https://") {
    const std::size_t from = start.find("//") + 2;
    const std::size_t to = std::min(head.target.find_first_of("/?", from), head.target.size());
    headers.set(kj::HttpHeaderId::HOST, kj::heapString(head.target.data() + from, to - from));
    head.target.erase(0, to);
    if (!head.target.starts_with('/')) head.target.insert(head.target.begin(), '/');
  } else if (head.is_http_1_0 && headers.get(kj::HttpHeaderId::HOST) == nullptr) {
    headers.set(kj::HttpHeaderId::HOST, "localhost");
  }
}

// Where a proxy might see the end of the body elsewhere, no further request is read.
HeadCheck read_body_length(const kj::HttpHeaders& headers, RequestHead& head) {
  const auto length = headers.get(kj::HttpHeaderId::CONTENT_LENGTH);
  if (headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) != nullptr) {
    const auto codings = header_items(headers, "Transfer-Encoding");
    const bool is_chunked = !codings.empty() && codings.back() == "chunked";
    if (!is_chunked || codings.size() > 1) {
      return HeadError{is_chunked ? 501U : 400U, "Transfer-Encoding can only be chunked"};
    }
    head.body_bytes.reset();
    if (length != nullptr || head.is_http_1_0) head.keeps_alive = false;
    return std::nullopt;
  }
  KJ_IF_MAYBE (text, length) {
    std::uint64_t bytes = 0;
    const auto parsed = std::from_chars(text->begin(), text->end(), bytes);
    if (parsed.ec != std::errc{} || parsed.ptr != text->end()) {
      return HeadError{400, "Content-Length must be one number"};
    }
    head.body_bytes = bytes;
    if (text->size() > 1 && text->startsWith("0")) head.keeps_alive = false;
  }
  return std::nullopt;
}

}  // namespace

std::vector<std::string> header_items(const kj::HttpHeaders& headers, const char* name) {
  std::vector<std::string> items;
  headers.forEach([&](kj::StringPtr found, kj::StringPtr value) {
    if (strcasecmp(found.cStr(), name) != 0) return;
    for (std::string& item : split_list(lower_case(value.cStr()))) items.push_back(std::move(item));
  });
  return items;
}

RequestHead read_request_head(std::string_view text, kj::HttpHeaders& headers) {
  RequestHead head;
  if (text.find('\0') != text.npos) head.error.emplace();
  if (!head.error) head.error = read_request_line(take_head_line(text), head);
  if (!head.error) head.error = read_header_lines(text, head, headers);
  if (head.error) return head;
  settle_host(head, headers);
  head.keeps_alive = !header_has(headers, "Connection", "close") &&
                     (!head.is_http_1_0 || header_has(headers, "Connection", "keep-alive"));
  head.expects_continue = !head.is_http_1_0 && header_has(headers, "Expect", "100-continue");
  head.error = read_body_length(headers, head);
  return head;
}

}  // namespace parley::api
