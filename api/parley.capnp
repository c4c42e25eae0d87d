# Parley's client protocol: Cap'n Proto RPC (two-party, level 1) over TCP, by default on port 7400.
# These comments are its reference, and enough to write a client from. When you change this file,
# never renumber a field, method or enumerant; only add.
#
# CONNECTING
#
#   Ask for the bootstrap capability as a `Parley`, call keyValue(), and send the first request to
#   its result. A read need not wait for that result (promise pipelining), and then all this takes
#   one round trip. A write should wait: a frozen node still accepts connections, and a write that
#   was never sent is known not to be written.
#
#   Set TCP_NODELAY on your socket. A call consists of several small messages, and without this
#   option the kernel may hold one back until the one before is acknowledged, which can take 40 ms.
#
#   A node closes a connection (* marks a default that its options can change)
#     - that has sent no complete message 10 s* after it was opened, or whose later message is not
#       complete 30 s* after its first byte;
#     - whose client takes next to none of its waiting answers for 30 s*;
#     - that has been quiet for a second or more, when another client needs the slot. So be ready
#       to connect again at any time.
#
# A SECURED CLUSTER
#
#   Speak TLS 1.3, trust the root that `parley ca` prints, and call login() first. Other calls may
#   follow without waiting for its answer. Until a login has succeeded, a connection gets 10 s and
#   64 KiB in each direction, and may send no capabilities.
#
# WHICH NODE TO ASK
#
#   Every node serves every key. Sending a request to a replica of its key saves a hop; Topology
#   tells how to find the replicas. Spread reads over them, but send the writes of one key to the
#   first of its replicas that is up: the more nodes take first writes of a key, the longer its
#   contexts get.
#
#   An address in a Topology may lead to another cluster from where you are, as it does behind a
#   forwarded port. So call topology() on each new connection to such an address, and send nothing
#   else unless the two topologies have a node id in common, in `nodes` or `remoteNodes`.
#
#   In a cluster with data centres, keep to the nodes of one centre, and name it in WriteOptions.dc
#   and ReadOptions.dc.
#
# READ BEFORE YOU WRITE
#
#   A write replaces exactly what its context covers. So get() the key first, and send the context
#   of the answer with put() or delete(). The context in a write's own result serves for the next
#   write. A put without a context replaces nothing: its value stands beside those that are there,
#   and readers get all of them. Where the last writer wins (KeyspaceInfo.conflictRule is `lww`) a
#   write replaces whatever is there, and a context only makes its time stamp later than what was
#   read.
#
#   For a write that must depend on what the key holds, see KeyValue.apply.
#
# WHEN SOMETHING GOES WRONG
#
#   The results say what went wrong (`Failure`). For a write, `outcome` says whether it may appear.
#   An exception means that the connection broke, that the message was malformed, or a bug: then the
#   write may have happened. Only an exception of the type `unimplemented` says that nothing was
#   done, because the node is older than the method.
#
#   To try a write again, at the same node or at another one, send it with the same opId, context
#   and value. Replicas that have it already do not write it twice. Once an attempt may have been
#   carried out, a refusal of a later attempt does not tell that nothing was written: what remains
#   is `ok` or `unknown`. If the value was overwritten in between, a retry without retryAgeMs brings
#   it back at a replica that lacks the first attempt among its last 65,536 writes.
#
#   Cancelling a call does not take a write back.
#
# LIMITS (a node's options may lower or raise those with a *)
#
#   key                 1 B to 4 KiB*
#   value               0 B to 1 MiB*
#   context             4 MiB
#   siblings of a key   64*, and 4 MiB* in all; merging replicas may exceed this
#   batch               5000 writes; 2 MiB of keys and values
#   putMany, getMany    1024 items; 4 MiB of keys, values and contexts if it has more than one
#   getMany's values    7 MiB in one reply; see there
#   apply               1024 commands and 5 MiB; 8 MiB of replies
#   message             8 MiB to a node and 33 MiB from it, in at most 16 segments, nested 32 deep
#                       (64 from a node). A message over these limits ends the connection.
#   calls               1024* under way on one connection; each of many items counts as one
#   streams             1024 feeds and subscriptions on one connection
#   deadline            60 s*
#
#   Send a Finish for every answer that you have read, as every implementation does when you drop
#   the answer. Until then, or until the connection ends, the node keeps the answer in memory.
#
# FORMS
#
#   An id has 16 bytes. As Text it is those bytes in order, in lower-case hexadecimal, grouped
#   8-4-4-4-12. All times are milliseconds unless a name says otherwise. Text is UTF-8; where a
#   message quotes bytes that are not, each of them is replaced by U+FFFD.
@0x9e12f5d06f48344e;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("parley::api::schema");

# What a method needs on a node with a secret. `read` and `write` are for the keyspace that the call
# names. `write` includes `read`, and `admin` includes everything.
annotation requiredRight @0xdc7fe6cafdd187a6 (method) :Right;
# This is only an alias, since Rust's generator would make one name of `right` and `Right`.
using right = requiredRight;
enum Right {
  none @0;
  login @1;
  read @2;
  write @3;
  observe @4;
  admin @5;
}

interface Parley {
  # `clockMs` is the node's monotonic clock modulo 2^32, for WriteOptions.sentAtMs. It holds for this
  # connection, and is 0 only if the node has stopped serving. `dc` is the node's data centre. It is
  # empty if the cluster has none, or the node does not serve yet. `knownNeeds` has the bits of
  # WriteOptions.needs that the node knows.
  keyValue @0 () -> (service :KeyValue, clockMs :UInt32, dc :Text, knownNeeds :UInt8) $right(none);
  admin @1 () -> (service :Admin) $right(none);
  # Makes this connection that of the user who has the password. After a failure it stays as it was.
  login @2 (password :Text) -> (failure :Failure) $right(none);
}

# ---------------------------------------------------------------------------------------------
# What all calls share

# How many replicas must agree. N is the keyspace's replication factor, or the number of nodes on
# the ring if that is less. With data centres, `quorum` and `serial` count in the keyspace's homes,
# and a number counts in the centre of the node asked.
struct Level {
  union {
    default @0 :Void;    # the keyspace's default for reads or for writes
    all @1 :Void;        # N
    quorum @2 :Void;     # floor(N / 2) + 1
    one @3 :Void;        # 1
    any @4 :Void;        # A write needs 1 replica, or a hint that is on the disk of some node. A
                         # read is like `one`; if no replica answers, it looks for hints, and
                         # ReadResult.fromHint is set.
    number @5 :UInt32;   # That many, from 1 on. A number above the replication factor is answered
                         # invalidArgument, and one above N unavailable.
    serial @6 :Void;     # A majority, in the one order that the key's leader decides. A write makes
                         # the key serial (see KeyValue.apply), and a read does not.
    # Without data centres these two mean `quorum`.
    localQuorum @7 :Void;  # a majority in the centre of the node asked
    eachQuorum @8 :Void;   # a majority in every centre that has replicas
  }
}

enum Durability {
  fsync @0;              # A replica counts once it has the write on its disk.
  memory @1;             # It counts as soon as it has the write in memory. A crash or a full disk
                         # may then lose the write, whatever its level was.
}

enum Outcome {
  unknown @0;            # The write was sent, and too few replicas confirmed it in time. It may
                         # appear later. Reads never end like this.
  ok @1;                 # The level was met.
  notWritten @2;         # No replica has the write, and none ever will. For a read: no answer.
}

# What went wrong. Only `internal`, `unknown` and `noAnswer` leave open whether something was
# changed; all others say that everything is as it was. In calls of KeyValue every node gives the
# same answer where a code has a +. After the other codes it may help to ask another node.
enum ErrorCode {
  none @0;               # nothing
  internal @1;           # a bug, or an answer that should not exist; MAY HAVE CHANGED SOMETHING
  invalidArgument @2;    # + the request is malformed
  tooLarge @3;           # + a key, value, context, batch or all siblings together are over a limit
  badContext @4;         # + the context is damaged, forged, or of another key or cluster
  unavailable @5;        # too few replicas are up, or too few answered a read
  unknown @6;            # sent, and too few answered in time; MAY HAVE CHANGED SOMETHING
  unreachable @7;        # no connection could be made (said by client libraries)
  noAnswer @8;           # sent, and no answer came in time (said by client libraries); MAY HAVE
                         # CHANGED SOMETHING
  overloaded @9;         # a queue or a limit is full; try again after retryAfterMs
  wrongRing @10;         # what the node knows of the key's replicas is out of date
  wrongCluster @11;      # + this is another cluster
  siblingCap @12;        # + the key has too many siblings to take one more: resolve them first
  expired @13;           # the deadline passed before the work began
  damaged @14;           # the record fails its checksum, so the replica cannot answer
  diskFull @15;          # the node takes no writes until its disk has free space
  refused @16;           # + not permitted, for the reason that the message gives
  notReady @17;          # the node does not serve yet, or is stopping
  unsupported @18;       # the node's version does not know what was asked: upgrade the node
  notFound @19;          # + there is no such keyspace, node or other thing that was named
  staleCopy @20;         # the node's data directory is an old copy
  clockSkew @21;         # the node cannot rely on its clock (last writer wins, or expiry),
                         # or on Apply.firstSentMs or the time in Batch.opId
  unauthenticated @22;   # there is no login, or its password is not valid on this node
  permissionDenied @23;  # + the user lacks the right
  exists @24;            # + the name is taken
  conditionFailed @25;   # + the key is not as a command of apply() demands
}

struct Failure {
  code @0 :ErrorCode;
  message @1 :Text;          # one line for people; its words may change
  retryAfterMs @2 :UInt32;   # above 0 only with overloaded and notReady
}

# ---------------------------------------------------------------------------------------------
# Keys and values

