// The rows of JSON Lines and CSV, as people and programs save them.
#include "api/rows/rows.h"
#include "api/rows/csv_reader.h"

#include "api/rows/repeated_keys.h"
#include "api/rows/row_writer.h"
#include "tests/catch.h"
#include "tests/unit/api/rows_text.h"

namespace parley::api {
namespace {

// Records as "1:a|b", with what is wrong behind an exclamation mark. In pieces of so many bytes.
std::string records_of(const std::string& text, std::size_t piece = 1) {
  CsvReader reader(CsvDialect{});
  std::string out;
  const auto take = [&] {
    while (const auto record = reader.next()) {
      out += (out.empty() ? "" : " ") + std::to_string(record->line) + ":";
      for (std::size_t i = 0; i < record->fields.size(); ++i) {
        out += (i == 0 ? "" : "|") + record->fields[i];
      }
      if (!record->wrong.empty()) out += "!";
    }
  };
  for (std::size_t at = 0; at < text.size(); at += piece) {
    reader.add(ByteView(text).substr(at, piece));
    take();
  }
  reader.end();
  take();
  return out;
}

TEST_CASE("csv: records are what programs meant when they wrote them", "[api][rows]") {
  struct Row {
    const char *text, *records;
  };
  const Row rows[] = {{"", ""},
                      {"a,b", "1:a|b"},
                      {"a,b\n", "1:a|b"},
                      {"a,b\r\nc,d\r\n", "1:a|b 2:c|d"},
                      {"a,b\rc,d\r", "1:a|b 2:c|d"},
                      {"a,b\n\nc,d\n", "1:a|b 2: 3:c|d"},
                      {"a,b\r\n\r\nc,d", "1:a|b 2: 3:c|d"},
                      {"a,\"b,\nx\"\nc,d\n", "1:a|b,\nx 3:c|d"},
                      {"a,\"b\r\nx\"\r\nc", "1:a|b\r\nx 3:c"},
                      {"\"say \"\"hi\"\"\",5\" pipe\n", "1:say \"hi\"|5\" pipe"},
                      {"\"\",", "1:|"},
                      {"\"a\" ,b", "1:a|b"},
                      {"\"a\"x,b\nc", "1:a|b! 2:c"},
                      {"a\n\"open\nb", "1:a 2:!"}};
  for (const Row& row : rows) {
    INFO(row.text);
    CHECK(records_of(row.text) == row.records);
    CHECK(records_of(row.text, 1000) == row.records);
  }
}

TEST_CASE("rows: a file says itself what it is", "[api][rows]") {
  CHECK(rows_of("").empty());
  CHECK(rows_of("{\"key\":\"a\",\"value\":\"1\"}\n\n{\"key_base64\":\"Yg==\",\"value\":\"\"}") ==
        "1 a=1; 3 b=");
  CHECK(rows_of(
            "{\"key\":\"a\",\"values\":[{\"value\":\"1\"},{\"value\":\"2\"},{\"value\":\"1\"}]}") ==
        "1 a=1,2");
  CHECK(rows_of("key,value\na,1\n") == "2 a=1");
  CHECK(rows_of("Stock of May\n\nno;KEY ;Value\n7;a;1,5\n") == "4 a=1,5");
  CHECK(rows_of("sep=;\r\nkey;value\r\na;1\r\n") == "3 a=1");
  CHECK(rows_of("key,value,key_base64,value_base64\n,,/w==,AA==\n") == std::string("2 \xff=\0", 5));
  CHECK(rows_of("key, value\na, 1\nb, \"2, 3\"\n") == "2 a=1; 3 b=2, 3");
  CHECK(rows_of("key,value\na, 1\n") == "2 a= 1");
  CHECK(rows_of("key,value\n\" \",\n , \n\"\",\"\"\n") == "2  =");
  CHECK(rows_of("sku\tprice\nx\t5\n", {"sku,price"}) == "2 x=5");
  CHECK(rows_of("x|5\ny|6", {"1,2"}) == "1 x=5; 2 y=6");
  CHECK(rows_of("id,name\n1,x\n").find("no line names the columns 'key' and 'value'") < 50);
  CHECK(rows_of(R"([{"key":"a","value":"1"}])") == "1 a=1");
  CHECK(rows_of("{\"key\":\"a\",\"age\":5}").starts_with("1 !the field 'age' is not known"));
}

TEST_CASE("rows: what is written is read again, whatever bytes it has", "[api][rows]") {
  RowWriter lines({RowFormat::JsonLines}), table({RowFormat::Csv});
  Bytes every;
  for (int c = 0; c < 256; ++c) every += static_cast<char>(c);
  for (const Bytes& bytes : {every, Bytes("plain"), Bytes(" a "), Bytes("a\r\n\"b\",;\t"),
                             Bytes("\0", 1), Bytes("=1+1"), Bytes("\xef\xbb\xbf")}) {
    INFO(to_hex(bytes));
    const client::ScannedKey row{bytes, {{bytes, ""}}};
    const std::string json = rows_of(lines.line(row)),
                      csv = rows_of(table.header() + table.line(row));
    CHECK(json == "1 " + bytes + "=" + bytes);
    CHECK(csv == "2 " + bytes + "=" + bytes);
  }
  CHECK(lines.line({"k", {{"a", ""}, {"b", ""}}}) ==
        "{\"key\":\"k\",\"values\":[{\"value\":\"a\"},{\"value\":\"b\"}]}\n");
}

TEST_CASE("rows: two columns are named with a comma between them (names with spaces)",
          "[api][rows]") {
  CHECK(read_columns(" sku , unit price") == std::vector<std::string>{"sku", "unit price"});
  for (const char* wrong : {"sku", "sku,", ",price", "a,b,c"}) CHECK_FALSE(read_columns(wrong));
}

TEST_CASE("csv: a row of too many columns is wrong, and the next one is read", "[api][rows]") {
  CHECK(rows_of("key,value\na,1" + std::string(20'000, ',') + "\nb,2\n") ==
        "2 !the row has too many columns; 3 b=2");
}

TEST_CASE("rows: a formula is refused, unless it is marked or the exact bytes are wanted",
          "[api][rows]") {
  const bool is_in_key = GENERATE(false, true);
  for (const std::string cell : {"=1+1", "+A1", "-2+3", "@SUM(A1)", " \t=A1", "-inf", "＝A1"}) {
    INFO(cell);
    const client::ScannedKey row{is_in_key ? cell : "k", {{is_in_key ? "v" : cell, ""}}};
    for (const ExportOptions options : {ExportOptions{RowFormat::Csv},
                                        {RowFormat::Tsv},
                                        {RowFormat::Csv, true},
                                        {.format = RowFormat::Csv, .is_exact = true},
                                        {}}) {
      RowWriter writer(options);
      CHECK(rows_of(writer.header() + writer.line(row))
                .ends_with(" " + row.key + "=" + row.values[0].value));
      CHECK(writer.check_no_formula("--").ok() ==
            (options.spreadsheet || options.is_exact || !writer.is_table()));
    }
  }
}

TEST_CASE("rows: CSV refuses a formula that a split at semicolons would set free", "[api][rows]") {
  const auto is_written = [](const ExportOptions& options, const std::string& value) {
    RowWriter writer(options);
    writer.line({"k", {{value, ""}}});
    return writer.check_no_formula("--").ok();
  };
  for (const char* value : {"x;=1+1;", "a;b; @A1", "x\n=1+1\n"}) {
    INFO(value);
    CHECK_FALSE(is_written({RowFormat::Csv}, value));
    CHECK_FALSE(is_written({RowFormat::Csv, true}, value));
    CHECK(is_written({.format = RowFormat::Csv, .is_exact = true}, value));
    CHECK(is_written({RowFormat::Tsv, true}, value));
  }
  CHECK(is_written({RowFormat::Csv}, "a=1; b=2;-3\r\n"));
}

TEST_CASE("rows: cells that a spreadsheet would change are counted, or marked as text",
          "[api][rows]") {
  for (const std::string cell : {"007", "1e5", "-1.50", "+4930123", "1/2", "1234567890123456"}) {
    INFO(cell);
    RowWriter exact({RowFormat::Csv}), marked({RowFormat::Csv, true});
    CHECK(exact.line({cell, {{cell, ""}}}) == cell + "," + cell + ",,\r\n");
    CHECK(exact.warning("it").starts_with("a spreadsheet would take 2 of"));
    CHECK(exact.check_no_formula("--").ok());
    CHECK(marked.line({"k", {{cell, ""}}}) == "k,'" + cell + ",,\r\n");
    CHECK(marked.warning("it").empty());
  }
  RowWriter writer({RowFormat::Csv});
  for (const char* cell : {"", "a=1", "0", "-12.5", "0.5", "7 days"})
    writer.line({"k", {{cell, ""}}});
  CHECK(writer.warning("it").empty());
}

TEST_CASE("rows: the line of the largest value fits into an import (all of it needs escapes)",
          "[api][rows]") {
  const Bytes value(4_MiB, '"');
  RowWriter writer({GENERATE(RowFormat::JsonLines, RowFormat::Csv)});
  const std::string file = writer.header() + writer.line({"k", {{value, ""}}});
  CHECK(file.size() <= kMaxImportBytes);
  CHECK(rows_of(file).ends_with(" k=" + value));
}

TEST_CASE("repeated keys: the line with another value is found among the latest keys",
          "[api][rows]") {
  RepeatedKeys keys;
  CHECK(keys.add(1, "old", {"1"}) == 0);
  CHECK(keys.add(2, "a", {"1"}) == 0);
  CHECK(keys.add(3, "a", {"1"}) == 0);
  const auto fill = [&keys](const std::string& prefix) {
    for (std::size_t i = 0; i < RepeatedKeys::kRemembered; ++i)
      keys.add(4, prefix + std::to_string(i), {});
  };
  fill("x");
  CHECK(keys.add(5, "a", {"2"}) == 2);
  fill("y");
  CHECK(keys.add(6, "old", {"2"}) == 0);
}

}  // namespace
}  // namespace parley::api
