#include "tools/local/dcs.h"

#include <algorithm>
#include <charconv>

#include "base/text.h"
#include "tools/local/node_command.h"

namespace parley::local {
namespace {

constexpr std::size_t kMaxDcs = 5;  // that one keyspace can span
constexpr std::size_t kUsualFactor = 3;

Result<DcSize> parse_dc(std::string_view text) {
  const auto equals = text.find('=');
  DcSize dc{std::string(trimmed(text.substr(0, equals)))};
  const std::string_view count = equals == text.npos ? "" : trimmed(text.substr(equals + 1));
  const auto [end, error] = std::from_chars(count.data(), count.data() + count.size(), dc.nodes);
  if (error != std::errc() || end != count.data() + count.size() || !is_name(dc.name)) {
    return invalid("'" + std::string(text) +
                   "' is no name with a number of nodes, as in east=3,west=3");
  }
  if (dc.nodes >= 1 && dc.nodes <= kNodesMost) return dc;
  return invalid(dc.name + " must have 1 to " + std::to_string(kNodesMost) + " nodes");
}

Status retry(WallDuration limit, const std::function<bool()>& stop,
             const std::function<Status()>& step) {
  Status status = Done{};
  eventually(limit, [&] {
    status = step();
    return status.ok() || status.error().code == ErrorCode::InvalidArgument || stop();
  });
  return status;
}

}  // namespace

Result<Dcs> parse_dcs(std::string_view text) {
  Dcs dcs;
  while (!text.empty()) {
    const std::string_view piece = text.substr(0, text.find(','));
    text.remove_prefix(std::min(piece.size() + 1, text.size()));
    auto dc = parse_dc(trimmed(piece));
    if (!dc) return dc.error();
    if (!nodes_in(dcs, dc->name).empty()) return invalid(dc->name + " is named twice");
    dcs.push_back(std::move(*dc));
  }
  if (dcs.size() < 2 || dcs.size() > kMaxDcs)
    return invalid("name 2 to " + std::to_string(kMaxDcs) + " centres, as in east=3,west=3");
  if (node_count(dcs) > kNodesMost)
    return invalid("all centres together may have " + std::to_string(kNodesMost) + " nodes");
  return dcs;
}

std::string dcs_text(const Dcs& dcs) {
  std::string text;
  for (const DcSize& dc : dcs)
    text += (text.empty() ? "" : ",") + dc.name + "=" + std::to_string(dc.nodes);
  return text;
}

std::size_t node_count(const Dcs& dcs) {
  std::size_t count = 0;
  for (const DcSize& dc : dcs) count += dc.nodes;
  return count;
}

std::vector<std::size_t> nodes_in(const Dcs& dcs, std::string_view name) {
  std::vector<std::size_t> nodes;
  for (std::size_t i = 0; i < node_count(dcs); ++i) {
    if (lower_case(dc_of(dcs, i)) == lower_case(name)) nodes.push_back(i);
  }
  return nodes;
}

std::string dc_of(const Dcs& dcs, std::size_t node) {
  for (const DcSize& dc : dcs) {
    if (node < dc.nodes) return dc.name;
    node -= dc.nodes;
  }
  return "";
}

Status add_dcs(client::Client& client, const Dcs& dcs, WallDuration limit,
               const std::function<bool()>& stop) {
  return retry(limit, stop, [&]() -> Status {
    const auto status = client.status();
    if (!status) return status.error();
    const std::string first = status->dcs.empty() ? dcs.front().name : "";
    for (const DcSize& dc : dcs) {
      if (dc.name == first || std::ranges::count(status->dcs, dc.name) > 0) continue;
      if (Status added = client.add_dc(dc.name, first); !added) return added;
    }
    return Done{};
  });
}

Status spread_default_keyspace(client::Client& client, const Dcs& dcs, WallDuration limit,
                               const std::function<bool()>& stop) {
  client::KeyspaceSettings settings;
  for (const DcSize& dc : dcs)
    settings.factors.push_back(
        {dc.name, static_cast<std::uint32_t>(std::min(dc.nodes, kUsualFactor))});
  return retry(limit, stop, [&]() -> Status {
    auto keyspace = client.keyspace("default");
    if (keyspace && keyspace->later_factors.empty()) {
      if (std::ranges::is_permutation(keyspace->factors, settings.factors)) return Done{};
      keyspace = client.alter_keyspace("default", settings);
    }
    if (!keyspace) return keyspace.error();
    return Error{ErrorCode::Unknown, "the keyspace default has not reached all centres yet"};
  });
}

}  // namespace parley::local
