// The keys and values that `parley import --key` makes of tables.
#include <fnmatch.h>

#include "api/client/sortable.h"
#include "api/rows/rows.h"
#include "tests/catch.h"
#include "tools/cli/transfer/key_template.h"

namespace parley::cli {
namespace {

struct TableFile {
  Bytes text;
  const char* key;     // empty: there is no --key
  const char* result;  // "2 key=value; 3 !why; 4 !!why it ends", in which * is any text
  const char* quoting = "";
  std::optional<std::string> null_text = {};
  std::vector<std::string> json_columns = {};
  const char* header = "";
  std::vector<std::string> names = {};
  const char* expiry = "";
};

// A small file arrives byte by byte.
std::string table_rows_of(const TableFile& file) {
  api::ImportOptions options;
  REQUIRE(options
              .read({.quoting = file.quoting,
                     .header = file.header,
                     .expiry = file.expiry,
                     .null_text = file.null_text})
              .ok());
  options.offers_tables = true;
  const auto key = KeyTemplate::parse(file.key);
  if (*file.key != 0) {
    if (!key) return key.error().message;
    const auto make_key = [&key](const auto& cells) { return key->key_of(cells, ""); };
    options.table = {key->columns(), make_key, file.json_columns, file.names,
                     std::bind_front(&KeyTemplate::check_cell, &*key)};
  }
  const auto reader = api::read_rows(file.text, options);
  if (!reader) return reader.error().message;
  std::string out;
  const std::size_t step = file.text.size() > 1_MiB ? 64_KiB : 1;
  for (std::size_t at = 0; at < file.text.size() + step; at += step) {
    at < file.text.size() ? (*reader)->add(file.text.substr(at, step)) : (*reader)->end();
    while (const auto row = (*reader)->next()) {
      out += (out.empty() ? "" : "; ") + std::to_string(row->line) + " ";
      out += row->wrong.empty() ? row->key + "=" + row->values.at(0)
                                : (row->is_fatal ? "!!" : "!") + row->wrong;
      if (const auto expiry = row->expiry_of(0)) out += "@" + std::to_string(expiry->millis);
      if (row->is_fatal) return out;
    }
  }
  return out;
}

void check_tables(std::initializer_list<TableFile> files) {
  for (const TableFile& file : files) {
    std::string pattern;
    for (const char c : std::string_view(file.result)) pattern += c == '[' ? "[[]" : Bytes(1, c);
    const std::string result = table_rows_of(file);
    INFO(file.text.substr(0, 500) << "\ngives " << result.substr(0, 2000) << "\nnot   "
                                  << file.result);
    CHECK(fnmatch(pattern.c_str(), result.c_str(), FNM_NOESCAPE) == 0);
  }
}

std::string made_key(const char* text, const std::vector<std::string>& cells,
                     ByteView separator = "") {
  const auto key = KeyTemplate::parse(text)->key_of(cells, separator);
  return key ? *key : "!" + key.error().message;
}

TEST_CASE("tables: some columns make the key, and the others stay text", "[tables]") {
  check_tables(
      {{"User,at,Zip,note\nann,7,007,\"a, \"\"b\"\"\"\n", "u:{user}/{AT}{{}}",
        R"(2 u:ann/7{}={"Zip":"007","note":"a, \"b\""})"},
       {"Report\n\nid; n ;\na; 1,5 ;\n", "{id}", R"(4 a={"n":"1,5"})"},
       {"id\na\n", "{id}", "2 a={}"},
       {"id,a\n1,x\nid,a\n2,y\n", "{id}", R"(2 1={"a":"x"}; 4 2={"a":"y"})"},
       {"id,a,b\n1,x,y\nid,b,a\n2,y,x\n", "{id}", "2 1=*; 3 !!this may be a second header*"},
       {"id,a,b\n1,x\n2,x,y,z\n", "{id}", "2 !*2 cells*; 3 !*4 cells*"},
       {",id\n0,a\n", "{id}", "2 !column 1 has no name*"},
       {"id,a,a\n1,2,3\n", "{id}", "line 1: several columns are named 'a'*"},
       {"ann,7\n", "{user}", "*begins with \"ann,7\"*--names*"},
       {"name\trole\nann\tuser\nbob\tadmin\n", "{user}", "line 1: *may be a row*--header 2*"},
       {"user,at\nann,7\n", "", "*--key '{NAME}'*"}});
}

TEST_CASE("tables: columns without a header are numbered or named, and no row is lost",
          "[tables]") {
  const Bytes rows = "1;lamp;red\n2;chair;blue\n";
  const std::vector<std::string> names = {"id", "item", "colour"};
  check_tables(
      {{rows, "{1}", "*by numbers: say --header none*"},
       {.text = rows,
        .key = "{1}",
        .result = R"(1 1={"2":"lamp","3":"red"}; 2 2={"2":"chair","3":"blue"})",
        .header = "none"},
       {.text = "a\nb\n", .key = "{1}", .result = "1 a={}; 2 b={}", .header = "none"},
       {.text = rows, .key = "{id}", .result = "line 1: there is no column 'id'", .header = "none"},
       {.text = rows,
        .key = "{id}",
        .result = R"(1 1={"item":"lamp","colour":"red"}; 2 2=*)",
        .names = names},
       {.text = rows,
        .key = "{id}",
        .result = "line 1: *3 cells: give as many names",
        .names = {"id", "item"}},
       {.text = "Nr;Ding;Farbe\n" + rows,
        .key = "{id}",
        .result = "line 1: *a header*--header 1*",
        .names = names},
       {.text = "Nr;Ding;Farbe\n" + rows,
        .key = "{id}",
        .result = "2 1=*; 3 2=*",
        .header = "1",
        .names = names}});
}

TEST_CASE("tables: a column gives the expiry only by the option, and stays in the value",
          "[tables]") {
  const Bytes item =
      R"({"Item":{"id":{"S":"a"},"ttl":{"N":"1900000000"}}}{"Item":{"id":{"S":"b"}}})";
  check_tables({{item, "{id}", R"(1 a={"ttl":1900000000}; 1 b={})"},
                {.text = item,
                 .key = "{id}",
                 .result = R"(1 a={"ttl":1900000000}@1900000000000; 1 b={})",
                 .expiry = "ttl:unix"},
                {.text = "id,left\na,5m\nb,\n",
                 .key = "{id}",
                 .result = R"(2 a=*@300000; 3 b={"left":null})",
                 .expiry = "left"},
                {.text = item, .key = "{id}", .result = "*; 1 !!no row*'tll'*", .expiry = "tll:s"},
                {"key,value,Expiry date\n", "", "*--expiry 'expiry date' reads it*"}});
}

TEST_CASE("tables: the text of --null is no sign of escapes, and nothing stores it unasked",
          "[tables]") {
  const Bytes file = "id,name,code\n1,\"Ann, B\",\\N\n";
  check_tables({{file, "{id}", R"(2 1={"name":"Ann, B","code":null})", "", "\\N"},
                {file, "{id}", R"(2 !!*say --null '\N' if it is null, or --null '' if*)"},
                {file, "{id}", R"(2 !!*say --null '\N'*)", "standard"},
                {file, "{id}", R"(2 1={"name":"Ann, B","code":"\\N"})", "", ""},
                {file + "2,a\\tb,x\n", "{id}", "2 1=*; 3 !!backslashes*", "", "\\N"},
                {"id,v\n1,NULL\n", "{id}", "2 !!NULL may be null*"},
                {"id,n\na,1\nb,NULL\n", "{id}", R"(*3 b={"n":null})", "", "NULL"}});
}

TEST_CASE("tables: null, empty text and numbers stay apart", "[tables]") {
  check_tables(
      {{"id,a,b\n1,,\"\"\n,x,y\n", "{id}", R"(2 1={"a":null,"b":""}; 3 !*'id' is null)"},
       {"id,a,b,c\n1,,NULL,\"NULL\"\n", "{id}", R"(2 1={"a":"","b":null,"c":"NULL"})", "", "NULL"},
       {"id\ta\tb\n1\t\t\\N\n", "{id}", R"(2 1={"a":"","b":null})", "postgres"},
       {"id,n\n1,0.10000000000000000000001\n2,True\n3,\n4,007\n5,\"[1, 2.50]\"\n6,NaN\n",
        "{id}",
        R"(2 1={"n":0.10000000000000000000001}; 3 2={"n":true}; 4 3={"n":null}; 5 !*'007'; )"
        R"(6 5={"n":[1,2.50]}; 7 !*'NaN')",
        "",
        {},
        {"N"}},
       {"id,n\n", "{id}", "line 1: there is no column 'm'", "", {}, {"m"}}});
}

// cqlsh 6.2 has written these cells.
TEST_CASE("tables: both escapes of cqlsh are undone, or named", "[tables]") {
  const Bytes file = R"(key,value
a,say \"hi\"
b,"{\"a\":1,\"b\":\"x\\\\ny\"}"
c,one\\r\\ntwo\\t
d,C:\\\\temp\\\\new\\\\
e,\\x01\\x7f\\xa0
)";
  check_tables({{file, "",
                 "2 a=say \"hi\"; 3 b={\"a\":1,\"b\":\"x\\ny\"}; 4 c=one\r\ntwo\t; "
                 "5 d=C:\\temp\\new\\; 6 e=\x01\x7f\xc2\xa0",
                 "cqlsh"},
                {file, "", "2 !!*--quoting cqlsh*"},
                {file, "{key}", "2 !!*--quoting cqlsh*"},
                {file, "", "2 !!*--quoting cqlsh*", "backslash"},
                {"id,a\n1,C:\\dir\n", "{id}", R"(2 1={"a":"C:\\dir"})"},
                {"id,a\n1,\n", "{id}", "2 !!an empty cell*--null ''*--null '<null>'*", "cqlsh"},
                {"id,a,b\n1,,<null>\n", "{id}", R"(2 1={"a":"","b":null})", "cqlsh", "<null>"},
                {"id,a\n1,12", "{id}", "2 !*cut short*", "cqlsh"},
                {"id,a\n1,\"one\\ntwo\"\n2,\"C:\\\\temp\"\n3,x\\\\\n4,\\\\x1\n", "{id}",
                 "2 !*Python 3.10*; 3 !*Python 3.10*; 4 !*; 5 !*", "cqlsh"}});
}

