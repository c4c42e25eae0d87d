// Every excuse of the simulator. A test holds docs/develop/simulation-excuses.md to this table.
#include "tests/sim/history/excuses.h"

namespace parley::sim {
namespace {

constexpr ExcuseRow kExcuseTable[] = {
    // Plain keys, listings and sessions.
    {"lost_quorum",
     "Disks that were a quorum of a key have lost their data, or its only owner is removed. "
     "`recover` counts unless a layout that all nodes have leaves the key most of its owners.",
     "What calls for that key were told, if they began before the loss. A removal lasts until the "
     "node's disk is lost, or all nodes know the outcome. A write must stay if a remaining disk "
     "had acknowledged it."},
    {"lost_disk", "A disk is wiped, rots or is replaced by a copy.",
     "What that node has said to calls that began before. A write below a majority may be `missed` "
     "if the node owns its key. It may be `lost` if the node owns its key or may hold its hint, "
     "and no other disk had acknowledged it."},
    {"gave_back", "A node has erased a key that it no longer owns.",
     "What it has said of that key to calls that began before."},
    {"old_copy", "An owner's disk is put back where nobody need notice it.",
     "Reads of its keys that do not ask all owners, until its copy of the key has caught up. For "
     "keys that are purged, or whose keyspaces come and go, what was written before."},
    {"lone_copy", "A node is removed.",
     "`missed`, for the writes of its keys that began before all nodes knew the outcome."},
    {"changed_factor",
     "The number of a key's owners changes, or their centres or homes do. After the loss of a "
     "disk, earlier ones count until all nodes have one layout again.",
     "A call or listing of that keyspace that began before all nodes had the change promises what "
     "its level does both before and after. Each such call is counted. Where the number can vary, "
     "a write may be `missed` once its key has other owners, unless it or the read asked all."},
    {"memory_write", "A write has the durability `memory`.",
     "`lost` and `set` for that write. Once a majority has shown it, later reads must know it."},
    {"repeated_call",
     "A caller repeats a write under its op-id, at a node that has neither stored it nor "
     "acknowledged its first call since its last start, loss or full disk. At any other, a new "
     "version breaks `twice`.",
     "`resurrected` and `time` for the other versions of that write, until they are replaced too."},
    {"forgotten_attempt",
     "Only an attempt that is not logged is replaced, and each node that had it restarts, loses "
     "data or may give the key away before it logs the retry.",
     "`resurrected` for the other versions of that write, until they are replaced too."},
    {"later_stamp", "Under `lww`, a writer need not have seen an attempt of an earlier write.",
     "That attempt may win over the writes of its key that have no higher stamp."},
    {"confirmed_attempt", "Under `lww`, a write ranks no higher than its confirmed attempt.",
     "`latest` for the writes of that key whose stamps lie between those of its attempts."},
    {"misdated_attempt",
     "A coordinator of a write, or an owner of its key, has an inexact clock or an operator's "
     "fault. Or a node that may have stamped the key, or set the mark of a purge, has shown a time "
     "that is yet to come.",
     "`time`, if the write began up to ten seconds later. Its date is at most a second after the "
     "true time, or the latest that this node has shown."},
    {"covered_attempt", "A write was repeated, or took long enough to be sent twice.",
     "The context in its receipt may cover more than one new version."},
    {"unseen_delete", "A delete may have a version that no client was told of.",
     "Writes of its key that began after it count as having replaced it."},
    {"split_acks", "A write needs acks in several centres, or in both groups of a hand-over.",
     "Its receipt may say `unknown` with as many acks as the level requires."},
    {"no_centre",
     "A coordinator of a call has not heard of the first centre yet, or its own centre is removed.",
     "If the call began before that ended, its answer may name no centre, and may serve the levels "
     "of centres as `quorum`."},
    {"clock_refusal",
     "A coordinator of a write, or an owner of its key, has a wrong clock. Or it may seem so to "
     "that node: two others are wrong, or it has old samples after a standstill or two wrong "
     "clocks.",
     "Under `lww`, the write may be refused with `clock_skew`, or be `unknown` for its time, if it "
     "began up to ten seconds later."},
    {"paused_client", "A client is paused during a call.",
     "`deadline` for that call, until the client goes on."},
    {"late_attempt",
     "Nodes store a second version of a session's put, or the first one after the call has ended.",
     "That value may have the put's expiry, with a TTL that counts from then."},
    {"unknown_touch", "A session's touch ends as `unknown`, and a node has stored it.",
     "The values that it has met may have its expiry, until an acknowledged touch outranks it."},
    {"touch_at_one", "A node has stored a session's touch at `one`.",
     "The values that it has met may have its expiry, unless a touch at a majority outranks it."},
    {"kept_old_disk", "A node keeps a keyspace of a disk from before a purge.",
     "Clients may see a deleted or expired value of that keyspace again, if an owner of its key "
     "has lost data. In a session, it must have been written before. Any other key must have been "
     "in use before, and is excused until it is at rest."},
    {"dated_ahead", "A clock was far off, and a deleted row is dated in the future.",
     "`unpurged` for that row."},

    // Serial keys, batches, rows, CRDTs and followers.
    {"clock_slack",
     "Clocks differ a little. Any node may date a call, so this is not tied to the owners of a "
     "key.",
     "A value or lease may end half a second early or late, plus twice the largest skew that a "
     "node may allow. Any skew below a minute counts for an only copy, or once two clocks were "
     "off. Except in sessions, a skew of over a second counts only for what lives while a clock "
     "has one, or in the next 16 seconds plus twice that skew."},
    {"far_off_clocks", "Two clocks are off by over a minute at once.",
     "The end of values and leases that live in that period or the next 16 seconds. For an only "
     "copy, it lasts until both are corrected. For a CRDT with updates below a majority, one clock "
     "is enough. A serial call without an answer overlaps all later periods. The expiry of a CRDT "
     "stays in doubt if the period meets a write of it or a running TTL, since later updates "
     "inherit its dates."},
    {"lost_key",
     "A key that is in use loses its only replica, or most of its owners at once, or an owner's "
     "disk is put back where nobody need notice it. Amid a change, its earlier or its later owners "
     "count.",
     "The calls and events of that key until it is at rest: the cluster is healed, its owners have "
     "one record, and no other copy or hint adds to that. Serial keys, batch keys and CRDTs are "
     "then deleted, written and judged anew. Of a row or CRDT, only the puts and adds that began "
     "before the loss, or before all nodes knew of the removal, may be missing or return. So may "
     "later adds to a serial key, below a majority or after an earlier touch, and later writes at "
     "local levels after an old disk. A refused write must still not show, and no update of a CRDT "
     "may count twice."},
    {"lost_batch_log", "Such a loss strikes the log's record of a batch.",
     "The batch need not finish unless it was `ok`. If it is retried, reads of each of its keys "
     "are not judged until that key and the records of its batches are at rest."},
    {"expired_op_id",
     "A purge erases the record that has a caller's op-id, after ten minutes or after two clocks "
     "were far off.",
     "A retry of that batch or command may take effect once more, and get another answer."},
    {"lost_update",
     "Each disk that had acknowledged an update of a CRDT below a majority has lost data since.",
     "`lost` for that update."},
    {"unreadable_key", "A key has lost its majority for good, or its only copy has rotted.",
     "After healing, its reads, its batches, the ranges of its partition, and the followers and "
     "backups of its keyspace need not succeed."},
    {"second_version", "A write has several versions, since it was sent twice.",
     "`behind`, if a session is shown that write after it knew a version of it to be replaced."},
    {"serial_in_session", "The promise of a session leaves serial keys out.",
     "`behind`, `outranked`, `marked` and `needless` for a key, once a command on it has begun."},
    {"full_session", "A session's cookie has no room for all its keys.",
     "What that session knew of the keys that the cookie leaves out."},
    {"doubled_write",
     "A plain put or delete of a serial key got several versions from owners that knew of no "
     "leader, and its caller repeated it. Or no majority acknowledged it, and either the last "
     "writer wins or it was replaced where no retry was logged.",
     "Each version is a write of its own. Only the acknowledged one must take effect before the "
     "answer."},
    {"forgotten_op_id",
     "A plain put or delete is retried after a purge, or by its caller after 256 other writes, or "
     "after 16 and a minute.",
     "A leader may then apply that write again, and after a purge any owner of the serial key."},
    {"minority_ack",
     "A write of a serial key was acknowledged below a majority, and not by a leader.",
     "That write counts as `unknown` until a call has seen it."},
    {"lower_stamp", "The last writer wins, and an earlier plain write has no lower stamp.",
     "A plain write may have no effect, until a command on its key has been answered, and again "
     "after a purge."},
    {"overlapping_read",
     "Siblings are kept, and a read that shows no leader's version overlaps two writes that no "
     "leader has ordered.",
     "That read may show or lack what these add or replace, until a command on its key has been "
     "answered, and again after a purge."},
    {"partial_replace", "No leader has ordered a put that replaces all values.",
     "That put may spare values that are no leader's, and any value if it is `unknown` or takes 15 "
     "seconds. It never does so in two steps."},
    {"partial_touch", "No leader has ordered a touch of a serial key.",
     "That touch may change only the versions that it has read, if it overlaps another such write. "
     "It may lose to an earlier touch with no lower stamp."},
    {"no_agreed_time", "The clocks in a healed core do not make a majority that agrees.",
     "`serves` for serial keys, until all is healed."},
    {"listed_op_ids", "A serial key lists the op-ids of its callers for ten minutes.",
     "`unpurged` for that key at the end."},
    {"repeated_put", "A put of a CRDT took long enough to be sent twice.",
     "`resurrected` for what that put has written."},
    {"expired_event",
     "An expired value returns by a touch that was under way, or at a slower clock.",
     "`older` for that value, if its time had come when the follower heard that it was gone, and "
     "the follower has not seen it replaced."},
    {"unchosen_event",
     "A follower in a data centre asks no leader, so it may see a proposal that is never chosen.",
     "`older` for an event of that key which lacks the proposal's version, once a later proposal "
     "lacks it too."},
    {"late_clock", "A node that cannot confirm its time uses its own clock below a majority.",
     "`expired` for the rows of such a page, by as much as a clock is late during the call."},
    {"outstamped_row", "The last writer wins, and stamps are not exact.",
     "`lost` for a put that begins just after another write of its row. That time grows by twice "
     "the most that a clock has been off, since stamps follow earlier stamps."},
    {"unknown_delete",
     "A range delete ends as `unknown`, and may take effect at any later time. Under `lww`, so may "
     "an `unknown` put that has expired.",
     "`lost` for the rows that it covers, and their puts that began after it ended."},
    {"expiring_copy", "A value expires while it is compared with its restored copy.",
     "`restored` for a value that ends within 15 seconds."},
    {"lower_limits", "A node with lower limits refuses a restored value.",
     "The copy of that key may lack values."},

    // Disks, nodes and the cluster.
    {"unseen_rot", "A record has rotted on the disk, while its node may still answer from memory.",
     "`untrue`, for a damaged copy whose versions are all older than the rot. For copies and hints "
     "in a file that cannot be read, it lasts until a start finds all files of that disk sound."},
    {"erased_hint",
     "The holder erases the hint. The rule `hint` judges that, unless the hint is old or its key "
     "may be purged.",
     "`untrue`, for that hint and the calls that began before."},
    {"dropped_hints", "A purge has dropped the hints for a target that takes none.",
     "`untrue`, for the hints of that holder and target, and the calls that began before."},
    {"unclear_holder",
     "A reply names the holder of a hint by an address that several nodes have had.",
     "`untrue`, for that hint in that reply."},
    {"former_owner", "A node keeps what it has owned until its cleanup comes.",
     "`stray`, for a key that some layout gave to that node."},
    {"beyond_repair", "The only copy of a key has rotted, or is with a member that never returns.",
     "`converge`, `available` and `shown` at the end, for that key and the listing of its "
     "keyspace."},
    {"lost_member", "A member never returns, and is not removed.",
     "At the end, hints for it may stay, and purges may wait for it, as may the mending and "
     "rebuilding of a node that has lost data. A key of which it took the majority need not be "
     "read, nor a keyspace of fewer than three replicas listed."},
    {"rotten_hint", "A hint that has rotted is left in place.",
     "`converge` and `at-rest` at the end, for as many hints as nodes have found rotten."},
    {"unaudited_sums",
     "Whether a damaged record counts in a sum depends on who has seen the damage.",
     "`sums`, for its slot at one start, or for all slots if the disk cannot be read then."},
    {"just_lost", "An owner confirmed a copy, and then lost its disk.",
     "`erased`, for the versions that it had, for five seconds."},
    {"leaving_holder", "A node that leaves waits for no particular owner.",
     "`hint`, for a version that another node has stored, while the holder leaves."},
    {"stamp_of_wrong_clock",
     "A stamp follows its node's clock, and the stamps that came before it.",
     "`time`, for a stamp that is no further ahead than a clock has been, or that is early while a "
     "clock was wrong in the minute before its call or since."},
    {"unknown_age",
     "The age of a request is not measured on its way from a client, nor in a standstill.",
     "`late`, for a write since whose beginning its client was paused, or a node that it may ask "
     "has begun a pause or stood still with its clocks. "
     "The same holds while one of these nodes is slow or cut off from clients. Since streams back "
     "off, that lasts as long again, up to a minute, plus five seconds. A standstill of the "
     "replica excuses its own length."},
    {"minted_by_copy",
     "A version that a copy has given in a node's place looks new when it reaches that node.",
     "`late` at a node that has a copy, for the writes that began before it last lost its disk or "
     "got its place back."},
    {"memory_mint", "A write with the durability `memory` is not remembered as others are.",
     "`twice` and `late`, for the versions that stores give to that write."},
    {"fenced_disk", "The other nodes take nothing from a disk that has missed a purge.",
     "`resurrected`, for what that node stores until it has caught up."},
    {"old_disk_value",
     "A node has kept a keyspace of a disk from before a purge. A salvage counts only if a key "
     "file or several pages of `parley.db` were hit.",
     "`resurrected` in stores, for a value of that keyspace that was stored before the node kept "
     "it."},
    {"lost_defaults",
     "A disk has lost data, and no reply tells which disks had confirmed a change of the default "
     "levels.",
     "`defaults`, for the changes that began before the loss."},
    {"lost_user_change", "A disk that had confirmed a change of a user has lost data.",
     "`revoked` and `users`, for that node and the changes that began before the loss."},
    {"sibling_cap", "A key has as many siblings as are allowed.",
     "`serves`, for one write of that key, if stores have had enough values outside its context "
     "to reach a node's limit. Deletes do not count, and it never holds under `lww`."},
    {"unabsorbed_puts",
     "A plain put that is retried or late may not absorb the equal ones, and a key keeps only "
     "`replication.max_set_bytes` of those.",
     "`refused`, for a put that meets more than that of its own value, and has taken long enough "
     "to be sent twice."},
    {"refused_by_copy", "A copy of a disk has run, and nobody watches its records.",
     "`refused`, for the later writes of ordinary clients. It never holds under `lww`."},
    {"no_sound_clock",
     "Under `lww`, no node of the core that could stamp a write has a clock that half of all agree "
     "with.",
     "`serves`, for that write."},
    {"replaced_disk", "A node with an old or empty disk gives way to its own later life.",
     "`usurped`, for the nodes of that machine, until all nodes have been in touch for 30 "
     "seconds."},
    {"disputed_place", "A copy may take the place of a node that others do not reach.",
     "`usurped`, for a life that was out of reach beside a copy, or that has not served a majority "
     "for three seconds."},
    {"copy_stood_in", "A copy may have served in a node's place, and told others what it had.",
     "`usurped`, for a node of which a copy has run, if it rebuilds itself but does not end. That "
     "lasts until the copy is gone, and all nodes have been in touch for 30 seconds."},
    {"left_cluster", "A node that has left tells the others before it stops.",
     "`usurped`, for that node not being ready, from the end of its leave until it stops."},
    {"write_to_copy", "A copy that takes its node's place brings along what it has.",
     "`copies`, for a key that was written before, to a copy that it could reach."},
    {"restored_layout", "Copies in a closed network may choose layouts among themselves.",
     "`fork` and `votes`, for the layout on a restored copy, until another node takes it."},
    {"paused_stop", "A process that stands still cannot drain.",
     "`stop`, for that node, until `serve.drain` has passed since it resumed."},
    {"lone_clock", "After a restart in a cut, a centre of one machine cannot confirm its time.",
     "`local`, for that centre's TTLs and its watch, until the cut heals."},
};

}  // namespace

std::span<const ExcuseRow> excuse_table() { return kExcuseTable; }

}  // namespace parley::sim
