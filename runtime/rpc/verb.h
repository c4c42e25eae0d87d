// What nodes ask each other. The numbers travel: never renumber, only add. The upper byte says what
// the receiver has to know for this request, a bit each; none is defined yet. With a bit that it
// does not know the verb is an unknown one to it: it refuses, instead of doing half of the request.
#pragma once

#include <cstdint>

namespace parley::runtime {

enum class Verb : std::uint16_t {
  // runtime/rpc
  Hello = 1,
  Heartbeat = 2,
  // membership
  JoinAsk = 16,      // "which cluster are you, and may I join?"; served to strangers
  JoinGrant = 17,    // one joiner at a time: ask a member for its consent
  JoinDone = 18,     // the joiner is on the ring (or gave up)
  MemberSync = 19,   // exchange what the two views lack
  TcpProbe = 20,     // a probe when datagrams may be what is broken
  KeyspaceSet = 21,  // store a newer keyspace record durably
  LayoutVote = 22,   // either phase of Paxos for the next layout
  LayoutLearn = 23,  // store a layout that was chosen
  LayoutJoin = 24,   // put the caller into the layout; served to strangers
  Clock = 25,        // nothing: the header of every answer tells the clocks
  DiskUse = 26,      // its free room and the sizes of its keyspaces; served to strangers
  // replication
  CoordinatePut = 32,     // pass a client's write to a replica, once
  StoreCopy = 33,         // merge a whole version set into a replica
  ReadCopy = 34,          // a replica's version set, or only its digest
  StoreHint = 35,         // keep a version set for an absent target
  FindHints = 36,         // version sets held as hints for a key
  InspectCopy = 37,       // a replica's state of one key for `inspect`
  ListCopies = 40,        // a replica's records of a stretch of tokens, or their digests
  CoordinateExpiry = 41,  // as CoordinatePut, of a write that older nodes would carry out wrongly
  Lead = 42,              // carry out a serial request as the leader of its key
  ListRows = 43,          // as ListCopies, in a keyspace with a separator
  RelayCopy = 44,         // as StoreCopy, and then pass the record to the co-owners in that centre
  // repair
  SyncIntervals = 47,  // sums of intervals within slots, and the keys of those that differ
  SyncCompare = 48,    // digests of the slots that two nodes share, level by level
  SyncList = 49,       // (key, digest) of one slot, paged
  SyncFetch = 50,      // version sets of named keys
  SyncStore = 51,      // merge a batch of version sets
  DeliverHints = 52,   // merge a batch of hinted version sets
  Purge = 53,          // a step of a purge, or a question about it
  // api/schema/peer_admin
  PeerHints = 64,         // hints kept there, by target
  PeerDropHints = 65,     // drop the hints kept there for a target, or all
  PeerRepair = 66,        // one round with every co-owner
  PeerRepairStatus = 67,  // what it last found of each co-owner
  PeerLoad = 68,          // bytes on its disk
  PeerChange = 69,        // leave the cluster for good, shift on the ring, or stay; how far it is
  PeerTaken = 70,         // what it still needs of a change of the ring
  PeerConflicts = 72,     // keys of which it holds several live values, paged
  PeerRingHistory = 73,   // the rings that it has seen
  // api/server/users/user_service
  PeerUsers = 74,  // exchange users and revocations
  // api/node/changes
  PeerProgress = 75,  // from whom it has copied in this step of a change
  // api/server/admin/slot_sums
  PeerSlotSums = 76,  // digests of its slots, for a backup
  // replication/feed
  ListChanges = 77,  // the keys that have changed there since a position
  // api/pubsub
  PeerPublish = 78,  // messages for the subscribers there
  // api/server/admin/trash_service
  PeerKeyspaceSizes = 79,  // how much it holds of some keyspaces
  // api/server/admin/slot_sums
  PeerIntervalSums = 80,  // digests of intervals within its slots
  // api/server/admin/partition_service
  PeerPartitions = 81,  // its largest partitions, and those with the most requests
  // api/pubsub
  PeerSubscriptions = 82,  // how many subscribers some channels have there
  // api/server/admin
  PeerLinks = 83,     // call some members now, and tell which did not answer
  PeerSlow = 84,      // the slow requests that it has coordinated
  PeerClear = 85,     // end a finding that lasts until it is cleared
  PeerCompact = 86,   // compact all files, and tell how far that is
  PeerSnapshot = 87,  // take, finish, remove or list snapshots
};

// Whether the request or its answer speaks of a replica's records.
constexpr bool is_fenced(Verb verb) {
  return verb > Verb::CoordinatePut && verb < Verb::Purge && verb != Verb::CoordinateExpiry;
}

// A label for logs and metrics.
const char* to_text(Verb verb);

}  // namespace parley::runtime
