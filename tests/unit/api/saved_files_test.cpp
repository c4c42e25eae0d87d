// Files as other programs save them give the clean result, or a message with line and cause.
#include <fnmatch.h>

#include "tests/catch.h"
#include "tests/unit/api/rows_text.h"

namespace parley::api {
namespace {

using namespace std::string_literals;

struct File {
  Bytes bytes;
  const char* result;  // of rows_of(); * is any text
  const char *columns = "", *separator = "", *quoting = "", *header = "";
  const char *encoding = "", *expiry = "", *db = "";
  std::optional<std::string> null_text = {};
};

void check(std::initializer_list<File> files) {
  for (const File& file : files) {
    const std::string result =
        rows_of(file.bytes, {file.columns, file.separator, file.quoting, file.header, file.encoding,
                             file.expiry, file.db, file.null_text});
    INFO(file.bytes << "\ngives " << result << "\nnot " << file.result);
    CHECK(fnmatch(file.result, result.c_str(), FNM_NOESCAPE) == 0);
  }
}

Bytes exported(const char* rows) {
  return "\357\273\277key,value,key_base64,value_base64\r\n"s + rows;
}

Bytes wide(ByteView ascii, std::size_t zeros_before, std::size_t zeros_behind) {
  Bytes out;
  for (const char c : ascii) out += Bytes(zeros_before, '\0') + c + Bytes(zeros_behind, '\0');
  return out;
}

TEST_CASE("import: base64 counts however the columns are chosen", "[api][rows]") {
  for (const char* columns : {"", "key,value", "KEY,Value", "1,2", "key,value_base64", "3,4"}) {
    check({{exported("a,,,eA==\n,2,Yg==,\nkey,value,,\n"), "2 a=x; 3 b=2; 4 key=value", columns}});
  }
  check({{exported("a,,,eA==\n"), "2 x=a", "value,key"},
         {exported("a,new,,eA==\n"), "2 !both value and value_base64*"},
         {exported("a,Paris,Lyon,\n"), "2 !both key and key_base64*"}});
}

TEST_CASE("import: a row with too many or too few cells is refused", "[api][rows]") {
  check({{"sku,name,price\nA,Bolt, small,1\nB,Nut,2\n", "2 !*4 cells*has 3*; 3 B=2", "sku,price"},
         {"sku,name,price\nA,Bolt, small,\nB,Nut,2\n", "2 !*4 cells*; 3 B=2", "sku,price"},
         {"key,value\nname,Berg, Anna\nprice,1,50\n", "2 !*3 cells*; 3 !*3 cells*"},
         {exported("a,1,,\nb,hello wo"), "2 a=1; 3 !*2 cells*has 4*cut short"},
         {exported("a,,,eHh4"), "2 !*cut short*"},
         {exported("a,,,"), "2 !*cut short*"},
         {exported("a,1,,"), "2 a=1"},
         {"key,value\na,1,\nb,2\n", "2 a=1; 3 b=2"},
         {"key,value,\na,1\n", "2 a=1"},
         {"id,key,value\n7,a,1,\n8,b,2,\n", "2 a=1; 3 b=2"},
         {"a,1\nb,2,5\n", "1 a=1; 2 !*3 cells*", "1,2"},
         {"a,1,5\nb,2\n", "line 1 has 3 cells and line 2 has 2*", "1,2"}});
}

TEST_CASE("import: a separator that is in doubt writes nothing, until it is named", "[api][rows]") {
  check({{"Prices\nA;1,5\nB;2,5\n", "line 2: *--separator semicolon", "1,2"},
         {"Prices, May\nA;1,5\nB;2,5\n", "line 1: *--separator semicolon", "1,2"},
         {"Prices\nA;1,5\n", "1 !*1 cell*; 2 A=1,5", "1,2", ";"},
         {"a;1,5\n", "1 a=1,5", "1,2", "semicolon"},
         {"sep=;\na;1,5\n", "2 a=1,5", "1,2"},
         {"\"a\";\"1,5\"\n", "1 a=1,5", "1,2"},
         {"a;1\nb;2,5\n", "1 a=1; 2 b=2,5", "1,2"},
         {"a,x\nb,y;z\n", "1 a=x; 2 b=y;z", "1,2"},
         {"a;\"" + Bytes(kStartBytes, 'x') + "\";c\nb;y;d\n", "1 a=x*x; 2 b=y", "1,2"},
         {"key;value\na;x,key,value\n", "2 a=x,key,value"},
         {"key:value\na:1\n", "2 a=1", "", ":"},
         {"a b\n", "no line at the beginning has 2 cells*", "1,2"},
         {"", "--separator must be*", "", "ab"}});
}

TEST_CASE("import: titles, headers and padding do not become keys", "[api][rows]") {
  check({{"key,value\na,1\n\357\273\277\"Key\",\"Value\"\nb,2\n", "2 a=1; 4 b=2"},
         {"May,\nkey,value\na,1\nMay,\nkey,value\nb,2\n", "3 a=1; 6 b=2"},
         {exported("a,1,,\n") + exported("b,2,,\n"), "2 a=1; 4 b=2"},
         {"key,value\na,1\nvalue,key\n2,b\n", "2 a=1; 3 !!*second header*itself*--header 1*"},
         {"key,value\na,1\n", "line 1: *--header 1*--header none*", "1,2"},
         {"sku,price\na,1\n", "line 1: *--header 1*--header none*", "1,2"},
         {"Prices;\n;\na;1\n", "line 1: this may be a title*", "1,2"},
         {"a,1\nkey,value\nz,2\n", "line 1: this may be a row*--header 2*"},
         {"a,,,\n" + exported("z,2,,\n"), "line 1: this may be a row*"},
         {"Year,2024\nkey,value\na,1\n", "line 1: this may be a row*"},
         {"id,a,b\n1,x,y\n\nkey,value\na,1\n", "line 1: this may be a row*--header 4*"},
         {"Prices, May\nkey,value,note\na,1,x\n", "3 a=1"},
         {"Year,2024,\n,,\nkey,value,note\na,1,x\n", "4 a=1"},
         {"key,value,value\na,1,2\n", "line 1: several columns*"},
         {"a;1\nb;x,key,value\n", "line 2: *--header none*", "1,2"},
         {"a;1\nb;x,key,value\n", "1 a=1; 2 b=x,key,value", "1,2", "", "", "none"},
         {"a,x\nkey,value\n", "line 2: *header*", "1,2"},
         {"a,x\n\357\273\277b,y\n", "1 a=x; 2 !!a byte order mark*", "1,2"},
         {"#TYPE Object\n\"Key\",\"Value\"\n\"a\",\"1\"\n", "3 a=1"},
         {"key  , value\na    , 1\n\"b \" , 2\n", "2 a=1; 3 b =2"},
         {"key,value\na ,1\n", "2 !!*spaces around 'a'*--quoting standard"},
         {"a, 1\n", "1 !!*spaces around '1'*", "1,2"},
         {"key,value\na ,1\n", "2 a =1", "", "", "standard"},
         {"| key | value |\n|-----|-------|\n| a   | 1     |\n", "3 a=1"},
         {"key|value\na|1\n(1 row)\n", "2 a=1"},
         {" key | value\n-----+------\n a   | 1\n", "line 2: *psql --csv*"}});
}

TEST_CASE("import: a stray space in the header changes no cell", "[api][rows]") {
  check({{"key,value \na,x  \n", "2 a=x  "},
         {"key, value,note\na, x ,y\n", "2 a= x "},
         {"key,\" value\"\na, x\n", "2 a= x"},
         {"key ,value\n----,-----\na   ,x\n", "3 a=x"}});
}

TEST_CASE("import: a row that equals a title is skipped only above a header", "[api][rows]") {
  const Bytes start = "Fruit,\nkey,value\na,1\nFruit,\n";
  check({{start, "3 a=1; 4 !!*title*--header 2*"},
         {start + "b,2\n", "3 a=1; 4 !!*title*--header 2*"},
         {start + ",\nkey,value\nb,2\n", "3 a=1; 7 b=2"},
         {start, "3 a=1; 4 Fruit=", "", "", "", "2"}});
}

TEST_CASE("import: an option that finds no field is not passed over", "[api][rows]") {
  const Bytes line = R"({"key":"a","value":"1","life":5})";
  check({{.bytes = line,
          .result = "1 a=1; 1 !!no row has an expiry in 'lfe'*",
          .columns = "key,value",
          .expiry = "lfe:s"},
         {.bytes = R"({"key":"a","value":"1"})", .result = "1 a=1", .expiry = "ttl:s"},
         {.bytes = line, .result = "1 !!--db 3 needs*", .columns = "key,value", .db = "3"},
         {.bytes = R"({"db":0,"id":"a","v":"1"})",
          .result = "1 !!--db 3 needs*",
          .columns = "id,v",
          .db = "3"},
         {.bytes = R"({"db":0,"key":"a","type":"hash","hash":{"f":"v"},"ttl":5,"expire":{"f":9}})",
          .result = "1 !single fields*",
          .expiry = "ttl:s"}});
}

TEST_CASE("import: a named header ends all guesses about lines", "[api][rows]") {
  check({{"key,value\nvalue,key\nkey,value\n", "2 value=key; 3 key=value", "", "", "", "1"},
         {"key,value\na,1\n", "1 key=value; 2 a=1", "1,2", "", "", "none"},
         {"sku;price\na;1\n", "2 a=1", "1,2", "", "", "1"},
         {"Prices;\n;\na;1\n", "1 Prices=; 3 a=1", "1,2", "", "", "none"},
         {"a,1\nkey,value\nz,2\n", "3 z=2", "", "", "", "2"},
         {"sku,price\na,1\nsku,weight\nb,2\n", "2 a=1; 3 !!*second header*", "sku,price"},
         {"a,1\n", "--header none needs --columns*", "", "", "", "none"},
         {"a,1\n", "line 9: *", "1,2", "", "", "9"},
         {"", "--header must be*", "", "", "", "0"}});
}

TEST_CASE("import: backslashes are escapes only when it is told so", "[api][rows]") {
  const Bytes mysql = "a,\"{\\\"x\\\": 1}\"\nb,C:\\\\dir\\,\\\n\n";
  check({{mysql, "*1*--quoting backslash*", "1,2"},
         {mysql, "1 a={\"x\": 1}; 2 b=C:\\dir,\n", "1,2", "", "backslash"},
         {"a\t\\N\n", "1 !!\\N may be null*--null \\N*", "1,2"},
         {.bytes = "a\t\\N\nb\t\n",
          .result = "1 !the value is null; 2 b=",
          .columns = "1,2",
          .null_text = "\\N"},
         {"a\t\\N\nb\t\"x\"\\ty\n", "1 !*null; 2 b=\"x\"\ty", "1,2", "", "backslash"},
         {"a\tx\\ny\n", "1 !!backslashes*--quoting standard*", "1,2"},
         {"a\t\\N\n", "1 a=\\N", "1,2", "", "standard"},
         {"key,value\na,\"C:\\dir\\\"\n", "2 a=C:\\dir\\"},
         {"key|value\na|\"x\" y\n", "2 !*--quoting none*"},
         {"a|\"x\" y\n", "1 a=\"x\" y", "1,2", "", "none"}});
}

TEST_CASE("import: the last columns may be left out (all rows do so)", "[api][rows]") {
  check({{"key,value,note\na,1\nb,2\nc,3", "2 a=1; 3 b=2; 4 c=3"},
         {exported("a,1\nb,2\nc,3\n"), "2 a=1; 3 b=2; 4 c=3"},
         {"key,value,note\na,first\nsecond,x\nb,2,y\n", "2 !*separators too; 3 !*; 4 b=2"},
         {"key,name,value,note\na,1,x\nb,2,x\nc,3,x\n", "2 !*; 3 !*; 4 !*"}});
}

TEST_CASE("import: quotes and backslashes in doubt end it (anywhere in the file)", "[api][rows]") {
  Bytes start = "key\tvalue\n";
  for (int i = 0; i < 200; ++i) start += "k\tv\n";
  check({{start + "a\tx\\ny\n", "*; 202 !!backslashes*"},
         {start + "a\tC:\\dir\nb\tC:\\new\n", "*; 203 b=C:\\new"},
         {start + "a\t\"x\"\n", "*; 202 !!*--quoting none*"},
         {"key|value\na|\"open\nb|5\"\n", "2 !!*--quoting none*"},
         {"key|value\na|\"x|y\"\n\"b\"|\"2\"\n", "2 a=x|y; 3 b=2"},
         {"key|value\na|\"x\"\n", "2 a=x", "", "", "standard"},
         {"key,value\na,\"x\nb,2\nc,\"3\"\n", "2 !*in line 4*left out"}});
}

TEST_CASE("import: an export keeps its expiry (columns added, moved or retyped)", "[api][rows]") {
  const Bytes names = "key,value,key_base64,value_base64", time = "1970-01-01T01:00:05+01:00";
  check({{names + ",expires_at,note\na,1,,," + time + ",x\n", "2 a=1@5000"},
         {names + ",expires_at,\na,1,,," + time + ",\n", "2 a=1@5000"},
         {"expires_at," + names + "\n" + time + ",a,1,,\n", "2 a=1@5000"},
         {"Key,Value,Key Base64,Value Base64,Expires At\na,,,eA==," + time, "2 a=x@5000"},
         {names + ",expires_at\na,1,,," + time, "2 a=1@5000"},
         {names + ",expires_at\na,1,,,1970-01-01T01:00:05", "2 !expires_at*"},
         {names + ",expires_at\na,1,,,", "2 !*cut short*"}});
}

TEST_CASE("import: what may be an expiry is read or refused, and never passed over",
          "[api][rows]") {
  const Bytes ttl = R"({"id":"a","value":"1","ttl":300})", table = "key,value,TTL\na,1,5\nb,2,\n";
  check({{ttl, "1 !!'ttl' may tell*--expiry ttl*--expiry none*", "id,value"},
         {.bytes = ttl,
          .result = "1 !!*say --expiry ttl:s*or --expiry ttl:ms*",
          .columns = "id,value",
          .expiry = "ttl"},
         {.bytes = ttl, .result = "1 a=1@300000", .columns = "id,value", .expiry = "ttl:s"},
         {.bytes = ttl, .result = "1 !!*not clear*", .columns = "id,value", .expiry = "ttl:unix"},
         {.bytes = ttl, .result = "1 !!'ttl' may tell*", .columns = "id,value", .expiry = "tll:s"},
         {.bytes = ttl, .result = "1 a=1", .columns = "id,value", .expiry = "none"},
         {ttl, "1 a=300", "id,ttl"},
         {R"({"key":"a","value":"1","ttl":"5s"})", "1 a=1@5000", "key,value"},
         {R"({"key":"a","value":"1","expireat":1900000000.5})", "1 !!'expireat' may*"},
         {R"({"key":"a","value":"1","expireat":1900000000.5})", "1 !!'expireat' may*", "key,value"},
         {.bytes = R"({"key":"a","value":"1","at":1900000000.5})",
          .result = "1 a=1@1900000000500",
          .expiry = "at:unix"},
         {table, "line 1: 'ttl' may tell*"},
         {.bytes = table, .result = "2 a=1@5; 3 b=2", .expiry = "ttl:ms"},
         {.bytes = table, .result = "2 a=1; 3 b=2", .expiry = "none"},
         {.bytes = table, .result = "line 1: there is no column 'life'", .expiry = "life"},
         {.bytes = "a,x,5\n", .result = "1 a=x@5000", .columns = "1,2", .expiry = "3:s"},
         {.bytes = table, .result = "--expiry must be*", .expiry = "ttl:days"}});
}

TEST_CASE("import: the dumps of Redis tools arrive with their types and expiry", "[api][rows]") {
  const Bytes
      dump = R"({"db":0,"key":"h","ttl":-1,"type":"hash","value":{"f":"v"},"size":2}
{"db":0,"key":"l","ttl":-1,"type":"list","value":["a"],"size":1}
{"db":0,"key":"s","ttl":79,"type":"string","value":"x","size":1}
{"db":1,"key":"t","ttl":-1,"type":"set","value":["a"],"size":1})",
      riot = R"([{"key":"s","type":"STRING","ttl":1900000000123,"memoryUsage":9,"value":"x"}])",
      rdb = R"([
{"db":0,"key":"h","size":9,"type":"hash","encoding":"ziplist","hash":{"f":"v"}},
{"db":0,"key":"t","expiration":"1970-01-01T08:00:05.1+08:00","size":9,"type":"set","members":["a"]},
{"db":0,"key":"e","size":9,"type":"hash","hash":{"f":"v"},"expire":{"f":1900000000123}}
])";
  for (const char* columns : {"", "key,value"}) {
    check(
        {{dump, R"(1 h={"f":"v"} hash@0; 2 !*; 3 !!*say --expiry ttl:s*)", columns},
         {.bytes = dump,
          .result = "*; 3 s=x@79000; 4 !!*several databases*--db 1",
          .columns = columns,
          .expiry = "ttl:s"},
         {.bytes = dump, .result = R"(4 t=?"a"? set@0)", .columns = columns, .db = "1"},
         {riot, "1 !!*say --expiry ttl:unix-ms*RIOT", columns},
         {.bytes = riot,
          .result = "1 s=x@1900000000123",
          .columns = columns,
          .expiry = "ttl:unix-ms"},
         {rdb, R"(2 h={"f":"v"} hash; 3 t=?"a"? set@5100; 4 !single fields*'expire'*)", columns}});
  }
}