// The CSV library of dsbulk has written these cells, with dsbulk's settings.
TEST_CASE("tables: dsbulk escapes only within quotes", "[tables]") {
  const Bytes file = R"(id,a,b
1,C:\temp\,"C:\\temp, \"new\"\\"
2,,""
3,\N,"one
two"
)";
  check_tables({{file, "{id}",
                 R"(2 1={"a":"C:\\temp\\","b":"C:\\temp, \"new\"\\"}; 3 2={"a":null,"b":""}; )"
                 R"(4 3={"a":"\\N","b":"one\ntwo"})",
                 "dsbulk"},
                {file, "{id}", "2 !!*--quoting dsbulk*"},
                {"id,a\n1,\"x\\ny\"\n", "{id}", "2 !*as dsbulk does it", "dsbulk"}});
}

TEST_CASE("tables: DynamoDB's items and other JSON keep all digits", "[tables]") {
  const Bytes item =
      R"({"Item":{"pk":{"S":"a"},"sk":{"N":"12"},)"
      R"("n":{"N":"1234567890123456789012345678901234567.8"},)"
      R"("value":{"M":{"l":{"L":[{"NULL":true},{"BOOL":false},{"S":"\n"}]},"S":{"B":"AP8="}}},)"
      R"("ns":{"NS":["1E+100","-0.10"]},"ss":{"SS":["7"]},"bs":{"BS":["AA=="]}}})";
  check_tables(
      {{item, "{pk}/{sk}",
        R"(1 a/12={"n":1234567890123456789012345678901234567.8,)"
        R"("value":{"l":[null,false,"\n"],"S":"AP8="},)"
        R"("ns":[1E+100,-0.10],"ss":["7"],"bs":["AA=="]})"},
       {item, "", "1 !*--key '{NAME}'*"},
       {item, "{id}", "1 !the line has no field 'id'"},
       {item, "{ss}", "1 !*holds a list*"},
       {item, "{pk}", "*leave out the options of CSV", "", "NULL"},
       {R"({"Item":{"id":{"S":"a"},"n":{"N":"1,\"admin\":true"}}})", "{id}", "1 !*attribute 'n'*"},
       {R"({"Item":{"id":{"S":"a"},"n":{"X":[]}}})", "{id}", "1 !*attribute 'n'*"},
       {R"({"id":18446744073709551616,"a":[1.10,{"N":"1"}]})", "{id}",
        R"(1 18446744073709551616={"a":[1.10,{"N":"1"}]})"},
       {R"({"id":1,"a":[-0,0]})", "{id}", R"(1 1={"a":[-0,0]})"},
       {"key,value\na,\n", "", "2 !the value is null", "dsbulk"},
       {"[\n  {\n    \"id\": 1790123456789012345,\n    \"a\": [\n{\"b\": 1790123456789012399}]\n  "
        "}\n]",
        "{id}", R"(2 1790123456789012345={"a":[{"b":1790123456789012399}]})"},
       {R"({"id":1,"a":1,"a":2})", "{id}", "1 !*'a' is there twice"}});
}

