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

#include "api/client/crdt_map.h"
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

// A client of one cluster, which all threads may share. It reports failures in its results, and not
// by exceptions.
//
// A write has one of three outcomes. Ok: it has met its level. NotWritten: nothing is written, and
// nothing will be. Unknown: it may be there already, or appear later. A read is Ok or NotWritten.
// Unless the outcome is Ok, `error` has the cause.
//
// The calls for operators return a Result, and go to the first of the endpoints that answers. The
// error is Unreachable if none does. After the errors Unknown, NoAnswer and Internal, a change may
// still take effect. A Gathered has the rows of the nodes that answered, and lists the others.
class Client {
 public:
  // Returns a client, which neither resolves names nor connects yet. The error is InvalidArgument
  // for a malformed endpoint, level or data centre, and for credentials that cannot be read.
  static Result<std::unique_ptr<Client>> make(ClientOptions options);
  // Closes the connections. Its locks, watches and subscriptions must be destroyed first.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Writes a value, which replaces what the context of the options has seen. Without a context it
  // replaces nothing and may add a sibling, unless `replace` is set. To repeat it after Unknown,
  // give both calls the same `op` and `context`, and the second a `retry_age`.
  WriteResult put(Bytes key, Bytes value, WriteOptions options = {});
  // Deletes what the context of the options has seen. Without a context it reads the key first, and
  // deletes all values that it finds. An absent key is no error. It is repeated like put().
  WriteResult del(Bytes key, WriteOptions options = {});
  // Returns the key's values, of which several are siblings, and the context that replaces them. An
  // absent key is Ok with `found` false. If too few replicas answer, it is NotWritten.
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
  // Makes any number of independent puts and deletes, and returns one result for each, in order.
  // Some may be written and others not; batch() is atomic. The timeout is for the whole call, and
  // what could not be sent by then is NotWritten with the error Expired. An item that replaces all
  // values supersedes the earlier items of its key, which get its result.
  std::vector<WriteResult> put_batch(std::vector<PutItem> items, WriteOptions options = {});
  // Reads any number of keys, and returns what get() would for each, in order. Some may fail alone.
  // The timeout is for the whole call.
  std::vector<ReadResult> get_batch(std::vector<Bytes> keys, ReadOptions options = {});
  // Returns a page of a keyspace's keys in the order of their tokens, or its `error`. Begin with an
  // empty ScanOptions::after, and pass on the page's `next` and `after` until it is_last(). Then
  // all keys that were there all the time were listed once, unless the level is one.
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

  // Runs commands on one key as one atomic step, as docs/use/commands.md tells, and returns their
  // `replies`. An error among those leaves the outcome Ok. If the commands write, they need a
  // majority, as all later writes of the key do. They are applied at most once, also if you repeat
  // the call after Unknown, provided that all calls have the same `op` of your own. The context,
  // durability, expiry and type of the options do not count.
  ApplyResult apply(Bytes key, std::vector<Command> commands, WriteOptions options = {});
  // Works like apply() for commands that only read, and refuses others. It is never Unknown.
  ApplyResult query(Bytes key, std::vector<Command> commands, ReadOptions options = {});
  // Replaces all that the key holds, siblings too, if the condition holds. Otherwise it is
  // NotWritten with the error ConditionFailed, and `values` has what the key holds. An empty
  // condition is refused. It needs a majority, and is repeated like apply().
  ApplyResult put_if(Bytes key, Bytes value, const Condition& condition, WriteOptions options = {});
  // Deletes all that the key holds if the condition holds, with the results of put_if().
  ApplyResult del_if(Bytes key, const Condition& condition, WriteOptions options = {});
  // Adds to an exact counter, and returns its new value in `number`. An absent key counts as 0, and
  // gets the expiry of the options. If the value is no integer or would overflow, the error is
  // InvalidArgument and nothing is written. It needs a majority, and is repeated like apply().
  NumberResult increment(Bytes key, std::int64_t by = 1, WriteOptions options = {});
  // Returns in `number` the first of `count` consecutive ids (at most 65536), which nobody else
  // gets. It needs a majority. After Unknown another call is safe, but may leave a gap.
  NumberResult ids(std::uint32_t count = 1, const std::string& sequence = "default",
                   WriteOptions options = {});

  // Makes up to 5000 writes in any keyspaces, which are all carried out, each once, or none ever
  // is. After Unknown, repeat it with the result's `op`. There is no isolation: readers may see a
  // part for a while. Each put or delete replaces all that its key holds. The context, durability
  // and type of the options do not count.
  BatchResult batch(std::vector<BatchWrite> writes, WriteOptions options = {});

