// Commands about the connection and the server.
#include <algorithm>
#include <utility>

#include "api/redis/redis_commands.h"
#include "base/glob.h"
#include "base/text.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api {
namespace {

constexpr std::size_t kClientNameMost = 1_KiB;

// The error line for a name that a connection cannot have. CLIENT INFO shows it as one word.
std::optional<std::string> why_not_name(ByteView name) {
  if (name.size() > kClientNameMost) {
    return "ERR Client names have at most " + std::to_string(kClientNameMost) + " bytes.";
  }
  if (std::any_of(name.begin(), name.end(), [](char c) { return c < '!' || c > '~'; })) {
    return "ERR Client names cannot contain spaces, newlines or special characters.";
  }
  return std::nullopt;
}

void echo_command(RedisSession& session, RedisCall&& call) {
  call.done(session.answer().bytes(call.words[1]).take());
}

void ping_command(RedisSession& session, RedisCall&& call) {
  if (session.only_listens()) {
    call.words.resize(2);
    return call.done(session.answer().array(2).bytes("pong").bytes(call.words[1]).take());
  }
  if (call.words.size() == 2) return echo_command(session, std::move(call));
  call.done(session.answer().text("PONG").take());
}

void quit_command(RedisSession& session, RedisCall&& call) {
  session.has_quit = true;
  call.done(session.answer().text("OK").take());
}

void reset_command(RedisSession& session, RedisCall&& call) {
  session.caller->login.password_hash.clear();
  session.caller->user.clear();
  session.terms = {};
  session.subscriber.reset();
  session.end_transaction();
  call.done(session.answer().text("RESET").take());
}

void read_only_command(RedisSession& session, RedisCall&& call) {
  session.terms.read = replication::Level{replication::Level::Kind::One, 0};
  call.done(session.answer().text("OK").take());
}

void read_write_command(RedisSession& session, RedisCall&& call) {
  session.terms.read.reset();
  call.done(session.answer().text("OK").take());
}

// False: the call has its answer. The password alone identifies a user, whatever name comes with
// it.
bool log_in(RedisSession& session, const RedisCall& call, const Bytes& password) {
  if (!session.access.needs_login(*session.caller)) {
    // In the words of Redis: by them some clients know that they may go on without a password.
    session.refuse(
        call,
        "ERR AUTH <password> called without any password configured for the default user. "
        "Are you sure your configuration is correct?");
    return false;
  }
  const Status done = session.access.log_in(*session.caller, password);
  if (done) {
    session.last_write.reset();  // it names a key of the user before
    return true;
  }
  const Error& error = done.error();
  session.refuse(call, error.code == ErrorCode::Unauthenticated ? "WRONGPASS " + error.message
                                                                : error_line(error, ""));
  return false;
}

void auth_command(RedisSession& session, RedisCall&& call) {
  if (log_in(session, call, call.words.back())) call.done(session.answer().text("OK").take());
}

void hello_command(RedisSession& session, RedisCall&& call) {
  RedisTerms terms = session.terms;
  if (call.words.size() > 1) {
    const auto version = number_of(call.words[1]);
    if (version != 2u && version != 3u)
      return session.refuse(call, "NOPROTO unsupported protocol version");
    terms.protocol = static_cast<int>(*version);
  }
  for (std::size_t i = 2; i < call.words.size(); i += 2) {
    const std::string option = capitals(call.words[i]);
    if (option == "AUTH" && i + 2 < call.words.size()) {
      if (!log_in(session, call, call.words[i + 2])) return;
      ++i;
      continue;
    }
    if (option != "SETNAME" || i + 1 == call.words.size()) {
      return session.refuse(call, "ERR syntax error in HELLO");
    }
    if (const auto why = why_not_name(call.words[i + 1])) return session.refuse(call, *why);
    terms.name = call.words[i + 1];
  }
  const Status known = session.access.authorize(*session.caller, Right::Login);
  if (!known) return session.refuse(call, error_line(known.error(), ""));
  session.terms = std::move(terms);
  RespAnswer out = session.answer();
  out.map(7).bytes("server").bytes("parley").bytes("version").bytes(PARLEY_VERSION);
  out.bytes("proto").number(session.terms.protocol).bytes("id");
  out.number(static_cast<std::int64_t>(session.number)).bytes("mode").bytes(session.port.mode());
  out.bytes("role").bytes(role_shown_to(session).master ? "replica" : "master");
  out.bytes("modules").array(0);
  call.done(out.take());
}

void client_command(RedisSession& session, RedisCall&& call) {
  const std::string what = capitals(call.words[1]);
  const std::size_t words = call.words.size();
  const bool only_asks = what == "GETNAME" || what == "ID" || what == "INFO";
  if ((only_asks && words != 2) || (what == "SETNAME" && words != 3) ||
      (what == "SETINFO" && words != 4)) {
    return session.refuse(call, wrong_arguments("client|" + what));
  }
  if (what == "SETNAME") {
    if (const auto why = why_not_name(call.words[2])) return session.refuse(call, *why);
    session.terms.name = call.words[2];
    return call.done(session.answer().text("OK").take());
  }
  if (what == "SETINFO") {
    const std::string option = capitals(call.words[2].substr(0, 64));
    if (option == "LIB-NAME") session.terms.library = call.words[3].substr(0, 64);
    if (option == "LIB-NAME" || option == "LIB-VER")
      return call.done(session.answer().text("OK").take());
    return session.refuse(call, "ERR Unrecognized option '" + option + "'");
  }
  if (what == "GETNAME" && session.terms.name.empty())
    return call.done(session.answer().nothing().take());
  if (what == "GETNAME") return call.done(session.answer().bytes(session.terms.name).take());
  if (what == "ID")
    return call.done(session.answer().number(static_cast<std::int64_t>(session.number)).take());
  if (what == "INFO") {
    const std::string text = "id=" + std::to_string(session.number) +
                             " name=" + session.terms.name +
                             " db=" + std::to_string(session.terms.database);
    return call.done(session.answer().bytes(text).take());
  }
  session.refuse(call, "NOTSUPPORTED CLIENT " + what.substr(0, 64));
}

void config_command(RedisSession& session, RedisCall&& call) {
  if (capitals(call.words[1]) != "GET")
    return session.refuse(call, "NOTSUPPORTED CONFIG: see parley info");
  if (call.words.size() < 3) return session.refuse(call, wrong_arguments("config|get"));
  // None of Redis's other settings is there.
  const auto is_meant = [](const Bytes& pattern) {
    return pattern.size() <= Glob::kBytesMost && Glob(lower_case(pattern)).matches("databases");
  };
  const bool tells = session.redis_compat().value_or(false) &&
                     std::any_of(call.words.begin() + 2, call.words.end(), is_meant);
  RespAnswer out = session.answer();
  out.map(tells ? 1 : 0);
  if (tells) out.bytes("databases").bytes(std::to_string(membership::kRedisDatabases));
  call.done(out.take());
}

void time_command(RedisSession& session, RedisCall&& call) {
  const std::int64_t millis = session.access.loop().wall().millis;
  RespAnswer out = session.answer();
  out.array(2).bytes(std::to_string(millis / 1000)).bytes(std::to_string(millis % 1000 * 1000));
  call.done(out.take());
}

}  // namespace

