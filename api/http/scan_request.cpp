#include "api/http/scan_request.h"

#include <charconv>
#include <utility>

#include "api/http/batch.h"
#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "base/text.h"

namespace parley::api {
namespace {

using replication::ScanWants;

// A cursor is a token, and in a keyspace with a separator "TOKEN-KEY" with the key in base64url.
// The dash is there even without a key. So a program that keeps only the number is refused at its
// second page, instead of reading the beginning of a large partition for ever.
std::string scan_cursor_text(const replication::ScanReply& page) {
  if (page.is_last()) return "";
  const std::string token = std::to_string(page.next);
  return page.partitioner.separator ? token + "-" + to_base64url(page.after) : token;
}

Json versioned_row(const replication::ScannedKey& row, bool has_context) {
  Json json;
  put_bytes(json, "key", row.key);
  if (row.values.empty()) return json;
  if (has_context) json["context"] = to_base64url(row.context);
  json["values"] = values_json(values_of(row.values));
  return json;
}

Status read_wants(const std::string& name, const std::string& text, ScanWants& out) {
  bool on = false;
  Status read = read_switch(name, text, on);
  if (!read || !on) return read;
  if (out != ScanWants::Keys) {
    return Error{ErrorCode::InvalidArgument, "values and count exclude each other"};
  }
  out = name == "values" ? ScanWants::Values : ScanWants::Count;
  return Done{};
}

Status read_format(const std::string& text, std::optional<RowFormat>& out) {
  out = row_format_of(text);
  if (!out && text != "json") return invalid("format must be json, jsonl, csv or tsv");
  return Done{};
}

Status read_parameter(const std::string& name, const std::string& text, ListRequest& out) {
  replication::ScanRequest& scan = out.scan;
  if (name == "level") return read_level(text, out.options.level);
  if (name == "dc") return read_dc(text, out.options.dc);
  if (name == "timeout") return read_timeout(text, out.options.timeout);
  if (name == "priority") return read_priority(text, out.options.is_background);
  if (name == "from") return read_scan_cursor(text, scan);
  if (name == "limit") return read_limit(text, scan.rows_most);
  if (name == "prefix") scan.filter.prefix = text;
  if (name == "match") scan.filter.pattern = text;
  if (name == "values" || name == "count") return read_wants(name, text, scan.wants);
  if (name == "format") return read_format(text, out.format);
  if (name == "spreadsheet") return read_switch(name, text, out.spreadsheet);
  if (name == "exact") return read_switch(name, text, out.is_exact);
  if (name == "with_expiry") return read_switch(name, text, out.with_expiry);
  if (name == "with_types") return read_switch(name, text, out.with_types);
  if (name == "with_versions") return read_switch(name, text, out.with_versions);
  if (name == "skip_siblings") return read_switch(name, text, out.skips_siblings);
  return Done{};
}

}  // namespace

Status read_scan_cursor(std::string_view text, replication::ScanRequest& out) {
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), out.from);
  text.remove_prefix(static_cast<std::size_t>(parsed.ptr - text.data()));
  out.after = text.starts_with('-') ? from_base64url(text.substr(1)) : std::nullopt;
  if (parsed.ec != std::errc{} || (!text.empty() && !out.after))
    return invalid("from must be a whole number, or next of the page before");
  if (out.from == 0 && !out.after) out.after.emplace();
  return Done{};
}

Result<ListRequest> read_list_request(std::string_view target) {
  ListRequest out;
  const auto keyspace = uri_decoded(batch_keyspace(target).value_or(""));
  if (!keyspace) return keyspace.error();
  out.keyspace = *keyspace;
  out.scan.rows_most = 0;
  out.scan.after.emplace();
  const Status read =
      read_parameters(query_of(target),
                      {"level", "timeout", "from", "limit", "prefix", "match", "values", "count",
                       "format", "skip_siblings", "spreadsheet", "exact", "with_expiry",
                       "with_types", "with_versions", "priority", "dc"},
                      [&out](const std::string& name, const std::string& text) {
                        return read_parameter(name, text, out);
                      });
  if (!read) return read.error();
  const bool is_csv = out.format == RowFormat::Csv || out.format == RowFormat::Tsv;
  if (is_csv && out.scan.wants != ScanWants::Values)
    return invalid("the formats csv and tsv need values");
  if (out.with_versions && (out.format || out.scan.wants != ScanWants::Values))
    return invalid("with_versions needs values, and the format json");
  if (out.skips_siblings && !is_csv) return invalid("only csv and tsv skip siblings");
  if (out.spreadsheet && !is_csv) return invalid("spreadsheet needs the format csv or tsv");
  if (out.spreadsheet && out.is_exact) return invalid("spreadsheet and exact exclude each other");
  out.scan.rows_most = kv::rows_wanted(out.scan.wants, out.scan.rows_most);
  return out;
}

