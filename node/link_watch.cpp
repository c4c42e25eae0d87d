#include "node/link_watch.h"

#include <algorithm>

#include "membership/peer_calls.h"

namespace parley::node {
namespace {

constexpr Duration kLinkInterval = 1s;
// The dial's own timeout is to end the call, whatever that option is.
constexpr Duration kLinkCallTimeout = 60s;
constexpr Duration kMaxLagForLinks = 250ms;
// Links to so many members, which follow this node by their ids, are watched even while unused.
constexpr std::size_t kMaxIdleLinks = 64;

}  // namespace

std::string link_metrics(const membership::View& view) {
  MetricRegistry out;
  for (const membership::Member& member : view.members) {
    if (!member.is_link_broken) continue;
    out.enlist(MetricRegistry::Kind::Gauge, "link_broken",
               "1 for each member that is up, and to which this node cannot connect.",
               {{{"peer", to_text(member.record.peer())}}, nullptr, nullptr, [] { return 1.0; }});
  }
  return out.render();
}

LinkWatch::LinkWatch(runtime::Loop& loop, runtime::Rpc& rpc, membership::Gossiper& gossiper,
                     Logger log, MetricRegistry& metrics)
    : loop_(loop),
      rpc_(rpc),
      gossiper_(gossiper),
      log_(log),
      broken_(metrics, "links_broken",
              "Members that are up, and to which this node cannot connect.",
              [this] {
                const auto view = gossiper_.view();
                return view ? static_cast<double>(std::ranges::count_if(
                                  view->members, &membership::Member::is_link_broken))
                            : 0.0;
              }),
      calls_(loop, rpc),
      timer_(loop) {
  timer_.after(kLinkInterval, [this] { tick(); });
}

void LinkWatch::tick() {
  timer_.after(kLinkInterval, [this] { tick(); });
  const auto view = gossiper_.view();
  if (view == nullptr) return;
  table_.on_view(*view);
  const auto self = static_cast<std::size_t>(view->find(view->self) - view->members.data());
  for (std::size_t i = 1; i < view->members.size(); ++i) {
    const membership::Member& member = view->members[(self + i) % view->members.size()];
    const NodeId& node = member.record.node;
    const auto state = rpc_.connection_to(member.record.peer(), node);
    if (state == runtime::ConnectionState::Open) {
      table_.on_open(loop_.now(), node);
      continue;
    }
    table_.on_closed(node);
    const bool is_watched =
        i <= kMaxIdleLinks || state == runtime::ConnectionState::Closed || table_.has_failed(node);
    if (is_watched && member.is_up()) dial(member, runtime::Channel::Foreground);
  }
  publish(*view);
}

// The answer does not matter, so the call is the cheapest one.
void LinkWatch::dial(const membership::Member& member, runtime::Channel channel) {
  const NodeId node = member.record.node;
  if (!dialling_.insert(node).second) return;
  auto call = membership::kClock;
  call.channel = channel;
  calls_.call(call, {member.record.peer(), node, kLinkCallTimeout}, {},
              std::bind_front(&LinkWatch::on_answer, this, node, channel));
}

void LinkWatch::on_answer(const NodeId& node, runtime::Channel channel, const Status& answer) {
  dialling_.erase(node);
  const auto view = gossiper_.view();
  const membership::Member* member = view ? view->find(node) : nullptr;
  if (member == nullptr) return;
  if (rpc_.connection_to(member->record.peer(), node) == runtime::ConnectionState::Open) {
    table_.on_open(loop_.now(), node);
  } else if (answer || answer.error().code != ErrorCode::Unreachable) {
    if (channel == runtime::Channel::Foreground) dial(*member, runtime::Channel::Bulk);
  } else if (loop_.lag() <= kMaxLagForLinks) {
    table_.on_dial_failed(loop_.now(), *member, answer.error().message);
  }
}

void LinkWatch::publish(const membership::View& view) {
  const membership::BrokenLinks before = std::exchange(published_, table_.broken());
  if (before == published_) return;
  for (const membership::Member& member : view.members) {
    const NodeId& node = member.record.node;
    if (before.contains(node) == published_.contains(node)) continue;
    if (before.contains(node))
      log_.info("link.cleared", {{"node", node}, {"peer", member.record.peer()}});
    else
      log_.warn(
          "link.broken",
          {{"node", node}, {"peer", member.record.peer()}, {"reason", published_.at(node).reason}});
  }
  gossiper_.set_broken_links(published_);
}

}  // namespace parley::node