TEST_CASE("tables: a line that may be a second header ends it, and --header makes it a row",
          "[tables]") {
  for (const char* text :
       {"id,phone\n1,555\nid,street\n", "id,phone\n1,555\nstreet,id\n", "id,a,b\n1,x,y\nsku,a,b\n",
        "id,phone\na,x\nsku,phone\n", "id,name\n1,ann\nsku,street\n", "id,role\nann,x\nid,\n",
        "id,a,b\nann,x,y\nid,id,id\n", "id\nann\nID\n", "id\nann\nid\n",
        "id,type\na,b\ntype,id\n"}) {
    check_tables({{text, "{id}", "2 *}; 3 !!*second header*--header 1 *"},
                  {.text = text, .key = "{id}", .result = "2 *}; 3 *}", .header = "1"}});
  }
  check_tables({{"id,name\n1,ann\nx2,bob\nx,eve\n", "{id}", R"(*4 x={"name":"eve"})"}});
}

TEST_CASE("tables: titles and decorations are skipped, unless they may be rows", "[tables]") {
  const Bytes titled = "Exported by,Sales\n\nid,v\n1,x\n", dashes = "id,v\n--,--\n";
  const Bytes marked = "id,v\n\xef\xbb\xbfx,1\n";
  check_tables({{titled, "{id}", "line 1: *may be a row*--header 3 *"},
                {titled, "{id}", R"(4 1={"v":"x"})", "", {}, {}, "3"},
                {titled, "{id}", "line 1: *lacks a column*", "", {}, {}, "1"},
                {Bytes(200, '\n') + titled, "{id}", R"(204 1={"v":"x"})", "", {}, {}, "203"},
                {"name\nann\n\nuser\nbob\n", "{user}", "line 1: *may be a row*"},
                {"id\n(2 rows)\n", "{id}", "2 !!*--header 1*"},
                {"id\n(2 rows)\n-- --\n", "{id}", "2 (2 rows)={}; 3 -- --={}", "", {}, {}, "1"},
                {"id, v\na, x\n", "{id}", R"(2 a={"v":" x"})", "", {}, {}, "1"},
                {dashes, "{id}", ""},
                {dashes, "{id}", R"(2 --={"v":"--"})", "", {}, {}, "1"},
                {dashes, "{id}", R"(2 --={"v":"--"})", "cqlsh"},
                {marked, "{id}", "2 !!a byte order mark*--header 1*"},
                {marked, "{id}", "2 \xef\xbb\xbfx={\"v\":\"1\"}", "", {}, {}, "1"},
                {marked, "{id}", "2 \xef\xbb\xbfx={\"v\":\"1\"}", "dsbulk"},
                {"id,v\n , \n", "{id}", R"(2  ={"v":" "})", "postgres"}});
}

