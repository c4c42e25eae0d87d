// All other features in a keyspace with a separator, on real nodes, as ranges show them.
#include <numeric>

#include "base/hash.h"
#include "base/text.h"
#include "tests/process/metrics.h"
#include "tests/process/purge_cluster.h"
#include "tests/process/run_damage.h"
#include "tests/process/shrinking.h"

namespace parley::process_test {
namespace {

template <typename Answer>
Answer acknowledged(Answer answer) {
  INFO((answer.error ? answer.error->message : ""));
  REQUIRE(!answer.error);
  return answer;
}

// The keyspace `chat` has the separator ':', which locks and ids have in their keys too.
struct ChatCluster : Shrinking {
  ChatCluster(std::size_t all, std::size_t started, std::vector<std::string> flags = {})
      : Shrinking(all, started, std::move(flags)) {
    std::vector<std::size_t> members(started);
    std::iota(members.begin(), members.end(), 0);
    REQUIRE(eventually(20s, [&] { return consists_of(members); }));
    CHECK(says(run("keyspace create chat --separator :").err, "locks"));
  }

  RunResult run(const std::string& line, int exit_code = 0) {
    RunResult result = cli(0, split_list(line + " --timeout 60s"));
    INFO(line << "\n" << result.out << result.err);
    REQUIRE(result.exit_code == exit_code);
    return result;
  }
  void put(const Bytes& key, const Bytes& value) const { acknowledged(db->put(key, value, write)); }
  client::RangePage page(const Bytes& prefix) const {
    return acknowledged(db->range({prefix}, read));
  }
  // It reads small pages in both directions. Siblings are sorted, and joined by '+'.
  static Expected rows_at(client::Client& reader, const Bytes& prefix, const std::string& level) {
    std::vector<std::pair<Bytes, Bytes>> forward, backward;
    for (auto* listed : {&forward, &backward}) {
      client::Range range{.prefix = prefix, .reverse = listed == &backward, .limit = 7};
      do {
        auto part = acknowledged(reader.range(range, read_at(level, "chat")));
        for (client::ScannedKey& row : part.rows) {
          std::ranges::sort(row.values, {}, &client::Value::value);
          Bytes& text = listed->emplace_back(row.key, "").second;
          for (const auto& one : row.values) text += (text.empty() ? "" : "+") + one.value;
        }
        range.after = part.next;
      } while (!range.after.empty());
    }
    Expected out(forward.begin(), forward.end());
    CHECK(forward == decltype(forward)(out.begin(), out.end()));
    CHECK(backward == decltype(backward)(out.rbegin(), out.rend()));
    return out;
  }
  Expected rows(const Bytes& prefix) const { return rows_at(*db, prefix, "quorum"); }

  void fill(const std::string& value) {
    for (int user = 0; user < 12; ++user) {
      const Bytes prefix = "user" + std::to_string(user) + ":";
      write_all(*db, prefix, 10, value, partitions[prefix], "chat");
    }
  }
  void check_partitions(std::size_t node, const std::string& level) const {
    const auto reader = client({node}, 20s, false);
    for (const auto& partition : partitions)
      CHECK(rows_at(*reader, partition.first, level) == partition.second);
  }
  void bring_up(std::size_t node) {
    launch(node);
    const bool is_ready = wait_ready(node, 60s);
    INFO(log(node));
    REQUIRE(is_ready);
    REQUIRE(wait_settled());
  }
  // The others are stopped, so that none can answer in its place.
  void check_alone(std::size_t node) {
    for (std::size_t other = 0; other < size(); ++other) {
      if (other != node && running(other)) kill9(other);
    }
    check_partitions(node, "one");
  }

