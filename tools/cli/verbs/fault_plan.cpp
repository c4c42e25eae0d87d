#include "tools/cli/verbs/fault_plan.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <set>

#include "base/option.h"
#include "base/split.h"
#include "base/text.h"
#include "runtime/faults/fault_table.h"

namespace parley::cli {
namespace {

using FaultLinks = std::set<std::pair<std::size_t, std::size_t>>;  // sender and receiver

// A node tells its peers apart only by their address. So it can break a link only together with
// those to the peer's whole machine, and one fault does that for all of them.
enum class LinkEnd : std::uint8_t { Unable, NeedsFault, HasFault };

LinkEnd link_end(const FaultLinks& links, const NamedNodes& nodes, std::size_t node,
                 std::size_t peer, bool sends) {
  NodeIndexes peers = machine_around(nodes, peer);
  std::erase(peers, node);
  for (const std::size_t one : peers) {
    if (!links.contains(sends ? std::pair(node, one) : std::pair(one, node)))
      return LinkEnd::Unable;
  }
  return peer == peers.front() ? LinkEnd::NeedsFault : LinkEnd::HasFault;
}

Error needs_whole_machine(const NamedNode& a, const NamedNode& b) {
  return invalid("the link between " + a.label() + " and " + b.label() +
                 " cannot be broken alone: name a whole machine at one end");
}

Result<Duration> span_of(const char* what, const std::string& text) {
  const auto span = parse_duration(text);
  if (!span) return invalid(std::string(what) + ": " + span.error().message);
  return *span;
}

// "30%", "30 %" or "0.3".
Result<double> share_of(const std::string& text) {
  const bool percent = text.ends_with('%');
  const std::string number = percent ? text.substr(0, text.size() - 1) : text;
  char* end = nullptr;
  const double value = std::strtod(number.c_str(), &end);
  if (number.empty() || *end != '\0') return invalid("'" + text + "' is no share, such as 30%");
  const double share = percent ? value / 100 : value;
  if (!(share > 0 && share <= 1)) return invalid("a share is above 0 and at most 100%");
  return share;
}

// "64KiB", "1MiB", "4096": bytes a second.
Result<std::uint64_t> rate_of(const std::string& text) {
  char* end = nullptr;
  const auto number = std::strtoull(text.c_str(), &end, 10);
  const std::string unit = end;
  const std::map<std::string, std::uint64_t> units = {{"", 1}, {"KiB", 1_KiB}, {"MiB", 1_MiB}};
  const auto found = units.find(unit);
  const bool digits = !text.empty() && text.find_first_of("0123456789") == 0;
  if (!digits || found == units.end() || number > (std::uint64_t{1} << 40)) {
    return invalid("'" + text + "' is no rate, such as 64KiB (a second)");
  }
  return number * found->second;
}

std::uint64_t millis_of(Duration span) { return static_cast<std::uint64_t>(to_millis(span)); }

// What every fault of one command has in common.
client::FaultSpec base_of(const FaultWords& words) {
  client::FaultSpec spec;
  spec.traffic = words.traffic;
  spec.for_ms = millis_of(words.lasts);
  spec.note = words.verb;
  for (const std::string& word : words.words) spec.note += " " + word;
  spec.note.resize(std::min(spec.note.size(), runtime::FaultTable::kNoteBytesMost));
  return spec;
}

Result<std::vector<FaultOrder>> partition(const client::FaultSpec& base, const FaultWords& words,
                                          const std::vector<NamedNode>& nodes) {
  std::string text;
  for (const std::string& word : words.words) {
    for (const std::string& piece : split(word, ", \t")) {
      // The slash in west/parley-0 divides no sides.
      const auto named = find_nodes(nodes, piece);
      if (!named) text += piece + " ";
      for (const std::size_t node : named ? *named : NodeIndexes{}) text += nodes[node].node + " ";
    }
  }
  std::map<std::size_t, std::size_t> side_of;
  const auto sides = split(text, "|/");
  if (sides.size() < 2) {
    return invalid(
        "partition wants two sides or more: parley fault partition 1,2 / 3,4,5 (| needs quotes)");
  }
  for (std::size_t side = 0; side < sides.size(); ++side) {
    const auto members = find_nodes(nodes, sides[side]);
    if (!members) return members.error();
    for (const std::size_t member : *members) {
      if (!side_of.emplace(member, side).second) {
        return invalid(nodes[member].label() + " cannot be on two sides");
      }
    }
  }
  FaultLinks links;
  for (const auto& [node, side] : side_of) {
    for (const auto& [other, other_side] : side_of) {
      if (side != other_side) links.emplace(node, other);
    }
  }
  std::vector<FaultOrder> orders;
  for (const auto& [a, b] : links) {
    const LinkEnd own = link_end(links, nodes, a, b, true);
    if (own == LinkEnd::Unable && link_end(links, nodes, b, a, true) == LinkEnd::Unable)
      return needs_whole_machine(nodes[a], nodes[b]);
    if (own != LinkEnd::NeedsFault) continue;
    client::FaultSpec spec = base;
    spec.peer = nodes[b].address;
    spec.cut = true;
    orders.push_back({a, std::move(spec)});
  }
  return orders;
}

Status set_link(const FaultWords& words, client::FaultSpec& spec) {
  const auto want = [&](std::size_t most) {
    return words.words.size() > most ||
           words.words.size() < (words.kind == FaultKind::Drop ? 2 : most);
  };
  const bool plain = words.kind == FaultKind::OneWay;
  if (want(plain ? 2 : 3)) {
    return invalid(words.verb + " wants FROM TO" +
                   (plain                           ? ""
                    : words.kind == FaultKind::Drop ? " [SHARE]"
                                                    : " and how much"));
  }
  if (plain) {
    spec.cut = true;
    return Done{};
  }
  const std::string amount = words.words.size() == 3 ? words.words[2] : "100%";
  if (words.kind == FaultKind::Delay) {
    const auto delay = span_of("delay", amount);
    if (!delay) return delay.error();
    spec.delay_ms = millis_of(*delay);
    spec.jitter_ms = millis_of(words.jitter);
    return Done{};
  }
  if (words.kind == FaultKind::Limit) {
    const auto rate = rate_of(amount);
    if (!rate) return rate.error();
    spec.bytes_per_second = *rate;
    return Done{};
  }
  const auto share = share_of(amount);
  if (!share) return share.error();
  if (words.kind == FaultKind::Drop && *share >= 1)
    spec.cut = true;
  else if (words.kind == FaultKind::Drop)
    spec.drop = *share;
  else if (words.kind == FaultKind::Duplicate)
    spec.duplicate = *share;
  else if (words.kind == FaultKind::Reorder)
    spec.reorder = *share;
  else
    spec.corrupt = *share;
  return Done{};
}

// FROM to TO, and back unless one way only. Each fault is put on its sender if that is able; a cut
// on both ends, so that neither hears what is under way.
Result<std::vector<FaultOrder>> on_links(client::FaultSpec spec, const FaultWords& words,
                                         const std::vector<NamedNode>& nodes) {
  if (const Status set = set_link(words, spec); !set) return set.error();
  const auto from = find_nodes(nodes, words.words[0]);
  if (!from) return from.error();
  const auto to = find_nodes(nodes, words.words[1]);
  if (!to) return to.error();
  const bool one_way = words.one_way || words.kind == FaultKind::OneWay;
  FaultLinks links;
  for (const std::size_t a : *from) {
    const NodeIndexes machine = machine_around(nodes, a);
    const bool is_at_both_ends =
        std::ranges::includes(*from, machine) && std::ranges::includes(*to, machine);
    for (const std::size_t b : *to) {
      if (a == b || (is_at_both_ends && std::ranges::binary_search(machine, b))) continue;
      links.insert({a, b});
      if (!one_way) links.insert({b, a});
    }
  }
  if (links.empty()) return invalid(nodes[from->front()].label() + " has no link to itself");
  std::vector<FaultOrder> orders;
  std::set<std::pair<std::size_t, std::size_t>> incoming;  // a receiver and the sender's machine
  for (const auto& [a, b] : links) {
    const LinkEnd sender = link_end(links, nodes, a, b, true);
    const bool can_receiver = link_end(links, nodes, b, a, false) != LinkEnd::Unable;
    if (sender == LinkEnd::Unable && !can_receiver) return needs_whole_machine(nodes[a], nodes[b]);
    spec.direction = "out";
    spec.peer = nodes[b].address;
    if (sender == LinkEnd::NeedsFault) orders.push_back({a, spec});
    if (!can_receiver || (!spec.cut && sender != LinkEnd::Unable)) continue;
    spec.direction = "in";
    spec.peer = nodes[a].address;
    if (incoming.emplace(b, machine_around(nodes, a).front()).second) orders.push_back({b, spec});
  }
  return orders;
}

Result<std::vector<FaultOrder>> on_nodes(client::FaultSpec spec, const FaultWords& words,
                                         const std::vector<NamedNode>& nodes) {
  if (words.words.size() != 2) return invalid(words.verb + " wants NODES and a time");
  const auto chosen = find_nodes(nodes, words.words[0]);
  if (!chosen) return chosen.error();
  const auto span =
      span_of(words.verb.c_str(),
              words.words[1].starts_with('+') ? words.words[1].substr(1) : words.words[1]);
  if (!span) return span.error();
  if (words.kind == FaultKind::Pause) {
    spec.kind = "pause";
    spec.for_ms = millis_of(*span);
  } else if (words.kind == FaultKind::SlowDisk) {
    spec.kind = "slow_disk";
    spec.delay_ms = millis_of(*span);
    spec.jitter_ms = millis_of(words.jitter);
  } else {
    spec.kind = "skew";
    spec.skew_ms = words.behind ? -to_millis(*span) : to_millis(*span);
  }
  std::vector<FaultOrder> orders;
  for (const std::size_t node : *chosen) orders.push_back({node, spec});
  return orders;
}

}  // namespace

Result<std::vector<FaultOrder>> plan_faults(const FaultWords& words,
                                            const std::vector<NamedNode>& nodes) {
  const client::FaultSpec base = base_of(words);
  if (words.kind == FaultKind::Partition) return partition(base, words, nodes);
  if (words.kind == FaultKind::SlowDisk || words.kind == FaultKind::Pause ||
      words.kind == FaultKind::Skew) {
    return on_nodes(base, words, nodes);
  }
  return on_links(base, words, nodes);
}

}  // namespace parley::cli
