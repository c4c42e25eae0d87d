# What nodes say to each other to make copies equal again. Flat messages inside the frames of
# runtime/rpc/rpc; the ring digest that a question was made under travels in the frame.
# Never renumber a field or an enumerant, only add.
@0xd1c6a3f27b58e904;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("parley::repair::wire");

struct CompareRequest {
  keyspace @0 :Data;         # 16 bytes
  root @1 :UInt64;           # first question only
  groups @2 :Data;           # one byte each, ascending; empty: the first question
}

struct CompareReply {
  equal @0 :Bool;
  sums @1 :List(UInt64);
  incomplete @2 :Bool;       # the node rebuilds itself, or has damaged records
  nextKeyspace @3 :UInt32;   # it knows the keyspaces below this number
}

struct ListRequest {
  keyspace @0 :Data;
  slots @1 :List(UInt16);    # ascending
  after @2 :Data;            # the last key of the page before; empty: from the start
  keysMost @3 :UInt32;
  bytesMost @4 :UInt32;
}

struct ListReply {
  keys @0 :List(Key);        # in (token, key) order
  last @1 :Bool;

  struct Key {
    key @0 :Data;
    digest @1 :UInt64;       # 0: damaged here
  }
}

# Answers a ListRequest too, whose `bytesMost` then bounds the keys and the sets, each by themselves.
struct ListSetsReply {
  page @0 :ListReply;
  sets @1 :List(Data);       # one for each key; empty if it is damaged here
}

# See repair/anti_entropy/descent.h.
struct IntervalRequest {
  keyspace @0 :Data;
  intervals @1 :List(Interval);  # ascending, without overlap, each within one slot
  maxKeys @2 :UInt32;
  maxBytes @3 :UInt32;

  # The keys behind `after`, up to and with `last`. An empty key lies before all of its token.
  struct Interval {
    afterToken @0 :UInt64;
    afterKey @1 :Data;
    lastToken @2 :UInt64;
    lastKey @3 :Data;
    endsWithSlot @4 :Bool;   # in place of `last`
    hasSum @5 :Bool;         # without one, it counts as differing
    sum @6 :UInt64;
    wantsKeys @7 :Bool;      # if it differs
  }
}

struct IntervalReply {
  verdicts @0 :List(Verdict);  # one for each interval
  page @1 :ListReply;          # the first keys of the listed intervals

  enum Verdict {
    differs @0;
    equal @1;
    listed @2;
  }
}

struct FetchRequest {
  keyspace @0 :Data;
  keys @1 :List(Data);
  bytesMost @2 :UInt32;
}

struct FetchReply {
  copies @0 :List(Copy);     # for the first so many of the keys asked for, at least one

  struct Copy {
    state @0 :CopyState;
    set @1 :Data;            # canonical bytes of a version set; sound copies only
  }
  enum CopyState {
    missing @0;
    sound @1;
    damaged @2;
  }
}

struct StoreRequest {
  keyspace @0 :Data;
  copies @1 :List(Copy);

  struct Copy {
    key @0 :Data;
    set @1 :Data;
  }
}

struct StoreReply {
  outcomes @0 :List(StoreOutcome);  # one for each copy, in order

  enum StoreOutcome {
    stored @0;    # merged and durable
    notOwner @1;  # nothing done
    failed @2;    # not stored now (no room, too busy): worth another try
    refused @3;   # the bytes are no version set: never worth another try
    damaged @4;   # the record there is damaged and is being mended: try this key again, later
  }
}

# See repair/purge/purge_messages.h.
struct PurgeOrder {
  id @0 :UInt64;
  step @1 :UInt8;
  horizonMs @2 :Int64;
  ring @3 :UInt64;
  oldDisk @4 :Data;  # the id of the node that asks, if its disk is from before a purge
}

struct PurgeReport {
  stage @0 :UInt64;
  fence @1 :UInt64;
  markMs @2 :Int64;
  horizonMs @3 :Int64;
  lastId @4 :UInt64;
  ring @5 :UInt64;
  maxHorizonMs @6 :Int64;
  oldestTombstoneMs @7 :Int64;
  erasedToMs @8 :Int64;
  serves @9 :Bool;
  drives @10 :Bool;
  shortOfRoom @11 :Bool;
  keptOldDisk @12 :Bool;
  waitsFor @13 :Data;
  mayLackRecords @14 :Bool;
  history @15 :Data;  # This and the next are as in replication/version/recent_starts.h.
  comparedHistory @16 :Data;
}
