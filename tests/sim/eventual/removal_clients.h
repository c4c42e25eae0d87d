// Clients that update counters, sets and maps, and delete or put them with every kind of context,
// several at once and at owners that lag. Some keys expire, and some become serial.
#pragma once

#include "api/client/page_source.h"
#include "tests/sim/eventual/client_host.h"
#include "tests/sim/eventual/removal_history.h"

namespace parley::sim {

class RemovalClients {
 public:
  explicit RemovalClients(Scene& scene);
  ~RemovalClients() { host_.alive.reset(); }
  RemovalClients(const RemovalClients&) = delete;
  RemovalClients& operator=(const RemovalClients&) = delete;

  void stop();
  // After healing, every acknowledged call has its effect.
  void must_count();
  // After the last purge, an update may drop offsets, which must change nothing.
  void must_stay();

 private:
  // A token, and what its caller was shown with it.
  struct Context {
    Bytes token;
    Elements shown;
    const char* source;  // "a read", for example
    Elements may_spare = {};
  };
  struct Key {
    std::string name;
    ValueType type = ValueType::Counter;
    bool expires = false, is_serial = false, has_only_majorities = false;
    ClientHost::Dc dc = {};  // its majorities are those of this centre
    std::size_t marks = 0;
    RemovalHistory history = {};
    std::vector<Context> contexts = {};
    // Of calls that were acknowledged below a majority.
    std::vector<std::pair<RemovalOp*, std::vector<client::ReplicaReceipt>>> receipts = {};
    std::unique_ptr<client::PageSource<client::FeedPage>> stream = {};
    replication::VersionSet record = {};  // the latest that a store had, only for the counts
    bool is_erased = false;               // by a purge, and not written since

    const char* majority() const { return dc ? "local_quorum" : "quorum"; }
    bool is_full() const { return marks == RemovalHistory::kMaxMarks; }
  };
  // One caller, whose calls follow each other.
  struct Visit {
    Key& key;
    std::uint64_t steps = 0;
    const SimProcess* node = nullptr;  // null: any
    bool only_updates = false;
    std::optional<Context> context = {};
  };
  struct Level {
    std::string name;
    bool is_majority = false;
  };

  void start();
  void burst();
  void race(Key& key, const std::vector<const SimProcess*>& owners);
  Key& draw_key();
  Level draw_level(const Visit& visit);
  client::ClientCore& core_for(const Visit& visit, const Level& level);
  void go_on(Visit visit, const std::optional<Context>& context = {});
  void step(const Visit& visit);
  void stored(const std::string& key, const replication::VersionSet& set);

  void read(const Visit& visit);
  void follow(Key& key, int pages);
  // nullopt: it is wrong.
  std::optional<Elements> judge(Key& key, const std::optional<RemovalHistory::Pairs>& pairs,
                                Instant begun, bool has_strings = true);
  RemovalHistory::Read read_of(const Key& key, const Elements& shown, Instant begun);
  Context keep(Key& key, Context context);
  std::optional<Elements> must_count(Key& key);

  // These are in removal_writes.cpp.
  std::vector<Command> draw_commands(Key& key, RemovalOp& op);
  std::vector<Command> draw_map_commands(Key& key, RemovalOp& op);
  void update(const Visit& visit);
  void updated(const Visit& visit, RemovalOp& op, const client::ApplyResult& result);
  client::PutItem draw_write(Key& key, RemovalOp& op);
  void write(const Visit& visit, const Context& context);
  void replace(const Visit& visit);
  void delete_over_http(const Visit& visit);
  void send(const Visit& visit, RemovalOp& op, const Level& level, const Bytes& token,
            const char* source);
  void send_batch(const Visit& visit);
  void touch(const Visit& visit);
  void ended(Key& key, RemovalOp& op, const client::WriteResult& result);

  ClientHost host_;
  std::vector<std::uint32_t> keyspaces_;  // that keep siblings
  std::deque<Key> keys_;
  std::size_t bursts_ = 0;
};

}  // namespace parley::sim