  // Adds to a counter that merges by itself (a CRDT), at any level. `number` is the total as one
  // replica sees it, and an absent key counts as 0. After Unknown it counts once or not at all, so
  // a repetition may count twice. An op-id or an expiry in the options is refused, and so is a key
  // of another type.
  NumberResult add(Bytes key, std::int64_t by = 1, WriteOptions options = {});
  // Returns in `number` the total of a counter that add() has made, or 0 for an absent key. A
  // del() with the result's context removes exactly that much.
  NumberResult total(Bytes key, ReadOptions options = {});
  // Adds to a set that merges by itself, and fails like add(). `number` is how many were new.
  NumberResult add_members(Bytes key, std::vector<Bytes> members, WriteOptions options = {});
  // Removes from such a set, and fails like add(). `number` is how many were there. A concurrent
  // addition of the same member wins.
  NumberResult remove_members(Bytes key, std::vector<Bytes> members, WriteOptions options = {});
  // Returns the sorted `members` of such a set, which are none for an absent key.
  MembersResult members(Bytes key, ReadOptions options = {});
  // Sets fields of a map that merges by itself, and fails like add(). `number` is how many were
  // new. What others set concurrently stays as a sibling of the field.
  NumberResult set_fields(Bytes key, Fields fields, WriteOptions options = {});
  // Adds to a field of such a map as add() does to a counter. It is refused for other text.
  NumberResult add_to_field(Bytes key, Bytes field, std::int64_t by = 1, WriteOptions options = {});
  // Removes fields of such a map, and fails like add(). `number` is how many were there. What
  // others set or add concurrently stays.
  NumberResult remove_fields(Bytes key, std::vector<Bytes> fields, WriteOptions options = {});
  // Makes all these changes of such a map as one update, or none, and fails like add().
  TotalsResult change_fields(Bytes key, FieldChanges changes, WriteOptions options = {});
  // Returns the `fields` of such a map, which are none for an absent key, and their `siblings`.
  FieldsResult fields(Bytes key, ReadOptions options = {});

  // Sends a message to each Subscription on all nodes, at most once, and stores nothing. `number`
  // counts the receivers on the nodes that answered. After Unknown some may have got it. Of the
  // options only keyspace and timeout count.
  NumberResult publish(Bytes channel, Bytes payload, WriteOptions options = {});

  // Begins put(), and returns at once. `done` gets the result on the client's own thread, where it
  // must neither block nor destroy the client.
  void put_async(Bytes key, Bytes value, WriteOptions options,
                 std::function<void(WriteResult)> done);
  // Begins del(), and calls `done` as put_async() does.
  void del_async(Bytes key, WriteOptions options, std::function<void(WriteResult)> done);
  // Begins expire(), and calls `done` as put_async() does.
  void expire_async(Bytes key, Expiry expiry, WriteOptions options,
                    std::function<void(WriteResult)> done);
  // Begins get(), and calls `done` as put_async() does.
  void get_async(Bytes key, ReadOptions options, std::function<void(ReadResult)> done);
  // Begins apply(), and calls `done` as put_async() does.
  void apply_async(Bytes key, std::vector<Command> commands, WriteOptions options,
                   std::function<void(ApplyResult)> done);
  // Begins query(), and calls `done` as put_async() does.
  void query_async(Bytes key, std::vector<Command> commands, ReadOptions options,
                   std::function<void(ApplyResult)> done);
  // Begins batch(), and calls `done` as put_async() does.
  void batch_async(std::vector<BatchWrite> writes, WriteOptions options,
                   std::function<void(BatchResult)> done);

