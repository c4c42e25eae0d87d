// Hashes, sets, maps and counters in exports, and in files that people have edited.
#include "api/http/batch.h"
#include "api/rows/json_rows.h"
#include "api/rows/row_writer.h"
#include "tests/catch.h"
#include "tests/unit/api/rows_text.h"

namespace parley::api {
namespace {

client::Value typed(ValueType type, const std::vector<Bytes>& strings) {
  return {encode_collection(type, {strings.begin(), strings.end()}), "", {}, 0, type};
}

TEST_CASE("typed rows: each format gives back type and bytes, also to a batch", "[api][rows]") {
  const std::string format = GENERATE("jsonl", "csv", "tsv");
  const bool has_all_options = GENERATE(false, true);
  std::vector<Bytes> many(24'000);  // more than a line may have of other JSON values
  for (std::size_t i = 0; i < many.size(); ++i) many[i] = std::to_string(i);
  const std::vector<Bytes> odd = {"", "a,\"b\"\r\n\t;", "key", "=1", "value", Bytes("é\0", 3)},
                           binary = {"\xff", "text", "f", ""};
  std::vector<client::Value> values = {
      {R"({"a":"b"})", ""}, {"", ""}, typed(ValueType::CrdtSet, {})};
  for (const char* total : {"0", "-7", "9223372036854775807"})
    values.push_back(typed(ValueType::Counter, {total}));
  for (const ValueType type : {ValueType::Hash, ValueType::Set, ValueType::CrdtSet})
    values.insert(values.end(), {typed(type, odd), typed(type, binary), typed(type, many)});
  std::vector<Bytes> concurrent;  // Each of these fields has two values.
  for (std::size_t i = 0; i < 6000; ++i)
    concurrent.insert(concurrent.end(), {many[i], "b", many[i], "a"});
  for (const auto& strings :
       {{}, odd, binary, concurrent, {"f", "text", "f", "\xff", "f", "", "g", "1"}})
    values.push_back(typed(ValueType::CrdtMap, strings));
  RowWriter writer({row_format_of(format).value_or(RowFormat::JsonLines), has_all_options,
                    has_all_options, true});
  for (const client::Value& value : values) {
    const std::string text = writer.header() + writer.line({"k", {value}});
    INFO(text.substr(0, 200));
    const auto batch = read_batch("/v1/default?format=" + format, text);
    REQUIRE((batch && batch->items.size() == 1 && batch->items[0].request));
    CHECK((batch->items[0].value == value.value && batch->items[0].request->type == value.type));
    const std::string type =
        value.type == ValueType::String ? "" : " " + Bytes(to_text(value.type));
    CHECK(rows_of(text).ends_with(" k=" + value_text(value) + type));
  }
}

TEST_CASE("typed rows: an edited line is read as it is meant, or refused", "[api][rows]") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {R"("value":["b","a","b"],"type":"Set")", R"(1 k=["a","b"] set)"},
      {R"("type":"string","value":"v")", "1 k=v"},
      {R"("value":{"a":"b"})", "1 !value must be a string"},
      {R"("type":"hash","value":{"a":"1","a":"2"})", "1 !a field of the hash is there twice"},
      {R"("type":"hash","value":{"a":1})", "1 !the value of a hash must be"},
      {R"("type":"hash","value":["a","b"])", "1 !the value of a hash must be"},
      {R"("type":"hash","value":"{}")", "1 !the value of a hash must be"},
      {R"("type":"set","value":[])", "1 !a set cannot be empty"},
      {R"("type":"set","value_base64":["?"])", "1 !each string in value_base64"},
      {R"("type":"counter","value":"7")", "1 k=7 counter"},
      {R"("type":"counter","value":1.5)", "1 !the value of a counter must be"},
      {R"("type":"counter","value":9223372036854775808)", "1 !the value of a counter must be"},
      {R"("type":"crdt-map","value":{"a":"2"},"siblings":{"a":["2","1"]})",
       R"(1 k={"a":["2","1"]} crdt-map)"},
      {R"("type":"crdt-map","value":{"a":["2","1"],"b":["3"]})", R"(1 k={"a":["2","1"],"b":"3"})"},
      {R"("type":"crdt-map","value":{"a":"new"},"siblings":{"a":["2","1"]})", "1 !'siblings' must"},
      {R"("type":"crdt-map","value":{},"siblings":{"a":["2","1"]})", "1 !'siblings' must"},
      {R"("type":"crdt-map","value":{"a":"1"},"siblings":["1"])", "1 !'siblings' must"},
      {R"("type":"crdt-map","value":{"a":"1"},"siblings":{"a":["1",2]})",
       "1 !the value of a crdt-map"},
      {R"("type":"crdt-map","value":{"a":[]})", "1 !the value of a crdt-map must be"},
      {R"("type":"crdt-map","value":{"a":"1","a":"2"})",
       "1 !a field of the crdt-map is there twice"},
      {R"("type":"hash","value":{"a":["1","2"]})", "1 !the value of a hash must be"},
      {R"("type":"hash","value":{"a":"1"},"siblings":{"a":["1","2"]})",
       "1 !the field 'siblings' must"},
      {R"("values":[{"type":"hash","value":{"a":"1"},"siblings":{"a":["1","2"]}}])",
       "1 !the field 'siblings' must"},
      {R"("type":"list","value":["a"])", "1 !a value is a string, hash or set"},
      {R"("type":"set","values":[{"value":"a"}])", "1 !the field 'type' must stand"}};
  for (const auto& [fields, read] : cases)
    CHECK_THAT(rows_of(R"({"key":"k",)" + fields + "}"), Catch::Matchers::StartsWith(read));
  const std::string header = "key,value,key_base64,value_base64,value_type\n";
  CHECK(rows_of(header + "k,v,,,\n") == "2 k=v");
  CHECK(rows_of(header + "k,v,,,").starts_with("2 !the file may be cut short"));
  CHECK(rows_of(header + "k,v,,,ha").starts_with("2 !value_type must be"));
  CHECK(rows_of(header + "k,v,,,set\n").starts_with("2 !the set: "));
}

TEST_CASE("typed rows: the types of other programs change no value", "[api][rows]") {
  CHECK(rows_of(R"({"key":"k","type":"hash","value":"v"})", {"key,value"}) == "1 k=v");
  CHECK(rows_of(R"({"key":"k","type":"counter","value":"7"})", {"key,value"}) == "1 k=7");
  CHECK(rows_of("key,value,key_base64,value_base64,type\nk,v,,,set\n") == "2 k=v");
  CHECK(rows_of("key,value,value_type\nk,7,integer\n") == "2 k=7");
  CHECK(rows_of("key,value,value_type\nk,[],set\n").starts_with("2 !!value_type is"));
  CHECK(rows_of("key,value,value_type\nk,[],set\n", {"key,value"}) == "2 k=[]");
}

TEST_CASE("typed rows: the members of a set are bounded", "[api][rows]") {
  std::string text = "[";
  for (int i = 0; i < 700'000; ++i) text += R"("",)";
  const auto json = parse_value_json(text + R"(""])", 10);
  CHECK((!json && json.error().code == ErrorCode::TooLarge));
  const auto of_field = parse_value_json(R"({"f":)" + text + R"(""]})", 10);
  CHECK((!of_field && of_field.error().code == ErrorCode::TooLarge));
}

}  // namespace
}  // namespace parley::api
