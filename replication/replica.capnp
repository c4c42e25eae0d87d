# What coordinators ask of replicas. Flat messages inside the frames of runtime/rpc/rpc, which carry the
# deadline and the digest of the ring that the plan was made from. Version sets and contexts travel
# as their canonical bytes. `owners` are the planned owners of the key, 16 bytes each, in order.
# Never renumber a field or an enumerant, only add.
@0xb54a0c7d1e9f3862;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("parley::replication::wire");

struct CopyOf {
  keyspace @0 :Data;  # 16 bytes
  key @1 :Data;
  owners @2 :Data;
}

enum Durability {
  fsync @0;
  memory @1;
}

struct StoreCopyRequest {
  copy @0 :CopyOf;
  set @1 :Data;
  durability @2 :Durability;
  # The digest of the record that `set` was minted onto, if it adds only the dot of one of its
  # siblings to that record's context; otherwise 0.
  onto @3 :UInt64;
  urgent @4 :Bool;  # a read or a delete fails without it, so it may use a full disk's reserve
}

struct StoreCopyReply {
  digest @0 :UInt64;  # after the merge
  receivedNs @1 :Int64;  # by the replica's monotonic clock: only differences mean something
  answeredNs @2 :Int64;
  metPromise @3 :Bool;  # the set was a plain one, and the record is serial
  confirmed @4 :UInt32;  # lww: confirmed_digest() of the record; 0 if that equals the set
}

struct ReadCopyRequest {
  copy @0 :CopyOf;
  held @1 :UInt64;  # the digest of a set that the asker has already; 0: none
  verify @2 :Bool;  # the record is to be read, also if its digest is known to be `held`
}

struct ReadCopyReply {
  set @0 :Data;  # empty: there is no record, unless `isHeld`
  receivedNs @1 :Int64;  # as in StoreCopyReply
  answeredNs @2 :Int64;
  isHeld @3 :Bool;  # the record is the set that the asker has
}

struct StoreHintRequest {
  copy @0 :CopyOf;    # owners: empty, a hint is kept whatever the ring
  set @1 :Data;
  target @2 :Data;    # 16 bytes
  sole @3 :Bool;      # may be the only copy of an acknowledged write
}

struct StoreHintReply {
}

struct FindHintsRequest {
  copy @0 :CopyOf;
  targetsOnly @1 :Bool;
}

struct FindHintsReply {
  hints @0 :List(Hint);

  struct Hint {
    target @0 :Data;
    set @1 :Data;     # of all the hints here, in one of them; empty in the others
  }
}

struct InspectCopyRequest {
  copy @0 :CopyOf;
}

struct InspectCopyReply {
  holdsRecord @0 :Bool;
  damaged @1 :Bool;
  version @2 :Data;   # text
  context @3 :Data;   # text
  digest @4 :UInt64;
  tombstone @5 :Bool;
  expiresMs @6 :Int64;  # the earliest expiry time of its values; 0: none
  isSerial @7 :Bool;
  type @8 :UInt8;       # of its first value
}

struct ListCopiesRequest {
  keyspace @0 :Data;
  owners @1 :Data;        # of every slot in the range, sorted
  first @2 :UInt64;       # token
  last @3 :UInt64;
  prefix @4 :Data;        # only of keys that begin so
  pattern @5 :Data;       # and match this one, if it is not empty
  detail @6 :UInt8;       # 0 digests, 1 also whether there is a value, 2 also the version set then
  lone @7 :Bool;          # leave out what is deleted
  rowsMost @8 :UInt32;
  timeMs @9 :UInt32;      # stop then, with what was found
}

struct ListCopiesReply {
  rows @0 :List(Row);     # by token, then key
  through @1 :UInt64;     # no record up to this token is missing

  struct Row {
    key @0 :Data;
    digest @1 :UInt64;    # 0: damaged
    state @2 :UInt8;      # 0 not told, or the key has to be read; 1 has a value; 2 deleted
    set @3 :Data;
    expiresMs @4 :Int64;  # with state 1: when the last of its values expires; 0: never
  }
}

struct CoordinatePutRequest {
  copy @0 :CopyOf;
  delete @1 :Bool;
  value @2 :Data;
  level @3 :UInt16;       # 0 all, 1 quorum, 2 one, 3 any, or 16 + number
  hasContext @4 :Bool;
  context @5 :Data;       # token
  durability @6 :Durability;
  op @7 :Data;            # 16 bytes, never nil
  trace @8 :Bool;         # the reply shall say who was asked when
  touch @9 :UInt8;        # 1 only sets the expiry of the values that are there, 2 also returns the value
  expiryKind @10 :UInt8;  # 0 never, 1 after so many ms, 2 at this time
  expiryMs @11 :Int64;
  type @12 :UInt8;        # 0 string, 1 hash, 2 set
  replacesAll @13 :Bool;  # if the key is serial, whatever the context says
  retryAgeMs @14 :UInt32; # as in WriteOptions of api/parley.capnp
  timeoutMs @15 :UInt32;  # from when the attempt was sent until the deadline; 0: not told
  isOpDrawn @16 :Bool;    # as in WriteOptions
}

struct CoordinatePutReply {
  outcome @0 :Outcome;
  errorCode @1 :UInt16;   # 0: none
  errorMessage @2 :Data;
  retryAfterMs @3 :UInt64;
  version @4 :Data;
  context @5 :Data;
  level @6 :UInt16;
  required @7 :UInt32;
  replicas @8 :List(Replica);
  hintHolders @9 :List(Data);
  trace @10 :List(TraceRow);
  touched @11 :Touched;
  ageMs @12 :UInt32;      # as in WriteResult of api/parley.capnp
  lacksMajority @13 :Bool;  # as in Error of base/result.h

  struct Touched {
    values @0 :UInt32;
    hadExpiry @1 :Bool;
    value @2 :Data;
    bytes @3 :UInt32;
    type @4 :UInt8;
  }
  struct Replica {
    node @0 :Data;
    address @1 :Data;
    state @2 :State;
    hintHolder @3 :Data;
    stallMs @4 :UInt32;   # the length of the request's Stall, if that names this replica
  }
  struct TraceRow {
    node @0 :Data;
    address @1 :Data;
    what @2 :Data;
    sentUs @3 :Int64;     # since this node began
    answeredUs @4 :Int64; # -1: not when the reply left
    outcome @5 :Data;
  }
  enum Outcome {
    ok @0;
    notWritten @1;
    unknown @2;
  }
  enum State {
    durable @0;
    memory @1;
    hinted @2;
    failed @3;
    noAnswer @4;
    pending @5;
  }
}

struct LeadRequest {
  kind @0 :UInt8;         # 0 read, 1 only absorb `plain`, 2 put, delete or touch, 3 commands,
                          # 4 open a batch, 5 commands that update a CRDT
  write @1 :Data;         # a CoordinatePutRequest
  plain @2 :Data;         # a version set
  commands @3 :Data;      # as in serial/command_bytes.h
  firstSentMs @4 :Int64;
  isRetry @5 :Bool;
}

struct LeadReply {
  write @0 :Data;         # a CoordinatePutReply
  set @1 :Data;
  replies @2 :Data;       # as in serial/command_bytes.h
  nowMs @3 :Int64;
  isDecided @4 :Bool;
  hasChanged @5 :Bool;
  resp3Types @6 :Data;    # of the replies, as in serial/command_bytes.h
  needsLaterTime @7 :Bool;  # as in SerialReply
}
