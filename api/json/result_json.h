// The JSON of answers: what `parley -o json` prints and what the HTTP API sends. Pure.
#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

#include "api/schema/requests.h"
#include "base/result.h"

namespace parley::api {

using Json = nlohmann::ordered_json;

// "quorum", or a JSON number for a level given by number; null for a default that is not known.
Json level_json(const std::string& level);
Json error_json(const Error& error);
Json trace_json(const std::vector<client::TraceRow>& rows);
Json put_json(const client::WriteResult& result);
Json get_json(const client::ReadResult& result);

// On one line. Names and addresses come from peers: bad UTF-8 is replaced.
std::string json_text(const Json& json);

}  // namespace parley::api
