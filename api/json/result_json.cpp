#include "api/json/result_json.h"

#include <array>
#include <cstddef>

#include "api/json/json_draft.h"
#include "api/json/value_json.h"

namespace parley::api {

Json level_json(const std::string& level) {
  if (level.empty()) return nullptr;
  const bool number = level.find_first_not_of("0123456789") == std::string::npos;
  return number ? Json(std::stoul(level)) : Json(level);
}

Json error_json(const Error& error) {
  Json json = {{"code", to_text(error.code)}, {"message", error.message}};
  if (error.retry_after_ms > 0) json["retry_after_ms"] = error.retry_after_ms;
  return json;
}

Json trace_json(const std::vector<client::TraceRow>& rows) {
  Json out = Json::array();
  for (const auto& row : rows) {
    const bool answered = row.answered_us >= 0;
    out.push_back({{"node", row.node},
                   {"address", row.address},
                   {"what", row.what},
                   {"sent_us", row.sent_us},
                   {"answered_us", answered ? Json(row.answered_us) : Json(nullptr)},
                   {"outcome", answered ? Json(row.outcome) : Json(nullptr)}});
  }
  return out;
}

Json put_json(const client::WriteResult& result) {
  static constexpr std::array<const char*, 3> kOutcomes = {"ok", "not_written", "unknown"};
  Json replicas = Json::array();
  for (const auto& replica : result.replicas) {
    Json row = {{"node", replica.node}, {"address", replica.address}, {"state", replica.state}};
    if (!replica.hint_holder.empty()) row["hint_holder"] = replica.hint_holder;
    if (!replica.dc.empty()) row["dc"] = replica.dc;
    replicas.push_back(std::move(row));
  }
  Json json = {{"outcome", kOutcomes[static_cast<std::size_t>(result.outcome)]},
               {"version", result.version},
               {"context", to_base64url(result.context)},
               {"level", level_json(result.level)},
               {"required", result.required},
               {"replicas", std::move(replicas)},
               {"hint_holders", result.hint_holders}};
  if (result.is_degraded) json["degraded"] = true;
  if (result.is_partial) json["partial"] = true;
  if (!result.dc.empty()) json["dc"] = result.dc;
  if (!result.trace.empty()) json["trace"] = trace_json(result.trace);
  return json;
}

Json get_json(const client::ReadResult& result) {
  Json json = {{"found", result.found},
               {"values", values_json(result.values)},
               {"context", to_base64url(result.context)},
               {"level", level_json(result.level)},
               {"required", result.required},
               {"asked", result.asked},
               {"answered", result.answered},
               {"agreed", result.agreed},
               {"repaired", result.repaired},
               {"from_hint", result.from_hint}};
  if (result.is_degraded) json["degraded"] = true;
  if (result.is_partial) json["partial"] = true;
  if (!result.dc.empty()) json["dc"] = result.dc;
  if (!result.trace.empty()) json["trace"] = trace_json(result.trace);
  return json;
}

std::string json_text(const Json& json) {
  std::string draft = json_draft(json);
  std::size_t controls = 0;
  for (const char one : std::string_view(draft))
    controls += static_cast<unsigned char>(one) < ' ' ? 1 : 0;
  if (controls == 0) return draft;
  std::string text;
  text.reserve(draft.size() + 5 * controls + 1);  // most callers add a line end
  escape_draft(draft, JsonCharset::Utf8, text.npos, text);
  return text;
}

}  // namespace parley::api
