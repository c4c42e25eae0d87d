// parley_client: the C++ client library. Keeps connections to several nodes, learns the ring from
// them, sends each key to one of its replicas, fails over, and puts a deadline on every call.
//
// Thread-safe: every method may be called from any thread. The blocking methods wait for their
// answer; the *_async methods return at once and call back on the client's own thread (the callback
// must not block and must not destroy the Client). Each call ends at the latest shortly after its
// deadline. Calls begun out of a callback while the Client is being destroyed are dropped, without
// a callback of their own.
//
// After fork() the child gets its own thread and connections with its first call. Calls that were
// under way, locks and streams stay with the parent.
#pragma once

#include <atomic>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/client/credentials.h"
#include "api/client/lock.h"
#include "api/client/sortable.h"
#include "api/client/streams.h"
#include "api/schema/admin_rows.h"
#include "api/schema/requests.h"
#include "api/schema/users.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::client {

inline constexpr std::uint16_t kClientPort = 7400;  // where an endpoint names none

struct ClientOptions {
  // Client ports: HOST or HOST:PORT, addresses or names; a name is resolved at each connecting.
  std::vector<std::string> endpoints = {"127.0.0.1:7400"};
  Duration timeout = 2s;              // default deadline of a call
  bool learn_ring = true;             // false: only ever talk to `endpoints`
  std::size_t in_flight_most = 4096;  // calls at once, a batch being one; past it: overloaded
  Credentials credentials = {};
  // Gets what a callback has thrown, on that callback's thread. Empty: it is printed to stderr.
  std::function<void(std::exception_ptr)> on_exception = {};
  // The data centre to which the client keeps. Empty: that of the first endpoint. A cluster without
  // centres ignores it.
  std::string dc = {};
  // The levels of calls that name none, apart from locks and watches. Empty: the keyspace's.
  std::string read_level = {}, write_level = {};
  // For a program that takes `endpoints` from Client::status(): the ids of the nodes listed there.
  // An endpoint is then used only if it leads to their cluster, or is in `trusted_endpoints`.
  std::vector<std::string> members = {}, trusted_endpoints = {};
};

struct PutItem {
  Bytes key = {};
  std::optional<Bytes> value = {};     // nullopt: delete
  std::optional<Bytes> context = {};   // as in WriteOptions
  OpId op = {};                        // as in WriteOptions; of batches only
  std::optional<Expiry> expiry = {};   // nullopt: that of the WriteOptions
  std::optional<ValueType> type = {};  // the same
};

// Makes a key's new value of its values, of which an absent key has none. nullopt deletes them.
using UpdateFunction = std::function<std::optional<Bytes>(const std::vector<Bytes>&)>;

class Client {
 public:
  // InvalidArgument for an endpoint that can be no HOST:PORT, and for credentials that cannot be
  // read. Neither resolves nor connects yet.
  static Result<std::unique_ptr<Client>> make(ClientOptions options);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  WriteResult put(Bytes key, Bytes value, WriteOptions options = {});
  // Without a context it reads the key first, and deletes all values that it finds.
  WriteResult del(Bytes key, WriteOptions options = {});
  ReadResult get(Bytes key, ReadOptions options = {});
  // Reads the key at the level of the write, and replaces its values by what `function` makes of
  // them. That is called once, on this thread; if it throws, nothing is written. What others write
  // meanwhile stays as a sibling. Eight updates of one key run at a time, and the others wait. The
  // read and the write each have the timeout. A context or an op-id in the options is refused, and
  // so are hashes, sets and CRDTs.
  WriteResult update(Bytes key, const UpdateFunction& function, WriteOptions options = {});
  // Gives the values of the key another expiry, and leaves their versions as they are. If there is
  // no value, the outcome is Ok, `found` is false, and nothing is written.
  WriteResult expire(Bytes key, Expiry expiry, WriteOptions options = {});
  // Of any size. One result per item, in order; items are independent of each other. Grouped by
  // replica; a bounded part is under way at a time, the whole within the deadline: what could not
  // be sent by then is NotWritten (Expired). Items turned away as overloaded are sent again.
  // An item that replaces all values supersedes the earlier items of its key, which get its result.
  std::vector<WriteResult> put_batch(std::vector<PutItem> items, WriteOptions options = {});
  std::vector<ReadResult> get_batch(std::vector<Bytes> keys, ReadOptions options = {});
  // A page of a keyspace's keys, in the order of their tokens. Begin with an empty
  // ScanOptions::after, and pass on the page's `next` and `after` until it is_last(). Then all keys
  // that were there all the time were listed once, unless the level is one.
  ScanPage scan(ScanOptions options = {});
  // Reads rows of one partition in the order of their keys (docs/concepts/partitions.md). It goes
  // on until it has Range::limit rows (0: no limit) or 16 MiB, the range ends, or the timeout is
  // near. Only an empty `next` means the end: pass any other as Range::after. With an error there
  // are no rows.
  RangePage range(Range range, ReadOptions options = {});
  // Deletes the rows that range() would list, not atomically. Ok: the end or the limit was reached.
  // Unknown: some rows may be left, as after the timeout; call it again with `next` as
  // Range::after. The context, op-id, expiry and type of the options do not count.
  RangeDeletion delete_range(Range range, WriteOptions options = {});