interface KeyValue {
  put @0 (write :Write, options :WriteOptions) -> (result :WriteResult) $right(write);
  # Deletes what write.context covers, as a put would replace it. write.value is ignored. The delete
  # stays as a version of its own, a tombstone.
  #
  # If the context is absent (a null pointer), the node reads the key at the level of the write, and
  # deletes all values that it finds. Each attempt reads anew, so send a context if you may retry.
  delete @1 (write :Write, options :WriteOptions) -> (result :WriteResult) $right(write);
  get @2 (key :Data, options :ReadOptions) -> (result :ReadResult) $right(read);

  # There is one result for each item, in the same order. Items do not depend on each other, and may
  # have different outcomes. If the call as a whole is refused, `failure` says why, `results` is
  # empty, and nothing was written. Such calls are not traced. A delete without a context
  # supersedes the earlier items of its key: they are left out, and get its result.
  putMany @3 (writes :List(Write), options :WriteOptions)
      -> (results :List(WriteResult), failure :Failure) $right(write);
  # As putMany. One reply holds at most 7 MiB of values, versions and contexts. Keys that do not
  # fit are answered `overloaded`: ask for them again. If the first key of a call does not fit, its
  # siblings alone exceed the limit: read it with get().
  # `atLeast` is empty, or has ReadOptions.atLeast for each key.
  getMany @4 (keys :List(Data), options :ReadOptions, atLeast :List(List(Data)))
      -> (results :List(ReadResult), failure :Failure) $right(read);

  # Which nodes there are, and which of them hold which keys.
  topology @5 (keyspace :Text) -> (topology :Topology, failure :Failure) $right(login);

  # Lists keys in the order of their tokens (see Topology), a page at a time. A key that is there from
  # the first page to the last is listed exactly once, whatever becomes of the nodes meanwhile. (At the
  # level one it may be missing: a single replica may lack it.) Keys that are written or deleted
  # meanwhile may be listed or not. Nodes remember nothing of a scan, so each page may be asked of
  # another node, and at any time later.
  scan @6 (scan :Scan, options :ReadOptions) -> (page :ScanPage, failure :Failure) $right(read);

  # As put and putMany. Use these for writes with an expiry or a type.
  putExpiring @7 (write :Write, options :WriteOptions) -> (result :WriteResult) $right(write);
  putManyExpiring @8 (writes :List(Write), options :WriteOptions)
      -> (results :List(WriteResult), failure :Failure) $right(write);
  # Reads the key at the level of the write (`any` is `one`), and gives all its values this expiry.
  # They keep their versions, so contexts stay valid. A time in the past deletes them. If there is no
  # value, the outcome is ok, `result.found` is false, and nothing is written.
  expire @9 (key :Data, expiry :Expiry, options :WriteOptions) -> (result :WriteResult)
      $right(write);

  # Runs commands on one key as one atomic step. If they only read, this is a read at the level.
  # Otherwise it needs the right `write`, and the key's leader runs them: that is its first replica
  # that is up, and other nodes forward to it. They need a majority or the level, whichever is more,
  # and always wait for the disks. The key is then *serial* until it is deleted and purged: put,
  # delete and expire need a majority too.
  apply @10 (request :Apply, options :WriteOptions) -> (result :ApplyResult) $right(read);

  # Writes in any keyspaces that are all carried out, each once, or none ever is. There is no
  # isolation: readers may see a part of them for a while. Each replaces all that its key holds. They
  # need a majority or the level, whichever is more, and the right for each of their keyspaces.
  batch @11 (request :Batch, options :WriteOptions) -> (result :BatchResult) $right(write);

  # Follows the keys that begin with `prefix`. `position` is that of a page, from any node; "now" or
  # empty; or "start", for a reset and all keys first. The first watch turns the keyspace's feed on.
  watch @12 (prefix :Data, position :Text, options :ReadOptions)
      -> (pages :Feed, failure :Failure) $right(read);

  # Sends up to 1 MiB to the subscribers on all nodes, at most once. Nothing is stored. Channels
  # belong to the keyspace, and have names of up to 1 KiB. `receivers` counts the subscriptions that
  # matched on the nodes that answered in time. After a failure nothing was published.
  publish @13 (channel :Data, payload :Data, options :WriteOptions)
      -> (receivers :UInt32, failure :Failure) $right(write);
  # 1 to 1024 channels and patterns (as in Scan). A message comes once for each that it matches.
  subscribe @14 (channels :List(Data), patterns :List(Data), options :ReadOptions)
      -> (pages :Subscription, failure :Failure) $right(read);

  # Reads rows of one partition in the order of their keys, a page at a time. The keyspace needs a
  # separator. Each row is as fresh as a get at the level, and a row that exists from the first page
  # to the last comes exactly once. Each page may be asked of another node.
  range @15 (range :Range, options :ReadOptions) -> (page :RangePage, failure :Failure)
      $right(read);
  # Lists one page of a range, and deletes each row with the context that it listed. It is not
  # atomic, and may be repeated. Range.wants does not count.
  deleteRange @16 (range :Range, options :WriteOptions) -> (result :RangeDeletion) $right(write);
}

# The latest state of every changed key at least once, and never an older state after a newer one.
#
# Release the capability to stop. A feed also ends with its connection, when it is not read for 5
# minutes, and with any failure but `unavailable` and `overloaded`. To go on without a gap, call
# watch() at any node with the position of the last page that you have handled. Do so too after
# cancelling a next(), whose page may be lost.
interface Feed {
  # One call at a time. It answers as soon as there are events, or else after maxWaitMs (60 s at
  # most). The first call does not wait: its position tells where "now" is. The right to read is
  # checked again for each page.
  next @0 (maxWaitMs :UInt32) -> (page :Page, failure :Failure) $right(login);

  struct Page {
    events @0 :List(Event);
    position @1 :Text;                  # after all of them; it also advances without events
  }
  struct Event {
    kind @0 :Kind;                      # Skip an event whose kind you do not know.
    key @1 :Data;
    values @2 :List(ReadResult.Value);  # none: deleted or expired
    context @3 :Data;                   # as in ReadResult
  }
  enum Kind {
    change @0;           # of a key, or its state in a scan
    reset @1;            # Changes may have been missed, so all keys follow.
    synced @2;           # That scan has ended. A key without a change since the reset is gone.
  }
}

# It ends as a Feed does, but with every failure. `overloaded` says that too many messages waited
# for it. These are lost, and so is what is published until you subscribe again.
interface Subscription {
  # As Feed.next, but the first call waits too.
  next @0 (maxWaitMs :UInt32) -> (page :Page, failure :Failure) $right(login);

  struct Page {
    messages @0 :List(Message);
  }
  struct Message {
    channel @0 :Data;
    payload @1 :Data;
    pattern @2 :Data;    # that it matched; absent if the channel itself was subscribed to
  }
}

struct Batch {
  writes @0 :List(Item);       # 1 to 5,000, and no key twice
  # There are three ways to have a batch written at most once:
  #   1. Leave both fields out, and repeat a call only with BatchResult.opId and isRetry.
  #   2. Send 16 random bytes, the same in each retry. They are remembered for at least 10 minutes.
  #   3. For retries at any later time, put the time into them: bytes 0 to 5 are the milliseconds
  #      since 1970, highest first, bytes 6 and 7 are 0x8b and 0xa7, and the top bits of byte 8 are
  #      1 and 0. A retry whose id may be forgotten ends as `unknown`. A first attempt with a wrong
  #      time may be refused as clockSkew: if no other is open, make a new id from BatchResult.nowMs.
  # Other writes under an id that is remembered are refused as invalidArgument.
  opId @1 :Data;
  isRetry @2 :Bool;            # Another attempt may be or may have been carried out.

  struct Item {
    keyspace @0 :Text;         # absent or empty: that of the options
    key @1 :Data;
    union {
      value @2 :Data;          # a put
      delete @3 :Void;
      touch @4 :Void;          # only gives the key the expiry
    }
    expiry @5 :Expiry;         # absent: the keyspace's default, which `never` overrides here
    type @6 :ValueType;
  }
}

struct BatchResult {
  # It has the outcome, the failure, and the level of the first write. After `unknown` all writes
  # appear or none. A message about one write begins "write N: ", counted from 1.
  receipt @0 :WriteResult;
  opId @1 :Data;               # may be empty after a refusal
  willFinish @2 :Bool;         # with `unknown`: it is logged, so the cluster will write all of it
  nowMs @3 :Int64;             # as in ApplyResult
}

struct Apply {
  key @0 :Data;
  # Each is a name and its arguments, as in Redis but without the key: ["INCRBY", "5"]. Numbers are
  # decimal text. docs/reference/commands.md lists all. These are Parley's own:
  #
  #   IFABSENT, IFPRESENT     Conditions. If one fails, nothing of the list is written, the failure
  #   IFVERSION version...    is conditionFailed, and ApplyResult.values has what the key holds.
  #   FENCE token             This one fails if a higher token has written the key.
  #   PUT value [PX ms]       These two replace all that the key holds, siblings too.
  #   DELETE
  #   LOCK holder ttl-ms      On the key "lock:NAME". LOCK replies with the token. Each holder needs
  #   RENEW token ttl-ms      a name of its own, and counts its lease from before it sent the call.
  #   UNLOCK token            All three fail like conditions.
  #   IDS count               On the key "id:NAME". The first of up to 65536 consecutive ids.
  #
  # So compare-and-set is [["IFVERSION", version], ["PUT", value]].
  #
  # These are for counters, sets and maps that merge by themselves (CRDTs). They need no leader and
  # work at any level, in keyspaces with siblings. A list that updates one holds no other commands.
  # Send it in the first of the ways below: after `unknown` it counts once or not at all.
  #
  #   ADD number, TOTAL       Both reply with the total.
  #   ADDMEMBER member..., REMOVEMEMBER member..., MEMBERS
  #   SETFIELD field value..., ADDTOFIELD field number, REMOVEFIELD field...
  #   FIELDS [SIBLINGS]       With SIBLINGS, each field has a list of all its concurrent values.
  commands @1 :List(List(Data));

