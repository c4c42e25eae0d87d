// RedisSession: what the commands of one Redis client share (redis_commands.h). Loop thread only.
// docs/use/redis.md tells what is served.
//
// What keeps it truthful: an option that is not known is refused before anything is written; +OK
// means that the level was met; of several values none is chosen silently; and no
// transaction is carried out if its WATCH or one of its commands was refused.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async.h>

#include "api/http/kv_work.h"
#include "api/redis/redis_meters.h"
#include "api/redis/redis_transaction.h"
#include "api/redis/resp.h"
#include "api/redis/scan_cursors.h"
#include "api/redis/written_copies.h"
#include "base/lifetime.h"

namespace parley::api {

using Parameters = std::map<std::string, std::string>;
// A parameter that holds a key may be as long as the head of an HTTP request.
inline constexpr std::size_t kMaxParameterBytes = 128_KiB;
// "/v1/PATH?NAME=VALUE&", for the readers of the HTTP API.
std::string http_target(const std::string& path, const Parameters& parameters);

// So many databases there are where their numbers choose levels.
inline constexpr unsigned kLevelDatabases = 5;

// What a connection has chosen.
struct RedisTerms {
  int protocol = 2;
  unsigned database = 0;
  bool has_own_keyspace = false;  // its database; else the number chooses levels
  std::optional<replication::Level> read = {}, write = {};  // nullopt: as the database says
  storage::Durability durability = storage::Durability::Fsync;
  std::string name;
  std::string keyspace = "default";
  std::string library = {};  // by CLIENT SETINFO
  std::string dc = {};       // as in kv::Options

  // nullopt: the keyspace's own level.
  std::optional<replication::Level> level(bool writes) const;
  // Level, durability and centre, as the HTTP API takes them.
  Parameters parameters(bool writes) const;
};

struct RedisCall {
  std::vector<Bytes> words;
  // Comes once, perhaps inside the call, unless the session dies first.
  std::function<void(Bytes)> done;
  std::uint64_t number = 0;  // among the writes of the connection; 0: it is none
  std::size_t key_word = 0;  // which word is the key, for the receipt; 0: none
  unsigned database = 0;     // whose keyspace it uses, whatever is selected after it has begun
  // Of a transaction, which fails if this call is refused.
  enum class Part : std::uint8_t { None, Watch, Queued, Exec };
  Part part = Part::None;
};

// A transaction that is being carried out. Its connection may have begun the next one.
struct RedisExec {
  RedisCall call;
  RedisTransaction transaction;
  RespAnswer out;
  kv::TicketPtr ticket = {};
  std::optional<kv::Plan> publish_plan = {};
  std::vector<CommandReply> replies = {};  // one for each step
  std::size_t awaited = 0;

  void fail(const std::string& line) {
    call.done(out.error(publish_plan ? line + "; nothing was published" : line).take());
  }
};
using RedisExecPtr = std::shared_ptr<RedisExec>;

// What all connections of a port share for their scripts.
struct RedisScripts {
  ScriptCache cache;
  std::uint64_t runs = 0;  // of scripts without a key, for their seeds
};

struct RedisSession {
  static constexpr std::size_t kKeyKeptMost = 4_KiB;  // for a receipt

  // The references outlive it.
  RedisSession(KvWork& a_work, const RedisPortFacts& a_port, RedisScripts& a_scripts,
               ScanCursors& a_cursors, std::uint64_t a_number)
      : access(a_work.access()),
        work(a_work),
        port(a_port),
        scripts(a_scripts),
        cursors(a_cursors),
        number(a_number) {}
  ~RedisSession() { caller->has_left = true; }

