// Server-sent events, from a follower whose pages the test decides.
#include <deque>

#include "api/http/body_stream.h"
#include "api/http/feed_streams.h"
#include "tests/unit/api/secured_world.h"

namespace parley::api {
namespace {

struct WatchedNode : fake::SecuredWorld {
  using Page = replication::FeedPage;
  struct Scripted final : replication::Follower {
    explicit Scripted(WatchedNode& a_test) : test(a_test), timer(a_test.node.loop()) {}
    void next(Duration max_wait, std::function<void(Result<Page>)> done) override {
      if (test.script.empty()) return timer.after(max_wait, [done] { done(Page{{}, "idle"}); });
      timer.after(1ms, [done, page = test.script.front()] { done(page); });
      test.script.pop_front();
    }
    WatchedNode& test;
    runtime::Timer timer;
  };

  template <typename T>
  T await(kj::Promise<T> promise) {
    T out;
    bool is_done = false;
    const auto waiting = promise
                             .then([&](T&& value) {
                               out = std::move(value);
                               is_done = true;
                             })
                             .eagerlyEvaluate(nullptr);
    REQUIRE(world.run_until([&] { return is_done; }, 20s));
    return out;
  }
  HttpReply watch() {
    const auto caller = std::make_shared<kv::Caller>();
    caller->login.connection = std::make_shared<runtime::LoginState>();
    caller->login.connection->is_encrypted = true;
    REQUIRE(access.log_in(*caller, password("reader")).ok());
    return await(streams.stream(caller, "default", std::make_unique<Scripted>(*this)));
  }
  static replication::FeedEvent put(const Bytes& key, const Bytes& value) {
    return {.key = key, .values = {{value, "v1"}}};
  }

  std::deque<Result<Page>> script = {Page{{}, "first"}};
  FeedStreams streams{kv, kj.timer(), 1};
};

TEST_CASE_METHOD(WatchedNode, "events: no key or value breaks the framing", "[api][http_api]") {
  script = {
      Page{{{replication::FeedEvent::Kind::Reset}, put("a\n\nid: x", "\r\u2028"), {.key = "\xff"}},
           "p1"}};
  const HttpReply reply = watch();
  CHECK(await(reply.stream->next()) == R"(retry: 1000
event: reset
data: {"event":"reset"}

event: put
data: {"event":"put","key":"a\n\nid: x","values":[{"value":"\r\u2028","version":"v1"}],"context":""}

event: delete
data: {"event":"delete","key_base64":"/w==","values":[],"context":""}
id: p1

)");
  CHECK(await(reply.stream->next()) ==
        "event: heartbeat\ndata: {\"event\":\"heartbeat\"}\nid: idle\n\n");
}

TEST_CASE_METHOD(WatchedNode, "events: a page is fetched only when the last one is sent",
                 "[api][http_api]") {
  script = {Page{{put("a", Bytes(100_KiB, '#')), put("b", Bytes(100_KiB, '#'))}, "p1"}, Page{}};
  HttpReply reply = watch();
  Bytes text;
  for (int chunk = 0; chunk < 4; ++chunk) text += await(reply.stream->next());
  CHECK(text.ends_with("id: p1\n\n"));
  CHECK(std::ranges::count(text, '#') == 200 * 1024);
  world.run_for(10s);
  CHECK(script.size() == 1);
  CHECK(watch().status == 503);
  reply = {};
  CHECK(watch().status == 200);
}

TEST_CASE_METHOD(WatchedNode, "events: a stream outlasts short trouble, and says why it ends",
                 "[api][http_api]") {
  const HttpReply reply = watch();
  await(reply.stream->next());
  const Error unavailable{ErrorCode::Unavailable, "no majority"};
  script = {unavailable, Page{{}, "p2"}};
  CHECK(await(reply.stream->next()).ends_with("id: p2\n\n"));
  const std::string why = GENERATE("not_ready", "unauthenticated", "unavailable", "not_found");
  if (why == "unavailable") script.assign(100, unavailable);
  if (why == "not_found") script = {Error{ErrorCode::NotFound, "dropped"}};
  if (why == "unauthenticated") script = {Page{{put("k", "secret")}, "p3"}};
  auto next = reply.stream->next();
  if (why == "not_ready") streams.drain();
  if (why == "unauthenticated") users.remove("reader");
  CHECK_THAT(await(std::move(next)),
             Catch::Matchers::StartsWith("event: end\n"
                                         R"(data: {"event":"end","error":{"code":")" +
                                         why));
  CHECK(await(reply.stream->next()).empty());
}

}  // namespace
}  // namespace parley::api