TEST_CASE("tables: the quotes and nulls of exporters arrive, or end the import", "[tables]") {
  const Bytes quoted = "id|v\n1|\"Heroes\"\n", empty = "id\ta\tb\n1\t\t\\N\n";
  check_tables({{quoted, "{id}", R"(2 1={"v":"\"Heroes\""})", "postgres"},
                {quoted, "{id}", R"(2 1={"v":"Heroes"})", "backslash"},
                {"id,v\n1,\"a\" b\n", "{id}", "2 !*--quoting postgres*", "backslash"},
                {"id\tv\n1\tNULL\n", "{id}", "2 !!*--null 'NULL'*", "backslash"},
                {"id\tv\n1\tNULL\n", "{id}", R"(2 1={"v":"NULL"})", "postgres"},
                {"key\tvalue\n1\tNULL\n", "", "2 !!*--null 'NULL'*", "backslash"},
                {empty, "{id}", "2 !!*--null ''*--null '<null>'*", "backslash"},
                {empty, "{id}", R"(2 1={"a":"","b":null})", "backslash", "<null>"},
                {"id\tv\n\"Heroes\"\tx\n", "{id}", "2 !!*--quoting none*"},
                {"\"id\"\t\"v\"\n\"a\"\t\"x\"\n", "{id}", R"(2 a={"v":"x"})"},
                {"id\n1\n.\n\\.\n", "{id}", "2 1={}; 3 .={}", "postgres"},
                {"id|v\n1|\n", "{id}", "2 !!an empty cell*", "none"}});
}

