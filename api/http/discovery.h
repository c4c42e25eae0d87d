// How a client of the HTTP API finds the nodes, and makes sure that it talks to the one that it
// means. Each member offers its port in its record, so any node can list all. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/http/http_reply.h"
#include "base/result.h"
#include "membership/view.h"

namespace parley::api {

inline constexpr const char* kNodeHeader = "Parley-Node";
inline constexpr const char* kNeedsHeader = "Parley-Needs";

// Returns these items of a node's record, with the one that offers its HTTP API.
Bytes with_api_port(ByteView items, std::uint16_t port);
// The nodes of a machine share their ports, so clients know them all by the id of the first.
NodeId first_node_id(const membership::View& view, const membership::NodeRecord& record);

// GET /v1/KEYSPACE:nodes
struct NodesRequest {
  std::string keyspace;
  std::string dc = {};                // If it is empty, `near` or the answering node decides.
  std::optional<Endpoint> near = {};  // The centre is that of the member at this address.
};
Result<NodesRequest> read_nodes_request(std::string keyspace, std::string_view query);
HttpReply nodes_reply(const membership::View& view, const NodesRequest& request);

// Every route takes Parley-Node and Parley-Needs.
bool is_addressing_header(std::string_view name);
// Returns the refusal of a request whose Parley-Node names another machine. It tells nothing of
// this cluster, since it comes before the login. `view` is null while the node does not serve.
std::optional<HttpReply> refuse_misdirected(const membership::View* view, std::string_view id,
                                            bool writes);
// Checks the value of Parley-Needs. The error is Unsupported if this release is older.
Status check_needed_release(std::string_view needed);

}  // namespace parley::api
