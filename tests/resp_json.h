// Replies in RESP2 as JSON, so that tests can take them apart.
#pragma once

#include <string>
#include <string_view>

namespace parley {

// It takes one reply from the front. A status or an error is a string with its + or -.
template <typename Json>
Json take_resp(std::string_view& bytes) {
  const std::string line(bytes.substr(0, bytes.find("\r\n")));
  bytes = bytes.substr(line.size() + 2);
  if (line[0] == '+' || line[0] == '-') return line;
  const long long number = std::stoll(line.substr(1));
  if (line[0] == ':') return number;
  if (number < 0) return nullptr;
  const auto size = static_cast<std::size_t>(number);
  if (line[0] == '$') {
    const std::string text(bytes.substr(0, size));
    bytes = bytes.substr(size + 2);
    return text;
  }
  Json items = Json::array();
  while (items.size() < size) items.push_back(take_resp<Json>(bytes));
  return items;
}

}  // namespace parley
