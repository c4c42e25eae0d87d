#include "tools/cli/verbs/machine_lists.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

#include "base/address.h"
#include "base/ids.h"

namespace parley::cli {
namespace {

std::string address_of_machine(const std::string& node) {
  const auto endpoint = parse_endpoint(node);
  return endpoint ? endpoint->address : node;
}

bool is_further_node(const std::string& node) { return address_of_machine(node) != node; }

template <typename Row, typename Add>
std::vector<Row> sum_pairs(const std::vector<Row>& rows, std::string Row::*other, const Add& add) {
  if (std::ranges::none_of(rows, is_further_node, &Row::holder) &&
      std::ranges::none_of(rows, is_further_node, other))
    return rows;
  std::vector<Row> out;
  std::map<std::pair<std::string, std::string>, std::size_t> places;
  for (Row row : rows) {
    row.holder = address_of_machine(row.holder);
    row.*other = address_of_machine(row.*other);
    const auto [place, is_new] = places.try_emplace({row.holder, row.*other}, out.size());
    if (is_new)
      out.push_back(std::move(row));
    else
      add(out[place->second], row);
  }
  return out;
}

}  // namespace

std::vector<std::string> machine_addresses(const std::vector<std::string>& nodes) {
  std::vector<std::string> out = nodes;
  std::erase_if(out, is_further_node);
  return out;
}

std::vector<client::HintRow> by_machine(const std::vector<client::HintRow>& rows) {
  return sum_pairs(rows, &client::HintRow::target, [](auto& sum, const auto& row) {
    sum.hints += row.hints;
    sum.sole_hints += row.sole_hints;
    sum.bytes += row.bytes;
    sum.oldest_ms = std::max(sum.oldest_ms, row.oldest_ms);
  });
}

std::vector<client::RepairRow> by_machine(const std::vector<client::RepairRow>& rows) {
  return sum_pairs(rows, &client::RepairRow::peer, [](auto& sum, const auto& row) {
    const bool lacks_one = sum.last_sync_ms < 0 || row.last_sync_ms < 0;
    sum.last_sync_ms = lacks_one ? -1 : std::max(sum.last_sync_ms, row.last_sync_ms);
    sum.keys_last += row.keys_last;
    sum.keys_total += row.keys_total;
    sum.running = sum.running || row.running;
    sum.equal = sum.equal && row.equal;
  });
}

std::vector<client::RingEvent> by_machine(const std::vector<client::RingEvent>& events) {
  using client::RingEvent;
  if (std::ranges::none_of(events, is_further_node, &RingEvent::address)) return events;
  std::vector<std::vector<RingEvent>> groups;
  std::map<std::tuple<std::string, client::RingEventKind, std::string>, std::size_t> places;
  for (const RingEvent& event : events) {
    std::size_t& place =
        places
            .try_emplace({address_of_machine(event.address), event.what, event.ring_digest},
                         groups.size())
            .first->second;
    // A ring can come again, as when a weight is set back.
    if (place == groups.size() ||
        std::ranges::count(groups[place], event.node, &RingEvent::node) > 0) {
      place = groups.size();
      groups.emplace_back();
    }
    groups[place].push_back(event);
  }
  std::vector<RingEvent> out;
  out.reserve(groups.size());
  for (const std::vector<RingEvent>& group : groups) {
    RingEvent& sum = out.emplace_back(group.front());
    for (std::size_t i = 1; i < group.size(); ++i) sum.vnodes += group[i].vnodes;
    sum.address = address_of_machine(sum.address);
    if (std::ranges::all_of(group, is_further_node, &RingEvent::address))
      sum.address += fmt::format(" ({} node{})", group.size(), group.size() == 1 ? "" : "s");
  }
  return out;
}

}  // namespace parley::cli