TEST_CASE("import: text is UTF-8, unless the option names another encoding", "[api][rows]") {
  const Bytes wide_file = "\xff\xfe" + wide("a,1\n", 0, 1);
  const auto in = [](const char* encoding, Bytes bytes, const char* result) {
    return File{
        .bytes = std::move(bytes), .result = result, .columns = "1,2", .encoding = encoding};
  };
  check({in("", wide_file, "line 1: this is no text in UTF-8*--encoding UTF-16*"),
         in("", "a,1\n" + wide("b,2", 0, 1), "line 2: this is no text*"),
         in("", "a,1\nb,2\nc,M\xfcller\n", "line 3: this is no text*correct this line*whole file*"),
         in("", "a,\xc3", "line 1: this is no text*"),
         in("", "PK\3\4\x14\0"s, "line 1: this is no text*"),
         in("UTF-16", gzipped(wide_file), "1 a=1"), in("utf-16le", wide_file, "1 a=1"),
         in("UTF-16", wide_file + "b", "line 2: this is no text in UTF-16*"),
         in("windows-1252", "a,\x80", "1 a=€"), in("SHIFT_JIS", "a,\x95\x5c\n", "1 a=表"),
         in("CP1258", "a,e", "1 a=e"),  // iconv holds a letter back, since an accent may follow.
         in("none-such", "a,1", "iconv has no module for none-such*"),
         in("UTF-16//IGNORE", "a,1", "--encoding must be*")});
}

