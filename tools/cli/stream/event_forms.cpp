#include "tools/cli/stream/event_forms.h"

#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "base/collection.h"
#include "base/text.h"

namespace parley::cli {

std::string name_of_event(const client::FeedEvent& event) {
  using enum client::FeedEvent::Kind;
  if (event.kind != Change) return event.kind == Reset ? "reset" : "synced";
  return event.values.empty() ? "delete" : "put";
}

std::string event_line(OutputForm form, const client::FeedEvent& event) {
  if (form == OutputForm::Json) return api::json_text(api::event_json(event)) + "\n";
  if (form == OutputForm::Raw) return event.key.empty() ? "" : event.key + "\n";
  std::string text = name_of_event(event);
  if (!event.key.empty()) text += "\t" + key_text(event.key);
  for (const client::Value& value : event.values) text += "\t" + key_text(api::value_text(value));
  return text + "\n";
}

std::string message_line(OutputForm form, const client::ChannelMessage& message) {
  if (form == OutputForm::Raw) return message.payload + "\n";
  if (form == OutputForm::Table) {
    return key_text(message.channel) + "\t" + key_text(message.payload) + "\n";
  }
  api::Json json = {{"event", "message"}};
  api::put_bytes(json, "channel", message.channel);
  api::put_bytes(json, "message", message.payload);
  if (message.pattern) api::put_bytes(json, "pattern", *message.pattern);
  return api::json_text(json) + "\n";
}

bool is_context_too_long(const client::FeedEvent& event) {
  return ("PARLEY_CONTEXT=" + to_base64url(event.context)).size() > kMaxVariableBytes;
}

std::vector<ProgramInput> event_inputs(const CommandLine& line, const client::FeedEvent& event) {
  std::string endpoints;
  for (const std::string& one : line.endpoints) endpoints += (endpoints.empty() ? "" : ",") + one;
  ProgramInput common;
  common.variables = {{"PARLEY_EVENT", name_of_event(event)},
                      {"PARLEY_ENDPOINTS", endpoints},
                      {"PARLEY_KEYSPACE", line.keyspace},
                      {"PARLEY_KEY", event.key},
                      {"PARLEY_KEY_HEX", to_hex(event.key)},
                      {"PARLEY_SIBLINGS", std::to_string(event.values.size())},
                      {"PARLEY_TYPE", std::nullopt},
                      {"PARLEY_CONTEXT", ""}};
  if (!line.dc.empty()) common.variables["PARLEY_DC"] = line.dc;
  // Cut short, it would name another key.
  if (event.key.find('\0') != Bytes::npos) common.variables["PARLEY_KEY"] = std::nullopt;
  if (line.output == OutputForm::Json) common.data = event_line(line.output, event);
  const bool is_per_value = line.output != OutputForm::Json && !event.values.empty();
  std::vector<ProgramInput> inputs(is_per_value ? event.values.size() : 1, common);
  for (std::size_t i = 0; is_per_value && i < inputs.size(); ++i) {
    inputs[i].data = api::value_text(event.values[i]);
    inputs[i].variables["PARLEY_TYPE"] = to_text(event.values[i].type);
  }
  // With it, an earlier run could delete siblings that have not been handled.
  if (!is_context_too_long(event))
    inputs.back().variables["PARLEY_CONTEXT"] = to_base64url(event.context);
  return inputs;
}

}  // namespace parley::cli