  // Runs commands on one key as one atomic step, as docs/use/commands.md tells. If they write,
  // they need a majority, as all later writes of the key do. They are applied at most once. The
  // context, durability, expiry and type of the options do not count.
  ApplyResult apply(Bytes key, std::vector<Command> commands, WriteOptions options = {});
  // As apply() for commands that only read; others are refused. It never ends as Unknown.
  ApplyResult query(Bytes key, std::vector<Command> commands, ReadOptions options = {});
  // These two replace all that the key holds, siblings too, so they need no context. An empty
  // condition is refused.
  ApplyResult put_if(Bytes key, Bytes value, const Condition& condition, WriteOptions options = {});
  ApplyResult del_if(Bytes key, const Condition& condition, WriteOptions options = {});
  // The number is the new value. An absent key counts as 0, and gets the expiry of the options.
  NumberResult increment(Bytes key, std::int64_t by = 1, WriteOptions options = {});
  // The number is the first of `count` consecutive ids (at most 65536), which nobody else gets.
  NumberResult ids(std::uint32_t count = 1, const std::string& sequence = "default",
                   WriteOptions options = {});

  // Up to 5000 writes in any keyspaces, which are all carried out, each once, or none ever is.
  // There is no isolation: readers may see a part for a while. Each write replaces all that its key
  // holds. The context, durability and type of the options do not count.
  BatchResult batch(std::vector<BatchWrite> writes, WriteOptions options = {});

  // Counters and sets that merge by themselves (CRDTs), at any level. An update that may have been
  // carried out is never sent again: after Unknown it counts once or not at all. An op-id or an
  // expiry in the options is refused.
  //
  // The number is the total as one replica sees it. An absent key counts as 0.
  NumberResult add(Bytes key, std::int64_t by = 1, WriteOptions options = {});
  NumberResult total(Bytes key, ReadOptions options = {});
  // The number is how many were new, or were there. An add wins over a concurrent removal.
  NumberResult add_members(Bytes key, std::vector<Bytes> members, WriteOptions options = {});
  NumberResult remove_members(Bytes key, std::vector<Bytes> members, WriteOptions options = {});
  MembersResult members(Bytes key, ReadOptions options = {});

  // To each Subscription on all nodes, at most once. The number counts the receivers on the nodes
  // that answered. Of the options only keyspace and timeout count.
  NumberResult publish(Bytes channel, Bytes payload, WriteOptions options = {});