  # There are three ways to have the commands applied at most once:
  #   1. Leave the next three fields out, and do not repeat a call that may have been carried out.
  #   2. Send an opId of 16 bytes, and the same one in each retry. It is remembered for 10 minutes.
  #      A key that remembers 256 of them answers further ones `overloaded`.
  #   3. For any rate, send a random opId and firstSentMs, both the same in each retry, and set
  #      isRetry whenever another attempt may be or may have been carried out. A retry whose result
  #      is forgotten ends as `unknown`. A first attempt with a wrong time may be refused as
  #      clockSkew: if no other attempt is open, start over with the time of ApplyResult.nowMs.
  opId @2 :Data;
  firstSentMs @3 :Int64;       # since 1970
  isRetry @4 :Bool;

  readOnly @5 :Bool;           # Commands that may write are refused as invalidArgument.
}

struct ApplyResult {
  # The outcome and the failure are in here. Its `version` is that of the value which the commands
  # wrote, or else of the only one that is there.
  receipt @0 :WriteResult;
  replies @1 :List(CommandReply);     # one for each command, if the outcome is ok
  values @2 :List(ReadResult.Value);  # with conditionFailed: what the key holds
  hasChanged @3 :Bool;
  isDecided @4 :Bool;          # The outcome holds for all attempts of this opId, even notWritten.
  nowMs @5 :Int64;             # the cluster's time since 1970; 0: unknown
                               # With clockSkew it is the time for a new start, which may be later.
}

# As in Redis's protocol, and nested 16 deep at most.
struct CommandReply {
  union {
    nil @0 :Void;
    integer @1 :Int64;
    string @2 :Data;
    status @3 :Data;           # such as "OK"
    error @4 :Data;            # Such as "WRONGTYPE ...". The other commands were still carried out.
    array @5 :List(CommandReply);
    map @6 :List(CommandReply);  # names and values in turn
    set @7 :List(CommandReply);
  }
}

# The bytes of a hash or a set are its strings, each after its length as a little-endian UInt32:
# fields and values in turn, or members. Fields and members are sorted by their bytes and unique,
# and there is at least one.
enum ValueType {
  string @0;
  hash @1;
  set @2;
  counter @3;            # a CRDT; its bytes are decimal text
  crdtSet @4;            # a CRDT in the form of a set, but it may be empty
  # A CRDT in the form of a hash, but it may be empty, and it repeats a field that has concurrent
  # values. The first of these is the one to show.
  crdtMap @5;
}

# From when on a value counts as deleted, by the clocks of the nodes.
struct Expiry {
  union {
    never @0 :Void;
    afterMs @1 :Int64;   # from 1 ms to 3650 days
    atMs @2 :Int64;      # since 1970: from 1 to the end of the year 9999
  }
}

struct Scan {
  from @0 :UInt64;       # `next` of the page before; 0 begins
  limit @1 :UInt32;      # rows of the page; 0 means 1000, and more than 10000 means 10000
  wants @2 :Wants;
  # Only keys that begin with `prefix`, and match `pattern` unless it is empty: * stands for any
  # bytes, ? for one, [a-c] and [^x] for one of a set, \ takes the special meaning from what follows
  # it. 256 bytes at most. Nodes look at every key for this.
  prefix @3 :Data;
  pattern @4 :Data;
  # The page ends before this token, if it is above `from`.
  before @5 :UInt64;
  # Rows tell their fences, and a key that has a fence but no value counts as a key too.
  withFences @6 :Bool;
  # Rows tell their terms, and deleted or expired keys that are not purged yet count as keys too.
  withTerms @7 :Bool;
  after @8 :Data;        # `after` of the page before
  # Set both: a node of 0.6 refuses a keyspace with a separator without the first, and the value of
  # a crdtMap without the second. Later nodes ignore them.
  knowsAfter @9 :Bool;
  knowsMaps @10 :Bool;

  enum Wants {
    keys @0;
    values @1;
    count @2;            # only how many there are, in ScanPage.count
  }
}

struct ScanPage {
  rows @0 :List(Row);
  count @1 :UInt64;      # how many keys the page has
  # Where the next page begins. If it is 0 and `after` is empty, this was the last one. Go on until
  # then, also when a page has no rows, because a node looks at only as many keys as it has time for.
  next @2 :UInt64;
  level @3 :Level;       # as carried out; `any` is `one` here, since hints are not looked through
  hasFences @4 :Bool;    # Scan.withFences was set.
  hasTerms @5 :Bool;     # Scan.withTerms was set.
  after @6 :Data;        # the last key examined, if the page ends inside a partition

  struct Row {
    key @0 :Data;
    values @1 :List(ReadResult.Value);  # as in ReadResult; of a scan for values
    fence @2 :UInt64;    # the highest fencing token that the key has seen; 0: none, or not asked for
    # What the record from which this row was made adds to SlotSum.sum, modulo 2^64. 0: unknown, as
    # when its replicas differed.
    term @3 :UInt64;
    context @4 :Data;    # as in ReadResult; of a range read for values
  }
}

struct Range {
  prefix @0 :Data;       # of all rows. It contains the keyspace's separator, as in "ann/".
  # Whole keys: `from` is included and `to` is not, in either direction. Empty: no bound.
  from @1 :Data;
  to @2 :Data;
  reverse @3 :Bool;
  limit @4 :UInt32;      # live rows of the page, as in Scan
  after @5 :Data;        # `next` of the page before; empty begins
  wants @6 :Scan.Wants = values;
}

struct RangePage {
  rows @0 :List(ScanPage.Row);
  count @1 :UInt64;
  # The cursor, which is the last key examined; empty: the range has ended. A page with a cursor may
  # have fewer rows than the limit, or none.
  next @2 :Data;
  level @3 :Level;       # as in ScanPage; `serial` is `quorum`
  skipped @4 :UInt64;    # deleted and expired rows that were examined
}

struct RangeDeletion {
  # ok: all listed rows are deleted. notWritten: none is. unknown: some are, or may be.
  outcome @0 :Outcome;
  failure @1 :Failure;   # Unless the outcome is ok. Then send the same range again.
  deleted @2 :UInt64;    # rows whose deletion was acknowledged
  next @3 :Data;         # as in RangePage, if the outcome is ok
  level @4 :Level;
  # No majority answered, so one replica listed the rows, and rows that it lacks remain. This happens
  # only if the call names no level, and the keyspace's level for writes needs one replica.
  isDegraded @5 :Bool;
}

struct Write {
  key @0 :Data;
  value @1 :Data;
  # For putMany only. A node of 0.6 deletes nothing in a delete() with this field, an opId and no
  # context.
  isDelete @2 :Bool;
  # What this write replaces: the context that a read or a write of this very key returned. If it is
  # empty, the write replaces nothing. If it is absent, a put replaces nothing, and a delete all.
  # See "Read before you write" above.
  context @3 :Data;
  # 16 random bytes that name this operation. A retry must carry the same ones. Without them the
  # node makes an id up, and a retry may then leave a second value. Another value under this id is
  # refused as `invalidArgument` while the replica stores the first. Only values are compared, so a
  # retry with another expiry, type or context is `ok`, and leaves the first write as it is, except
  # that it may take the retry's expiry time if that is later.
  # If a put's value does not depend on the read that gave its context, begin the id with d7 1a 9e 5c
  # and the lowest 4 bytes of the value's XXH3-64, lowest first. Readers then see concurrent puts of
  # equal values as one.
  opId @4 :Data;
  expiry @5 :Expiry;     # see putExpiring. The expiry of a value that is replaced ends with it
  type @6 :ValueType;    # see putExpiring
}

struct WriteOptions {
  keyspace @0 :Text;     # "default" if absent or empty
  level @1 :Level;
  durability @2 :Durability;
  # The deadline, counted from when the node receives the call. 0 means 2 s, and a larger one than
  # the node allows means the largest that it allows. Wait a little longer yourself, so that the
  # answer still reaches you.
  timeoutMs @3 :UInt32;
  trace @4 :Bool;        # asks for WriteResult.trace
  # Say so if you will ask another node should this one refuse. Such a refusal is then counted apart
  # in the node's metrics, because the request is not over. It changes nothing else.
  othersLeft @5 :Bool;
  # Features that this call requires, one bit each. A node that does not know one of the bits
  # answers `unsupported`, and does nothing. The value 1 is for the level `serial` and for types,
  # 2 for ReadOptions.beforeWrite, and 4 for `atLeast`.
  needs @6 :UInt8;
  # A put whose expiry is absent or `never` gets the keyspace's KeyspaceInfo.ttlMs, unless this is
  # set. Then its value stays for ever.
  ignoresDefaultTtl @7 :Bool;
  isBackground @8 :Bool;  # Under overload the call is refused before others are.
  # For a put or delete that you send again, with the same op-id and context, while another attempt
  # may be carried out too: 1 plus the milliseconds since you sent the first one. Whatever replaces
  # one attempt then replaces all. If the first one is `ok` after all, send it to that node once
  # more with this field, so that its replicas learn of the others.
  retryAgeMs @9 :UInt32;
  # For any attempt of a put or delete that you may send twice: when you sent it, at the latest, by
  # the node's clock. That is the `clockMs` of a recent keyValue(), plus the time since you made
  # that call, plus 0.5 % of this time and 3 ms. An attempt that is held up then displaces no later
  # write. 0: it counts from its arrival. If you set this, check WriteResult.ageMs.
  sentAtMs @10 :UInt32;
  # The client's data centre. A node of another one refuses `localQuorum` and numbers, also where
  # they are the keyspace's default. A cluster without centres ignores it.
  dc @11 :Text;
  # Say so if you have drawn the op-ids of this put or delete yourself, and will send them again
  # only with retryAgeMs. Where the last writer wins, that saves a write at a majority one round
  # trip between the nodes.
  isOpDrawn @12 :Bool;
  # As in ReadOptions, for what a call reads of its key: expire, a delete without a context, and
  # commands that only read or that update a CRDT. Where the last writer wins, a put or delete is
  # ordered after these contexts. Calls of several keys refuse it.
  atLeast @13 :List(Data);
  # Any level here lets the call go on, marked, if `atLeast` cannot be met. It lowers no level.
  orLevel @14 :Level;
}

