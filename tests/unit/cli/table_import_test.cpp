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
  const char* result;  // "2 key=value; 3 !why; ?warning", in which * is any text
  const char* quoting = "";
  std::optional<std::string> null_text = {};
  std::vector<std::string> json_columns = {};
};

// The file arrives byte by byte.
std::string table_rows_of(const TableFile& file) {
  api::ImportOptions options;
  REQUIRE(options.read("", "", file.quoting).ok());
  options.offers_tables = true;
  const auto key = KeyTemplate::parse(file.key);
  if (*file.key != 0) {
    if (!key) return key.error().message;
    const auto make_key = [&key](const auto& cells) { return key->key_of(cells, ""); };
    options.table = {key->columns(), make_key, file.json_columns, file.null_text};
  }
  const auto reader = api::read_rows(file.text, options);
  if (!reader) return reader.error().message;
  std::string out;
  for (std::size_t at = 0; at <= file.text.size(); ++at) {
    at < file.text.size() ? (*reader)->add(file.text.substr(at, 1)) : (*reader)->end();
    while (const auto row = (*reader)->next()) {
      out += (out.empty() ? "" : "; ") + std::to_string(row->line) + " ";
      out += row->wrong.empty() ? row->key + "=" + row->values.at(0) : "!" + row->wrong;
      if (row->is_fatal) return out;
    }
  }
  for (const std::string& warning : (*reader)->take_warnings()) out += "; ?" + warning;
  return out;
}

void check_tables(std::initializer_list<TableFile> files) {
  for (const TableFile& file : files) {
    std::string pattern;
    for (const char c : std::string_view(file.result)) pattern += c == '[' ? "[[]" : Bytes(1, c);
    const std::string result = table_rows_of(file);
    INFO(file.text << "\ngives " << result << "\nnot   " << file.result);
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
       {"id,role\nid,x\nb,id\n", "{id}", R"(2 id={"role":"x"}; 3 b={"role":"id"})"},
       {"id,a\n1,x\nid,a\n2,y\n", "{id}", R"(2 1={"a":"x"}; 4 2={"a":"y"}; ?line 3: *repeat*)"},
       {"id,a,b\n1,x,y\nid,b,a\n2,y,x\n", "{id}", "2 1=*; 3 !this is a second header*"},
       {"id,a,b\n1,x\n2,x,y,z\n3,\xe9,y\n", "{id}", "2 !*2 cells*; 3 !*4 cells*; 4 !*no UTF-8*"},
       {",id\n0,a\n", "{id}", "2 !column 1 has no name*"},
       {"id,a,a\n1,2,3\n", "{id}", "several columns are named 'a'*"},
       {"ann,7\n", "{user}", "*begins with \"ann,7\"*HEADER = true*"},
       {"name\trole\nann\tuser\nbob\tadmin\n", "{user}", R"(no header*"name\trole"*)"},
       {"user,at\nann,7\n", "", "*--key '{NAME}'*"}});
}

TEST_CASE("tables: null, empty text and numbers stay apart", "[tables]") {
  check_tables(
      {{"id,a,b\n1,,\"\"\n,x,y\n", "{id}", R"(2 1={"a":null,"b":""}; 3 !*'id' is null)"},
       {"id,a,b,c\n1,,NULL,\"NULL\"\n", "{id}", R"(2 1={"a":"","b":null,"c":"NULL"})", "", "NULL"},
       {"id\ta\tb\n1\t\t\\N\n", "{id}", R"(2 1={"a":"","b":null})", "backslash"},
       {"id,n\n1,0.10000000000000000000001\n2,True\n3,\n4,007\n5,\"[1, 2.50]\"\n6,NaN\n",
        "{id}",
        R"(2 1={"n":0.10000000000000000000001}; 3 2={"n":true}; 4 3={"n":null}; 5 !*'007'; )"
        R"(6 5={"n":[1,2.50]}; 7 !*'NaN')",
        "",
        {},
        {"N"}},
       {"id,n\n", "{id}", "there is no column 'm'", "", {}, {"m"}}});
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
                {file, "", "line 3: *--quoting cqlsh*"},
                {file, "{key}", "line 3: *--quoting cqlsh*"},
                {file, "", "*?line 2: *--quoting cqlsh", "backslash"},
                {"id,a\n1,C:\\dir\n", "{id}", "*?line 2: *--quoting cqlsh*"},
                {"id,a\n1,\n", "{id}", R"(2 1={"a":null}; ?line 2: *NULL = '<null>'*)", "cqlsh"},
                {"id,a,b\n1,,<null>\n", "{id}", R"(2 1={"a":"","b":null})", "cqlsh", "<null>"},
                {"id,a\n1,12", "{id}", "*?line 2: *cut short", "cqlsh"},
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
                {file, "{id}", "line 2: *--quoting dsbulk*"},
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
       {item, "{pk}", "*leave out --null*", "", "NULL"},
       {R"({"Item":{"id":{"S":"a"},"n":{"N":"1,\"admin\":true"}}})", "{id}", "1 !*attribute 'n'*"},
       {R"({"Item":{"id":{"S":"a"},"n":{"X":[]}}})", "{id}", "1 !*attribute 'n'*"},
       {R"({"id":18446744073709551616,"a":[1.10,{"N":"1"}]})", "{id}",
        R"(1 18446744073709551616={"a":[1.10,{"N":"1"}]})"},
       {R"({"id":1,"a":[-0,0]})", "{id}", R"(1 1={"a":[-0,0]})"},
       {"key,value\na,\n", "", "2 a=; ?*dsbulk's null*", "dsbulk"},
       {R"({"id":1,"a":1,"a":2})", "{id}", "1 !*'a' is there twice"}});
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
  for (const char* number : {"", "-", "1e3", "1,5", "1.2.3", "18446744073709551616"})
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
