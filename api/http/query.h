// The parameters behind the question mark of a request. Pure.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/units.h"
#include "replication/level.h"
#include "storage/store.h"

namespace parley::api {

// All errors are InvalidArgument, with one line that says what is wrong.
Result<Bytes> uri_decoded(std::string_view text);
std::string uri_encoded(std::string_view bytes);

// "level=one" of "/v1/default/k?level=one".
inline std::string_view query_of(std::string_view target) {
  const auto mark = target.find('?');
  return mark == target.npos ? std::string_view() : target.substr(mark + 1);
}

// Gives each parameter to `take`. One that is not among the `known` may be a mistyped level: then
// the request is refused.
using TakeParameter = std::function<Status(const std::string& name, const std::string& text)>;
Status read_parameters(std::string_view query, const std::vector<std::string>& known,
                       const TakeParameter& take);

// Takes the parameter of that name out of the query. Empty: it is not there.
Result<std::string> take_parameter(std::string& query, std::string_view name);

Status read_level(const std::string& text, std::optional<replication::Level>& out,
                  const char* name = "level");
Status read_dc(const std::string& text, std::string& out);
Status read_timeout(const std::string& text, std::optional<Duration>& out);
Status read_priority(const std::string& text, bool& is_background);
Status read_durability(const std::string& text, storage::Durability& out);
Status read_limit(const std::string& text, std::size_t& out);
// One without a value is on.
Status read_switch(const std::string& name, const std::string& text, bool& out);

}  // namespace parley::api
