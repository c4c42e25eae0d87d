// The C++ client on a real node: update, replace, exceptions of callbacks, and fork().
#include <sys/wait.h>
#include <unistd.h>

#include <future>
#include <latch>
#include <thread>

#include "tests/process/harness.h"
#include "tests/process/secured_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

using Values = std::vector<Bytes>;

struct OneNode {
  OneNode() {
    REQUIRE(cluster.start());
    db = cluster.client({}, 30s);
  }
  Values values(const std::string& keyspace = "default") const {
    Values out;
    for (const auto& one : db->get("k", {.keyspace = keyspace}).values) out.push_back(one.value);
    std::ranges::sort(out);
    return out;
  }
  LocalCluster cluster{{.nodes = 1}};
  std::unique_ptr<client::Client> db;
};

Bytes joined(Values values) {
  std::ranges::sort(values);
  Bytes out = "+";
  for (const Bytes& value : values) out += value;
  return out;
}

bool is_refused(const client::WriteResult& result, ErrorCode code) {
  return result.outcome == client::Outcome::NotWritten && result.error &&
         result.error->code == code;
}

TEST_CASE_METHOD(OneNode, "client update: it replaces what it has read, and nothing else") {
  CHECK_FALSE(db->update("k", joined).error);
  db->put("k", "a");
  db->update("k", [&](const Values& old) {
    db->put("k", "meanwhile");
    return joined(old);
  });
  CHECK(values() == Values{"++a", "meanwhile"});

  CHECK_THROWS_AS(db->update("k", [](const Values& old) { return old.at(9); }), std::out_of_range);
  CHECK(is_refused(db->update("k", joined, {.context = ""}), ErrorCode::InvalidArgument));
  CHECK(is_refused(db->update("k", joined, {.op = {{1}}}), ErrorCode::InvalidArgument));
  CHECK(is_refused(db->update("k", joined, {.level = "most"}), ErrorCode::InvalidArgument));
  CHECK(is_refused(db->update("k", joined, {.level = "2"}), ErrorCode::Unavailable));
  CHECK(is_refused(db->update("k", joined, {.keyspace = "none"}), ErrorCode::NotFound));
  REQUIRE_FALSE(db->add("counter").error);
  CHECK(is_refused(db->update("counter", joined), ErrorCode::InvalidArgument));
  CHECK(values() == Values{"++a", "meanwhile"});

  const client::WriteOptions expiring{.expiry = Expiry::after(1h)};
  db->update("k", joined, expiring);
  CHECK(db->get("k").values.at(0).ttl_ms > 0);
  CHECK_FALSE(db->update(
                    "k", [](const Values&) { return std::nullopt; }, expiring)
                  .error);
  CHECK(values().empty());

  REQUIRE(db->create_keyspace("lww", {.conflict_rule = "lww"}));
  db->put("k", "a", {.keyspace = "lww", .replace = true});
  db->update("k", joined, {.keyspace = "lww"});
  CHECK(values("lww") == Values{"+a"});
}

TEST_CASE_METHOD(OneNode,
                 "client put: replace leaves one value (siblings, many at once, in bulk)") {
  for (const char* value : {"a", "b"}) db->put("k", value);
  for (int i = 0; i < 70; ++i) db->put_async("k", std::to_string(i), {.replace = true}, {});
  CHECK(values() == Values{"69"});
  db->put("k", "a", {.context = "", .replace = true});
  CHECK(values() == Values{"69", "a"});
  CHECK_FALSE(db->put_batch({{.key = "k", .value = "b"}}, {.replace = true}).at(0).error);
  CHECK(values() == Values{"b"});
}

TEST_CASE_METHOD(OneNode, "client update: eight of a crowd run at a time, and none is refused") {
  constexpr int kThreads = 100;
  std::latch started(kThreads);
  std::atomic<int> running = 0, too_many = 0, failed = 0;
  const auto letters = [](const Values& all) {
    const Bytes text = joined(all);
    return std::set(text.begin() + 1, text.end());
  };
  const auto add = [&](char letter) {
    started.count_down();
    const auto result = db->update("k", [&](Values old) {
      if (++running > 8) ++too_many;
      started.wait();
      db->get("k");  // It ends behind the reads that the other threads have sent.
      --running;
      old.emplace_back(1, letter);
      const auto all = letters(old);
      return Bytes(all.begin(), all.end());
    });
    if (result.error) ++failed;
  };
  std::vector<std::jthread> threads;
  threads.reserve(kThreads);
  for (char i = 0; i < kThreads; ++i) threads.emplace_back(add, i);
  threads.clear();
  CHECK(too_many == 0);
  CHECK(failed == 0);
  CHECK(letters(values()).size() == kThreads);
}