TEST_CASE("tables: a row that no node takes is refused once, and the next is read", "[tables]") {
  const Bytes list = "\"[\"\"" + Bytes(3_MiB, 'x') + "\"\"]\"";
  check_tables(
      {{"id,v\na," + Bytes(1_MiB, '\1') + "\nb,1\n", "{id}", "2 !*too large*; 3 b=*"},
       {"id,v\n" + Bytes(1_MiB, '/') + ",1\nb,1\n", "{id:escaped}", "2 !*too large*; 3 b=*"},
       {"id,x,y,z\na," + list + "," + list + ",no JSON\nb,1,2,3\n",
        "{id}",
        "2 !*too large*; 3 b=*",
        "",
        {},
        {"x", "y", "z"}},
       {R"({"id":"a","v":)" + Bytes(5_MiB, '\t') + "x}", "{id}", "1 !*too many tabs*"},
       {R"({"id":"a","v":")" + Bytes(65_MiB, 'x') + "\"}\n{\"id\":\"b\"}\n", "{id}",
        "1 !the object is too long; 2 b={}"}});
}

TEST_CASE("tables: messages name the true cause", "[tables]") {
  const Bytes deep = Bytes(102, '[') + Bytes(102, ']');
  check_tables(
      {{"id," + Bytes(api::kStartBytes, 'x'), "{id}", "line 1: this is too long*"},
       {Bytes(api::kStartBytes, 'x'), "{id}", "line 1: this is too long*"},
       {"A,a\n1,2\n", "{a}", R"(2 2={"A":"1"})"},
       {"Id,ID\n1,2\n", "{id}", "line 1: several columns are named 'id'*"},
       {"id,N,n\na,1,2\n", "{id}", R"(2 a={"N":"1","n":2})", "", {}, {"n"}},
       {R"({"Metadata":{},"Keys":{"id":{"S":"a"}}})", "{id}", "1 !the line has no field 'id'"},
       {R"({"id":{"S":"a"},"n":{"N":"1"}})", "{id}", "1 !*holds a list or an object"},
       {R"({"id":"a","v":)" + deep + "}", "{id}", "1 !*100 levels deep"},
       {"id,v\na," + deep + "\n", "{id}", "2 !*'v'*100 levels deep", "", {}, {"v"}}});
}

