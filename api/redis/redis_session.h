// RedisSession: what the commands of one Redis client do here. A driver over the Coordinator; loop
// thread only. docs/redis.md tells what is served.
//
// What keeps it truthful: an option that is not known is refused before anything is written; +OK
// means that the level was met; of several values none is chosen silently; and whatever stands
// between a refused MULTI and its EXEC is not carried out.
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
#include "api/json/result_json.h"
#include "api/redis/redis_words.h"
#include "api/redis/resp.h"
#include "api/redis/written_copies.h"
#include "base/lifetime.h"

namespace parley::api {

// What a connection has chosen; nullopt: the keyspace's own level.
struct RedisTerms {
  int protocol = 2;
  std::size_t database = 0;
  std::optional<replication::Level> read = {}, write = {};
  storage::Durability durability = storage::Durability::Fsync;
  std::string name;
};

class RedisSession {
 public:
  using Done = std::function<void(Bytes)>;
  struct Call {
    std::vector<Bytes> words;
    Done done;
    std::uint64_t number = 0;  // among the writes of the connection; 0: it is none
  };

  // `work` carries out the PARLEY commands, and `gate` counts what is read. All outlive it.
  RedisSession(const KvWorld& world, KvWork& work, CallGate& gate, CallGate::ConnectionPtr calls,
               std::uint64_t number);

  // nullptr: it is not served, and run() says why. In any case of letters.
  static const RedisWord* word_of(const Bytes& name);
  // `done` comes once, perhaps inside the call, unless the session dies first. `refusal`: why the
  // command is not to be carried out; its answer says so.
  void run(Call&& call, const std::optional<Error>& refusal = {});
  bool has_quit() const { return has_quit_; }
  // Since when a refused MULTI waits for its end.
  std::optional<Instant> refused_since() const { return refused_since_; }

 private:
  static constexpr std::size_t kKeyKeptMost = 4_KiB;  // for a receipt

  struct Entry {
    RedisWord word;
    void (RedisSession::*run)(Call&&);
  };
  static const std::map<std::string, Entry>& entries();

  // How a command of this moment is to be carried out.
  struct Target {
    KeyspaceId keyspace;
    bool merges = true;  // it may have several values
    replication::Level read, write;
    storage::Durability durability = storage::Durability::Fsync;
    Instant deadline;
    std::uint64_t number = 0;  // as in Call
  };
  // What was read of one key.
  struct Seen {
    std::size_t values = 0, bytes = 0;
    Bytes value;  // if there is one, and it was asked for
    CallGate::TicketPtr room;
  };
  struct Reads;
  struct Writes;
  struct Listing;
  struct Waiting;
  struct Written {
    replication::Outcome outcome = replication::Outcome::Ok;
    bool found = true;    // there was something to delete
    std::string trouble;  // an error line, unless Ok
  };

  RespAnswer answer() const { return RespAnswer(terms_.protocol); }
  void refuse(const Call& call, std::string_view line);
  // nullopt: the call has its answer.
  std::optional<Target> target(const Call& call);
  std::optional<RedisTerms> terms_of(std::size_t database) const;

  // redis_session.cpp: the connection itself
  void hello(Call&& call);
  void ping(Call&& call);
  void echo(Call&& call);
  void quit(Call&& call);
  void reset(Call&& call);
  void select(Call&& call);
  void read_only(Call&& call);
  void read_write(Call&& call);
  void client(Call&& call);
  void config(Call&& call);
  void info(Call&& call);
  void time(Call&& call);
  void auth(Call&& call);
  void multi(Call&& call);
  void exec(Call&& call);
  void discard(Call&& call);

  // redis_commands.cpp: what is served
  void command(Call&& call);
  void command_docs(Call&& call);

