#include "api/http/discovery.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "base/codec.h"
#include "base/items.h"
#include "base/parse_number.h"
#include "base/text.h"

namespace parley::api {
namespace {

using membership::Member;
using membership::NodeRecord;
using membership::View;

constexpr std::uint8_t kApiPortItem = 7;

// The result is 0 if the record offers none.
std::uint16_t api_port_of(const NodeRecord& record) {
  ByteReader in(find_item(record.items, kApiPortItem));
  const auto port = in.number<std::uint16_t>();
  return in.ok() ? port : 0;
}

// Members of several centres may share an address, and then only the port tells them apart.
ring::DcId dc_near(const View& view, const Endpoint& at) {
  std::set<ring::DcId> at_address;
  for (const Member& member : view.members) {
    const Endpoint offered = member.record.at(api_port_of(member.record));
    if (offered == at) return member.record.ring.dc;
    if (offered.address == at.address) at_address.insert(member.record.ring.dc);
  }
  return at_address.size() == 1 ? *at_address.begin() : view.self_dc;
}

Result<ring::DcId> dc_to_list(const View& view, const NodesRequest& request) {
  if (!view.has_dcs()) return view.self_dc;
  if (request.dc.empty()) return request.near ? dc_near(view, *request.near) : view.self_dc;
  if (const auto named = view.find_dc(request.dc)) return *named;
  return kv::check_dc(view, request.dc).error();
}

Json offered_nodes_json(const View& view, ring::DcId dc) {
  std::map<NodeId, Endpoint> machines;
  for (const Member& member : view.members) {
    const NodeRecord& record = member.record;
    const std::uint16_t port = api_port_of(record);
    if (port != 0 && member.serves() && record.ring.dc == dc)
      machines.emplace(first_node_id(view, record), record.at(port));
  }
  Json nodes = Json::array();
  for (const auto& [id, at] : machines) {
    nodes.push_back(
        {{"id", to_text(id)}, {"host", at.address}, {"port", at.port}, {"address", to_text(at)}});
  }
  return nodes;
}

NodeId own_machine_id(const View& view) {
  const Member* self = view.find(view.self);
  return self == nullptr ? view.self : first_node_id(view, self->record);
}

std::optional<std::pair<unsigned, unsigned>> release_numbers(std::string_view text) {
  const auto dot = text.find('.');
  if (dot == text.npos) return std::nullopt;
  const auto first = parse_number<unsigned>(text.substr(0, dot));
  const auto second = parse_number<unsigned>(text.substr(dot + 1));
  if (!first || !second) return std::nullopt;
  return std::pair(*first, *second);
}

constexpr std::string_view kOwnRelease = membership::row_of(membership::kNewestRelease).name;

}  // namespace

Bytes with_api_port(ByteView items, std::uint16_t port) {
  ByteWriter out;
  out.number(port);
  return with_item(items, kApiPortItem, out.bytes());
}

NodeId first_node_id(const View& view, const NodeRecord& record) {
  if (record.ring.machine == 0) return record.node;
  for (const Member& member : view.members) {
    if (ring::machine_begun_by(member.record.node) == record.ring.machine)
      return member.record.node;
  }
  return record.node;
}

Result<NodesRequest> read_nodes_request(std::string keyspace, std::string_view query) {
  constexpr std::uint16_t kAnyPort = 1;  // No member offers it, so only the address counts.
  NodesRequest out{std::move(keyspace)};
  const Status read = read_parameters(
      query, {"dc", "near"}, [&out](const std::string& name, const std::string& text) -> Status {
        if (name == "dc") return read_dc(text, out.dc);
        if (text.empty()) return invalid("near must be an address, such as 10.0.0.1:7404");
        // A client's resolver may take spellings that no member has, such as 127.1.
        if (const auto place = parse_place(text, kAnyPort)) out.near = *place;
        return Done{};
      });
  if (!read) return read.error();
  return out;
}

HttpReply nodes_reply(const View& view, const NodesRequest& request) {
  const auto keyspace = kv::find_keyspace(view, request.keyspace);
  const auto dc = keyspace ? dc_to_list(view, request) : keyspace.error();
  if (!dc) return refusal_reply(dc.error());
  return json_reply({{"dc", view.has_dcs() ? Json(view.dc_name(*dc)) : Json()},
                     {"release", kOwnRelease},
                     {"self", to_text(own_machine_id(view))},
                     {"nodes", offered_nodes_json(view, *dc)}});
}

bool is_addressing_header(std::string_view name) {
  const std::string known = lower_case(name);
  return known == "parley-node" || known == "parley-needs";
}

std::optional<HttpReply> refuse_misdirected(const View* view, std::string_view id, bool writes) {
  if (view == nullptr)
    return refusal_reply({ErrorCode::NotReady, "this node is not serving yet", 500}, writes);
  if (trimmed(id) == to_text(own_machine_id(*view))) return std::nullopt;
  Json json = {{"error",
                {{"code", "wrong_node"},
                 {"message",
                  "this is not the node that Parley-Node names, so nothing was done: ask for the "
                  "nodes again, and use another address"}}}};
  if (writes) json["outcome"] = "not_written";
  return json_reply(json, 421);
}

Status check_needed_release(std::string_view needed) {
  needed = trimmed(needed);
  const auto numbers = release_numbers(needed);
  if (!numbers) return invalid("Parley-Needs must be a release with two numbers, such as 0.6");
  if (numbers <= release_numbers(kOwnRelease)) return Done{};
  return Error{ErrorCode::Unsupported,
               "the client needs release " + std::to_string(numbers->first) + "." +
                   std::to_string(numbers->second) + ", and this node runs " +
                   std::string(kOwnRelease) + ": upgrade the node"};
}

}  // namespace parley::api
