// `parley import --key` and `--dry-run` against a node. tests/unit/cli has the formats.
#include "tests/process/backup_site.h"

namespace parley::process_test {
namespace {

TEST_CASE("import of tables: rows sort, and each that meets another value is named", "[transfer]") {
  const BackupSite site;
  site.ok(R"(parley keyspace create chat --separator /
             printf 'user,n,body\nann,10,b\nann,9,a\n' > t.csv)");
  const std::string import = "parley import -k chat --key '{user}/{n:number}' ";
  site.ends(import + "t.csv", 0, "2 written");
  CHECK(site.ok("parley range -k chat ann/ | cut -f2") == "{\"body\":\"a\"}\n{\"body\":\"b\"}\n");
  site.ok(R"(printf 'user,n,body\nann,9,a\nann,010,c\n' > u.csv)");
  site.ends(import + "u.csv", 6, "line 3: not written: the key has another value");
  site.ends(import + "u.csv --replace", 0, "line 3: the key has another value, which this row");
  site.ends(R"(printf 'id,a\nann/x,1\n' | parley import - -k chat --key '{id}')", 2,
            "line 2: the key's column 'id' is 'ann/x', with the separator '/'");
  CHECK(site.ok("parley count -k chat") == "2\n");
}

TEST_CASE("import of tables: a dry run shows the first rows, and checks all", "[transfer]") {
  const BackupSite site;
  site.ok("(echo id,a; seq -f %g,x 12; echo 3,y) > t.csv");
  const Json dry = site.json("import t.csv --key {id} --dry-run", 6,
                             "line 14: the key has another value in line 4");
  CHECK(dry.at("rows") == 13);
  CHECK(dry.at("first").size() == 10);
  CHECK(site.ends("echo 13 >> t.csv; parley import t.csv --key {id} --dry-run", 2, "line 15: ")
            .starts_with("1\t{\"a\":\"x\"}\n2\t"));
  CHECK(site.ok("parley count") == "0\n");
  site.ends("parley import t.csv --key {id} --dry-run -k none", 2, "none");
}

TEST_CASE("import of tables: where rows share a line, a conflict names its key", "[transfer]") {
  const BackupSite site;
  site.ok(R"(parley put a old; echo '[{"id":"a"},{"id":"b"},{"id":"b","n":1}]' > t.json)");
  site.ends("parley import t.json --key {id}", 6, "has another value (key a)");
  site.ends("parley import t.json --key {id} --dry-run", 6, "(key b)");
}

TEST_CASE("import of tables: a long header is read, and a huge row is refused", "[transfer]") {
  const BackupSite site;
  site.ends(
      "(echo id,$(seq -s, -f gene_%06g 6000); echo a,$(seq -s, 6000)) | parley import - --key {id}",
      0, "1 written");
  site.ok(R"((printf 'key,value\nb,'; head -c 31M /dev/zero | tr '\0' '\1'; printf '\nc,1\n') )"
          "| gzip > t.gz");
  site.ends("parley import t.gz --dry-run", 2, "1 read, 1 refused");
  const Json result = site.json("import t.gz --key {key}", 2, "line 2: the row is too large");
  CHECK(result.at("written") == 1);
  CHECK(result.at("lines").at(0).at("code") == "too_large");
}

TEST_CASE("import of tables: control characters reach a pipe, and no terminal", "[transfer]") {
  const BackupSite site;
  site.ok(R"(printf 'key,value\nk,\302\233\033]0;x\n' > t.csv; parley import t.csv)");
  CHECK(site.ok("parley get k") == "\xc2\x9b\x1b]0;x");
  CHECK(site.ok("parley import t.csv --dry-run") == "k\t\"\\u009b\\u001b]0;x\"\n");
  for (const std::string words : {"get k", "get k -o json", "export -"})
    site.ok("script -qec '\"$PARLEY\" " + words + R"(' /dev/null | grep -F '\u009b\u001b]0;x')");
  site.ends("parley import '\xc2\x9b'", 2, "cannot read \\u009b");
}

}  // namespace
}  // namespace parley::process_test