  // redis_data.cpp: keys and values
  void read(const Target& target, const Bytes& key,
            std::function<void(replication::ReadReply)> done);
  // Of each key in turn, a few at a time. A read that fails is the answer to the call.
  void read_each(Call&& call, bool keeps_values, std::function<void(std::vector<Seen>)> done);
  void read_more(const std::shared_ptr<Reads>& reads);
  void take_read(const std::shared_ptr<Reads>& reads, std::size_t i,
                 const replication::ReadReply& reply);
  void write(const Target& target, const Bytes& key, std::optional<Bytes> value,
             std::function<void(Written)> done);
  void write_now(const Target& target, const Bytes& key, std::optional<Bytes> value,
                 const Bytes& context, std::function<void(Written)> done);
  void write_each(Call&& call, std::size_t step, bool counts);
  void write_more(const std::shared_ptr<Writes>& writes);
  void get(Call&& call);
  void mget(Call&& call);
  void exists(Call&& call);
  void string_length(Call&& call);
  void type(Call&& call);
  void time_to_live(Call&& call);
  void persist(Call&& call);
  void set(Call&& call);
  void mset(Call&& call);
  void del(Call&& call);

  // redis_scan.cpp: which keys there are
  void list_all(const std::shared_ptr<Listing>& listing);
  void scan(Call&& call);
  void keys(Call&& call);
  void database_size(Call&& call);

  // redis_transfer.cpp: all keys with their values
  void parley_export(Call&& call);
  void parley_count(Call&& call);
  void list_page(Call&& call, const std::string& wanted);
  void parley_import(Call&& call);

  // redis_wait.cpp: on how many disks the writes are
  // `say` makes the answer.
  void count_copies(Call&& call, std::size_t wanted, std::size_t millis,
                    std::function<Bytes(std::size_t copies)> say);
  void look_for(const std::shared_ptr<Waiting>& waiting, const WrittenCopies::Question& question);
  void wait(Call&& call);
  void wait_for_disks(Call&& call);

  // redis_receipts.cpp: levels, receipts and contexts
  // For WAIT and the receipt.
  void note(std::uint64_t number, const Bytes& key, const replication::WriteReply& reply);
  // `trouble`: the error line that was told.
  void keep_receipt(std::uint64_t number, const Bytes& key, const replication::WriteReply& reply,
                    std::string_view trouble);
  void receipt(Call&& call);
  void level(Call&& call);
  void parley_get(Call&& call);
  void parley_set(Call&& call);
  void parley_del(Call&& call);
  void parley_inspect(Call&& call);
  void carry_out(Json request, std::size_t options_from, Call&& call);
  // It goes on until it ends, or the session dies.
  void keep(kj::Promise<void> work);

  const KvWorld& world_;
  KvWork& work_;
  CallGate& gate_;
  const CallGate::ConnectionPtr calls_;
  const std::uint64_t number_;
  RedisTerms terms_;
  bool has_quit_ = false;
  std::optional<Instant> refused_since_;

  WrittenCopies copies_;     // of writes since the last WAIT, or before it if there were none
  bool was_waited_ = false;  // for these, and there was no write since
  // Of a command with several keys the first one that was not ok.
  struct Receipt {
    std::uint64_t number = 0;
    Bytes key;
    replication::WriteReply reply;
    std::string trouble;
  };
  std::uint64_t writes_ = 0;
  std::optional<Receipt> last_write_;
  std::unique_ptr<kj::TaskSet::ErrorHandler> errors_;
  std::unique_ptr<kj::TaskSet> tasks_;  // PARLEY commands under way
  Lifetime alive_;
};

// "UNAVAILABLE written=no: 1 of 2 required replicas ..."; `written`: empty for a read.
std::string error_line(const Error& error, std::string_view written);
// Empty if it is ok.
std::string error_line(const replication::WriteReply& reply);
// Of an answer of the HTTP API that has an error; empty if it has none.
std::string error_line(const HttpReply& reply, bool writes);
// Of several writes, of which not all are ok. `first`: the error line of the first such one.
std::string partial_line(std::size_t ok, std::size_t not_written, std::size_t unknown,
                         const std::string& first);

}  // namespace parley::api