  RespAnswer answer() const { return RespAnswer(terms.protocol); }
  // In RESP2 a client could not tell the replies of most commands from messages.
  bool only_listens() const { return subscriber && terms.protocol == 2; }
  // Whether the cluster has a keyspace for each database; nullopt: the node does not serve yet.
  std::optional<bool> redis_compat() const;
  void refuse(const RedisCall& call, std::string_view line);
  // The connection's terms hold for what `options` leaves open. nullopt: the call has its answer.
  std::optional<kv::Plan> plan(const RedisCall& call, kv::Operation operation,
                               kv::Options options = {}) {
    return plan_in(terms.keyspace, call, operation, std::move(options));
  }
  std::optional<kv::Plan> plan_in(std::string_view keyspace, const RedisCall& call,
                                  kv::Operation operation, kv::Options options = {});
  void raise_to_quorum(kv::Plan& planned) const;
  // Its keyspace was erased after it was made, as by two flushes. So the database was empty at some
  // moment of the command, and a read that failed can answer that.
  bool was_flushed(const kv::Plan& planned) const;
  // Of a write that was sent: for WAIT and the receipt. The numbers are those of its RedisCall.
  void note(std::uint64_t write, unsigned database, const Bytes& key,
            const replication::WriteReply& reply);
  // A write that has met this level is on so many local replicas at least.
  std::size_t min_copies(const KeyspaceId& id, const replication::Level& level) const;
  // WAIT is told of writes whose versions are not known.
  void note_unnamed(std::size_t disks);
  // Of a call that has gone no further than the port, if it is a write.
  void note_unsent(const RedisCall& call, std::string_view trouble);
  // `trouble`: the error line that was told.
  void keep_receipt(std::uint64_t write, const Bytes& key, const replication::WriteReply& reply,
                    std::string_view trouble);
  // It goes on until it ends, or the session dies.
  void keep(kj::Promise<void> task);

  // Those that are watched or queued, each once.
  std::vector<ByteView> transaction_keys() const;
  void fail_watch(std::string_view line);
  // Ends WATCH too.
  void end_transaction();

  kv::Access& access;
  KvWork& work;  // for the PARLEY commands, which have the options and answers of the HTTP API
  const RedisPortFacts& port;
  RedisScripts& scripts;
  ScanCursors& cursors;
  const kv::CallerPtr caller = std::make_shared<kv::Caller>();
  const std::uint64_t number;
  RedisTerms terms;
  std::size_t touched_bytes = 0;  // moved by the command that is being answered, for the pace
  std::uint64_t commands = 0;     // that have begun, apart from AUTH
  bool has_quit = false;
  bool awaits_keyspace = false;  // for a command, and no later one may begin before that

  std::optional<RedisTransaction> transaction;
  std::optional<RedisWatch> watch;
  // The error line of a WATCH. Its client may send EXEC before it reads that.
  std::string watch_failure;

  std::unique_ptr<pubsub::Subscriber> subscriber;  // null without subscriptions
  std::function<void()> on_messages;

  WrittenCopies copies;     // of writes since the last WAIT, or before it if there were none
  bool was_waited = false;  // for these, and there was no write since
  // Of a command with several keys the first one that was not ok.
  struct Receipt {
    std::uint64_t number = 0;
    Bytes key;
    replication::WriteReply reply;
    std::string trouble;
  };
  std::uint64_t writes = 0;
  std::optional<Receipt> last_write;
  std::unique_ptr<kj::TaskSet> tasks;  // of keep()
  Lifetime alive;
};

// "UNAVAILABLE written=no: 1 of 2 required replicas ..."; `written`: empty for a read.
std::string error_line(const Error& error, std::string_view written);
// Empty if it is ok.
std::string error_line(const replication::WriteReply& reply);
// Of an answer of the HTTP API that has an error; empty if it has none.
std::string error_line(const HttpReply& reply, bool writes);
// Plain commands choose none of several values. `written`: empty for a read.
std::string conflict_line(std::size_t values, std::string_view written);
// Of several writes, of which not all are ok. `first`: the error line of the first such one.
std::string partial_line(std::size_t ok, std::size_t not_written, std::size_t unknown,
                         const std::string& first);

}  // namespace parley::api