  // Returns all nodes as the one that answers sees them, with their shares of this keyspace.
  Result<ClusterStatus> status(std::string keyspace = "default");
  // Returns what needs attention, and what to do.
  Result<Diagnosis> doctor();
  // Ends a finding that lasts until it is cleared, and returns the addresses of those that had it.
  Result<Gathered<std::string>> clear_finding(std::string id);
  // Tells whether the other nodes would keep serving if these stopped. It stops nothing.
  Result<StopVerdict> can_stop(StopQuestion question);
  // Returns the recent slow requests of all nodes, the newest first.
  Result<Gathered<SlowRequest>> slow_requests();
  // Has each node rewrite its files without what was replaced or erased, and returns at once how
  // far each is. Choose a random `id`, and repeat the call with it until all rows are done.
  Result<Gathered<CompactionRow>> compact(std::uint64_t id);
  // Returns the snapshots, each with a row for each machine.
  Result<Gathered<SnapshotRow>> snapshots();
  // Has each machine link its files into a snapshot, and returns their rows. It needs all members.
  // A failure leaves no snapshot of that name, unless its message says so.
  Result<Gathered<SnapshotRow>> take_snapshot(std::string name);
  // Removes a snapshot, and returns the rows of what was removed. It may be repeated.
  Result<Gathered<SnapshotRow>> remove_snapshot(std::string name);
  // Returns the slots of the ring with their nodes.
  Result<RingInfo> ring();
  // Returns what the node that answers says of itself.
  Result<NodeInfo> info();
  // Returns what the failure detector of the node that answers knows of the others.
  Result<std::vector<GossipRow>> gossip();
  // Returns the replicas of a key, in the order of preference.
  Result<std::vector<ReplicaAddress>> endpoints(Bytes key, std::string keyspace = "default");
  // Returns what each replica of a key holds. With `at_least`, as in ReadOptions, it also tells
  // which replicas are fresh enough, and what a get would do.
  Result<InspectResult> inspect(Bytes key, std::string keyspace = "default",
                                std::vector<Bytes> at_least = {});
  // Returns the hints that the nodes keep, by holder and target.
  Result<Gathered<HintRow>> hints();
  // Drops hints on all nodes that are up, and returns their number. `target` is a name, address or
  // id, or empty for all. Hints that may be the only copy of an acknowledged write stay. After the
  // error Unknown, some node that is up did not answer, and may still hold hints.
  Result<std::uint64_t> drop_hints(std::string target);
  // Starts a round of repair on every node that is up. With `wait`, it returns the number of keys
  // moved once all have ended, or the error Unknown if one did not end in time.
  Result<std::uint64_t> repair(bool wait);
  // Returns how the last comparisons of each node went.
  Result<Gathered<RepairRow>> repair_status();
  // Returns up to `limit` keys with siblings (at most 256, and 100 for 0). Begin with an empty
  // `after`, and pass on the page's `next` until that is empty, also after a page without rows.
  Result<ConflictPage> conflicts(std::string keyspace, Bytes after = {}, std::uint32_t limit = 0,
                                 std::optional<Duration> timeout = {});
  // Returns digests of at most 1024 slots, by which a backup skips what has not changed. `level`
  // says which replicas have to agree: "quorum" (the default), "local_quorum" or "each_quorum".
  Result<SlotSums> slot_sums(std::string keyspace, std::uint32_t first, std::uint32_t count,
                             std::string level = {});
  // Works like slot_sums() for at most 64 intervals, each within one slot.
  Result<IntervalSums> interval_sums(std::string keyspace, std::vector<KeyInterval> intervals,
                                     std::optional<Duration> timeout = {}, std::string level = {});
  // Returns the settings of a keyspace, or the error NotFound.
  Result<KeyspaceInfo> keyspace(std::string name);
  // Sets a keyspace's default levels, and returns its settings. An empty level stays as it is. It
  // needs a majority of the members.
  Result<KeyspaceInfo> set_consistency(std::string name, std::string read_level,
                                       std::string write_level);
  // Has a node leave for good, be removed or change its share of the keys, as api/parley.capnp
  // tells of each word, and returns the plan. Some words only tell what that means, and how far it
  // is. The error NotFound says that the node is no member any more. Nothing has begun after
  // Refused, or after NotReady and Unavailable, when another node changes or does not serve.
  Result<RingPlan> change_ring(RingOrder order);
  // Returns what changes in the ring at the moment, and how far that is.
  Result<RingChange> ring_change();
  // Returns the earlier rings, the oldest first, as far as the nodes that are up remember them.
  Result<Gathered<RingEvent>> ring_history();
  // Has the tombstones that are older than purge.after erased, and answers at once. To wait, call
  // it again with the `target_ms` of the answer, until `erased_to_ms` has reached that.
  Result<PurgeStatus> purge(std::int64_t target_ms = 0);
  // Returns the faults of the node that answers. The error is Refused if it does not allow faults.
  Result<std::vector<FaultRow>> faults();
  // Injects a fault at the node that answers, and returns its id, which is 0 for a pause. After
  // InvalidArgument, Overloaded and Refused, nothing has changed.
  Result<std::uint64_t> inject_fault(FaultSpec spec);
  // Heals the fault with this id. If `id` is 0, it heals all with this note; without a note, all on
  // links to `peer`; and without a peer, all. Returns how many.
  Result<std::uint64_t> heal_faults(std::uint64_t id, std::string peer, std::string note = "");
  // Returns how long the node that answers has lately waited for its peers and its disk.
  Result<NodeLatencies> latencies();