  void put_async(Bytes key, Bytes value, WriteOptions options,
                 std::function<void(WriteResult)> done);
  void del_async(Bytes key, WriteOptions options, std::function<void(WriteResult)> done);
  void expire_async(Bytes key, Expiry expiry, WriteOptions options,
                    std::function<void(WriteResult)> done);
  void get_async(Bytes key, ReadOptions options, std::function<void(ReadResult)> done);
  void apply_async(Bytes key, std::vector<Command> commands, WriteOptions options,
                   std::function<void(ApplyResult)> done);
  void query_async(Bytes key, std::vector<Command> commands, ReadOptions options,
                   std::function<void(ApplyResult)> done);
  void batch_async(std::vector<BatchWrite> writes, WriteOptions options,
                   std::function<void(BatchResult)> done);

  // Calls for operators go to the first of the endpoints that answers. The error is Unreachable if
  // none does.
  Result<ClusterStatus> status(std::string keyspace = "default");
  // What needs attention, and what to do about it. Unsupported: the node is older than 0.4.
  Result<Diagnosis> doctor();
  // Ends a finding that lasts until it is cleared, and returns the addresses of those that had it.
  Result<Gathered<std::string>> clear_finding(std::string id);
  // Whether the other nodes would keep serving if these stopped.
  Result<StopVerdict> can_stop(StopQuestion question);
  // The recent ones of all nodes, the newest first.
  Result<Gathered<SlowRequest>> slow_requests();
  // Has each node rewrite its files without what was replaced or erased. Draw an `id`, and repeat
  // the call with it until all rows are done.
  Result<Gathered<CompactionRow>> compact(std::uint64_t id);
  // A snapshot has a row for each machine. Taking one needs all members.
  Result<Gathered<SnapshotRow>> snapshots();
  Result<Gathered<SnapshotRow>> take_snapshot(std::string name);
  Result<Gathered<SnapshotRow>> remove_snapshot(std::string name);
  Result<RingInfo> ring();
  Result<NodeInfo> info();
  Result<std::vector<GossipRow>> gossip();
  Result<std::vector<ReplicaAddress>> endpoints(Bytes key, std::string keyspace = "default");
  Result<InspectResult> inspect(Bytes key, std::string keyspace = "default");
  // Of every node that is up, asked through the one connected to.
  Result<Gathered<HintRow>> hints();
  // How many were dropped, over all nodes that are up. `target`: a name, address or id; empty:
  // all targets. Hints that may be the only copy of an acknowledged write stay. Error Unknown: some
  // node that is up did not answer and may still hold hints.
  Result<std::uint64_t> drop_hints(std::string target);
  // Starts a round on every node that is up; with `wait`, until all have ended: the keys moved.
  Result<std::uint64_t> repair(bool wait);
  Result<Gathered<RepairRow>> repair_status();
  // Keys with more than one live value, after the key `after` (empty: from the start); at most
  // `limit` of them (0: 100; 256 at most).
  Result<ConflictPage> conflicts(std::string keyspace, Bytes after = {}, std::uint32_t limit = 0,
                                 std::optional<Duration> timeout = {});
  // Digests of at most 1024 slots, by which a backup skips what has not changed. `level` says which
  // replicas have to agree: "quorum", which is the default, "local_quorum" or "each_quorum".
  Result<SlotSums> slot_sums(std::string keyspace, std::uint32_t first, std::uint32_t count,
                             std::string level = {});
  // The same of at most 64 intervals, each within one slot.
  Result<IntervalSums> interval_sums(std::string keyspace, std::vector<KeyInterval> intervals,
                                     std::optional<Duration> timeout = {}, std::string level = {});
  Result<KeyspaceInfo> keyspace(std::string name);
  // Empty level: unchanged.
  Result<KeyspaceInfo> set_consistency(std::string name, std::string read_level,
                                       std::string write_level);
  // A node leaves the cluster for good, is removed or changes its share of the keys, as
  // api/parley.capnp tells of each word; or it only tells what that means, and how far it is. Error
  // NotFound: it is no member any more. NotReady, Unavailable: another node changes or does not
  // serve, so nothing has begun. Refused: the cluster says no.
  Result<RingPlan> change_ring(RingOrder order);
  // What changes at the moment.
  Result<RingChange> ring_change();
  Result<Gathered<RingEvent>> ring_history();
  // Has the tombstones that are older than purge.after erased, and answers at once. To wait, call
  // it again with the `target_ms` of the answer, until `erased_to_ms` has reached that.
  Result<PurgeStatus> purge(std::int64_t target_ms = 0);
  // Concerns only the node that answers. Error Refused: it does not allow faults.
  Result<std::vector<FaultRow>> faults();
  // Its id; 0 for a pause. InvalidArgument, Overloaded, Refused: nothing changed.
  Result<std::uint64_t> inject_fault(FaultSpec spec);
  // Heals the fault with this id. If `id` is 0, it heals all with this note; without a note, all on
  // links to `peer`; and without a peer, all. Returns how many.
  Result<std::uint64_t> heal_faults(std::uint64_t id, std::string peer, std::string note = "");
  // Concerns only the node that answers.
  Result<NodeLatencies> latencies();

