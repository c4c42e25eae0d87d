#include "api/http/query.h"

#include <kj/encoding.h>

#include <algorithm>
#include <charconv>

#include "base/option.h"
#include "base/text.h"

namespace parley::api {
namespace {

// What stands in an answer of what was sent.
std::string shown(std::string_view text) {
  constexpr std::size_t kShownMost = 64;
  return "'" + std::string(text.substr(0, kShownMost)) + "'";
}

Result<Bytes> parameter_value(std::string_view text) {
  std::string value(text);
  std::replace(value.begin(), value.end(), '+', ' ');  // as forms write it, and many libraries
  return uri_decoded(value);
}

}  // namespace

Result<Bytes> uri_decoded(std::string_view text) {
  const auto bytes = kj::decodeBinaryUriComponent(kj::arrayPtr(text.data(), text.size()));
  if (bytes.hadErrors) return invalid(shown(text) + " is wrongly percent-encoded");
  return Bytes(reinterpret_cast<const char*>(bytes.begin()), bytes.size());
}

std::string uri_encoded(std::string_view bytes) {
  return kj::encodeUriComponent(kj::arrayPtr(bytes.data(), bytes.size())).cStr();
}

Result<std::string> take_parameter(std::string& query, std::string_view name) {
  const auto at = ("&" + query).find("&" + std::string(name) + "=");
  if (at == query.npos) return std::string();
  const std::string one = query.substr(at, query.find('&', at) - at);
  query.erase(at, one.size());
  return parameter_value(std::string_view(one).substr(name.size() + 1));
}

Status read_parameters(std::string_view query, const std::vector<std::string>& known,
                       const TakeParameter& take) {
  while (!query.empty()) {
    const std::string_view one = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(one.size() + 1, query.size()));
    if (one.empty()) continue;
    const auto equals = std::min(one.find('='), one.size());
    const auto name = uri_decoded(one.substr(0, equals));
    if (!name) return name.error();
    const auto text = parameter_value(one.substr(std::min(equals + 1, one.size())));
    if (!text) return text.error();
    if (std::find(known.begin(), known.end(), *name) == known.end()) {
      std::string all;
      for (const std::string& word : known) all += (all.empty() ? "" : ", ") + word;
      return invalid("there is no parameter " + shown(*name) + " here; there are " + all);
    }
    if (Status read = take(*name, *text); !read) return read;
  }
  return Done{};
}

Status read_level(const std::string& text, std::optional<replication::Level>& out,
                  const char* name) {
  const auto level = replication::parse_level(lower_case(text));
  if (!level) return invalid(std::string(name) + ": " + level.error().message);
  out = *level;
  return Done{};
}

Status read_dc(const std::string& text, std::string& out) {
  if (!is_name(text)) return invalid("dc must be the name of a data centre");
  out = text;
  return Done{};
}

Status read_timeout(const std::string& text, std::optional<Duration>& out) {
  const auto timeout = parse_duration(text);
  if (!timeout) return invalid("timeout: " + timeout.error().message);
  if (*timeout < 1ms) return invalid("timeout must be 1ms or more");
  out = *timeout;
  return Done{};
}

Status read_priority(const std::string& text, bool& is_background) {
  if (text != "normal" && text != "background")
    return invalid("priority must be normal or background");
  is_background = text == "background";
  return Done{};
}

Status read_durability(const std::string& text, storage::Durability& out) {
  if (text != "fsync" && text != "memory") return invalid("durability must be fsync or memory");
  out = text == "memory" ? storage::Durability::Memory : storage::Durability::Fsync;
  return Done{};
}

Status read_limit(const std::string& text, std::size_t& out) {
  const char* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, out);
  if (parsed.ec == std::errc{} && parsed.ptr == end) return Done{};
  return invalid("limit must be a whole number");
}

Status read_switch(const std::string& name, const std::string& text, bool& out) {
  const auto on = text.empty() ? Result<bool>(true) : parse_switch(text);
  if (!on) return invalid(name + ": " + on.error().message);
  out = *on;
  return Done{};
}

}  // namespace parley::api
