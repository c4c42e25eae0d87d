#include "api/redis/redis_session.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/http/kv_reply.h"
#include "api/server/kv_codec.h"
#include "base/text.h"

namespace parley::api {
namespace {

using replication::Level;

constexpr Level kOne{Level::Kind::One, 0}, kQuorum{Level::Kind::Quorum, 0},
    kAll{Level::Kind::All, 0};

struct Profile {
  std::optional<Level> read, write;
};
// By the number of a database, which every client lets its user choose.
const std::array<Profile, 5> kProfiles = {
    {{}, {kOne, kOne}, {kQuorum, kQuorum}, {kOne, kQuorum}, {kOne, kAll}}};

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

}  // namespace

std::string error_line(const Error& error, std::string_view written) {
  std::string line = capitals(to_text(error.code));
  std::erase(line, '_');
  if (!written.empty()) line += " written=" + std::string(written);
  if (error.retry_after_ms > 0) line += " retry_after_ms=" + std::to_string(error.retry_after_ms);
  return line + ": " + error.message;
}

std::string error_line(const replication::WriteReply& reply) {
  if (reply.outcome == replication::Outcome::Ok) return "";
  const bool unknown = reply.outcome == replication::Outcome::Unknown;
  return error_line(reply.error.value_or(Error{ErrorCode::Internal, "failed"}),
                    unknown ? "maybe" : "no");
}

std::string error_line(const HttpReply& reply, bool writes) {
  if (reply.status == 200) return "";
  const Json json = Json::parse(reply.body, nullptr, false);
  if (!json.contains("error")) return "";
  const Json& error = json["error"];
  std::string line = capitals(error.value("code", "error"));
  std::erase(line, '_');
  if (writes) line += may_be_written(reply) ? " written=maybe" : " written=no";
  return line + ": " + error.value("message", "failed");
}

std::string partial_line(std::size_t ok, std::size_t not_written, std::size_t unknown,
                         const std::string& first) {
  return "PARTIAL ok=" + std::to_string(ok) + " not_written=" + std::to_string(not_written) +
         " unknown=" + std::to_string(unknown) + "; the first: " + first;
}

RedisSession::RedisSession(const KvWorld& world, KvWork& work, CallGate& gate,
                           CallGate::ConnectionPtr calls, std::uint64_t number)
    : world_(world), work_(work), gate_(gate), calls_(std::move(calls)), number_(number) {}

void RedisSession::run(Call&& call, const std::optional<Error>& refusal) {
  const std::string name = capitals(call.words.front());
  const auto found = entries().find(name);
  const bool is_served = found != entries().end();
  const NotServed missing = is_served ? NotServed{} : not_served(name);
  if (is_served ? found->second.word.writes() : missing.writes) {
    call.number = ++writes_;
  }
  if (!is_served && !missing.key_first) call.words.resize(1);  // the receipt names no key
  if (refusal) return refuse(call, error_line(*refusal, "no"));
  const bool ends_transaction =
      name == "EXEC" || name == "DISCARD" || name == "RESET" || name == "QUIT";
  if (refused_since_ && !ends_transaction) {
    return refuse(call, "NOTSUPPORTED not carried out: MULTI was refused, and DISCARD must follow");
  }
  if (!is_served) return refuse(call, missing.why);
  const RedisWord& word = found->second.word;
  if (call.words.size() < word.least || call.words.size() > word.most) {
    return refuse(call, wrong_arguments(name));
  }
  (this->*found->second.run)(std::move(call));
}

void RedisSession::refuse(const Call& call, std::string_view line) {
  if (call.number > 0) {
    const RedisWord* word = word_of(call.words.front());
    const bool names_key = call.words.size() > 1 && (word == nullptr || word->key_step > 0);
    const Bytes key = names_key ? call.words[1].substr(0, kKeyKeptMost) : Bytes();
    keep_receipt(call.number, key, refused_write({}, std::nullopt), line);
  }
  call.done(answer().error(line).take());
}

std::optional<RedisSession::Target> RedisSession::target(const Call& call) {
  const auto view = ready_view(world_);
  const auto keyspace = view ? find_keyspace(**view, "default")
                             : Result<const membership::KeyspaceRecord*>(view.error());
  if (!keyspace) {
    refuse(call, error_line(keyspace.error(), "no"));
    return std::nullopt;
  }
  const auto level = [](const std::optional<Level>& chosen, membership::LevelCode usual) {
    return chosen.value_or(replication::level_from_code(usual).value_or(Level{}));
  };
  Target out;
  out.keyspace = (*keyspace)->id;
  out.merges = (*keyspace)->conflict_rule == membership::ConflictRule::Siblings;
  out.read = level(terms_.read, (*keyspace)->read_level);
  // A plain answer could not say that it comes from a hint.
  if (out.read.kind == Level::Kind::Any) out.read = kOne;
  out.write = level(terms_.write, (*keyspace)->write_level);
  out.durability = terms_.durability;
  out.deadline = world_.loop.now() + timeout_of(0, world_.options);
  out.number = call.number;
  return out;
}

std::optional<RedisTerms> RedisSession::terms_of(std::size_t database) const {
  if (database >= kProfiles.size()) return std::nullopt;
  RedisTerms terms = terms_;
  terms.database = database;
  terms.read = kProfiles[database].read;
  terms.write = kProfiles[database].write;
  terms.durability = storage::Durability::Fsync;
  return terms;
}

void RedisSession::ping(Call&& call) {
  if (call.words.size() == 2) return echo(std::move(call));
  call.done(answer().text("PONG").take());
}

void RedisSession::echo(Call&& call) { call.done(answer().bytes(call.words[1]).take()); }

void RedisSession::quit(Call&& call) {
  has_quit_ = true;
  call.done(answer().text("OK").take());
}

void RedisSession::reset(Call&& call) {
  terms_ = {};
  refused_since_.reset();
  call.done(answer().text("RESET").take());
}

void RedisSession::select(Call&& call) {
  const auto number = number_of(call.words[1]);
  auto terms = number ? terms_of(*number) : std::nullopt;
  if (!terms) return refuse(call, "ERR DB index is out of range");
  terms_ = std::move(*terms);
  call.done(answer().text("OK").take());
}

void RedisSession::read_only(Call&& call) {
  terms_.read = kOne;
  call.done(answer().text("OK").take());
}

void RedisSession::read_write(Call&& call) {
  terms_.read = kProfiles[terms_.database].read;
  call.done(answer().text("OK").take());
}

void RedisSession::hello(Call&& call) {
  RedisTerms terms = terms_;
  if (call.words.size() > 1) {
    const auto version = number_of(call.words[1]);
    if (version != 2u && version != 3u) return refuse(call, "NOPROTO unsupported protocol version");
    terms.protocol = static_cast<int>(*version);
  }
  for (std::size_t i = 2; i < call.words.size(); i += 2) {
    const std::string option = capitals(call.words[i]);
    if (option == "AUTH") return auth(std::move(call));
    if (option != "SETNAME" || i + 1 == call.words.size()) {
      return refuse(call, "ERR syntax error in HELLO");
    }
    if (const auto why = why_not_name(call.words[i + 1])) return refuse(call, *why);
    terms.name = call.words[i + 1];
  }
  terms_ = std::move(terms);
  RespAnswer out = answer();
  out.map(7).bytes("server").bytes("parley").bytes("version").bytes(PARLEY_VERSION);
  out.bytes("proto").number(terms_.protocol).bytes("id");
  out.number(static_cast<std::int64_t>(number_)).bytes("mode").bytes("standalone");
  out.bytes("role").bytes("master").bytes("modules").array(0);
  call.done(out.take());
}

// In the words of Redis: by them some clients know that they may go on without a password.
void RedisSession::auth(Call&& call) {
  refuse(call,
         "ERR AUTH <password> called without any password configured for the default user. "
         "Are you sure your configuration is correct?");
}

void RedisSession::client(Call&& call) {
  const std::string what = capitals(call.words[1]);
  const std::size_t words = call.words.size();
  const bool only_asks = what == "GETNAME" || what == "ID" || what == "INFO";
  if ((only_asks && words != 2) || (what == "SETNAME" && words != 3) ||
      (what == "SETINFO" && words != 4)) {
    return refuse(call, wrong_arguments("client|" + what));
  }
  if (what == "SETNAME") {
    if (const auto why = why_not_name(call.words[2])) return refuse(call, *why);
    terms_.name = call.words[2];
    return call.done(answer().text("OK").take());
  }
  if (what == "SETINFO") {
    const std::string option = capitals(call.words[2].substr(0, 64));
    if (option == "LIB-NAME" || option == "LIB-VER") return call.done(answer().text("OK").take());
    return refuse(call, "ERR Unrecognized option '" + option + "'");
  }
  if (what == "GETNAME" && terms_.name.empty()) return call.done(answer().nothing().take());
  if (what == "GETNAME") return call.done(answer().bytes(terms_.name).take());
  if (what == "ID") return call.done(answer().number(static_cast<std::int64_t>(number_)).take());
  if (what == "INFO") {
    const std::string text = "id=" + std::to_string(number_) + " name=" + terms_.name +
                             " db=" + std::to_string(terms_.database);
    return call.done(answer().bytes(text).take());
  }
  refuse(call, "NOTSUPPORTED CLIENT " + what.substr(0, 64));
}

void RedisSession::config(Call&& call) {
  if (capitals(call.words[1]) != "GET") return refuse(call, "NOTSUPPORTED CONFIG: see parley info");
  if (call.words.size() < 3) return refuse(call, wrong_arguments("config|get"));
  call.done(answer().map(0).take());  // none of Redis's settings is there
}

void RedisSession::info(Call&& call) {
  const auto view = world_.view();
  std::string text = "# Parley\r\nparley_version:" PARLEY_VERSION "\r\nloading:";
  text += view ? "0\r\n" : "1\r\n";
  if (view) {
    text += "node:" + to_text(view->self) + "\r\nmembers:" + std::to_string(view->members.size()) +
            "\r\n";
  }
  call.done(answer().bytes(text).take());
}

void RedisSession::time(Call&& call) {
  const std::int64_t millis = world_.loop.wall().millis;
  RespAnswer out = answer();
  out.array(2).bytes(std::to_string(millis / 1000)).bytes(std::to_string(millis % 1000 * 1000));
  call.done(out.take());
}

// Clients send MULTI, the commands and EXEC in one go: none of them may be carried out.
void RedisSession::multi(Call&& call) {
  refused_since_ = world_.loop.now();
  refuse(call,
         "NOTSUPPORTED MULTI: there are no transactions here; nothing is carried out until EXEC or "
         "DISCARD");
}

void RedisSession::exec(Call&& call) {
  if (!std::exchange(refused_since_, {})) return refuse(call, "ERR EXEC without MULTI");
  refuse(call, "EXECABORT written=no: there are no transactions here");
}

void RedisSession::discard(Call&& call) {
  if (!std::exchange(refused_since_, {})) return refuse(call, "ERR DISCARD without MULTI");
  call.done(answer().text("OK").take());
}

}  // namespace parley::api
