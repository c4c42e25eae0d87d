// parse_json(). The library's own way to build an ordered object takes quadratic time, which a hash
// with many fields cannot afford.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>

#include "api/rows/json_rows.h"

namespace parley::api {
namespace {

constexpr std::size_t kMaxDepth = 100;
// No hash or set of the largest value size has so many fields or members.
constexpr std::size_t kMaxMembers = 700'000;

std::string why_no_json(std::string_view text, std::size_t column) {
  if (!is_utf8(text)) return "it is no UTF-8: save it as UTF-8";
  if (column > text.size()) return "the JSON is cut short";
  const auto lines = std::ranges::count(text.substr(0, column), '\n');
  if (lines > 0) return "it is no JSON, from its line " + std::to_string(lines + 1) + " on";
  return "it is no JSON, from column " + std::to_string(column) + " on";
}

// Takes the events of the library's parser, which stops when one of them returns false.
class JsonBuilder {
 public:
  enum class Kind : std::uint8_t { Row, Value, Exact };
  JsonBuilder(std::string_view text, std::size_t max_values, Kind kind)
      : text_(text), kind_(kind), events_left_(2 * max_values) {}

  Result<Json> build() {
    // The parser takes a NUL for the end. C programs leave one there, and nothing is lost by it.
    if (const auto nul = text_.find('\0');
        nul != text_.npos && (nul == 0 || nul + 1 < text_.size())) {
      return invalid("there is a NUL byte");
    }
    // The parser's errors quote each control character in eight bytes, and are copied several
    // times.
    const auto is_control = [](unsigned char c) { return c < ' '; };
    if (text_.size() > kMaxRowValueBytes &&
        std::cmp_greater(std::ranges::count_if(text_, is_control), kMaxRowValueBytes))
      return Error{ErrorCode::TooLarge, "it has too many tabs or other control characters"};
    open_.emplace_back();
    if (!Json::sax_parse(text_, this)) return error_;
    if (!repeated_.empty()) return invalid("the field " + repeated_ + " is there twice");
    return std::move(open_.front().items.front());
  }

  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  // A zero without a sign comes as unsigned.
  bool number_integer(Json::number_integer_t value) {
    return add(kind_ == Kind::Exact && value == 0 ? literal_json("-0") : Json(value));
  }
  bool number_unsigned(Json::number_unsigned_t value) { return add(value); }
  bool number_float(double value, const std::string& text) {
    return add(kind_ == Kind::Exact ? literal_json(text) : Json(value));
  }
  bool string(const std::string& value) { return add(value); }
  bool binary(const Json::binary_t&) { return add(nullptr); }
  bool start_array(std::size_t) {
    if (!open_.back().is_collection || open_.back().fields.empty()) return start();
    // It has the concurrent values of a map's field.
    if (!count(members_left_)) return false;
    open_.emplace_back().is_collection = true;
    return true;
  }
  bool start_object(std::size_t) { return start(); }
  bool end_array() { return end(std::move(open_.back().items)); }
  bool end_object() {
    auto& fields = open_.back().fields;
    return end(Json::object_t(std::make_move_iterator(fields.begin()),
                              std::make_move_iterator(fields.end())));
  }
  // The last field of a name counts. A hash keeps both, so that its reader can object.
  bool key(const std::string& name) {
    Open& object = open_.back();
    const std::size_t end = object.fields.size();
    object.field = object.is_collection ? end : object.places.try_emplace(name, end).first->second;
    if (object.field == end) {
      object.fields.emplace_back(name, nullptr);
    } else if (kind_ == Kind::Exact || (is_row_field(name) && name != "type")) {
      repeated_ = shown_field(name);
    }
    return object.is_collection || count(events_left_);
  }
  bool parse_error(std::size_t column, const std::string&, const Json::exception& error) {
    constexpr int kNumberOverflow = 406;
    error_ = invalid(error.id == kNumberOverflow ? "a number in it is too large"
                                                 : why_no_json(text_, column));
    return false;
  }

 private:
  struct Open {
    bool is_collection = false;  // it stands where a hash, set or map does
    Json::array_t items;
    std::vector<std::pair<std::string, Json>> fields;
    std::map<std::string, std::size_t> places;  // of the fields
    std::size_t field = 0;                      // whose value comes next
  };

  bool count(std::size_t& left) {
    if (open_.size() - 1 <= kMaxDepth) return left-- > 0;
    error_.message = "it is nested more than " + std::to_string(kMaxDepth) + " levels deep";
    return false;
  }
  bool add(Json value) {
    Open& parent = open_.back();
    const bool is_member =
        parent.is_collection && (value.is_string() || (value.is_array() && !parent.fields.empty()));
    Json& place =
        parent.fields.empty() ? parent.items.emplace_back() : parent.fields[parent.field].second;
    place = std::move(value);
    return count(is_member ? members_left_ : events_left_);
  }
  bool start() {
    if (!count(events_left_)) return false;
    const Open& parent = open_.back();
    const std::string_view name =
        parent.fields.empty() ? std::string_view() : parent.fields[parent.field].first;
    const bool is_value = parent.fields.empty()
                              ? kind_ == Kind::Value && open_.size() == 1
                              : export_field_of(name) == "value" || name == "siblings" ||
                                    name == "hash" || name == "members";
    open_.emplace_back().is_collection = is_value && kind_ != Kind::Exact;
    return true;
  }
  bool end(Json value) {
    open_.pop_back();
    return add(std::move(value));
  }

  const std::string_view text_;
  const Kind kind_;
  std::size_t events_left_;  // two of each list and object, and of each field
  std::size_t members_left_ = kMaxMembers;
  std::vector<Open> open_;  // the first one is a list for the result
  std::string repeated_;
  Error error_{ErrorCode::TooLarge, "it has too many values"};
};

}  // namespace

Result<Json> parse_json(std::string_view text, std::size_t max_values) {
  return JsonBuilder(text, max_values, JsonBuilder::Kind::Row).build();
}

Result<Json> parse_value_json(std::string_view text, std::size_t max_values) {
  return JsonBuilder(text, max_values, JsonBuilder::Kind::Value).build();
}

Result<Json> parse_exact_json(std::string_view text, std::size_t max_values) {
  return JsonBuilder(text, max_values, JsonBuilder::Kind::Exact).build();
}

Result<Json> parse_item(const JsonItem& item, std::size_t max_values,
                        Result<Json> (*parse)(std::string_view, std::size_t)) {
  auto json = item.wrong != nullptr ? invalid(item.wrong) : parse(item.text, max_values);
  if (json || item.is_alone || Json::accept(item.text)) return json;
  return doubt(json.error().message);
}

}  // namespace parley::api