TEST_CASE("key template: the spellings of exporters give the key of the plain one", "[tables]") {
  for (const auto& [cell, plain] : {std::pair{"1.25E7", "12500000"},
                                    {"-5.0e-4", "-0.0005"},
                                    {"1E+2", "100"},
                                    {"0E-8", "0"},
                                    {"0e999", "0"},
                                    {"1200e-6", ".0012"},
                                    {"9.90000000000000035527", "9.9"},
                                    {"9.8999996185302734375", "9.9"},
                                    {"5.0000000000000001041e-04", "0.0005"}}) {
    CHECK(made_key("{n:number.4}", {cell}) == made_key("{n:number.4}", {plain}));
    CHECK(made_key("{n:number.4}", {plain})[0] != '!');
  }
  for (const char* time :
       {"2031-01-05 09:30:00 UTC", "2031-01-05 09:30 GMT", "2031-01-05T09:30Z",
        "2031-01-05T10:30+01:00", "2031-01-05 10:30:00+01", "2031-01-05T10:30+01:00[Europe/Paris]",
        "2031-01-05 10:30:00 +0100 CET", "2031-01-05 12:30:00 +0300 +03",
        "2031-01-05 10:30:00 GMT+01:00", "2031-01-05 10:30 UTC+01:00", "2031-01-05T09:30:00,000Z",
        "2031-1-5 9:30:00Z"})
    CHECK(made_key("{t:time}", {time}) == "2031-01-05T09:30:00.000Z");
  for (const char* time :
       {"2031-01-05 09:30:00 CST", "2031-01-05 09:30:00+00 BC", "2031-01-05 10:30:00 +01:00 p.m.",
        "2031-01-05 12:30:00 +0300 +04", "2031-01-05 09:30", "2031-01-05T09:30.5Z",
        "2031-01-05T09:30:00,0001Z", "]"})
    CHECK(made_key("{t:time}", {time})[0] == '!');
}

TEST_CASE("key template: no digit is lost, and only a cure that works is named", "[tables]") {
  CHECK(made_key("{n:number}", {"125E-5"}).ends_with("need :number.5"));
  CHECK(made_key("{n:number.1}", {"1048576.125"}).ends_with("need :number.3"));
  for (const char* number : {"9.90000000000000035528", "123456.000000000000001", "1E-19"})
    CHECK(made_key("{n:number.2}", {number}).find("too many digits") != std::string::npos);
  CHECK(made_key("{a}%{b}", {"x%y", "z"}).find(":escaped") == std::string::npos);
}

