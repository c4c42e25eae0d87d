// Backups of keyspaces with a separator.
#include "tests/process/chat_site.h"

namespace parley::process_test {
namespace {

void check_same_rows(const ChatSite& at, const std::string& copy) {
  at.ok("parley export one.jsonl -k chat; parley export other.jsonl -k " + copy +
        "; sort one.jsonl >sorted; sort other.jsonl | cmp - sorted");
}

TEST_CASE("partition backup: a repeat reads only around the changes (several pages)", "[backup]") {
  const ChatSite at;
  at.add("ann/", 1, 2200);
  at.add("bob/", 1, 70);
  at.add("user", 1, 30);
  const auto keys_read = [&] { return at.json("backup b -k chat").at("read").get<int>(); };
  CHECK(keys_read() == 2300);
  CHECK(keys_read() == 0);
  // The second and third are on either side of the end of an interval.
  for (const std::string change : {"put ann/ first", "del ann/1280", "put ann/1280a new",
                                   "put ann/1500 sibling --blind", "put ann/z last"}) {
    at.ok("parley -k chat " + change);
    const int keys = keys_read();
    CAPTURE(change, keys);
    CHECK((keys > 0 && keys < 100));
  }
  CHECK(at.json("backup verify b").at("keys") == 2302);
  at.ok("parley restore b --as copy --dry-run | grep 'create copy .* --separator /'");
  at.ok("parley restore b --as copy");
  check_same_rows(at, "copy");
  CHECK(at.range("-k copy ann/ --reverse --limit 1") == "ann/z last");
}

TEST_CASE("partition backup: a restore keeps fences, other values and separators", "[backup]") {
  const ChatSite at;
  at.add("ann/", 1, 40);
  const auto db = at.client({}, 60s);
  client::WriteOptions options;
  options.keyspace = "chat";
  for (int i = 0; i < 130; ++i)
    REQUIRE_FALSE(db->apply("bob/" + std::to_string(i), {{"FENCE", "7"}}, options).error);
  at.ok("parley backup b -k chat; parley keyspace create colon --separator :");
  at.ends("parley restore b", 2, "has keys");
  for (const std::string name : {"default", "colon"}) {
    at.ends("parley restore b --as " + name, 2, "its backup has the separator /");
    at.ends("parley restore b --missing --prefix ann --as " + name, 0,
            "saved with the separator /");
    check_same_rows(at, name);
  }
  at.ok("parley backup plain -k default; parley keyspace truncate chat --yes");
  at.ends("parley restore plain --as chat", 2, "its backup has no separator");
  at.add("ann/", 7, 7, "", "other");
  CHECK(at.json("restore plain --as chat --missing").at("written") == 39);
  CHECK(at.json("restore b --missing").at("fences") == 130);
  CHECK(at.range("ann/0007") == "ann/0007 other");
  for (const std::string key : {"bob/0", "bob/99"})
    at.ends("parley put -k chat --fence 6 " + key + " v", 6);
}

}  // namespace
}  // namespace parley::process_test