# As in WriteOptions.
struct ReadOptions {
  keyspace @0 :Text;
  level @1 :Level;
  timeoutMs @2 :UInt32;
  trace @3 :Bool;
  othersLeft @4 :Bool;
  needs @5 :UInt8;
  isBackground @6 :Bool;
  # For get and getMany: a lower level that will do if `level` cannot be met. Absent or `default`:
  # there is none.
  orLevel @7 :Level;
  dc @8 :Text;
  # For get and getMany: the read prepares a write. It then needs the right to write, and the level
  # `default` means the keyspace's level for writes. Set the bit 2 of `needs` with it.
  beforeWrite @9 :BeforeWrite;
  # For get: up to four contexts of the key, from earlier reads or writes. The answer shows no older
  # state than these, unless it has `isDegraded`. Set the bit 4 of `needs` with it. The node asks
  # further replicas until it has found that state. If one is out of reach, the read is
  # `unavailable`, unless `orLevel` names any level. A context of another key, or of a keyspace that
  # was truncated since, is `badContext`. An empty one demands nothing.
  atLeast @10 :List(Data);

  enum BeforeWrite {
    no @0;
    # Only the context and the number of values are wanted, so the values come without their bytes.
    # Where the last writer wins, a write needs neither: nothing is read, and nothing is found.
    context @1;
    values @2;
  }
}

# The receipt. It tells what is known of every replica when the answer leaves, whatever the outcome.
struct WriteResult {
  outcome @0 :Outcome;
  failure @1 :Failure;         # the reason, unless the outcome is ok
  version @2 :Text;            # names this write for ever; empty if the write got no version
  # For the next write of this key. It covers what this write replaced, and the write itself, but no
  # sibling that the writer has not seen. Empty if the write got no version.
  context @3 :Data;
  level @4 :Level;             # as carried out. `default` stands here only if the write was refused
                               # before the keyspace's default was known
  required @5 :UInt32;         # how many replicas the level needs
  replicas @6 :List(ReplicaReceipt);  # in preference order; empty if the write was refused at once
  hintHolders @7 :List(Text);  # addresses of nodes that keep this write for an absent replica
  trace @8 :List(TraceRow);    # if asked for: in the order in which it was sent, 128 rows at most
  found @9 :Bool;              # of expire: the key had a value
  # The time since WriteOptions.sentAtMs, or 0 if that made no difference. If it is longer than you
  # have waited, your clock has stood still: take an `ok` for `unknown`, and ask keyValue() again.
  ageMs @10 :UInt32;
  dc @11 :Text;                # the data centre of the node that answers; empty without centres
  isDegraded @12 :Bool;        # What the call has read may be older than WriteOptions.atLeast.
  isPartial @13 :Bool;         # as in ReadResult
}

struct ReplicaReceipt {
  node @0 :Text;
  address @1 :Text;            # without a port
  state @2 :State;
  hintHolder @3 :Text;         # with `hinted`: the address of the node that keeps the hint
  dc @4 :Text;                 # its data centre; empty without centres

  enum State {
    pending @0;                # It had not answered yet when this reply left.
    durable @1;                # It has the write on its disk.
    memory @2;                 # It has the write, but not yet on its disk (Durability.memory).
    hinted @3;                 # It does not have the write, and a hint is kept for it. Hints count
                               # only for the level `any`.
    failed @4;                 # It refused, and does not have the write.
    noAnswer @5;               # It was asked and kept silent. It may have the write.
  }
}

struct ReadResult {
  outcome @0 :Outcome;         # ok, or notWritten if there is no answer
  failure @1 :Failure;
  found @2 :Bool;              # There is at least one value.
  values @3 :List(Value);      # More than one are siblings, written without knowing of each other.
                               # Deletes and expired values are left out.
  context @4 :Data;            # Covers all that was read, deletes too: send it with your next write
                               # of the key. Empty if the replicas that answered never had the key.
  level @5 :Level;             # `level` and `required` are as in WriteResult
  required @6 :UInt32;
  asked @7 :UInt32;            # replicas that were asked
  answered @8 :UInt32;         # those that answered
  agreed @9 :UInt32;           # of these, how many had all that is returned, before any repair
  repaired @10 :UInt32;        # replicas that were brought up to date before this answer
  fromHint @11 :Bool;          # No replica answered, and this comes from hints (level `any`).
  trace @12 :List(TraceRow);   # as in WriteResult
  isDegraded @13 :Bool;        # `level` is ReadOptions.orLevel, or the answer may be older than
                               # ReadOptions.atLeast.
  dc @14 :Text;                # as in WriteResult
  # With isDegraded: `atLeast` is not met, but a node that is out of reach, or a hint, may have that
  # state. Keep sending those contexts. After any other answer, its context replaces them.
  isPartial @15 :Bool;

  struct Value {
    value @0 :Data;
    version @1 :Text;
    expiresMs @2 :Int64;       # since 1970; 0: never
    ttlMs @3 :Int64;           # what is left until then, by the clocks of the nodes
    type @4 :ValueType;
  }
}

# How to find the replicas of a key:
#   1. Its token is XXH3-64 of its bytes, with seed 0, as a number. (Libraries that return the hash
#      as 8 bytes give the highest byte first.) The token of "a" is 0xe6c632b61e964e1f.
#   2. Its slot is the token's upper 16 bits, token >> 48. That of "a" is 0xe6c6.
#   3. Sort all pairs (slot, node) of `nodes` by slot. If two nodes name the same slot, it belongs
#      to the one whose id is lower, compared byte by byte: leave the other pair out.
#   4. Begin at the first pair whose slot is at or after the key's, or at the very first pair if there
#      is none. Go once around the list from there, and note each node when you first meet it.
#      Skip a node whose `machine` is not 0 and is that of a node which you have noted.
#   5. Give each noted node the number of nodes with the same `rack` that were noted before it, and
#      sort stably by that number. (If all racks are empty, this changes nothing.) The first
#      `replicationFactor` nodes are the replicas, in preference order. If there are fewer, all are.
# Ask again now and then, and when a node fails. The client library does so every 5 s.
#
# With data centres, the ring, the factor and `nodes` are those of the centre of the node asked.
struct Topology {
  ringDigest @0 :UInt64;       # While it stays the same, so do the slots of all nodes.
  replicationFactor @1 :UInt32;
  nodes @2 :List(Node);
  separator @3 :Data;          # as in KeyspaceInfo. Only what precedes it in a key is hashed.
  dc @4 :Text;                 # empty without centres
  remoteNodes @5 :List(RemoteNode);  # the members in all other centres, and their machines
  # The keyspace has no replicas in this centre, whose nodes forward its requests. The factor is
  # then given as 1, which spreads the keys over them.
  hasNoReplicas @6 :Bool;

  struct RemoteNode {
    address @0 :Text;
    clientPort @1 :UInt16;
    dc @2 :Text;
    node @3 :Data;             # its id; empty for the port of a machine
  }
  struct Node {
    node @0 :Data;             # its id, 16 bytes
    address @1 :Text;
    clientPort @2 :UInt16;
    up @3 :Bool;               # whether the node that answers takes it for up
    slots @4 :List(UInt16);    # its positions on the ring; if it has none, it holds no keys
    rack @5 :Text;             # empty unless replicas are spread over racks
    machine @6 :UInt64;        # Nodes with the same number share a machine; 0: it has its own.
    # Any node of its machine answers at this port. Use it if clientPort cannot be reached.
    machinePort @7 :UInt16;    # 0: the machine has one node
  }
}

# ---------------------------------------------------------------------------------------------
# Administration. `timeoutMs` is as in WriteOptions. Where a call asks other nodes too, it asks all
# that are up, and `noAnswer` names the addresses of those that did not answer in time: what these
# know is missing in the result.

interface Admin {
  # All nodes, as the node asked sees them. What each one holds comes from the nodes themselves.
  # The shares in `owns` are those of the keyspace, or of "default" if none is named.
  status @0 (timeoutMs :UInt32, keyspace :Text) -> (status :ClusterStatus, failure :Failure)
      $right(observe);
  ring @1 () -> (ring :RingInfo, failure :Failure) $right(observe);
  # About the node asked.
  info @2 () -> (info :NodeInfo, failure :Failure) $right(observe);
  # What the failure detector of the node asked knows of the others.
  gossip @3 () -> (rows :List(GossipRow), failure :Failure) $right(observe);
  # The replicas of a key, in preference order.
  endpoints @4 (keyspace :Text, key :Data) -> (replicas :List(ReplicaAddress), failure :Failure)
      $right(read);
  # What each replica of a key holds, and what a get with this ReadOptions.atLeast would do.
  inspect @5 (keyspace :Text, key :Data, timeoutMs :UInt32, atLeast :List(Data))
      -> (result :InspectResult, failure :Failure) $right(read);
  # The hints that all nodes keep, by holder and target.
  hints @6 (timeoutMs :UInt32)
      -> (rows :List(HintRow), failure :Failure, noAnswer :List(Text)) $right(observe);
  # Drops hints on all nodes that are up. `target` is a name, address or id; if it is empty, the
  # hints for all nodes are meant. Hints that may be the only copy of an acknowledged write stay.
  dropHints @7 (target :Text, timeoutMs :UInt32) -> (dropped :UInt64, failure :Failure)
      $right(admin);
  # Starts a round of anti-entropy on every node that is up. With `wait` the answer comes when all
  # have ended, and tells how many keys were moved. It is `unknown` if some node did not end in time
  # or went down before it was compared. Nodes that are down are compared with nobody; status()
  # shows them.
  repair @8 (wait :Bool, timeoutMs :UInt32) -> (keys :UInt64, failure :Failure) $right(admin);
  # How the last comparisons of all nodes went.
  repairStatus @9 (timeoutMs :UInt32)
      -> (rows :List(RepairRow), failure :Failure, noAnswer :List(Text)) $right(observe);
  keyspace @10 (name :Text) -> (keyspace :KeyspaceInfo, failure :Failure) $right(login);
  # Sets a keyspace's default levels, durably on a majority of the nodes. A level that is `default`
  # stays as it is.
  setConsistency @11 (name :Text, readLevel :Level, writeLevel :Level, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure) $right(admin);

