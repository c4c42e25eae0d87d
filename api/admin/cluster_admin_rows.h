// From what the floors below say to the rows that operators see. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "api/kv/request.h"
#include "api/schema/admin_rows.h"
#include "api/schema/peer_admin.h"
#include "base/metric.h"
#include "membership/driver/gossiper.h"
#include "membership/view.h"
#include "replication/latency/latency_book.h"
#include "replication/requests.h"

namespace parley::api {

ring::Factors default_factors(const membership::View& view);
// 16 hexadecimal digits.
std::string digest_text(std::uint64_t digest);

// What the view alone tells of the whole cluster.
client::ClusterStatus status_head(const membership::View& view);
// Without load and hints. A node that left cleanly stays on the ring and is down: DN.
client::StatusRow status_row(const membership::View& view, const membership::Member& member);
// The same without `owns`, which takes a walk of the ring.
client::StatusRow status_row_without_share(const membership::View& view,
                                           const membership::Member& member);
// Takes a row for each of View::members, in that order. Gives them their seats, and sorts them by
// centre, address and seat.
void arrange_by_machine(const membership::View& view, std::vector<client::StatusRow>& rows);
client::RingInfo ring_info(const membership::View& view);
client::GossipRow gossip_row(const membership::GossipRow& row);
client::WaitingRow waiting_row(const membership::WaitingJoiner& joiner);
// Each node that somebody knows of once, sorted by address.
std::vector<client::WaitingRow> all_waiting(const std::vector<client::WaitingRow>& own,
                                            const std::map<NodeId, Result<PeerLoad>>& answers);
// NotFound: no such keyspace; InvalidArgument: an empty key.
Result<std::vector<client::ReplicaAddress>> replicas_of(const membership::View& view,
                                                        const std::string& keyspace, ByteView key);
Result<client::InspectResult> inspect_result(const replication::InspectReply& reply);
client::HintRow hint_row(const membership::View& view, const NodeId& holder,
                         const PeerHintTotal& total);
client::RepairRow repair_row(const membership::View& view, const NodeId& holder,
                             const PeerSyncRow& row);
client::NodeLatencies node_latencies(const membership::View& view,
                                     const replication::NodeLatencies& latencies);
client::KeyspaceInfo keyspace_info(const membership::KeyspaceRecord& record,
                                   const std::vector<membership::DataCentre>& dcs);
// The same change, with the centres and homes of its keyspace.
client::RingChange with_dcs(const membership::View& view, client::RingChange change);

// From the metrics of the coordinator.
std::vector<client::WorkRow> work_rows(const MetricRegistry& metrics);

// An address, a peer endpoint or a node id of a member; "": nullopt, all. NotFound otherwise.
Result<std::optional<NodeId>> find_target(const membership::View& view, const std::string& target);

// Defaults of a keyspace; "" leaves one as it is. InvalidArgument for a level that is none, or a
// number above the replication factor.
Result<membership::KeyspaceChange> parse_levels(const membership::KeyspaceRecord& keyspace,
                                                const std::string& read_level,
                                                const std::string& write_level);

// Adds up the keys that the nodes have moved. The error is Unknown if some did not end their round.
Result<std::uint64_t> repaired_keys(const std::map<NodeId, Result<std::uint64_t>>& answers);

// Sorts IPv4 addresses as people count (127.0.0.10 after 127.0.0.9), and before all others.
std::pair<std::uint64_t, std::string> address_order(const std::string& address);

template <typename Row>
void sort_by_address(std::vector<Row>& rows) {
  std::sort(rows.begin(), rows.end(), [](const Row& a, const Row& b) {
    return std::make_tuple(address_order(a.address), a.node) <
           std::make_tuple(address_order(b.address), b.node);
  });
}

}  // namespace parley::api