  // Returns all keyspaces, as the node that answers knows them.
  Result<KeyspaceList> keyspaces();
  // Creates a keyspace, and returns it. Like all changes of keyspaces, it needs a majority of the
  // members, and has changed nothing unless the error is Unknown, NoAnswer or Internal. If the name
  // is taken, it needs no majority. It is then ok, unless the conflict rule, the separator or a
  // setting that is named differs, which is the error Exists.
  Result<KeyspaceInfo> create_keyspace(std::string name, KeyspaceSettings settings = {});
  // Changes the settings that are given, and returns the keyspace. Another factor begins a change,
  // which has ended when `later_factor` is 0 again. The earlier factor aborts it. The error is
  // NotReady while another change is under way.
  Result<KeyspaceInfo> alter_keyspace(std::string name, KeyspaceSettings settings);
  // Empties a keyspace into the trash, and returns it with its new id. If the change may still take
  // effect, the client does not send it again: look at keyspaces() before you do.
  Result<KeyspaceInfo> truncate_keyspace(std::string name);
  // Moves a keyspace to the trash, for a day. Repeat it only as truncate_keyspace() tells.
  Status drop_keyspace(std::string name);
  // Works like truncate_keyspace(). `erased` gets the earlier truncations that may have held keys,
  // and were erased from the trash to make room.
  Result<KeyspaceInfo> truncate_and_report(std::string name, std::vector<KeyspaceInfo>& erased);
  // Works like drop_keyspace(), and fills `erased` as truncate_and_report() does.
  Status drop_and_report(std::string name, std::vector<KeyspaceInfo>& erased);
  // Takes the newest keyspace of that name out of the trash, but empty truncations last, and
  // returns it. An empty `new_name` keeps the name. Repeat it only as truncate_keyspace() tells.
  Result<KeyspaceInfo> undrop_keyspace(std::string name, std::string new_name = "");
  // Erases for good all keyspaces of that name that are in the trash. Repeat it only as
  // truncate_keyspace() tells.
  Status erase_keyspace(std::string name);
  // Chooses whether the databases 1 to 15 of the Redis port are the keyspaces "db1" to "db15", or
  // levels. It needs a majority of the members.
  Status set_redis_compat(bool enabled);

  // Returns the data centres, and how far each is behind, also while some are cut off.
  Result<DcStatus> dc_status();
  // Lets nodes of that centre join. In a cluster without centres, `first` names the centre that the
  // present members form. It may be repeated.
  Status add_dc(std::string name, std::string first = {});
  // Plans, begins or aborts the removal of a centre. It has ended when a plan is NotFound.
  Result<DcPlan> remove_dc(DcRemoval removal);

  // Returns the users of a secured cluster with their rights. A node without a secret refuses this,
  // and all changes of users.
  Result<Gathered<User>> users();
  // Adds a user with a password from new_password(), of which only the hash is sent. Like all
  // changes of users, it may be repeated, and returns the members that it has yet to reach.
  Result<UserChange> add_user(User user, const std::string& password);
  // Returns the users with the hashes of their passwords, to carry them to another cluster.
  Result<Gathered<SavedUser>> saved_users();
  // Works like add_user() for a user that saved_users() has returned.
  Result<UserChange> add_saved_user(SavedUser saved);
  // Removes a user, and returns the members that this has yet to reach.
  Result<UserChange> remove_user(std::string name);
  // Gives the user with that name the rights that `user` lists. Its other rights stay.
  Result<UserChange> grant_rights(User user);
  // Takes the rights that `user` lists from the user with that name. Its other rights stay.
  Result<UserChange> revoke_rights(User user);
  // Returns a random password for add_user(). It sends nothing.
  static std::string new_password();
  // Returns the fingerprints of each member's secrets, or no rows if the node that answers has
  // none.
  Result<std::vector<NodeSecurity>> security();

 private:
  template <typename Page>
  friend class BlockingStream;
  friend class Lock;
  friend class Session;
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
  // `on_read` gets what the function is about to be given.
  WriteResult update(Bytes key, const UpdateFunction& function, WriteOptions options,
                     const std::function<void(const ReadResult&)>& on_read);
  ThreadOwner thread_;
};

}  // namespace parley::client