TEST_CASE("key template: a number that a spreadsheet may have changed ends the import",
          "[tables]") {
  check_tables({{"id\n1.23457E+11\n", "{id:number}", "2 !!*rounded*{id:decimal}"},
                {"id\n1.79012345678901E+18\n", "{id:number}", "2 !!*rounded*"},
                {"id\n1.234567E+11\n", "{id:number.2}", "2 !!*rounded*"},
                {R"({"id":1.790123457e+18})", "{id:number}", "1 !!*rounded*"},
                {"id\n12.000\n", "{id:number}", "2 !!*thousands*", "", {}, {"id"}},
                {"id\n12.000\n", "{id:number}", "2 !!*thousands*{id:decimal}"},
                {"id\n12.345\n", "{id:number}", "2 !!*thousands*"},
                {R"({"id":"12.000"})", "{id:number}", "1 !!*thousands*"},
                {R"({"id":12.000})", "{id:number}", "1 *12={}"},
                {"id\n-1.250\n", "{id:number.2}", "2 !!*thousands*{id:decimal.2}"},
                {"id\n12.000\n1.23457E+11\n", "{id:decimal.1}", "2 *120={}; 3 *1234570000000={}"},
                {"id\n1.250\n", "{id:number.3}", "2 *={}"},
                {"id\n1.250\n1.23457E+11\n", "{id}", "2 1.250={}; 3 1.23457E+11={}"},
                {"id\n0.250\n1.25\n1.5E3\n1234.000\n1.25E+7\n1.23456789012E+11\n", "{id:number.2}",
                 "*7 *={}"}});
}

TEST_CASE("key template: numbers and times sort as those of the libraries", "[tables]") {
  std::string last;
  for (const char* number : {"-92233720368547758.08", "-10", "-9.5", "-.01", "0", "+0.1", "9.990",
                             "10", "184467440737095516.15"}) {
    const std::string key = made_key("{n:number.2}", {number});
    CHECK((key[0] != '!' && last < key));
    last = key;
  }
  CHECK(made_key("{n:number}", {"-5"}) == client::sortable(-5));
  CHECK(made_key("{n:number.2}", {"12.5"}) == client::sortable(1250));
  CHECK(made_key("{t:time}", {"2031-01-05 09:30:00.120000+0100"}) == "2031-01-05T08:30:00.120Z");
  CHECK(made_key("{t:time}", {"1969-12-31T23:59:59.5Z"}) == "1969-12-31T23:59:59.500Z");
  CHECK(made_key("{n:number}", {"1.25"}).ends_with("need :number.2"));
  for (const char* number : {"", "-", "1e", "1e+-3", "1e18", "1e99999999999", "NaN", "1,5", "1.2.3",
                             "18446744073709551616"})
    CHECK(made_key("{n:number.2}", {number})[0] == '!');
  for (const char* time : {"2031-01-05 09:30:00", "2031-01-05T09:30:00.0001Z", "1925371800"})
    CHECK(made_key("{t:time}", {time})[0] == '!');
}

TEST_CASE("key template: a separator within a column is refused, unless it is allowed",
          "[tables]") {
  CHECK(made_key("{a}/{b}", {"x/y", "z"}).find("{a:escaped}") != std::string::npos);
  CHECK(made_key("{a}/{b}", {"x", "y/z"})[0] == '!');
  CHECK(made_key("{a}/{b}-{c}", {"x", "y-y", "z"})[0] == '!');
  CHECK(made_key("{a}/{b}-{c}.txt", {"x-x", "y", "z-z.txt"}) == "x-x/y-z-z.txt.txt");
  CHECK(made_key("{t:time}:{b}", {"2031-01-05T09:30:00Z", "z"}, ":")[0] == '!');
  CHECK(made_key("{b}:{t:time}", {"z", "2031-01-05T09:30:00Z"}, ":")[0] == 'z');
  CHECK(made_key("{a}", {"x/y"}) == "x/y");
  CHECK(made_key("{a}", {"x/y"}, "/")[0] == '!');
  CHECK(made_key("{a:escaped}/{b:raw}", {"x/\xc3\xbc%~", "y/z"}, "/") == "x%2F%C3%BC%25~/y/z");
  CHECK(made_key("{a:escaped}-{b}", {"x-y", "z"})[0] == '!');
  for (const char* text : {"", "user", "{a", "a}", "{}", "{a}{b}", "{a:date}", "{a:number.19}"})
    CHECK_FALSE(KeyTemplate::parse(text).ok());
}

}  // namespace
}  // namespace parley::cli