  # The three calls about faults concern only the node asked, and are `refused` unless it was
  # started with --allow-faults. Faults affect the traffic between nodes, the disk and the clock,
  # but never the connections of clients.
  faults @12 () -> (rows :List(FaultRow), failure :Failure) $right(observe);
  # `id` names the fault for healFaults. For a pause it is 0; that begins 50 ms after the answer.
  injectFault @13 (fault :Fault) -> (id :UInt64, failure :Failure) $right(admin);
  # Heals the fault with this id, or answers notFound. If `id` is 0, it heals all faults with
  # exactly this note; if the note is empty too, all on links to `peer`; and if that is empty as
  # well, all faults.
  healFaults @14 (id :UInt64, peer :Text, note :Text) -> (healed :UInt64, failure :Failure)
      $right(admin);

  # How long the node asked has lately waited for its peers and its own disk while it served
  # requests. `parley consistency predict` computes staleness from this.
  latencies @15 () -> (latencies :NodeLatencies, failure :Failure) $right(observe);
  # Keys with more than one value, over all nodes, in the order of their tokens and then of the keys
  # themselves. `after` continues a list: it is the `next` of the answer before, or empty to begin.
  # `limit` is 256 at most, and 0 means 100. Go on until `next` is empty, also when an answer has no
  # rows, because a node looks at only as many keys as it has time for. A key whose replicas hold
  # one value each, and not the same one, appears once repair has made them equal.
  conflicts @16 (keyspace :Text, after :Data, limit :UInt32, timeoutMs :UInt32)
      -> (rows :List(ConflictRow), next :Data, failure :Failure, noAnswer :List(Text)) $right(read);
  # Plans, begins or takes back a change of the ring; RingOrder.word says which. One change is made
  # at a time. Any node may be asked, and an order may be repeated. To follow a change, send
  # `tell` again and again (`tellRemoval` for lost nodes): notFound means that the node is no member
  # any more. Do not ask the node that leaves, as its process ends soon after.
  changeRing @17 (order :RingOrder, timeoutMs :UInt32) -> (plan :RingPlan, failure :Failure)
      $right(admin);
  # What changes at the moment, and how far it is.
  ringChange @18 (timeoutMs :UInt32)
      -> (change :RingChange, failure :Failure, noAnswer :List(Text)) $right(observe);
  # The rings that there were, oldest first, as far as the nodes that are up remember them.
  ringHistory @19 (timeoutMs :UInt32)
      -> (rows :List(RingEvent), failure :Failure, noAnswer :List(Text)) $right(observe);
  # Has the tombstones up to `targetMs` erased, as far as they are older than purge.after; 0 means
  # all that are. It answers at once. To wait, call it again with the `targetMs` of the answer, at
  # any node, until `erasedToMs` has reached that.
  purge @20 (targetMs :Int64, timeoutMs :UInt32) -> (status :PurgeStatus, failure :Failure)
      $right(admin);

  # The calls about users need TLS, and are `refused` by a node without a secret. Both changes may
  # be repeated. They reach the nodes in `pending` by themselves, once those can be reached.
  # With `withHashes`, each row has its entry in `passwordHashes`.
  users @21 (timeoutMs :UInt32, withHashes :Bool)
      -> (rows :List(User), failure :Failure, noAnswer :List(Text), passwordHashes :List(Data))
      $right(admin);
  # The caller makes the password, as plk_ and 24 random bytes in lower-case hexadecimal, and sends
  # its SHA-256.
  addUser @22 (user :User, passwordHash :Data, timeoutMs :UInt32)
      -> (change :UserChange, failure :Failure) $right(admin);
  removeUser @23 (name :Text, timeoutMs :UInt32) -> (change :UserChange, failure :Failure)
      $right(admin);
  # The secrets of each member. There are no rows if the node asked has none.
  security @24 (timeoutMs :UInt32) -> (rows :List(NodeSecurity), failure :Failure) $right(observe);

  # All keyspaces, as the node asked knows them.
  keyspaces @25 () -> (list :KeyspaceList, failure :Failure) $right(observe);
  # The next seven calls need a majority of the members, and are `unavailable` without one. After
  # `unknown` the change may still take effect: look at keyspaces() before you repeat a truncation,
  # a drop, an undrop or an erasure.
  #
  # A name has 1 to 48 of the characters a-z, 0-9, - and _, and is neither "status" nor "system". If
  # it is taken, the call is ok unless the conflict rule, the separator or a setting that it names
  # differs; then it is `exists`. A node that finds no majority judges that by its own view.
  createKeyspace @26 (name :Text, settings :KeyspaceSettings, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure) $right(admin);
  # Another factor begins a change, which ringChange() follows, and which has ended when
  # KeyspaceInfo.laterFactor is 0. Asking for the earlier factor aborts it. `notReady`: another
  # change is under way. The conflict rule and the separator cannot be altered.
  alterKeyspace @27 (name :Text, settings :KeyspaceSettings, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure) $right(admin);
  # Empties the keyspace, and gives it a new id. Its settings and its users' rights stay. The data is
  # in the trash, which keeps three truncations of a name. `erased`, here and in the next call,
  # lists the keyspaces with keys that were erased from the trash to make room.
  truncateKeyspace @28 (name :Text, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure, erased :List(KeyspaceInfo)) $right(admin);
  # Moves the keyspace to the trash, from where it is erased after a day. `refused`: that is full.
  dropKeyspace @29 (name :Text, timeoutMs :UInt32)
      -> (failure :Failure, erased :List(KeyspaceInfo)) $right(admin);
  # Takes the newest keyspace of that name out of the trash. It keeps its name if `newName` is empty.
  undropKeyspace @30 (name :Text, newName :Text, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure) $right(admin);
  # Erases all keyspaces of that name that are in the trash.
  eraseKeyspace @31 (name :Text, timeoutMs :UInt32) -> (failure :Failure) $right(admin);
  # See KeyspaceList.redisCompat.
  setRedisCompat @32 (enabled :Bool, timeoutMs :UInt32) -> (failure :Failure) $right(admin);

  # Digests of `count` slots, 1024 at most, by which a backup skips what has not changed. A key's
  # slot is the top 16 bits of its token. `keyspaceId` is KeyspaceInfo.id. `level` says which
  # replicas have to agree: quorum, which is the default, localQuorum or eachQuorum.
  slotSums @33 (keyspace :Text, first :UInt32, count :UInt32, timeoutMs :UInt32, level :Level)
      -> (keyspaceId :Text, slots :List(SlotSum), failure :Failure) $right(read);

  # Gives the user of that name the rights that `user` lists, or with `revokes` takes them away. Its
  # other rights and its password stay. It needs TLS, may be repeated, and spreads like addUser().
  changeRights @34 (user :User, revokes :Bool, timeoutMs :UInt32)
      -> (change :UserChange, failure :Failure) $right(admin);

  # What needs attention in the cluster, as the node asked sees it. A node that is not ready answers
  # too, and has a finding that says why.
  doctor @35 (timeoutMs :UInt32) -> (diagnosis :Diagnosis, failure :Failure) $right(observe);

  # As slotSums, for up to 64 intervals, each within one slot. Here a witness says only whether the
  # replicas agree. Intervals cost least if they are in order.
  intervalSums @36 (keyspace :Text, intervals :List(KeyInterval), timeoutMs :UInt32, level :Level)
      -> (keyspaceId :Text, sums :List(SlotSum), failure :Failure) $right(read);

  # As createKeyspace. Use it for settings with a separator.
  createSortedKeyspace @37 (name :Text, settings :KeyspaceSettings, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure) $right(admin);

  # As createKeyspace and alterKeyspace. Use them for settings with factors, homes, localQuorum or
  # eachQuorum. Other homes begin a change, as other factors do.
  createKeyspaceInDcs @38 (name :Text, settings :KeyspaceSettings, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure) $right(admin);
  alterKeyspaceInDcs @39 (name :Text, settings :KeyspaceSettings, timeoutMs :UInt32)
      -> (keyspace :KeyspaceInfo, failure :Failure) $right(admin);

  # The data centres, as the node asked sees them. It answers also while some are cut off.
  dcStatus @40 (timeoutMs :UInt32) -> (status :DcStatus, failure :Failure) $right(observe);
  # Lets nodes of that centre join. In a cluster without centres, `first` names the centre that the
  # present members form. This call and the next need a majority of the members, and may be repeated.
  addDc @41 (name :Text, first :Text, timeoutMs :UInt32) -> (failure :Failure) $right(admin);
  # Plans, begins or aborts the removal of a centre with its nodes and replicas. To follow it, ask a
  # node of another centre for the plan again and again: notFound means that the centre is gone.
  removeDc @42 (removal :DcRemoval, timeoutMs :UInt32) -> (plan :DcPlan, failure :Failure)
      $right(admin);

  # Whether the other nodes would keep serving if these stopped. It stops and reserves nothing.
  canStop @43 (question :StopQuestion, timeoutMs :UInt32)
      -> (verdict :StopVerdict, failure :Failure) $right(observe);

  # The last 128 slow requests of each node and at most 1,024 in all, the newest first.
  slowRequests @44 (timeoutMs :UInt32)
      -> (rows :List(SlowRequest), failure :Failure, noAnswer :List(Text)) $right(observe);

  # Ends a finding of doctor() that lasts until an operator clears it. It may be repeated.
  # `cleared` has the addresses of the nodes that had it.
  clearFinding @45 (id :Text, timeoutMs :UInt32)
      -> (cleared :List(Text), failure :Failure, noAnswer :List(Text)) $right(admin);

