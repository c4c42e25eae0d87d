// The table of users, logins, the audit log, and how the table spreads.
#include "api/admin/users/user_admin.h"
#include "api/admin/users/user_service.h"
#include "base/hash.h"
#include "storage/forwarding_store.h"
#include "tests/catch.h"
#include "tests/fake/fault_vfs.h"
#include "tests/fake/temp_store.h"
#include "tests/unit/api/view_with_layout.h"
#include "tests/unit/base/test_keys.h"
#include "tests/unit/runtime/rpc_fixture.h"

namespace parley::api::auth {
namespace {

using fake::fails_with, fake::secret, fake::secrets;

std::string password_of(const std::string& name) { return crypto::make_password(sha256(name)); }

// With the observer "app".
UserTable app_table(bool is_removed = false) {
  UserTable out;
  REQUIRE(out.add(sha256(password_of("app")), {.name = "app", .observe = true}).ok());
  if (is_removed) out.remove("app");
  return out;
}

Login connection(bool is_encrypted = true) {
  return {
      std::make_shared<runtime::LoginState>(runtime::LoginState{{"127.0.0.9", 5}, is_encrypted})};
}

bool is(const Status& status, ErrorCode code) { return !status && status.error().code == code; }

TEST_CASE("user table: its bytes never change", "[api][users][golden]") {
  UserTable table;
  REQUIRE(table.add(Bytes(32, '\x22'), {.name = "b", .admin = true}).ok());
  REQUIRE(
      table.add(Bytes(32, '\x11'), {false, "a", {KeyspaceId{{1}}}, {KeyspaceId{{2}}}, true}).ok());
  table.remove("b");
  const std::string first = "01" + std::string(64, '1') + "0100000061000100" +
                            "0100000001000000000000000000000000000000" +
                            "0100000002000000000000000000000000000000";
  const Bytes bytes = table.encode();
  CHECK(to_hex(bytes) == first + std::string(64, '2') + "01000000620100000000000000000000");
  CHECK(UserTable::decode(bytes).value_or(UserTable()).users() == table.users());
  CHECK_FALSE(UserTable::decode('\2' + bytes.substr(1)));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK(UserTable::decode(bytes.substr(0, size)).has_value() ==
          (size == 1 || size == first.size() / 2));
  }
}

TEST_CASE("user message: its bytes never change, and more may follow", "[api][users][golden]") {
  const Bytes bytes = UserMessage{"d", "tt", {"f", "g"}, true}.encode();
  CHECK(to_hex(bytes) == "01000000640200000074740100000201000000660100000067");
  CHECK(to_hex(UserMessage{.rebuilds = true}.encode()) == "000000000000000000010000");
  CHECK(UserMessage::decode(bytes + "later").value_or(UserMessage()).encode() == bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(UserMessage::decode(bytes.substr(0, size)));
}

// Of so few passwords and names that tables disagree about them.
UserTable random_table(Random& random) {
  UserTable out;
  const auto letter = [&] { return static_cast<char>('a' + random.below(4)); };
  const auto keyspace = [&] { return KeyspaceId{{static_cast<std::uint8_t>(random.below(2))}}; };
  for (auto left = random.below(6); left > 0; --left) {
    const User user{false,        {letter()},      {keyspace()},
                    {keyspace()}, letter() == 'a', letter() == 'a'};
    if (!out.add(Bytes(32, letter()), user)) out.remove(user.name);
  }
  return out;
}

UserTable merged(UserTable into, const UserTable& other) {
  const Bytes before = into.encode();
  const bool has_changed = into.merge(other);
  REQUIRE(has_changed == (into.encode() != before));
  return into;
}

TEST_CASE("user table: merges commute, associate and repeat, and a removal wins", "[api][users]") {
  Random random(1);
  for (int round = 0; round < 1000; ++round) {
    const UserTable a = random_table(random), b = random_table(random), c = random_table(random);
    const UserTable both = merged(a, b);
    REQUIRE(both.encode() == merged(b, a).encode());
    REQUIRE(both.encode() == merged(both, a).encode());
    REQUIRE(merged(both, c).encode() == merged(a, merged(b, c)).encode());
    for (const auto& [hash, user] : a.users()) {
      const User& kept = both.users().at(hash);
      REQUIRE((kept == user || kept == b.users().at(hash)));
      if (user.is_removed) REQUIRE_FALSE(kept.has(Right::Login, {}));
    }
  }
}

TEST_CASE("user table: a password keeps its rights, and never comes back", "[api][users]") {
  UserTable table = app_table();
  const Bytes used = sha256(password_of("app")), fresh = sha256("fresh");
  const User app{.name = "app", .observe = true};
  CHECK(table.add(used, app).ok());
  CHECK(fails_with(table.add(used, {.name = "app", .admin = true}), "cannot change"));
  CHECK(fails_with(table.add(fresh, app), "another password"));
  CHECK(fails_with(table.add(fresh, {.name = "idle"}), "needs a right"));
  CHECK(fails_with(table.add("short", app), "32 bytes"));
  for (const auto& name : std::vector<std::string>{"", "a\nb", "operator", password_of("x")}) {
    CHECK(fails_with(table.add(fresh, {.name = name, .admin = true}), "name"));
  }
  CHECK_FALSE(table.remove("nobody"));
  CHECK(table.users() == app_table().users());

  UserTable other_side;
  REQUIRE(other_side.add(fresh, app).ok());
  table.merge(other_side);
  CHECK(table.remove("app"));
  for (const Bytes& hash : {used, fresh}) CHECK(fails_with(table.add(hash, app), "revoked"));
  CHECK(table.add(sha256("third"), app).ok());
}

TEST_CASE("user table: the bytes of changed rights never change", "[api][users][golden]") {
  UserTable table;
  REQUIRE(table.add(Bytes(32, '\x11'), {.name = "a", .admin = true}).ok());
  REQUIRE(table.grant("a", {{Right::Read, kEveryKeyspace}}).ok());
  const Bytes bytes = table.encode();
  CHECK(to_hex(bytes) == "02" + std::string(64, '1') + "01000000610000010000000000000000" +
                             "01000000022a" + std::string(30, '0') + "0100000000000000");
  CHECK(UserTable::decode(bytes).value_or(UserTable()).users() == table.users());
  CHECK_FALSE(UserTable::decode('\3' + bytes.substr(1)));
  for (std::size_t size = 2; size < bytes.size(); ++size)
    CHECK_FALSE(UserTable::decode(bytes.substr(0, size)));
}

TEST_CASE("user table: merges of changed rights commute, associate and repeat", "[api][users]") {
  Random random(2);
  const auto changed_table = [&random] {
    UserTable out = random_table(random);
    for (int i = 0; i < 8; ++i) {
      const std::string name(1, static_cast<char>('a' + random.below(4)));
      const Grants one = {{static_cast<Right>(2 + random.below(4))}};
      (void)(random.below(2) == 0 ? out.grant(name, one) : out.revoke(name, one));
    }
    return out;
  };
  for (int round = 0; round < 300; ++round) {
    const UserTable a = changed_table(), b = changed_table(), c = changed_table();
    const UserTable both = merged(a, b);
    REQUIRE(both.encode() == merged(b, a).encode());
    REQUIRE(both.encode() == merged(both, a).encode());
    REQUIRE(merged(both, c).encode() == merged(a, merged(b, c)).encode());
  }
}

TEST_CASE("user table: a revocation passes a concurrent grant, and spares other rights",
          "[api][users]") {
  const KeyspaceId carts{{1}}, logs{{2}};
  UserTable here = app_table(), there = here;
  const auto has = [&here](Right right, const KeyspaceId& id) {
    return here.users().begin()->second.has(right, id);
  };
  REQUIRE(here.revoke("app", {{Right::Write, carts}, {Right::Observe}}).ok());
  REQUIRE(there.grant("app", {{Right::Write, carts}, {Right::Write, logs}, {Right::Observe}}).ok());
  here.merge(there);
  CHECK(here.users().begin()->second.grants() == Grants{{Right::Write, logs}});
  CHECK(fails_with(here.revoke("app", {{Right::Read, logs}}), "through --write"));
  REQUIRE(here.grant("app", {{Right::Read, kEveryKeyspace}, {Right::Observe}}).ok());
  CHECK((has(Right::Read, carts) && has(Right::Observe, {})));
  CHECK_FALSE((has(Right::Write, carts) || has(Right::Read, {})));
  here.merge(app_table(true));
  CHECK(here.encode() == app_table(true).encode());
  CHECK(is(here.grant("app", {{Right::Admin}}), ErrorCode::NotFound));
}

struct Desk {
  Desk() {
    authenticator.set_users(&users);
    login.connection->on_login = [this] { events += "login "; };
    login.connection->on_refusal = [this] { events += "refusal "; };
    login.connection->take_place = [this] {
      events += "place ";
      return has_place;
    };
  }

  fake::World world;
  fake::KeptLog log;
  MetricRegistry metrics;
  UserTable users = app_table();
  Authenticator authenticator{secrets("ab"), world.node("127.0.0.1").loop(), log.logger(), metrics};
  Login login = connection();
  std::string events;
  bool has_place = true;
};

TEST_CASE_METHOD(Desk, "authenticator: only the password itself gets a place", "[api][users]") {
  const std::string right = password_of("app");
  for (const auto& wrong : {std::string(), right + "0", right + '\0', right.substr(0, 51),
                            sha256(right), secret('a').text(), secret('c').operator_password()}) {
    world.run_for(10s);
    CHECK(is(authenticator.log_in(login, wrong), ErrorCode::Unauthenticated));
    CHECK(std::exchange(events, "") == "refusal ");
  }
  CHECK(log.count("audit.login_failed from=127.0.0.9:5") == 7);
  CHECK(log.count(right.substr(4, 8)) + log.count("6161") == 0);
  has_place = false;
  CHECK(is(authenticator.log_in(login, right), ErrorCode::Overloaded));
  CHECK_FALSE(authenticator.permits(login, Right::Login));
  has_place = true;
  CHECK(authenticator.log_in(login, right + "\r\n").ok());
  // Neither a wrong password nor a missing right ends a login.
  CHECK_FALSE(authenticator.log_in(login, "wrong").ok());
  CHECK(fails_with(authenticator.authorize(login, Right::Write, {{}, "carts"}), "--write carts"));
  CHECK(authenticator.authorize(login, Right::Observe).ok());
  CHECK(events == "place place login ");
}

TEST_CASE_METHOD(Desk, "authenticator: a login ends with its user or its secret", "[api][users]") {
  const std::string password = GENERATE(password_of("app"), secret('b').operator_password());
  REQUIRE(authenticator.log_in(login, password).ok());
  users.remove("app");
  authenticator.set_secrets(secrets("a"));
  CHECK(fails_with(authenticator.authorize(login, Right::Login), "was removed"));
  CHECK(events == "place login refusal ");
  CHECK(is(authenticator.log_in(login, password), ErrorCode::Unauthenticated));
}

TEST_CASE_METHOD(Desk, "authenticator: only the operator gets in (users not known yet)",
                 "[api][users]") {
  authenticator.set_users(nullptr);
  CHECK(is(authenticator.log_in(login, password_of("app")), ErrorCode::NotReady));
  CHECK(authenticator.log_in(login, secret('a').operator_password()).ok());
  authenticator.audit(login, "repair");
  CHECK(log.lines ==
        std::vector<std::string>{"audit.admin_call from=127.0.0.9:5 user=operator call=repair"});
}

TEST_CASE_METHOD(Desk, "authenticator: a plain connection has rights only under --insecure",
                 "[api][users]") {
  Login plain = connection(false);
  CHECK(fails_with(authenticator.log_in(plain, password_of("app")), "replace it"));
  CHECK(fails_with(authenticator.authorize(plain, Right::Login), "needs TLS"));
  CHECK_FALSE(authenticator.authorize(Login(), Right::Login).ok());
  plain.connection->is_stranger = login.connection->is_stranger = false;
  CHECK(authenticator.authorize(plain, Right::Admin).ok());
  CHECK(log.count("audit.plain_client") == 1);
  CHECK_FALSE(authenticator.permits(login, Right::Login));
}

TEST_CASE("audit log: it stays short and free of secrets", "[api][users]") {
  fake::World world;
  fake::KeptLog log;
  MetricRegistry metrics;
  AuditLog audit(world.node("127.0.0.1").loop(), log.logger(), metrics);
  SECTION("one host") {
    for (std::uint16_t port = 0; port <= 100; ++port, world.run_for(100ms))
      audit.login_failed({"a", port}, "wrong");
    audit.login_failed({"b", 1}, "wrong");
    CHECK(log.lines.size() == 3);
    CHECK(log.count("times=100") == 1);
    CHECK(metrics.total("auth_logins_failed_total") == 102);
  }
  SECTION("many hosts") {
    for (int host = 0; host < 5000; ++host) audit.denied({std::to_string(host), 1}, "-", "no");
    CHECK(log.lines.size() < 600);
    world.run_for(10s);
    for (const char* host : {"late1", "late2"}) audit.denied({host, 1}, "-", "no");
    CHECK(log.count("late") == 2);
  }
  SECTION("what a client has typed") {
    const std::string text = "plk_dad " + secret('a').text() + "PLK_AB" + to_hex(Bytes(23, 'a'));
    audit.denied({}, "app", text);
    for (int i = 0; i < 3; ++i) audit.admin_call({}, "app", text + Bytes(5000, 'x'));
    CHECK(log.count("plk_dad pls_***") == 4);
    CHECK(log.count("61") == 0);
    CHECK(log.lines.back().size() < 1100);
  }
}

// One of three, with a real store and a real Rpc.
struct Member {
  Member(fake::World& world, std::uint8_t n) : peer(world, n), store(peer.node.loop(), settings()) {
    view->self = runtime::node_id(n);
    for (std::uint8_t i = 1; i <= 3; ++i) {
      auto& record = view->members.emplace_back().record;
      record.node = record.ring.node = runtime::node_id(i);
      record.address = "127.0.0." + std::to_string(i);
      record.peer_port = peer.at.port;
    }
    start();
  }
  storage::SqliteSettings settings() {
    auto out = fake::inline_settings();
    out.vfs = disk.name();
    return out;
  }
  void start() {
    service.reset();
    service = std::make_unique<UserService>(
        UserService::World{peer.node.loop(), *peer.rpc, *store, authenticator,
                           [this] { return view; }, [this] { return rebuilds; }, [] {}, false,
                           log.logger()},
        secrets("a"), *UserService::stored_in(*store));
  }
  Status log_in() {
    Login login = connection();
    return authenticator.log_in(login, password_of("app"));
  }

  runtime::Peer peer;
  fake::FaultVfs disk;
  fake::TempStore store;
  fake::KeptLog log;
  std::shared_ptr<membership::View> view = fake::empty_view();
  Authenticator authenticator{secrets("a"), peer.node.loop(), {}, peer.metrics};
  bool rebuilds = false;
  std::unique_ptr<UserService> service;
};

struct Three {
  Three() {
    world.run_for(2s);
    REQUIRE(push(a, app_table()) == "abc");
    REQUIRE(c.log_in().ok());
  }
  // Tells who has saved it.
  std::string push(Member& from, const UserTable& table) {
    UserService::Answers answers;
    from.service->push(*from.view, table, 1s, [&](auto got) { answers = std::move(got); });
    REQUIRE(world.run_until([&] { return !answers.empty(); }, 2s));
    std::string out;
    for (const auto& [node, answer] : answers) {
      if (answer && answer->is_saved) out += static_cast<char>('a' + node.octets.back() - 1);
    }
    return out;
  }
  void cut_off_a() {
    for (const Member* other : {&b, &c}) world.cut(a.peer.at.address, other->peer.at.address);
  }

  fake::World world;
  Member a{world, 1}, b{world, 2}, c{world, 3};
};

TEST_CASE_METHOD(Three, "user admin: a grant reaches the disks of the other members",
                 "[api][users]") {
  UserAdmin admin(*a.service, [this] { return a.view; });
  std::string said;
  admin.change_rights({.name = "app", .admin = true}, false, 2s,
                      [&](const auto& change) { said = change ? "ok" : change.error().message; });
  REQUIRE(world.run_until([&] { return !said.empty(); }, 3s));
  CHECK(said == "ok");
  CHECK(UserService::stored_in(*c.store)->users().begin()->second.has(Right::Admin, {}));
}

TEST_CASE_METHOD(Three, "user admin: only a revocation waits for another centre", "[users][dc]") {
  a.view->dcs = {{0, "east"}, {1, "west"}};
  a.view->members.back().record.ring.dc = 1;
  world.rules(c.peer.at.address, a.peer.at.address) = {3s, 3s};
  UserAdmin admin(*a.service, [this] { return a.view; });
  client::UserChange change;
  const auto keep = [&](const auto& got) { change = *got; };
  admin.add({.name = "new", .admin = true}, sha256("new"), 2s, keep);
  world.run_for(50ms);
  CHECK((change.members == 2 && change.pending.empty()));
  CHECK(c.service->table().users().size() == 2);
  admin.remove("new", 2s, keep);
  world.run_for(2s);
  CHECK(change.pending == std::vector{c.peer.at.address});
}

TEST_CASE_METHOD(Three, "user service: a cut-off node serves logins, and later learns of a removal",
                 "[api][users]") {
  cut_off_a();
  a.service.reset();
  a.store.reopen();
  a.start();
  world.run_for(30s);
  CHECK(push(b, app_table(true)) == "bc");
  world.run_for(30s);
  CHECK(a.log_in().ok());
  world.heal_all();
  CHECK(world.run_until([&] { return fails_with(a.log_in(), "was removed"); }, 1min));
  CHECK(push(a, app_table()).starts_with("a"));
  for (Member* one : {&a, &b, &c}) CHECK(fails_with(one->log_in(), "was removed"));
}

TEST_CASE_METHOD(Three, "user service: a node that was down never lets a removed user in",
                 "[api][users]") {
  c.service.reset();
  CHECK(push(a, app_table(true)) == "ab");
  c.start();
  CHECK(is(c.log_in(), ErrorCode::NotReady));
  CHECK_FALSE(world.run_until([&] { return c.log_in().ok(); }, 5s));
  CHECK(fails_with(c.log_in(), "was removed"));
}

TEST_CASE_METHOD(Three, "user service: rebuilding nodes wait for one that is whole",
                 "[api][users]") {
  cut_off_a();
  CHECK(push(a, app_table(true)) == "a");
  for (Member* one : {&b, &c}) {
    one->rebuilds = true;
    one->start();
  }
  world.run_for(20s);
  CHECK(is(b.log_in(), ErrorCode::NotReady));
  world.heal_all();
  CHECK_FALSE(world.run_until([&] { return b.log_in().ok() || c.log_in().ok(); }, 1min));
  CHECK((b.service->is_ready() && c.service->is_ready()));
}

TEST_CASE_METHOD(Three, "user service: the nodes of one machine are no majority and no witnesses",
                 "[api][users]") {
  c.view->members.back().record.ring.machine = ring::machine_begun_by(b.view->self);
  cut_off_a();
  client::UserChange change;
  {
    UserAdmin admin(*c.service, [this] { return c.view; });
    admin.add({.name = "new", .admin = true}, sha256("new"), 2s,
              [&](const auto& got) { change = *got; });
    world.run_for(3s);
  }
  CHECK((change.members == 2 && change.pending.size() == 1));
  CHECK(push(a, app_table(true)) == "a");
  c.rebuilds = true;
  c.start();
  world.run_for(20s);
  CHECK(is(c.log_in(), ErrorCode::NotReady));
}

TEST_CASE_METHOD(Three, "user service: a removal holds at once and is saved later (full disk)",
                 "[api][users]") {
  a.disk.inject({.verdict = storage::VfsVerdict::NoSpace});
  CHECK(push(GENERATE(true, false) ? a : b, app_table(true)) == "bc");
  CHECK(fails_with(a.log_in(), "was removed"));
  world.run_for(10s);
  CHECK(a.log.count("users.not_saved") == 1);
  a.disk.heal();
  world.run_for(10s);
  a.service.reset();
  a.store.reopen();
  CHECK(UserService::stored_in(*a.store)->users() == app_table(true).users());
}

TEST_CASE_METHOD(Three, "user service: a clean stop saves what a busy store has refused",
                 "[api][users]") {
  struct BusyStore : storage::ForwardingStore {
    using ForwardingStore::ForwardingStore;
    void put_named(Bytes name, Bytes value, storage::Completion<Done> done) override {
      if (is_busy) return done(Error{ErrorCode::Overloaded, "busy"});
      ForwardingStore::put_named(std::move(name), std::move(value), std::move(done));
    }
    bool is_busy = true;
  };
  a.store.put_behind<BusyStore>();
  a.start();
  CHECK(push(b, app_table(true)) == "bc");
  dynamic_cast<BusyStore&>(*a.store).is_busy = false;
  a.service->flush();
  a.service.reset();
  a.store.reopen();
  CHECK(UserService::stored_in(*a.store)->users() == app_table(true).users());
}

TEST_CASE_METHOD(Three, "user service: it takes only what is sealed for users with its secret",
                 "[api][users]") {
  const Bytes message = UserMessage{"digest", app_table(true).encode()}.encode();
  const Bytes right = crypto::Seal(secrets("a"), "users").seal(message);
  for (const Bytes& body : {message, crypto::Seal(secrets("b"), "users").seal(message),
                            crypto::Seal(secrets("a"), "gossip").seal(message), right}) {
    runtime::Call call;
    call.start(b.peer, a.peer.at, 1s, runtime::Verb::PeerUsers, body);
    world.run_for(1s);
    CHECK(call.ok() == (body == right));
    CHECK(a.log_in().ok() == (body != right));
  }
}

TEST_CASE("user service: a damaged table is not taken for an empty one", "[api][users]") {
  fake::World world;
  fake::TempStore store(world.node("127.0.0.1").loop());
  store->put_named("users", app_table().encode().substr(0, 20), [](const Status&) {});
  world.run_for(1s);
  CHECK(fails_with(UserService::stored_in(*store), "damaged"));
}

}  // namespace
}  // namespace parley::api::auth
