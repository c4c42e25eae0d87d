// SessionClients: a few sessions that share some keys, and use them below a majority through
// changing nodes. They keep their contexts by the library's own class. Beside them, callers without
// a session change expiries, write batches, and make keys serial.
#pragma once

#include <array>
#include <deque>

#include "api/client/replacer.h"
#include "api/client/session_tokens.h"
#include "tests/sim/eventual/client_host.h"
#include "tests/sim/own_writes/session_history.h"

namespace parley::sim {

class SessionClients {
 public:
  explicit SessionClients(Scene& scene);
  ~SessionClients() { host_.alive.reset(); }
  SessionClients(const SessionClients&) = delete;
  SessionClients& operator=(const SessionClients&) = delete;

  void stop() { host_.is_stopped = true; }
  // After healing, the values that would still expire are deleted.
  void settle();
  // In a cluster at rest, each session reads all its keys.
  void must_serve();

 private:
  static constexpr std::size_t kSessions = 3, kKeysInUse = 3;
  using Then = std::function<void()>;
  using Write = SessionHistory::Write;

  enum class Form : std::uint8_t { Plain, Set, Counter, Map };
  struct Context {
    Bytes token;
    SessionHistory::Basis basis;
  };
  // What one session has of a key.
  struct Use {
    SessionHistory::Known known;
    std::optional<Context> read, written;  // from its last read, and from a write since then
  };
  struct Key {
    std::string name;
    Bytes id;
    Form form;
    std::size_t max_writes;  // Then it is deleted, and another key takes its place.
    bool has_expiry, has_batches, becomes_serial;
    SessionHistory history;
    std::array<Use, kSessions> uses = {};
    std::map<OpId, std::size_t> numbers = {};
    Instant erased_at = Instant::min();
  };
  struct Session {
    std::size_t number = 0;
    std::uint64_t home = 0;
    client::SessionTokens tokens;
  };
  // The library's parts for one node. The core ends its calls first.
  struct Connection {
    ~Connection() { batches->close(); }
    std::unique_ptr<client::BatchSender> batches;
    std::unique_ptr<client::Replacer> replacer;
    std::unique_ptr<client::ClientCore> core;
  };

  Key& add_key();
  void stored(const std::string& name, const replication::VersionSet& set);
  Connection& connection_of(const Session& session);
  client::ClientCore& core_of(const Session& session);
  std::string draw_level();
  void wait_for_visit(Session& session);
  void visit(Session& session, std::uint64_t place);
  void act(Session& session, Key& key, std::uint64_t acts_left);
  void pass_through_cookie(Session& session);
  void read(Session& session, Key& key, const Then& then);
  void join_contexts(Session& session, Key& key, const Then& then);
  void judge_read(Session& session, Key& key, const client::ReadResult& result,
                  const SessionHistory::Facts& facts);
  SessionHistory::Facts facts_of(const Key& key, const Use& use, Instant begun, bool allows_mark);
  void report(const Key& key, const std::optional<Finding>& finding);
  void count(const std::string& what) { host_.count("own-writes", what); }

  // These are in session_writes.cpp.
  struct Sending {
    std::size_t number;
    client::PutItem item;
    client::WriteOptions options;
  };
  Sending begin(Key& key, Write write, const std::string& who);
  Sending begin(Session& session, Key& key, const Write& write);
  client::Then<client::WriteResult> ending(Key& key, std::size_t number, const Then& then);
  client::Then<client::WriteResult> ending(Session& session, Key& key, const Sending& sending,
                                           bool has_read, const Then& then);
  void write(Session& session, Key& key, const Then& then);
  void write_plainly(Session& session, Key& key, SessionHistory::Kind kind, const Then& then);
  void write_with(Session& session, Key& key, SessionHistory::Kind kind, const Context& context,
                  const Then& then);
  void update_crdt(Session& session, Key& key, const Then& then);
  void interfere(Key& key);
  bool has_batch_log() const;

  ClientHost host_;
  std::deque<Key> keys_;
  std::array<Key*, kKeysInUse> in_use_{};
  std::array<Session, kSessions> sessions_;
  std::map<std::string, Connection> connections_;  // by node
  const Instant created_ = host_.now();
  bool is_at_rest_ = false;
};

}  // namespace parley::sim