  Result<KeyspaceList> keyspaces();
  // The changes below need a majority of the members. After Unknown or NoAnswer one may still take
  // effect; after all other errors nothing has changed.
  //
  // If the name is taken, this needs no majority. It is then ok, unless the conflict rule, the
  // separator or a setting that is named differs, which is Exists.
  Result<KeyspaceInfo> create_keyspace(std::string name, KeyspaceSettings settings = {});
  // Another factor begins a change, which has ended when `later_factor` is 0 again. The earlier
  // factor aborts it. NotReady: another change is under way.
  Result<KeyspaceInfo> alter_keyspace(std::string name, KeyspaceSettings settings);
  // The next six are never sent again once an attempt may have been carried out.
  Result<KeyspaceInfo> truncate_keyspace(std::string name);
  // Moves it to the trash, for a day.
  Status drop_keyspace(std::string name);
  // These two do the same, and `erased` gets the earlier truncations that may have held keys, and
  // were erased from the trash to make room.
  Result<KeyspaceInfo> truncate_and_report(std::string name, std::vector<KeyspaceInfo>& erased);
  Status drop_and_report(std::string name, std::vector<KeyspaceInfo>& erased);
  // Takes the newest of that name out of the trash, but empty truncations last. An empty `new_name`
  // keeps the name.
  Result<KeyspaceInfo> undrop_keyspace(std::string name, std::string new_name = "");
  // Erases all of that name that are in the trash.
  Status erase_keyspace(std::string name);
  Status set_redis_compat(bool enabled);

  // The data centres, and how far each is behind. It answers also while some are cut off.
  Result<DcStatus> dc_status();
  // Lets nodes of that centre join. In a cluster without centres, `first` names the centre that the
  // present members form. It may be repeated.
  Status add_dc(std::string name, std::string first = {});
  // Plans, begins or aborts the removal of a centre. It has ended when a plan is NotFound.
  Result<DcPlan> remove_dc(DcRemoval removal);

  // The users of a secured cluster. All changes may be repeated.
  Result<Gathered<User>> users();
  // `password`: from new_password(). Only its hash is sent.
  Result<UserChange> add_user(User user, const std::string& password);
  // These two carry users to another cluster. Unsupported: the node is too old to tell the hashes.
  Result<Gathered<SavedUser>> saved_users();
  Result<UserChange> add_saved_user(SavedUser saved);
  Result<UserChange> remove_user(std::string name);
  // These change only the rights that `user` lists, of the user with that name.
  Result<UserChange> grant_rights(User user);
  Result<UserChange> revoke_rights(User user);
  static std::string new_password();
  // The secrets of each member. Empty if the node that answers has none.
  Result<std::vector<NodeSecurity>> security();

 private:
  template <typename Page>
  friend class BlockingStream;
  friend class Lock;
  class Thread;
  // Owns the Thread of this process, and starts another one after fork().
  class ThreadOwner {
   public:
    explicit ThreadOwner(std::unique_ptr<Thread> thread);
    ~ThreadOwner();
    Thread* operator->();
    Thread& operator*() { return *operator->(); }

   private:
    std::atomic<Thread*> current_;
  };
  explicit Client(std::unique_ptr<Thread> thread);
  ThreadOwner thread_;
};

}  // namespace parley::client