constexpr RedisRow kConnectionRows[] = {
    {Right::Login, {"PING", 1, 2}, ping_command, "connection", "Answers PONG, or the given text."},
    {Right::Login, {"ECHO", 2, 2}, echo_command, "connection", "Answers the given text."},
    {Right::None,
     {"QUIT", 1, kAnyNumber, 0, RedisKind::Steers},
     quit_command,
     "connection",
     "Closes the connection."},
    {Right::None,
     {"RESET", 1, 1, 0, RedisKind::Steers},
     reset_command,
     "connection",
     "Makes the connection like a new one."},
    {Right::None,
     {"HELLO", 1, 7, 0, RedisKind::Waits},
     hello_command,
     "connection",
     "Chooses version 2 or 3 of the protocol."},
    {Right::None,
     {"AUTH", 2, 3, 0, RedisKind::Waits},
     auth_command,
     "connection",
     "Logs in to a secured cluster."},
    {Right::Login,
     {"CLIENT", 2, kAnyNumber},
     client_command,
     "connection",
     "Names or describes this connection."},
    {Right::Login,
     {"CONFIG", 2, kAnyNumber},
     config_command,
     "server",
     "Tells at most the number of databases: see parley info."},
    {Right::Login, {"TIME", 1, 1}, time_command, "server", "Tells the time of this node."},
    {Right::Login,
     {"READONLY", 1, 1, 0, RedisKind::Steers},
     read_only_command,
     "connection",
     "Makes this connection read at the level one."},
    {Right::Login,
     {"READWRITE", 1, 1, 0, RedisKind::Steers},
     read_write_command,
     "connection",
     "Takes back READONLY."},
};

std::vector<RedisRow> connection_commands() {
  return {std::begin(kConnectionRows), std::end(kConnectionRows)};
}

}  // namespace parley::api
