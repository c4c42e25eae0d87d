#include "api/rows/foreign_fields.h"

#include <algorithm>
#include <cmath>

#include "api/rows/json_rows.h"
#include "base/parse_number.h"
#include "base/text.h"

namespace parley::api {
namespace {

// A shell needs quotes around a name with spaces.
std::string expiry_option(const std::string& word, const ImportOptions& options) {
  const bool needs_quotes = options.offers_tables && word.contains(' ');
  return options.spell("expiry", needs_quotes ? "'" + word + "'" : word);
}

// A time before 2001 is a duration, whose value would vanish at once.
std::optional<Expiry> expiry_in(double number, std::string_view unit) {
  const bool is_time = unit.starts_with("unix");
  const double millis = unit.ends_with("ms") ? number : number * 1000;
  if (!(millis >= (is_time ? 1e12 : 1) && millis < 1e15)) return std::nullopt;
  const Expiry expiry{is_time ? Expiry::Kind::At : Expiry::Kind::After, std::llround(millis)};
  return check_expiry(expiry) ? std::optional(expiry) : std::nullopt;
}

Result<std::optional<Expiry>> take_any_expiry(Json& row, const ImportOptions& options) {
  const bool is_settled = !options.expiry_field.empty() && row.contains(options.expiry_field);
  std::optional<Expiry> out;
  std::vector<std::string> taken;
  for (const auto& [name, value] : row.get_ref<const Json::object_t&>()) {
    const bool is_named = !name.empty() && name == options.expiry_field;
    if (!is_named && (!suggests_expiry(name) || std::ranges::contains(options.columns, name)))
      continue;
    taken.push_back(name);
    if (value.is_null() || options.ignores_expiry) continue;
    if (value.is_structured())
      return invalid("single fields or members cannot expire, as " + shown_field(name) +
                     " may want");
    if (is_settled && !is_named) continue;
    const bool is_known = name == "ttl" || name == "expires_at" || name == "expiration";
    const std::string text = plain_text(value);
    if (!is_named && !(is_known && options.has_own_fields())) {
      if (text == "-1") continue;
      return unread_expiry(name, options);
    }
    if (out) return invalid("give only one ttl or expires_at");
    auto read = read_any_expiry(name, text, options);
    if (!read) return read;
    out = *read;
  }
  for (const std::string& name : taken) row.erase(name);
  return out;
}

}  // namespace

bool suggests_expiry(std::string_view name) {
  const std::string word = lower_case(name.substr(0, 64));
  return word.contains("expir") || word.starts_with("ttl") || word.ends_with("ttl");
}

Error unread_expiry(std::string_view name, const ImportOptions& options) {
  return doubt(shown_field(name) + " may tell when the value expires: " +
               expiry_option(key_text(name.substr(0, 64)), options) + " reads it, and " +
               options.spell("expiry", "none") + " ignores every expiry in the file");
}

Result<std::optional<Expiry>> read_any_expiry(std::string_view name, std::string_view text,
                                              const ImportOptions& options) {
  text = trimmed(text);
  if (text.empty()) return std::optional<Expiry>();
  const std::string field = key_text(name.substr(0, 64));
  const auto number = parse_number<double>(text);
  if (!number) {
    const bool is_time = name == kExpiryColumn || text.find('-', 1) != text.npos;
    const auto expiry = is_time ? parse_expiry_time(text) : parse_ttl(text);
    if (!expiry) return invalid(field + ": " + expiry.error().message);
    return std::optional(*expiry);
  }
  if (*number == -1) return std::optional(Expiry::never());
  std::string ways;
  for (const auto& [unit, meaning] : kExpiryUnits) {
    const auto expiry = expiry_in(*number, unit);
    if (expiry && unit == options.expiry_unit &&
        lower_case(name) == lower_case(options.expiry_field))
      return expiry;
    if (expiry)
      ways += (ways.empty() ? "" : ", or ") + expiry_option(field + ":" + unit, options) + meaning;
  }
  const std::string what = field + " is " + shown_field(text);
  if (ways.empty()) return invalid(what + ", which is no TTL and no time");
  return doubt(what + ", whose unit is not clear: say " + ways);
}

Result<bool> adopt_fields(Json& row, const ImportOptions& options, std::optional<Expiry>& expiry,
                          std::optional<std::uint64_t>& database) {
  if (!row.is_object()) return true;
  if (const auto key = row.find("key"); key != row.end() && key->is_number_integer())
    *key = plain_text(*key);
  const bool is_typed = options.has_own_fields() && row.contains("type");
  const bool has_db = is_typed && row.contains("db") && row.at("db").is_number_unsigned();
  if (options.database && !has_db) {
    return doubt(options.spell("db", std::to_string(*options.database)) +
                 " needs rows with the fields db, key and type: without it all rows are taken");
  }
  if (is_typed) {
    if (has_db) {
      const auto number = row.at("db").get<std::uint64_t>();
      if (options.database.value_or(number) != number) return false;
      if (database.value_or(number) != number)
        return doubt("the dump has the keys of several databases: import each by itself, as with " +
                     options.spell("db", std::to_string(number)));
      database = number;
      for (const char* name : {"db", "size", "encoding"}) row.erase(name);
    }
    for (const char* name : {"time", "timestamp", "event", "mem", "memoryUsage"}) row.erase(name);
    for (const char* name : {"hash", "members"}) {
      if (row.contains("value") || !row.contains(name)) continue;
      Json value = std::move(row.at(name));
      row.erase(name);
      row["value"] = std::move(value);
    }
  }
  const auto taken = take_any_expiry(row, options);
  if (!taken) return taken.error();
  expiry = *taken;
  return true;
}

}  // namespace parley::api
