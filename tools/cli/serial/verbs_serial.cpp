#include "tools/cli/serial/verbs_serial.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "api/json/value_json.h"
#include "api/schema/commands.h"
#include "base/text.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/trace_output.h"
#include "tools/cli/serial/serial_options.h"
#include "tools/cli/verbs/verbs_data.h"
#include "values/table.h"

namespace parley::cli {
namespace {

using ReplyKind = CommandReply::Kind;

Json applied_json(const client::ApplyResult& result) {
  Json json = api::apply_json(result);
  if (!result.trace.empty()) json["trace"] = trace_json(result.trace);
  return json;
}

Json replies_json(const CommandLine& line, const client::ApplyResult& result) {
  Json json = applied_json(result);
  if (!is_crdt_verb(line.verb) || result.replies.empty()) return json;
  json.erase("replies");
  const bool counts = line.verb == "crdt-set add" || line.verb == "crdt-set remove";
  json[counts ? "count" : "value"] = api::reply_json(result.replies.front());
  return json;
}

void print_details(const CommandLine& line, const client::ApplyResult& result) {
  if (line.output == OutputForm::Json) return;
  if (!result.trace.empty()) std::fputs(trace_text("trace", result.trace).c_str(), stderr);
  const bool is_unknown = result.outcome == client::Outcome::Unknown;
  if ((line.verbose || is_unknown) && !result.replicas.empty()) print_receipt(result);
}

const char* advice_after_unknown(const CommandLine& line) {
  if (line.verb == "id") return "ask again: the ids of this attempt are only skipped";
  if (client::updates_crdt(line.serial.commands)) {
    return "it counts once or not at all, and repeating it would be a second update";
  }
  if (!line.serial.op.is_nil()) {
    return "repeat it with the same --op-id within 10 minutes of the first attempt: it is applied "
           "at most once";
  }
  return "it may still take effect, and repeating it would be a second operation; only an --op-id "
         "that is given from the first attempt on makes a retry safe";
}

const CommandReply* first_error(const client::ApplyResult& result) {
  const auto found = std::ranges::find(result.replies, ReplyKind::Error, &CommandReply::kind);
  return found == result.replies.end() ? nullptr : &*found;
}

// A command that replies with an error does not undo the others.
ExitCode print_reply_error(const CommandLine& line, const client::ApplyResult& result,
                           const CommandReply& reply) {
  const bool is_conflict = reply.text.starts_with("CONFLICT");
  std::string message = result.has_changed      ? "written in part: "
                        : is_serial_write(line) ? "not written: "
                                                : "";
  if (line.serial.commands.size() > 1) {
    message += fmt::format("command {}: ", &reply - result.replies.data() + 1);
  }
  message += reply.text;
  print_note("parley: " + message);
  if (line.output == OutputForm::Json) {
    const char* code = is_conflict ? "conflict" : to_text(ErrorCode::InvalidArgument);
    Json json = {{"error", {{"code", code}, {"message", message}}}};
    json.update(applied_json(result));
    print_json(json);
  }
  return result.has_changed ? kUnknown : is_conflict ? kConflict : kUsage;
}

ExitCode print_failure(const CommandLine& line, const client::ApplyResult& result, Error error) {
  print_details(line, result);
  if (const CommandReply* reply = first_error(result))
    return print_reply_error(line, result, *reply);
  if (result.outcome == client::Outcome::NotWritten && is_serial_write(line) &&
      !error.message.starts_with("not written")) {
    error.message = "not written: " + error.message;
  }
  const ExitCode code = fail_read(line, error, result.connected, applied_json(result));
  if (result.outcome == client::Outcome::Unknown) {
    if (!result.is_decided) print_note(advice_after_unknown(line));
    return kUnknown;
  }
  if (!line.serial.op.is_nil() && !result.is_decided && code != kUsage) {
    print_note("this says nothing about an earlier attempt with the same --op-id");
  }
  if (line.output == OutputForm::Table) print_versions(result.values);
  if (line.output != OutputForm::Json) print_values(line, result.values);
  return code;
}

// One line for each string or number. A table keeps the pairs of a map on one line.
void print_reply(const CommandLine& line, const CommandReply& reply, bool is_alone) {
  const bool is_raw = line.output == OutputForm::Raw;
  switch (reply.kind) {
    case ReplyKind::Nil: return is_alone ? void() : print_line(is_raw ? "" : "(nil)");
    case ReplyKind::Integer: return print_line(std::to_string(reply.integer));
    case ReplyKind::Status: return print_line(reply.text);
    case ReplyKind::Error: return is_alone ? void() : print_line("(error) " + reply.text);
    case ReplyKind::String:
      if (is_alone) return print_values(line, {{.value = reply.text, .version = {}}});
      return print_line(is_raw ? reply.text : key_text(reply.text));
    case ReplyKind::Array:
    case ReplyKind::Map:
    case ReplyKind::Set: break;
  }
  for (std::size_t i = 0; i < reply.items.size(); ++i) {
    const CommandReply& item = reply.items[i];
    if (!is_raw && reply.kind == ReplyKind::Map && i % 2 == 0 && item.kind == ReplyKind::String) {
      std::fputs((key_text(item.text) + "\t").c_str(), stdout);
    } else {
      print_reply(line, item, false);
    }
  }
}

}  // namespace

bool is_serial_write(const CommandLine& line) {
  if (line.serial.commands.empty()) {
    return line.verb == "incr" || line.verb == "id" || line.serial.has_condition();
  }
  const auto effect = values::check(line.serial.commands);
  return effect && *effect != values::Effect::Reads;
}

ExitCode write_if(client::Client& client, const CommandLine& line) {
  const client::Condition& condition = line.serial.condition;
  const client::ApplyResult result =
      line.verb == "del" ? client.del_if(line.key, condition, write_options(line))
                         : client.put_if(line.key, line.value, condition, write_options(line));
  if (result.error) return print_failure(line, result, *result.error);
  return print_write(line, result);
}

ExitCode increment(client::Client& client, const CommandLine& line) {
  const auto result = client.increment(line.key, line.serial.by, write_options(line));
  if (result.error) return print_failure(line, result, *result.error);
  print_details(line, result);
  Json json = applied_json(result);
  json.erase("replies");
  json["value"] = api::integer_json(result.number);
  line.output == OutputForm::Json ? print_json(json) : print_line(std::to_string(result.number));
  return kOk;
}

ExitCode print_ids(client::Client& client, const CommandLine& line) {
  const auto result = client.ids(line.serial.count, line.serial.name, write_options(line));
  if (result.error) return print_failure(line, result, *result.error);
  print_details(line, result);
  std::vector<std::string> ids;
  ids.reserve(line.serial.count);
  for (std::uint32_t i = 0; i < line.serial.count; ++i) {
    ids.push_back(std::to_string(result.number + i));
  }
  if (line.output != OutputForm::Json) {
    for (const std::string& id : ids) print_line(id);
    return kOk;
  }
  Json json = applied_json(result);
  json.erase("replies");
  json["ids"] = ids;
  print_json(json);
  return kOk;
}

ExitCode apply_commands(client::Client& client, const CommandLine& line) {
  const std::vector<Command>& commands = line.serial.commands;
  const client::ApplyResult result = is_serial_write(line)
                                         ? client.apply(line.key, commands, write_options(line))
                                         : client.query(line.key, commands, read_options(line));
  if (result.error) return print_failure(line, result, *result.error);
  print_details(line, result);
  const bool is_alone = result.replies.size() == 1;
  if (line.output != OutputForm::Json) {
    for (const CommandReply& reply : result.replies) print_reply(line, reply, is_alone);
  }
  if (const CommandReply* reply = first_error(result))
    return print_reply_error(line, result, *reply);
  if (line.output == OutputForm::Json) print_json(replies_json(line, result));
  if (!is_alone || result.has_changed || result.replies.front().kind != ReplyKind::Nil) return kOk;
  print_note("parley: the reply is nil");
  return kNegative;
}

}  // namespace parley::cli
