# What members say to each other over framed streams (verbs JoinAsk .. TcpProbe). Ids are 16
# bytes. Records travel in their one byte form (record_codec.h), because digests are made over it.
@0xb80f4d6c5e1a9237;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("parley::membership::wire");

struct JoinAsk {
  node @0 :Data;
  clusterName @1 :Text;
  wouldFound @2 :Bool;      # the sender is the first of its own seeds
  # Where peers reach the sender: ADDRESS:PORT. One that goes by names says NAME@ADDRESS:PORT.
  at @3 :Text;
  replaces @4 :Text;        # the member whose place its operator wants it to take; empty: not said
  features @5 :UInt16;      # that the sender has (releases.h)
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
  layout @11 :Data;         # LayoutNews (layout/layout_codec.h)
}

struct Greeting {
  node @0 :Data;
  cluster @1 :Data;
  record @2 :List(Data);    # one: the sender's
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