TEST_CASE_METHOD(OneNode,
                 "client put_batch: the last write of a key counts (both conflict rules)") {
  REQUIRE(db->create_keyspace("lww", {.conflict_rule = "lww"}));
  for (const std::string keyspace : {"default", "lww"}) {
    const auto after = [&](std::vector<client::PutItem> items, bool replace) {
      for (const auto& one :
           db->put_batch(std::move(items), {.keyspace = keyspace, .replace = replace}))
        CHECK(one.outcome == client::Outcome::Ok);
      return values(keyspace);
    };
    CHECK(after({{"k", "a"}, {"other", "o"}, {"k"}}, false).empty());
    CHECK(after({{"k", "a"}, {"k", "b"}}, true) == Values{"b"});
    CHECK(after({{"k", "a"}, {"k"}, {"k", "c"}}, false) == Values{"c"});
    CHECK(after({{"k"}, {"k", "d"}, {"k", "e"}}, false) ==
          (keyspace == "lww" ? Values{"e"} : Values{"d", "e"}));
    CHECK(db->get("other", {.keyspace = keyspace}).found);
  }
  const auto refused = db->put_batch({{"k", "a"}, {"k", Bytes(2_MiB, 'x')}}, {.replace = true});
  CHECK(is_refused(refused.at(0), ErrorCode::TooLarge));
  CHECK(values() == Values{"d", "e"});
}

TEST_CASE_METHOD(OneNode, "client levels: its own count where a call names none") {
  client::ClientOptions options{
      .endpoints = {cluster.address(0)}, .timeout = 30s, .read_level = "ONE", .write_level = "all"};
  db = std::move(client::Client::make(options).value());
  CHECK(db->put("k", "v").level == "all");
  CHECK(db->put_batch({{"k"}}).at(0).level == "all");
  CHECK(db->get("k").level == "one");
  CHECK(db->scan().level == "one");
  CHECK(db->get("k", {.level = "quorum"}).level == "quorum");
  options.write_level = "one";
  db = std::move(client::Client::make(options).value());
  REQUIRE(db->create_keyspace("rows", {.separator = "/"}));
  CHECK(db->delete_range({.prefix = "a/"}, {.keyspace = "rows"}).level == "quorum");
  options.write_level = "most";
  CHECK(client::Client::make(options).error().code == ErrorCode::InvalidArgument);
}

TEST_CASE_METHOD(OneNode, "client callbacks: their exceptions are reported, and calls go on") {
  std::atomic<int> reported = 0;
  const auto count = [&](const std::exception_ptr& thrown) { reported += thrown ? 1 : 0; };
  const auto made = client::Client::make(
      {.endpoints = {cluster.address(0)}, .timeout = 30s, .on_exception = count});
  client::Client& own = *made.value();
  const auto fail = [](const auto&) { throw std::runtime_error("no"); };
  own.get_async("k", {}, fail);
  own.get_async("k", {.level = "most"}, fail);
  own.del_async("k", {}, fail);
  own.apply_async("n", {{"INCR"}}, {}, fail);
  own.batch_async({{.key = "b", .value = "v"}}, {}, fail);
  client::Lock lock(own, "job", {.ttl = 5min, .on_lost = fail});
  REQUIRE_FALSE(lock.acquire().error);
  db->apply("lock:job", {{"UNLOCK", std::to_string(lock.token())}});
  lock.renew();
  CHECK(eventually(30s, [&] { return reported == 6; }));
  CHECK_FALSE(own.get("k").error);
}

bool holds_in_child(const std::function<bool()>& condition) {
  const pid_t child = fork();
  if (child == 0) {
    alarm(60);
    _exit(condition() ? 0 : 1);
  }
  int status = -1;
  return waitpid(child, &status, 0) == child && status == 0;
}

TEST_CASE("client fork: a child's calls work, and the parent keeps locks and streams (busy, TLS)") {
  SecuredCluster cluster(1);
  cluster.start();
  auto db = cluster.client(0, cluster.add_user("app", "--write default"));
  auto lock = std::make_unique<client::Lock>(*db, "job", client::LockOptions{.ttl = 5min});
  auto watch = std::make_unique<client::Watch>(*db, client::WatchOptions{.prefix = "n"});
  REQUIRE_FALSE(lock->acquire().error);
  REQUIRE(watch->next());
  const auto destroys_all = [&] {
    lock.reset();
    watch.reset();
    db.reset();
    return true;
  };
  const auto counts = [&] { return !db->increment("n").error; };
  std::atomic<bool> is_busy = true;
  std::promise<void> idle;
  const std::function<void(client::ReadResult)> read_again = [&](const auto&) {
    if (!is_busy) return idle.set_value();
    db->get_async("k", {}, read_again);
  };
  read_again({});

  CHECK(holds_in_child(destroys_all));
  for (int i = 0; i < 5; ++i)
    CHECK(holds_in_child([&] { return counts() && holds_in_child(counts) && destroys_all(); }));
  CHECK(holds_in_child([&] {
    return !lock->is_held() && is_refused(lock->acquire(), ErrorCode::Refused) &&
           is_refused(lock->renew(), ErrorCode::Refused) && !watch->next() && watch->is_stopped();
  }));
  CHECK(holds_in_child([&] {
    return !client::Lock(*db, "other").acquire().error && client::Watch(*db).next().ok();
  }));
  is_busy = false;
  idle.get_future().wait();
  CHECK(db->increment("n").number == 11);  // so no two processes drew the same op-id
  CHECK_FALSE(lock->renew().error);
  CHECK_FALSE(watch->next().value().events.empty());
}

}  // namespace
