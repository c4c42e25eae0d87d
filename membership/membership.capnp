# What members say to each other over framed streams (verbs JoinAsk .. KeyspaceSet). Ids are 16
# bytes. Records travel in their one byte form (record_codec.h), because digests are made over it.
@0xb80f4d6c5e1a9237;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("parley::membership::wire");

struct JoinAsk {
  node @0 :Data;
  clusterName @1 :Text;
  wouldFound @2 :Bool;      # the sender is the first of its own seeds
  # Where peers reach the sender: ADDRESS:PORT. One that goes by names says NAME@ADDRESS:PORT, in
  # which versions without names find no member's address.
  at @3 :Text;
  replaces @4 :Text;        # the member whose place its operator wants it to take; empty: not said
  features @5 :UInt16;      # that the sender has (features.h)
  waitsFor @6 :Text;        # why its last attempt to join ended, for people; empty: there was none
}

struct JoinAskReply {
  hasCluster @0 :Bool;
  node @1 :Data;
  wouldFound @2 :Bool;
  cluster @3 :Data;         # this and the rest only with hasCluster
  clusterName @4 :Text;
  clusterKey @5 :Data;      # empty only where `place` is set
  nodes @6 :List(Data);
  keyspaces @7 :List(Data);
  # 0: join as a new node. Else `nodes` has one record, and there is no key: 1 become that member,
  # 2 it is up, 3 wait until it has rebuilt itself.
  place @8 :UInt16;
  placeGeneration @9 :UInt64;  # with 1: the highest one that is known of it
  holdsData @10 :Bool;      # who joins copies its share before it owns anything
  layout @11 :Data;         # LayoutNews (layout/layout_codec.h); empty: the cluster has no layout
}

struct JoinGrant {
  node @0 :Data;
  cluster @1 :Data;
  ringDigest @2 :UInt64;    # of the ring that the joiner was shown
  copies @3 :Bool;          # the joiner copies its share of the data before it owns anything
  canCopy @4 :Bool;         # it knows how to, and understands the verdict 5
  leaves @5 :Bool;          # the node is on the ring, and is to leave it or to shift on it
  removes @6 :Bool;         # beside `leaves`: it is lost, and another member asks
  lost @7 :List(Data);      # beside `removes`: who else is
}

struct JoinGrantReply {
  verdict @0 :UInt16;       # 1 granted, 2 already on the ring, 3 wait, 4 the ring shown is stale,
                            # 5 there is data: join anew, and copy it first; 6 the node that is
                            # to be removed is up
  first @1 :Data;           # with 3: the node that goes first
}

struct JoinDone {
  node @0 :Data;
  cluster @1 :Data;
  record @2 :List(Data);    # one; none: the joiner gave up
}

struct Claim {
  node @0 :Data;
  generation @1 :UInt64;
  nonce @2 :UInt64;
  incarnation @3 :UInt32;
  liveness @4 :UInt8;       # 0 alive, 1 suspect, 2 dead, 3 left
  accuser @5 :Data;
  commits @6 :UInt64;       # how many are known to be on that boot's disk
}

struct MemberSync {
  sender @0 :Data;
  asks @1 :Bool;            # the summaries name everything: answer with what is missing there
  nodes @2 :List(NodeSummary);
  keyspaces @3 :List(KeyspaceSummary);
  nodeRecords @4 :List(Data);
  keyspaceRecords @5 :List(Data);
  nodesWanted @6 :List(Data);
  keyspacesWanted @7 :List(Data);
  layout @8 :Data;          # as in JoinAskReply

  struct NodeSummary {
    claim @0 :Claim;
    generation @1 :UInt64;
    version @2 :UInt64;
    digest @3 :UInt64;
  }
  struct KeyspaceSummary {
    id @0 :Data;
    version @1 :UInt64;
    digest @2 :UInt64;
  }
}

# A probe where datagrams may be what is broken. Asked: what the prober believes of the target.
# Answered: the target's own claim.
struct StreamProbe {
  claim @0 :Claim;
}

# Joined with what is held. Answered once that is durable: by nothing if it is this very record, else by
# what is held.
struct KeyspaceSet {
  record @0 :Data;
}