TEST_CASE("import: the pieces of a file may end inside a character", "[api][rows]") {
  const auto [encoding, bytes] = GENERATE(table<std::string, Bytes>(
      {{"", "\xef\xbb\xbf€\xf0\x9f\x98\x80"}, {"UTF-16", "\xff\xfe\xac\x20\x3d\xd8\x00\xde"s}}));
  TextDecoder decoder({.encoding = encoding});
  Bytes text;
  for (std::size_t at = 0; at <= bytes.size(); ++at) {
    decoder.add(bytes.substr(at, 1), at == bytes.size());
    for (Bytes piece = *decoder.next(); !piece.empty(); piece = *decoder.next()) text += piece;
  }
  CHECK(text == "€\xf0\x9f\x98\x80");
}

TEST_CASE("import: JSON loses nothing in silence, and its messages name the cause", "[api][rows]") {
  const Bytes line = R"({"key":"a","value":"1"})";
  check(
      {{line + '\0' + line, "line 1: this is no text*"},
       {line.substr(0, 20), "1 !*cut short*"},
       {line.substr(0, 10) + "\n" + line.substr(0, 8) + "\n" + line, "1 !*cut short; 2 !*; 3 a=1"},
       {"// note\n" + line, "1 !*no JSON*; 2 a=1"},
       {R"({"key":"a","value":"1","value":"2"})", "1 !*'value' is there twice"},
       {R"({"key":"a","type":"s","value":"1"})", "1 !*'type' is not known"},
       {R"({"key":"a","type":"s","value":"1"})", "1 a=1", "key,value"},
       {"{\"_id\":\"a\",\"name\":\"x\"}\n{}", "1 a=x; 2 !*no field '_id'", "_id,name"},
       {R"([{"id":1790123456789012345,"n":1.10}])", "1 1790123456789012345=1.10", "id,n"},
       {line, "this is JSON*", "1,2"},
       {"[" + line + "]", "this is JSON*", "1,2"},
       {"[[page]],1\n", "1 *page]]=1", "1,2"},
       {"{7d0a},1\n", "1 {7d0a}=1", "1,2"},
       {"{\"key\":" + Bytes(200, '[') + Bytes(200, ']') + "}", "1 !*100 levels deep"}});
}