  # Has each node rewrite its files, so that none has what was replaced or erased before. The caller
  # draws `id`, and repeats the call with it until all rows are done. It answers at once.
  compact @46 (id :UInt64, timeoutMs :UInt32)
      -> (rows :List(CompactionRow), failure :Failure, noAnswer :List(Text)) $right(admin);

  # The snapshots of all machines.
  snapshots @47 (timeoutMs :UInt32)
      -> (rows :List(SnapshotRow), failure :Failure, noAnswer :List(Text)) $right(observe);
  # Has each machine make a copy of its data directory by hard links. Together these have every
  # write that was acknowledged durably at quorum before the call. It needs all members, and a
  # failure leaves no snapshot of that name unless it says so.
  takeSnapshot @48 (name :Text, timeoutMs :UInt32)
      -> (rows :List(SnapshotRow), failure :Failure, noAnswer :List(Text)) $right(admin);
  # `rows` has those that were removed. It may be repeated.
  removeSnapshot @49 (name :Text, timeoutMs :UInt32)
      -> (rows :List(SnapshotRow), failure :Failure, noAnswer :List(Text)) $right(admin);
}

struct CompactionRow {
  node @0 :Text;               # its address
  isDone @1 :Bool;
  doneBytes @2 :UInt64;        # of the files that it replaces
  totalBytes @3 :UInt64;
  diskBytes @4 :UInt64;        # of all its files, now
  waitsFor @5 :Text;           # for people; empty: nothing
  refusal @6 :Text;            # why it does not compact; empty: it does
  # Once it is done: files and folders of its data directory that may still have such bytes, and a
  # sentence each for kept replies and hints.
  unchanged @7 :List(Text);
}

# The snapshot of one machine.
struct SnapshotRow {
  name @0 :Text;
  node @1 :Text;               # the machine's address
  path @2 :Text;
  isFinished @3 :Bool;         # false: it is being taken, or is what a failure has left
  madeAtMs @4 :Int64;          # since 1970
  bytes @5 :UInt64;
  heldBytes @6 :UInt64;        # those that it no longer shares with the live files
}

# A member that is up, and to which a node cannot connect.
struct BrokenLink {
  node @0 :Text;               # its id
  peer @1 :Text;               # its address and peer port
  reason @2 :Text;             # why an attempt failed
}

# A problem that only the node itself can see.
struct NodeCondition {
  id @0 :Text;                 # of the finding that tells of it
  detail @1 :Text;             # It holds no keys.
  count @2 :UInt64;
}

struct StopQuestion {
  nodes @0 :List(Text);        # their ids, as in the status
  ignore @1 :List(Text);       # keyspaces that may become unavailable
}

# The members that a node has just called in vain, or takes for absent. All are named by id.
struct LinkReport {
  node @0 :Text;
  unreached @1 :List(Text);
}

struct StopVerdict {
  canStop @0 :Bool;
  # The next three are for people: who was meant, why they cannot stop, and what a yes costs.
  nodes @1 :List(Text);
  reasons @2 :List(Text);
  warnings @3 :List(Text);
  # A member gives none if the node asked does not reach it.
  reports @4 :List(LinkReport);
}

# A request that took its coordinator long.
struct SlowRequest {
  atMs @0 :Int64;              # since 1970
  durationUs @1 :UInt64;
  node @2 :Text;               # the address of its coordinator
  op @3 :Text;
  keyspace @4 :Text;
  level @5 :Text;
  outcome @6 :Text;
  caller @7 :Text;
  waitedFor @8 :List(Text);    # replicas
  token @9 :UInt64;
  key @10 :Data;               # its first 256 bytes; empty unless whoever asks may read the keyspace
  keyBytes @11 :UInt32;        # of the whole key
}

struct DcFactor {
  dc @0 :Text;
  factor @1 :UInt32;
}

struct DcStatus {
  dcs @0 :List(Row);           # empty: the cluster has no centres
  seenFrom @1 :Text;           # the centre of the node asked
  noAnswer @2 :List(Text);     # see Admin

  struct Row {
    name @0 :Text;
    state @1 :Text;            # empty, unreachable, leaving, filling, degraded or up
    nodes @2 :UInt32;
    nodesUp @3 :UInt32;
    loadBytes @4 :UInt64;
    rttMs @5 :Float64;         # the median round trip from the node asked; -1: not known
    hints @6 :UInt64;          # that the nodes which answered keep for its nodes
    behind @7 :List(Lag);      # for each centre with which it shares keys, the largest first
    keyspaces @8 :List(Text);  # of which it has replicas
    homeOf @9 :List(Text);
    filling @10 :List(Text);   # keyspaces that it is still copying
    machines @11 :UInt32;      # 0: no machine of the cluster has several nodes
    machinesUp @12 :UInt32;    # those of which some node is up
  }

  # The centre has every write that `dc` had so long ago. Most newer ones have arrived too.
  # Single nodes that are down are left out on both sides.
  struct Lag {
    dc @0 :Text;
    ms @1 :Int64;
    isKnown @2 :Bool;          # If not, some replicas have not been compared for at least `ms`.
  }
}

struct DcRemoval {
  dc @0 :Text;
  action @1 :Action;
  homes @2 :List(Text);        # They take its place wherever it is a home.
  acceptsLoss @3 :Bool;        # of keyspaces that have replicas only on its lost nodes
  onlyIfUp @4 :Bool;           # Refuse to begin if one of its nodes is down, and would count as lost.

  enum Action {
    plan @0;                   # changes nothing
    begin @1;
    abort @2;
  }
}

struct DcPlan {
  dc @0 :Text;
  nodes @1 :List(Text);        # the addresses of its members
  down @2 :List(Text);         # Of these, the ones that cannot hand over their data.
  keyspaces @3 :List(KeyspaceInfo);  # with replicas there; the later fields say what remains
  obstacle @4 :Text;           # why it cannot begin, as far as can be told before; empty: nothing
  state @5 :Text;              # how far it is, for people; empty: nothing has begun
  isOver @6 :Bool;             # The centre is gone.
}

# The keys behind `after`, up to and with `last`, in the order of token and key.
struct KeyInterval {
  after @0 :Bound;
  last @1 :Bound;      # with the token 0 and no key: the end of the ring

  struct Bound {
    token @0 :UInt64;
    key @1 :Data;      # empty: before all keys of the token
  }
}

struct SlotSum {
  sum @0 :UInt64;      # of the slot's records, on which a majority agrees; 0: there are none
  # It is the same in two answers only if the same replicas agree, and none of them has changed the
  # slot in between. 0: they differ or too few have answered, so `sum` says nothing.
  witness @1 :UInt64;
}

struct User {
  name @0 :Text;
  read @1 :List(Text);         # keyspaces; "*" stands for all, also later ones
  write @2 :List(Text);
  observe @3 :Bool;
  admin @4 :Bool;
  # Only in answers: rights to keyspaces that were dropped. Each is a name while the keyspace is in
  # the trash, and afterwards the first KeyspaceInfo.id that it had.
  droppedRead @5 :List(Text);
  droppedWrite @6 :List(Text);
}

struct UserChange {
  members @0 :UInt32;
  pending @1 :List(Text);      # the addresses of those that are not known to have it on disk
}

struct NodeSecurity {
  address @0 :Text;
  fingerprints @1 :List(Text); # of its secrets, the one in use first; none if it did not answer
  insecure @2 :Bool;           # It takes plain connections without a login, or has no secret.
}

struct RingOrder {
  word @0 :Word;
  nodes @1 :List(Text);        # Each is a name, an address, one with a port, or an id. Only orders
                               # about lost nodes or racks may name several.
  rack @2 :Text;               # `shift` and plans: the wanted rack; empty: the present one
  vnodes @3 :UInt32;           # the same: the wanted number of virtual nodes; 0: the present one
  ring @4 :Text;               # `ring` of the plan that was looked at. Refused, with nothing begun, if
                               # the ring is another one by now. Empty: whatever the ring is.
  racks @5 :List(Text);        # tellRacks and enableRacks: one for each of `nodes`
  dc @6 :Text;                 # tellJoin: the new node's centre; empty: that of the node asked

  enum Word {
    tell @0;                   # Change nothing, and only tell what leaving means and how far it is.
    leave @1;                  # Begin. It is unavailable or notReady if too few nodes are up or
                               # another change is under way, and then nothing has begun.
    stay @2;                   # Do not leave after all. Refused once the others have all its data.
    # The next three concern lost nodes, which the others remove. `tellRemoval` and `remove` are
    # refused while a named node is up. One that comes back before the others own its data stays.
    tellRemoval @3;
    remove @4;                 # Refused if those that remain are no majority.
    keep @5;                   # Take a removal back.
    # A node serves on, with another share of the keys or in another rack.
    tellShift @6;
    shift @7;
    tellJoin @8;               # What a new node would take over; `nodes` is empty.
    recover @9;                # Like `remove`, but also if the remaining nodes are not a majority.
                               # Use it only for nodes that are lost for ever.
    undo @10;                  # Take back the node's join, leave or move. Refused if that has
                               # ended or gone too far.
    # The cluster begins to spread replicas over racks. Members that `nodes` does not name take the
    # rack that they were last started with.
    tellRacks @11;             # RingPlan.others has all members, and isOver says that racks are on.
    enableRacks @12;           # `refused` names members without a rack.
    abortRacks @13;            # Refused once the change has ended.
  }
}

