#include "api/client/lease.h"
#include "tests/unit/api/served_client.h"

namespace parley::fake {
namespace {

TEST_CASE("lease: it counts from the request, and a late renewal does not revive it",
          "[api][lock]") {
  const Instant start{};
  client::Lease lease(30s, start);
  CHECK(lease.renew_at() == start + 10s);
  lease.renewal_failed(start + 10s);
  CHECK(lease.renew_at() == start + 11s);
  lease.renewed(start + 11s, start + 25s);
  lease.renewed(start + 10s, start + 26s);
  CHECK(lease.remaining(start + 40s) == 699ms);
  lease.renewed(start + 39s, start + 41s);
  CHECK(lease.remaining(start + 41s) == 0s);
}

TEST_CASE("client lock: it has one holder at a time (equal names of holders)", "[api][lock]") {
  ServedNode node(fresh_endpoint());
  const auto db = client_of({node.at()}, 30s, false);
  const client::LockOptions options{.ttl = 1h, .holder = "ann"};
  client::Lock second(*db, "job", options);
  std::uint64_t token = 0;
  {
    client::Lock first(*db, "job", options);
    REQUIRE(first.acquire().outcome == client::Outcome::Ok);
    token = first.token();
    const Error why = second.acquire(30ms).error.value_or(Error{});
    CHECK(why.code == ErrorCode::ConditionFailed);
    CHECK_THAT(why.message, Catch::Contains("ann/"));
    CHECK_FALSE(second.is_held());
    CHECK(second.renew().outcome == client::Outcome::NotWritten);
    CHECK(second.release().outcome == client::Outcome::NotWritten);
    CHECK(first.renew().outcome == client::Outcome::Ok);
    CHECK(first.is_held());
  }
  REQUIRE(second.acquire().outcome == client::Outcome::Ok);
  CHECK(second.token() > token);
  CHECK(second.release().outcome == client::Outcome::Ok);
  CHECK_FALSE(second.is_held());
}

TEST_CASE("client lock: it renews by itself, and tells when it is lost", "[api][lock]") {
  const ErrorCode failure = GENERATE(ErrorCode::ConditionFailed, ErrorCode::Unavailable);
  ServedNode node(fresh_endpoint());
  Coordinator& store = node.coordinator();
  node.on_thread([&](ServedNode&) {
    store.on_apply = [&](const auto& request, const auto& done) {
      done(request.commands[0][0] == "RENEW" ? replication::ApplyReply{refusal(failure)}
                                             : store.run(request));
    };
  });
  const auto db = client_of({node.at()}, 30s, false);
  std::promise<ErrorCode> lost;
  const bool is_taken = failure == ErrorCode::ConditionFailed;
  client::Lock lock(*db, "job",
                    {.ttl = is_taken ? 3000ms : 300ms,
                     .on_lost = [&lost](const Error& why) { lost.set_value(why.code); }});
  REQUIRE(lock.acquire(30s).outcome == client::Outcome::Ok);
  auto told = lost.get_future();
  REQUIRE(told.wait_for(30s) == std::future_status::ready);
  CHECK(told.get() == (is_taken ? failure : ErrorCode::Expired));
  CHECK_FALSE(lock.is_held());
}

TEST_CASE("client lock: a token whose release may still arrive is not held again", "[api][lock]") {
  ServedNode node(fresh_endpoint());
  const auto db = client_of({node.at()}, 30s, false);
  client::Lock lock(*db, "job", {.ttl = 1h});
  REQUIRE(lock.acquire().outcome == client::Outcome::Ok);
  const std::uint64_t token = lock.token();
  Coordinator& store = node.coordinator();
  node.on_thread([&](ServedNode&) {
    store.on_apply = [&](const auto& request, const auto& done) {
      if (request.commands[0][0] != "UNLOCK") return done(store.run(request));
      done(replication::ApplyReply{refusal(ErrorCode::Unavailable)});
    };
  });
  CHECK(lock.release().outcome != client::Outcome::Ok);
  CHECK(lock.acquire().error.value_or(Error{}).code == ErrorCode::ConditionFailed);
  node.on_thread([&](ServedNode&) { store.on_apply = nullptr; });
  CHECK(lock.acquire().outcome == client::Outcome::Ok);
  CHECK(lock.token() > token);
}

TEST_CASE("client lock: one that was taken without an answer is released", "[api][lock]") {
  ServedNode node(fresh_endpoint());
  const auto db = client_of({node.at()}, 30s, false);
  client::Lock lock(*db, "job", {.ttl = 1h}), next(*db, "job");
  if (GENERATE(false, true)) {  // It was held and lost before.
    REQUIRE(lock.acquire().outcome == client::Outcome::Ok);
    db->apply("lock:job", {{"UNLOCK", std::to_string(lock.token())}});
  }
  Coordinator& store = node.coordinator();
  node.on_thread([&](ServedNode&) {
    store.on_apply = [&](const auto& request, const auto& done) {
      store.run(request);
      replication::ApplyReply reply{refusal(ErrorCode::Unknown)};
      reply.outcome = replication::Outcome::Unknown;
      reply.is_decided = true;
      done(std::move(reply));
    };
  });
  REQUIRE(lock.acquire().outcome == client::Outcome::Unknown);
  CHECK(lock.release().outcome == client::Outcome::Unknown);
  node.on_thread([&](ServedNode&) { store.on_apply = nullptr; });
  REQUIRE(next.acquire().outcome == client::Outcome::NotWritten);
  CHECK(lock.release().outcome == client::Outcome::Ok);
  CHECK(next.acquire().outcome == client::Outcome::Ok);
}

}  // namespace
}  // namespace parley::fake