ListAnswer::ListAnswer(replication::ScanReply page, const ListRequest& request)
    : page_(std::move(page)),
      is_range_(request.scan.range.has_value()),
      has_rows_(request.scan.wants != ScanWants::Count),
      is_object_(!has_rows_ || !request.format),
      has_versions_(is_range_ || request.with_versions),
      writer_({request.format.value_or(RowFormat::JsonLines), request.spreadsheet,
               request.with_expiry, request.with_types, request.is_exact}),
      skips_siblings_(request.skips_siblings) {
  if (is_object_) {
    reply_.body = !has_rows_ ? "{" : is_range_ ? "{\"rows\":[" : "{\"keys\":[";
    return;
  }
  reply_.body = writer_.header();  // so each page can be imported by itself
  reply_.type = request.format == RowFormat::Csv   ? "text/csv; charset=utf-8"
                : request.format == RowFormat::Tsv ? "text/tab-separated-values; charset=utf-8"
                                                   : "application/x-ndjson";
}

// A page ends early rather than become too large for an import. Without a separator it can end
// only between tokens.
bool ListAnswer::ends_before(const std::string& line) {
  if (at_ == 0 || reply_.body.size() + line.size() <= kMaxImportBytes) return false;
  const Bytes& last = page_.rows[at_ - 1].key;
  const Token token = page_.partitioner.token_of(page_.rows[at_].key);
  const bool is_inside = token == page_.partitioner.token_of(last);
  if (is_inside && !page_.partitioner.separator) return false;
  page_.next = token;
  page_.after = is_inside ? last : Bytes();
  page_.rows.resize(at_);
  return true;
}

void ListAnswer::write_row(const replication::ScannedKey& row) {
  if (has_versions_) {
    reply_.body.append(at_ > 0 ? "," : "").append(json_text(versioned_row(row, is_range_)));
    return;
  }
  const client::ScannedKey plain{row.key, values_of(row.values)};
  if (is_object_) {
    reply_.body += (at_ > 0 ? "," : "") + json_text(row_json(plain));
  } else if (writer_.holds(plain)) {
    const std::string line = writer_.line(plain);
    if (!ends_before(line)) reply_.body += line;
  } else if (row.values.size() == 1) {
    (writer_.holds(row.values.front().type) ? expiring_ : typed_) = row.key;
  } else if (skipped_++ == 0) {
    first_skipped_ = row.key;
  }
}

bool ListAnswer::write_part() {
  for (std::size_t work = 0; at_ < page_.rows.size() && work < kPartBytes; ++at_) {
    const replication::ScannedKey& row = page_.rows[at_];
    work += kRowBytes + row.key.size();
    for (const auto& value : row.values) work += value.value.size();
    write_row(row);
  }
  return at_ >= page_.rows.size();
}

HttpReply ListAnswer::take() {
  if (page_.error) return refusal_reply(*page_.error);
  if (skipped_ > 0 && !skips_siblings_) {
    return conflict_reply("the key " + key_text(first_skipped_) +
                          " has several values, and CSV holds one: use the format jsonl, or leave "
                          "such keys out by the option skip_siblings");
  }
  if (!expiring_.empty()) {
    return conflict_reply(
        "the key " + key_text(expiring_) +
        " expires: use the format jsonl, or add a column for that by the option with_expiry");
  }
  if (!typed_.empty()) {
    return conflict_reply(
        "the key " + key_text(typed_) +
        " is a hash, set or counter: use the format jsonl, or add a column for that by "
        "the option with_types");
  }
  if (const Status safe = writer_.check_no_formula("the option "); !safe)
    return conflict_reply(safe.error().message);
  if (skips_siblings_) reply_.headers.emplace_back(kSkippedHeader, std::to_string(skipped_));
  const std::string warning = writer_.warning("the parameter spreadsheet");
  if (!warning.empty()) reply_.headers.emplace_back(kWarningHeader, warning);
  const std::string next = is_range_ ? to_base64url(page_.after) : scan_cursor_text(page_);
  if (is_object_) {
    if (has_rows_) reply_.body += "],";
    Json end = {{"count", page_.count}, {"next", next.empty() ? Json(nullptr) : Json(next)}};
    end["level"] = level_json(page_.level ? to_text(*page_.level) : "");
    if (page_.is_degraded) end["degraded"] = true;
    if (is_range_) end["skipped"] = page_.skipped;
    reply_.body += json_text(end).substr(1) + "\n";
  }
  if (page_.is_degraded) reply_.headers.emplace_back(kDegradedHeader, "true");
  if (!next.empty()) reply_.headers.emplace_back(kNextHeader, next);
  return std::move(reply_);
}

}  // namespace parley::api