struct RingPlan {
  address @0 :Text;            # of the node that changes, or would
  node @1 :Text;
  state @2 :Text;              # how far it is, for people; empty: nothing has begun
  others @3 :List(Row);        # the other nodes that own keys; there must be one at least
  copies @4 :UInt32;           # of each key, before the change
  copiesAfter @5 :UInt32;      # and after it. There are fewer if too few nodes remain.
  moving @6 :Text;             # address of another node that changes at the moment, so that this one
                               # cannot begin to; empty: none does
  own @7 :Row;                 # the node itself, where it stays or comes
  isOver @8 :Bool;             # After `shift`: the node has what was asked for.
  # Removals: which share of the keys has lost a copy, most of its copies and all of them.
  lostSome @9 :Float64;
  lostMost @10 :Float64;
  lostAll @11 :Float64;
  ring @12 :Text;              # the digest of the ring that this plan is for
  obstacle @13 :Text;          # why it cannot begin, as far as can be told before; empty: nothing
  racks @14 :UInt32;           # how many racks have nodes that own keys, before the change
  racksAfter @15 :UInt32;      # and after it. Both are 0 where replicas are not spread over racks.
  hasLayout @16 :Bool;         # always true
  # `copies` and `owns` are those of "default", and the lost shares the largest of any keyspace.
  keyspaces @17 :List(Keyspace);
  dc @18 :Text;                # the data centre whose ring changes; empty: there are none, or several

  struct Keyspace {
    name @0 :Text;
    copies @1 :UInt32;
    copiesAfter @2 :UInt32;
    lostMost @3 :Float64;
    lostAll @4 :Float64;
    levelWarning @5 :Text;     # what the change means for its default levels; empty: nothing
    levelsFail @6 :Bool;       # Requests at a default level fail afterwards.
  }

  struct Row {
    address @0 :Text;
    node @1 :Text;
    serves @2 :Bool;           # If it does not, the node that changes may have to wait for it.
    owns @3 :Float64;          # of which share of the keys it is a replica before, 0 to 1
    ownsAfter @4 :Float64;     # and after
    gainsBytes @5 :UInt64;     # roughly how much data it copies for that
    losesBytes @6 :UInt64;     # roughly how much it erases afterwards, as it no longer owns it
    rack @7 :Text;             # after the change
  }
}

struct RingChange {
  kind @0 :Kind;
  address @1 :Text;            # of the node that changes
  node @2 :Text;
  state @3 :Text;              # whom it waits for, for people
  isLast @4 :Bool;             # Most is copied: the last step takes a moment.
  copied @5 :Float64;          # how much of the data that moves is copied, 0 to 1
  leftMs @6 :Int64;            # until all is; -1: not known
  canEnd @7 :Bool;             # It can still be taken back.
  rows @8 :List(Row);          # who gains keys
  nodes @9 :List(ReplicaAddress);  # all that change, since several may join or be removed at once
  keyspace @10 :Text;          # whose factor changes, or empty
  factor @11 :UInt32;          # before the change
  factorAfter @12 :UInt32;
  hasLayout @13 :Bool;         # as in RingPlan
  waitsFor @14 :List(Text);    # addresses of the members that block it; empty while it only copies
  dc @15 :Text;                # the data centre that is being removed, or empty
  factors @16 :List(DcFactor); # These four are those of `keyspace`, as in KeyspaceInfo.
  homes @17 :List(Text);
  laterFactors @18 :List(DcFactor);
  laterHomes @19 :List(Text);

  enum Kind {
    none @0;
    join @1;
    leave @2;
    removal @3;
    shift @4;
    rebuild @5;                # No change: a node fetches what its disk lacks.
    factor @6;                 # No node changes, but the replication factor of a keyspace.
    racks @7;                  # The cluster begins to spread replicas over racks.
  }

  struct Row {
    address @0 :Text;
    node @1 :Text;
    gains @2 :Float64;         # which share of the keys, 0 to 1
    copied @3 :Float64;        # of these, 0 to 1
    hasAll @4 :Bool;           # It needs nothing more for the present step.
  }
}

struct RingEvent {
  atMs @0 :Int64;              # Unix time, as the first node that saw it tells
  what @1 :What;
  address @2 :Text;
  node @3 :Text;
  rack @4 :Text;               # where it is from then on
  vnodes @5 :UInt32;           # how many it has from then on
  nodes @6 :UInt32;            # how many nodes own keys from then on
  ringDigest @7 :Text;
  name @8 :Text;               # the last one that the node has had; empty: none

  enum What {
    joined @0;
    left @1;
    removed @2;
    shifted @3;
  }
}

struct Fault {
  forMs @0 :UInt64;            # It heals by itself after this time, a day at most. 0: never.
  note @1 :Text;               # is shown beside it; 200 bytes at most
  union {
    link @2 :LinkFault;
    slowDisk @3 :SlowDisk;     # Every answer of the disk comes later.
    skewMs @4 :Int64;          # The wall clock is ahead by this, or behind if it is negative; a
                               # year at most.
    pause @5 :Void;            # Nothing of the node runs for forMs, 5 minutes at most.
  }
}

struct LinkFault {
  peer @0 :Text;               # numeric address; empty for every peer
  direction @1 :Direction;     # as seen by the node that has the fault
  traffic @2 :Traffic;
  cut @3 :Bool;                # Nothing passes.
  # The next four are shares, from 0 to 1. What is dropped of a stream comes late, as TCP sends it
  # again.
  drop @4 :Float64;
  duplicate @5 :Float64;       # datagrams only
  reorder @6 :Float64;         # datagrams only
  corrupt @7 :Float64;
  delayMs @8 :UInt32;          # a minute at most, like jitterMs
  jitterMs @9 :UInt32;         # each delay is longer by a random time up to this
  bytesPerSecond @10 :UInt64;  # 0: no limit; otherwise at least 1024

  enum Direction {
    both @0;
    out @1;
    in @2;
  }
  enum Traffic {
    all @0;
    peer @1;                   # only streams: requests, hints and repair
    gossip @2;                 # only datagrams: failure detection
  }
}

struct SlowDisk {
  delayMs @0 :UInt32;          # as in LinkFault
  jitterMs @1 :UInt32;
}

struct FaultRow {
  id @0 :UInt64;
  fault @1 :Fault;
  text @2 :Text;               # for people
  leftMs @3 :Int64;            # until it heals by itself; -1: it does not
}

struct PurgeStatus {
  erasedToMs @0 :Int64;      # since 1970: all nodes that answered have erased tombstones up to here
  targetMs @1 :Int64;        # of Admin.purge
  running @2 :Bool;
  heldUpBy @3 :Text;         # the address of a member that a purge waits for, or empty
  reason @4 :Text;
  oldDisks @5 :List(Text);   # Members that kept a disk from before a purge: deleted keys may return.
}

struct ClusterStatus {
  nodes @0 :List(Row);
  ringDigest @1 :Text;         # 16 hexadecimal digits
  viewsAgree @2 :Bool;         # All nodes that are up last reported the same members and ring.
  clusterName @3 :Text;
  clusterId @4 :Text;
  noAnswer @5 :List(Text);     # see Admin
  spreadsOverRacks @6 :Bool;   # Replicas of a key are in different racks, as far as there are some.
  waiting @7 :List(Waiting);   # Nodes that are to join, and have to wait.
  purge @8 :PurgeStatus;
  # The number of the ring and keyspaces that a majority last agreed on.
  layout @9 :UInt64;
  missedChange @10 :List(Text);  # addresses of members that have yet to catch up with a change
  dcs @11 :List(Text);         # the data centres; if there are none, Row.dc is only a label
  # The release whose formats the cluster uses, such as "0.6". Nodes can go back to that release,
  # and no further.
  formats @12 :Text;
  formatsHeldBy @13 :List(Text);  # addresses of members that accept no newer formats

  struct Row {
    address @0 :Text;
    # U (up) or D (down), then N (normal), J (joining, or fetching what its disk lacks), L (leaving)
    # or M (its share of the keys or its rack changes)
    status @1 :Text;
    node @2 :Text;
    rack @3 :Text;
    dc @4 :Text;
    loadBytes @5 :UInt64;      # data on its disk, as it last reported; 0 if it was never reached
    owns @6 :Float64;          # of which share of the keys it is a replica, 0 to 1
    hintsFor @7 :UInt64;       # how many hints others keep for it, without those of noAnswer
    tokens @8 :UInt32;         # how many virtual nodes it has on the ring
    faults @9 :UInt64;         # how many faults were injected into it, as it last reported
    clientPort @10 :UInt16;
    freeBytes @11 :UInt64;     # space on its disk until it refuses writes, as it last reported
    capacityBytes @12 :UInt64; # the size of that disk; 0: neither number is known
    name @13 :Text;            # empty: it has none
    version @14 :Text;         # of its parleyd; empty: not known
    refusal @15 :Text;         # why it and the node asked refuse each other; empty: they do not
    # The next four are as it last reported them.
    notReady @16 :Text;        # what it is waiting for; empty: nothing
    askedName @17 :Text;       # as in NodeInfo, like the next two
    certificateExpiresMs @18 :UInt64;
    certificateError @19 :Text;
    # How far its clock is at least ahead of that of the node asked, or behind if it is negative.
    clockAheadMs @20 :Int64;
    hasClock @21 :Bool;        # It has just reported its time, so clockAheadMs is known.
    # The next three are 0 for a node that has a machine to itself. Where an answer names nodes by
    # address alone, as in noAnswer, one with a seat above 1 is called "address:peerPort".
    machine @22 :UInt64;       # equal for the nodes of one machine
    seat @23 :UInt32;          # its number there, from 1
    peerPort @24 :UInt16;
    brokenLinks @25 :List(BrokenLink);  # empty unless it has just answered
    conditions @26 :List(NodeCondition);  # as it last reported them
  }

  struct Waiting {
    address @0 :Text;
    node @1 :Text;
    waitsFor @2 :Text;         # for people, as its own log says it
    name @3 :Text;
  }
}

# Nodes are called by their name, or by their address if they have none.
struct Diagnosis {
  severity @0 :Text;           # "critical" or "warning" if a finding is, and otherwise "ok"
  cluster @1 :Text;            # its name
  seenBy @2 :Text;             # the node asked
  members @3 :UInt32;          # 0: the node asked knows none yet
  membersUp @4 :UInt32;
  findings @5 :List(Finding);  # the most severe first, and each id at most once
  machines @6 :UInt32;         # 0: no machine has several nodes
  machinesUp @7 :UInt32;       # those of which any node is up
  formats @8 :Text;            # as in ClusterStatus

