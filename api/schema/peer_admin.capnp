# What nodes ask each other for an operator. Flat messages inside the frames of runtime/rpc/rpc; load
# and status questions have empty bodies. Never renumber a field, only add.
@0x83f624fe2bb61c4b;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("parley::api::peer_schema");

struct HintsReply {
  totals @0 :List(Total);

  struct Total {
    target @0 :Data;        # 16 bytes
    hints @1 :UInt64;
    soleHints @2 :UInt64;
    bytes @3 :UInt64;
    oldestMs @4 :Int64;     # age by the holder's clock
  }
}

struct DropRequest {
  target @0 :Data;          # 16 bytes; empty: every target
}

struct DropReply {
  dropped @0 :UInt64;
}

struct RepairRequest {
  wait @0 :Bool;            # answer when the round has ended, else at once
}

struct RepairReply {
  keys @0 :UInt64;          # sent or received; 0 without `wait`
}

struct RepairStatusReply {
  rows @0 :List(Row);

  struct Row {
    peer @0 :Data;          # 16 bytes
    lastSyncMs @1 :Int64;   # -1: never
    keysLast @2 :UInt64;
    keysTotal @3 :UInt64;
    running @4 :Bool;
    equal @5 :Bool;
    knownMs @6 :Int64;      # since it began to compare itself with the peer
    behindMs @7 :Int64 = -1;  # as in RepairRow of parley.capnp
  }
}

struct ConflictsRequest {
  keyspace @0 :Data;        # 16 bytes
  after @1 :Data;           # key; empty: from the start
  rowsMost @2 :UInt32;
  timeMs @3 :UInt32;        # stop then, with what was found
}

struct ConflictsReply {
  rows @0 :List(Row);       # by token, then key
  scannedTo @1 :Data;       # the last key looked at; every conflict up to it is in `rows`
  ended @2 :Bool;           # there are no more keys

  struct Row {
    key @0 :Data;
    set @1 :Data;           # its version set, without the values
  }
}

struct ChangeRequest {
  what @0 :UInt8;           # 0: only tell how far it is, 1: leave the cluster, 2: stay after all,
                            # 7: shift, 10: none of it after all (RingOrder of parley.capnp)
  rack @1 :Text;            # with 7: to this rack; empty: where it is
  vnodes @2 :UInt32;        # with 7: to so many virtual nodes; 0: as many as it has
}

struct ChangeReply {
  state @0 :Text;           # one line for people; empty: it neither leaves nor shifts
}

struct TakenRequest {
  change @0 :UInt64;        # always 0
}

struct TakenReply {
  hasAll @0 :Bool;          # the answering node needs nothing more from anybody for it
  # Slots that it gains, and how many of them hold something here already; the same of those that it
  # owns before and after.
  gains @1 :UInt32;
  filled @2 :UInt32;
  keeps @3 :UInt32;
  keptFilled @4 :UInt32;
  # Since it heard of the change, and how many were filled then.
  sinceMs @5 :Int64;
  filledFirst @6 :UInt32;
  isFull @7 :Bool;          # its disk has no room for more copies
  brokenLinks @8 :List(LoadReply.BrokenLink);
}

struct RingHistoryReply {
  rows @0 :List(Row);       # oldest first

  struct Row {
    atMs @0 :Int64;         # Unix time by the clock of the node that saw it
    what @1 :UInt8;         # 0 joined, 1 left, 2 removed, 3 shifted
    node @2 :Data;          # 16 bytes
    address @3 :Text;
    rack @4 :Text;
    vnodes @5 :UInt32;
    nodes @6 :UInt32;       # that own keys from then on
    ringDigest @7 :UInt64;
  }
}

struct LoadReply {
  bytes @0 :UInt64;
  faults @1 :UInt64;        # that an operator has put on this node
  waiting @2 :List(Waiting);  # who asked this node to let it join, and has to wait
  freeBytes @3 :UInt64;     # until writes are refused
  capacityBytes @4 :UInt64; # of the disk; 0: neither number is known
  wallMs @5 :Int64;         # Unix time by its clock; 0: not told
  version @6 :Text;         # as in ClusterStatus.Row of parley.capnp, like the rest
  notReady @7 :Text;
  askedName @8 :Text;
  certificateExpiresMs @9 :UInt64;
  certificateError @10 :Text;
  brokenLinks @11 :List(BrokenLink);
  conditions @12 :List(NodeCondition);

  struct BrokenLink {
    node @0 :Text;
    peer @1 :Text;
    reason @2 :Text;
  }

  struct NodeCondition {
    id @0 :Text;
    detail @1 :Text;
    count @2 :UInt64;
  }

  struct Waiting {
    address @0 :Text;
    node @1 :Text;
    waitsFor @2 :Text;      # in its own words
    name @3 :Text;
  }
}