TEST_CASE("import: objects may stand in a list, be indented, or follow each other", "[api][rows]") {
  const Bytes a = R"({"key":"a","value":"}\\\"]\\"})",
              b = "{\r\n  \"key\": \"b\",\r\n  \"value\": \"2\"\r\n}";
  for (const char* columns : {"", "key,value"}) {
    check({{a + a, R"(1 a=}\"?\; 1 a=*)", columns},
           {b + "\n" + a, "1 b=2; 5 a=*", columns},
           {"[\n" + b + ",\n" + a + "\n]\n[" + b + "]", "2 b=2; 6 a=*; 8 b=2", columns},
           {" [ ]\n", "", columns},
           {"[" + a + ",{}]", "1 a=*; 1 !there is no key (object 2 of this line)", columns},
           {"[" + b + ",", "1 b=2; 4 !!the list is cut short", columns},
           {"[" + b + ", 7, " + a + "]", "1 b=2; 4 !!a list must hold only objects", columns},
           {"[{\"key\":\"x\"},\n" + b + "]", "1 !a value is wanted*; 2 b=2", columns},
           {"{\n\"key\" \"x\"\n}\n" + b, "1 !!it is no JSON, from its line 2 on", columns}});
  }
}

}  // namespace
}  // namespace parley::api