  struct Finding {
    id @0 :Text;               # keeps its meaning; docs/operate/doctor.md lists them
    severity @1 :Text;         # "critical", "warning" or "notice"
    summary @2 :Text;          # one line for people, like the next; their words may change
    cure @3 :Text;
    nodes @4 :List(Text);      # all that it concerns
    keyspaces @5 :List(Text);
  }
}

struct RingInfo {
  digest @0 :Text;
  vnodes @1 :List(Row);        # positions on the ring, sorted by slot

  struct Row {
    slot @0 :UInt16;           # It owns this slot, and those before it up to the row before.
    node @1 :Text;
    address @2 :Text;
    rack @3 :Text;
    dc @4 :Text;               # Each centre has its own ring, and its rows stand together.
  }
}

struct ReplicaAddress {
  address @0 :Text;
  node @1 :Text;
  dc @2 :Text;                 # empty: the cluster has no centres
}

struct InspectResult {
  replicas @0 :List(Row);      # in preference order
  diverged @1 :Bool;           # false only if all replicas answer, serve, are undamaged and equal
  exists @2 :Bool;             # Some replica has a record, be it only a delete.
  # One for each level, if the call has `atLeast`.
  sessionReads @3 :List(SessionRead);

  struct SessionRead {
    level @0 :Text;
    replicas @1 :List(Text);   # the addresses of those whose answers it would merge
    isAnswered @2 :Bool;       # It would not be refused, even without `orLevel`.
    isSatisfied @3 :Bool;      # The answer would not be marked as degraded.
    needsHint @4 :Bool;        # These replicas lack a write that a hint has.
  }

  struct Row {
    address @0 :Text;
    node @1 :Text;
    version @2 :Text;          # of all siblings, separated by commas
    context @3 :Text;
    digest @4 :Text;           # 16 hexadecimal digits; empty if there is no undamaged record
    tombstone @5 :Bool;        # The key is deleted there.
    reachable @6 :Bool;
    damaged @7 :Bool;
    hintsPending @8 :UInt64;   # hints that nodes that are up keep for this replica and key
    notReady @9 :Bool;         # It answers, but serves nothing now: it starts, or rebuilds itself.
    expiresMs @10 :Int64;      # the earliest expiry time of its values, perhaps past; 0: none
    isSerial @11 :Bool;        # Writes of the key need a majority.
    type @12 :ValueType;       # of its first value
    dc @13 :Text;              # empty: the cluster has no centres
    satisfies @14 :Bool;       # Its copy alone is fresh enough for the call's `atLeast`.
  }
}

struct NodeInfo {
  node @0 :Text;
  address @1 :Text;
  version @2 :Text;            # of parleyd
  clusterName @3 :Text;
  clusterId @4 :Text;
  storageId @5 :Text;
  dataDir @6 :Text;
  clientPort @7 :UInt16;
  peerPort @8 :UInt16;
  httpPort @9 :UInt16;
  generation @10 :UInt64;      # higher after each start
  uptimeMs @11 :UInt64;
  loadBytes @12 :UInt64;
  hints @13 :UInt64;           # that it keeps for others
  rack @14 :Text;
  dc @15 :Text;
  ready @16 :Text;             # "ready", or what it is waiting for
  options @17 :List(Option);
  work @18 :List(WorkRow);     # the requests that it has carried out since it started
  name @19 :Text;              # empty: it has none
  askedName @20 :Text;         # its --name, which differs if another member has that name
  certificateExpiresMs @21 :UInt64;  # since 1970: the earliest end in --tls-cert; 0: it has none
  # Why clients cannot use its certificate, or why it has not taken a new one; empty: all is well.
  certificateError @22 :Text;
  conditions @23 :List(NodeCondition);

  struct Option {
    name @0 :Text;
    value @1 :Text;
  }
}

struct WorkRow {
  op @0 :Text;                 # get, put, ...
  level @1 :Text;
  ok @2 :UInt64;               # how many ended as ok; the next two count the other outcomes
  refused @3 :UInt64;          # Nothing was written, or read.
  unknown @4 :UInt64;
  secondsSum @5 :Float64;      # the time from arrival to reply, of all of them together
  # How many took longer than the bound before, and at most 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25,
  # 50, 100, 250, 500, 1000, 2500 and 10000 ms. The last number counts those that took even longer.
  buckets @6 :List(UInt64);
}

struct GossipRow {
  node @0 :Text;
  address @1 :Text;
  liveness @2 :Text;           # alive, suspect, dead, left
  generation @3 :UInt64;
  incarnation @4 :UInt32;
  lastHeardMs @5 :Int64;       # since it last showed that it is alive; -1: it never did
  rttMs @6 :Float64;           # round trip; -1: not known
  viewDigest @7 :Text;
  ringDigest @8 :Text;
}

struct HintRow {
  holder @0 :Text;             # address
  target @1 :Text;             # address
  targetNode @2 :Text;
  hints @3 :UInt64;
  soleHints @4 :UInt64;        # of these, how many may be the only copy of an acknowledged write
  bytes @5 :UInt64;
  oldestMs @6 :Int64;          # age of the oldest
}

struct RepairRow {
  holder @0 :Text;             # address of the node that reports this
  peer @1 :Text;               # address of the node that it compares itself with
  lastSyncMs @2 :Int64;        # since the last comparison ended; -1: there was none
  keysLast @3 :UInt64;         # how many keys were sent or received in it
  keysTotal @4 :UInt64;
  running @5 :Bool;            # A comparison is under way.
  equal @6 :Bool;              # The last comparison found no difference.
  knownMs @7 :Int64;           # since the holder began to compare itself with the peer; 0: not known
  # The rest is set only in a cluster with data centres.
  holderDc @8 :Text;
  peerDc @9 :Text;
  behindMs @10 :Int64 = -1;    # The holder has all that the peer had so long ago; -1: not known.
}

struct KeyspaceInfo {
  name @0 :Text;
  id @1 :Text;
  conflictRule @2 :Text;       # "siblings", or "lww" where the last writer wins
  readLevel @3 :Level;
  writeLevel @4 :Level;
  replicationFactor @5 :UInt32;
  version @6 :UInt64;          # higher after every change
  ttlMs @7 :Int64;             # for puts that name no expiry; 0: none
  laterFactor @8 :UInt32;      # what replicationFactor is changing to; 0: it is not changing
  droppedAtMs @9 :Int64;       # since 1970; 0: it is not in the trash
  isTruncated @10 :Bool;       # A truncation put it there.
  feedBytes @11 :UInt64;       # of changed keys that each node keeps; 0: there is no feed
  separator @12 :Data;         # the byte that ends the name of a key's partition; empty: none
  # The rest is set only in a cluster with data centres, where the two factors above are totals.
  factors @13 :List(DcFactor);
  homes @14 :List(Text);       # the centres that count for `quorum`
  laterFactors @15 :List(DcFactor);  # empty unless a change is under way, like the next
  laterHomes @16 :List(Text);
}

struct KeyspaceList {
  keyspaces @0 :List(KeyspaceInfo);  # sorted by name
  trash @1 :List(KeyspaceInfo);      # oldest first
  # On the Redis port, the databases 1 to 15 are the keyspaces "db1" to "db15", and not levels.
  redisCompat @2 :Bool;
}

# What is left out stays as it is. A new keyspace has the factor 3, siblings, quorum and no expiry.
struct KeyspaceSettings {
  replicationFactor @0 :UInt32;  # 1 to 7, in each data centre of the keyspace
  conflictRule @1 :Text;
  readLevel @2 :Level;
  writeLevel @3 :Level;
  ttlMs @4 :Int64 = -1;          # up to 3650 days; 0: none
  feedBytes @5 :Int64 = -1;      # 1 KiB to 64 GiB; 0: no feed
  separator @6 :Data;            # one ASCII character; see createSortedKeyspace
  # See createKeyspaceInDcs. A new keyspace has the centres and homes of "default".
  factors @7 :List(DcFactor);    # instead of replicationFactor. Name each centre that has
                                 # replicas, with 0 to take them away.
  homes @8 :List(Text);
}

# How long things took, where older measurements count less. The time that a peer needs for its disk
# is not part of the way to it and back. No clocks are compared: a node knows the sum of both ways,
# and how much longer than usual each one was. It assumes that the shortest ways out and back take
# the same time. See docs/use/staleness.md.
struct NodeLatencies {
  node @0 :Text;
  address @1 :Text;
  mint @2 :List(LatencyBucket);   # a new write, until it is on this node's disk
  merge @3 :List(LatencyBucket);  # a copy of a write that another replica took first, likewise
  read @4 :List(LatencyBucket);   # reading a copy from this node's disk
  peers @5 :List(Peer);           # the nodes that it has asked

  struct Peer {
    node @0 :Text;
    address @1 :Text;             # empty if it is no member any more
    writeOut @2 :List(LatencyBucket);   # a copy of a write on its way to the peer
    writeBack @3 :List(LatencyBucket);  # the acknowledgement
    readOut @4 :List(LatencyBucket);    # a read's question
    readBack @5 :List(LatencyBucket);   # its answer
  }
}

# In ascending order; empty buckets are left out.
struct LatencyBucket {
  fromMs @0 :Float32;
  toMs @1 :Float32;
  weight @2 :Float32;
}

struct ConflictRow {
  key @0 :Data;
  versions @1 :List(Text);     # of its values, in the order in which a read returns them
}

# One thing that a request's coordinator asked of a node, or did itself. `mint` is the first write.
# `pass on` forwards a write to a replica, if the node holds no copy or its disk is full or slow. The
# rows that follow are then what that replica did, and their times count from when it was sent there.
struct TraceRow {
  node @0 :Text;
  address @1 :Text;
  what @2 :Text;               # `mint`, write, read, repair, hint for ADDRESS, `pass on`, find hints
  sentUs @3 :Int64;            # microseconds since the request began
  answeredUs @4 :Int64;        # -1: no answer had come when the reply left
  outcome @5 :Text;            # ok, or the code of an error; empty if there was no answer yet
}