  const std::unique_ptr<client::Client> db = client({0}, 20s);
  const client::WriteOptions write = write_at("quorum", "chat");
  const client::ReadOptions read = read_at("quorum", "chat");
  std::map<Bytes, Expected> partitions;
};

void check_siblings(ChatCluster& chat) {
  std::set<Bytes> keys, listed;
  for (int i = 0; i < 9; ++i) keys.insert("s" + std::to_string(i % 3) + ":" + std::to_string(i));
  for (const Bytes& key : keys) {
    for (const char* value : {"a", "b"}) chat.put(key, value);
  }
  Bytes after;
  do {
    const auto conflicts = chat.db->conflicts("chat", after, 2).value();
    for (const auto& row : conflicts.rows) REQUIRE(listed.insert(row.key).second);
    after = conflicts.next;
  } while (!after.empty());
  CHECK(listed == keys);

  client::WriteOptions resolve = chat.write;
  resolve.context = chat.page("s0:").rows.at(1).context;
  CHECK(chat.db->put("s0:0", "with a neighbour's context", resolve).error);
  acknowledged(chat.db->put("s0:3", "c", resolve));
  CHECK(chat.rows("s0:") == Expected{{"s0:0", "a+b"}, {"s0:3", "c"}, {"s0:6", "a+b"}});
}

void check_conditions(ChatCluster& chat) {
  for (const char* key : {"c:1", "c:2", "c:3"})
    acknowledged(chat.db->put_if(key, "first", {.if_absent = true}, chat.write));
  CHECK(chat.db->put_if("c:1", "second", {.if_absent = true}, chat.write).error);
  const auto rows = chat.page("c:").rows;
  acknowledged(
      chat.db->put_if("c:2", "next", {false, rows.at(1).values.at(0).version}, chat.write));
  acknowledged(chat.db->del_if("c:3", {false, rows.at(2).values.at(0).version}, chat.write));
  CHECK(chat.rows("c:") == Expected{{"c:1", "first"}, {"c:2", "next"}});

  const auto prepares = [&] {
    return metric_of_all(chat, "parley_serial_rounds_total{phase=\"prepare\"");
  };
  const double before = prepares();
  for (int i = 0; i < 30; ++i)
    acknowledged(chat.db->increment("n:" + std::to_string(i % 2), 1, chat.write));
  CHECK(before > 0);
  CHECK(prepares() - before < 15);  // 2 as a rule, and 30 if the leader confuses the rows
  CHECK(chat.rows("n:") == Expected{{"n:0", "15"}, {"n:1", "15"}});
}

void check_locks_and_ids(ChatCluster& chat) {
  const auto lock = [&](const char* key, const char* holder) {
    return chat.db->apply(key, {{"LOCK", holder, "600000"}}, chat.write);
  };
  acknowledged(lock("lock:a", "ann"));
  acknowledged(lock("lock:b", "bob"));
  CHECK(lock("lock:a", "bob").error);
  CHECK(keys_of(chat.rows("lock:")) == std::vector<Bytes>{"lock:a", "lock:b"});
  const auto id = acknowledged(chat.db->ids(1, "orders", chat.write)).number;
  CHECK(chat.rows("id:") == Expected{{"id:orders", std::to_string(id)}});
}

void check_crdts(ChatCluster& chat) {
  for (std::size_t node = 0; node < chat.size(); ++node) {
    const auto there = chat.client({node}, 20s, false);
    acknowledged(there->add("m:likes", 5, chat.write));
    acknowledged(there->add_members("m:tags", {"tag" + std::to_string(node)}, chat.write));
  }
  CHECK(chat.db->members("m:tags", chat.read).members.size() == chat.size());
  CHECK(chat.rows("m:") ==
        Expected{{"m:likes", "20"},
                 {"m:tags", chat.db->get("m:tags", chat.read).values.at(0).value}});
}

void check_batches(ChatCluster& chat) {
  chat.put("b:old", "v");
  acknowledged(chat.db->batch({{"", "b:old"},
                               {"", "b:1", "x"},
                               {"", "b:2", "y"},
                               {"", "index:x", "b:1"},
                               {"default", "b:3", "z"}},
                              chat.write));
  CHECK(chat.rows("b:") == Expected{{"b:1", "x"}, {"b:2", "y"}});
  CHECK(chat.rows("index:") == Expected{{"index:x", "b:1"}});
  CHECK(chat.db->get("b:3").values.at(0).value == "z");
}

void check_watch(ChatCluster& chat, const Bytes& prefix, const std::string& from) {
  client::Watch watch(*chat.db, {prefix, from, "chat"});
  Expected mirror = from == "start" ? Expected() : chat.rows("w:");
  const auto catches_up = [&] {
    const Expected wanted = chat.rows("w:");
    return eventually(20s, [&] {
      const client::FeedPage page = watch.next(50ms).value();
      for (const client::FeedEvent& event : page.events) {
        if (!event.key.starts_with("w:")) continue;
        mirror.erase(event.key);
        if (!event.values.empty()) mirror[event.key] = event.values[0].value;
      }
      return mirror == wanted;
    });
  };
  CAPTURE(prefix, from);
  REQUIRE(catches_up());
  chat.put("w:new" + prefix + from, "v");
  CHECK(acknowledged(chat.db->delete_range({.prefix = "w:", .limit = 3}, chat.write)).deleted == 3);
  CHECK(catches_up());
}

void check_placement(ChatCluster& chat) {
  for (int i = 0; i < 8; ++i) {
    const Bytes name = "p" + std::to_string(i), key = name + ":row";
    acknowledged(chat.db->put(key, "v", write_at("all", "chat")));
    CHECK(chat.db->endpoints(key, "chat").value() == chat.db->endpoints(name).value());
    CHECK(chat.db->inspect(key, "chat").value().exists);
    CHECK(chat.db->slot_sums("chat", slot_of(hash64(name)), 1).value().slots.at(0).sum != 0);
    CHECK(chat.db->get(key, read_at("one", "chat")).found);
  }
  const auto shown = http_get(chat.address(0), 7402, "/api/v1/key?keyspace=chat&key=p0:row");
  CHECK(Json::parse(shown.body).at("slot") == slot_of(hash64("p0")));
}

TEST_CASE("partitions: siblings, conditions, locks, CRDTs, batches and watches work in them") {
  ChatCluster chat(4, 4);
  for (const auto check : {check_siblings, check_conditions, check_locks_and_ids, check_crdts,
                           check_batches, check_placement})
    check(chat);
  write_all(*chat.db, "w:", 20, "v", chat.partitions["w:"], "chat");
  check_watch(chat, "w:", "start");
  check_watch(chat, "w:", "now");
  check_watch(chat, "", "start");
}

TEST_CASE("partitions: a watch from the start gets each row (they fill several pages)") {
  ChatCluster chat(1, 1);
  Expected written, seen;
  write_all(*chat.db, "w:", 2100, "v", written, "chat");
  client::Watch watch(*chat.db, {"", "start", "chat"});
  bool is_synced = false;
  REQUIRE(eventually(60s, [&] {
    const client::FeedPage page = watch.next(50ms).value();
    for (const client::FeedEvent& event : page.events) {
      is_synced = is_synced || event.kind == client::FeedEvent::Kind::Synced;
      if (!is_synced && !event.values.empty()) seen[event.key] = event.values[0].value;
    }
    return is_synced;
  }));
  CHECK((seen == written));
}

TEST_CASE("partitions: the separator never changes (truncated, dropped, restarted)") {
  ChatCluster chat(1, 1);
  chat.put("ann:1", "old");
  for (const char* same : {"create chat", "alter chat"})
    chat.run(std::string("keyspace ") + same + " --separator :");
  chat.run("keyspace create chat", 6);
  chat.run("keyspace create chat --separator /", 6);
  for (const char* name : {"chat", "default"})
    CHECK(says(chat.run(std::string("keyspace alter --separator / ") + name, 2).err,
               "cannot change"));
  for (const char* wrong : {"", "::", "t", "§"})
    CHECK(says(chat.cli(0, {"keyspace", "create", "x", "--separator", wrong}).err, "--separator"));
  CHECK(chat.db->create_keyspace("x", {.separator = "::"}).error().code ==
        ErrorCode::InvalidArgument);
  CHECK(chat.run("keyspace create zero --separator \\0").out.ends_with("  \\0\n"));
  CHECK(chat.run("keyspace create dash --separator -").out.ends_with("  -\n"));
  chat.run("keyspace alter chat --ttl 1d");
  chat.run("keyspace truncate chat");
  chat.run("keyspace undrop chat --as saved");
  chat.put("ann:2", "new");
  chat.run("keyspace drop chat --yes");
  chat.kill9(0);
  chat.bring_up(0);
  chat.run("keyspace undrop chat");
  CHECK(chat.rows("ann:") == Expected{{"ann:2", "new"}});
  CHECK(chat.run("range ann: -k saved").out == "ann:1\told\n");
  const Json list = Json::parse(chat.run("keyspace list -o json").out);
  Json separators;
  for (const Json& one : list.at("keyspaces")) separators.push_back(one.at("separator"));
  CHECK(separators == Json{":", "-", nullptr, ":", Bytes(1, '\0')});
  CHECK(says(http_get(chat.address(0), 7402, "/api/v1/cluster").body, R"("separator":"\\0")"));
}

TEST_CASE("partitions: every kind of write refuses a name that is too long") {
  ChatCluster chat(1, 1);
  client::Client& db = *chat.db;
  const Bytes name(255, 'n'), key = name + "n:1";
  const auto check_refused = [](const client::WriteResult& result) {
    CHECK(result.outcome == client::Outcome::NotWritten);
    CHECK(says(result.error.value_or(Error{}).message, "256 bytes before its separator"));
  };
  check_refused(db.put(key, "v", chat.write));
  check_refused(db.put(key, "v", write_at("any", "chat")));
  check_refused(db.put(key, "v", write_at("serial", "chat")));
  check_refused(db.put_batch({{key, "v"}}, chat.write).at(0));
  check_refused(db.put_batch({{key, std::nullopt, ""}}, chat.write).at(0));
  check_refused(db.expire(key, Expiry::after(1h), chat.write));
  check_refused(db.put_if(key, "v", {.if_absent = true}, chat.write));
  check_refused(db.increment(key, 1, chat.write));
  check_refused(db.add(key, 1, chat.write));
  check_refused(db.batch({{"", "ann:1", "v"}, {"", key, "v"}}, chat.write));
  CHECK(!acknowledged(db.get(key, read_at("serial", "chat"))).found);
  CHECK(!db.inspect(key, "chat").value().exists);
  acknowledged(db.put(key, "in a plain keyspace"));
  for (const Bytes& legal : {name + ":" + name, name + name, Bytes(":no name")})
    chat.put(legal, "v");
  CHECK(chat.rows(name + ":").size() == 1);
  CHECK(chat.rows(":").size() == 1);
  CHECK(chat.run("count -k chat").out == "3\n");
}

TEST_CASE("partitions: expired and deleted rows are hidden and purged, and their neighbours stay") {
  ChatCluster chat(3, 3, {"--set=replication.expiry_grace=1s"});
  client::WriteOptions brief = chat.write;
  brief.expiry = Expiry::after(100ms);
  for (const char* key : {"q:1", "q:3", "q:4", "q:5", "q:6"}) chat.put(key, "v");
  acknowledged(chat.db->put("q:2", "v", brief));
  acknowledged(chat.db->expire("q:3", brief.expiry, chat.write));
  acknowledged(chat.db->delete_range({"q:", "q:4", "q:6"}, chat.write));
  REQUIRE(eventually(20s, [&] { return chat.page("q:").rows.size() == 2; }));
  CHECK(chat.page("q:").skipped == 4);
  // An earlier purge could have erased the rows before they were counted.
  for (std::size_t node = 0; node < chat.size(); ++node) {
    REQUIRE(chat.terminate(node) == 0);
    chat.add_flags(node, {kQuickPurge});
    chat.bring_up(node);
  }
  wait_for_purge_age();
  run_purge(chat);
  CHECK(acknowledged(chat.db->range({"q:"}, read_at("all", "chat"))).skipped == 0);
  CHECK(chat.rows("q:") == Expected{{"q:1", "v"}, {"q:6", "v"}});
}

TEST_CASE("partitions: they move whole in a join and a decommission") {
  ChatCluster chat(4, 3);
  chat.fill("before ");
  chat.launch(3);
  REQUIRE(eventually(60s, [&] {
    chat.check_partitions(0, "quorum");
    return chat.consists_of({0, 1, 2, 3});
  }));
  chat.check_partitions(3, "one");
  chat.fill("between ");
  chat.run("decommission --yes " + chat.address(1));
  REQUIRE(eventually(20s, [&] { return chat.consists_of({0, 2, 3}); }));
  chat.check_alone(3);
}

TEST_CASE("partitions: hints reach a node that has never heard of the keyspace") {
  ChatCluster chat(3, 3, {"--set=repair.sync_interval=1h"});
  REQUIRE(chat.terminate(2) == 0);
  chat.run("keyspace drop chat --yes");
  chat.run("keyspace create chat --separator /");
  write_all(*chat.db, "a:n/", 30, "v", chat.partitions["a:n/"], "chat");
  REQUIRE(eventually(20s, [&] { return hints_left(*chat.db) == 30; }));
  chat.bring_up(2);
  REQUIRE(eventually(30s, [&] { return hints_left(*chat.db) == 0; }));
  chat.check_alone(2);
  CHECK(chat.cli(2, {"count", "-k", "chat", "-c", "one"}).out == "30\n");
}

TEST_CASE("partitions: a node that has lost its disk rebuilds them") {
  ChatCluster chat(3, 3);
  chat.fill("v");
  chat.kill9(2);
  std::filesystem::remove_all(chat.data_dir(2));
  chat.bring_up(2);
  chat.check_alone(2);
}

TEST_CASE("partitions: a salvage keeps the sound rows, and the others give the rest") {
  ChatCluster chat(3, 3);
  Expected& rows = chat.partitions["ann:"];
  write_all(*chat.db, "ann:", 300, "v", rows, "chat");
  chat.put("ann:~this key rots", rows["ann:~this key rots"] = "v");
  chat.run("repair --wait");
  REQUIRE(chat.terminate(2) == 0);
  chat.run("compact --data-dir " + chat.data_dir(2));
  rot_in_run(chat.data_dir(2), "this key rots");
  const auto sound = chat.cli(2, {"export", "-", "-k", "chat", "--data-dir", chat.data_dir(2)});
  CHECK(std::ranges::count(sound.out, '\n') > 200);
  chat.bring_up(2);
  const bool is_whole = eventually(60s, [&] {
    return chat.client({0})->range({"ann:"}, read_at("all", "chat")).rows.size() == rows.size();
  });
  INFO(chat.log(2));
  REQUIRE(is_whole);
  CHECK(run_files(chat.data_dir(2) + "/damaged").size() == 1);
  chat.check_alone(2);
}

}  // namespace
}  // namespace parley::process_test
