#include "api/node/link_watch.h"

#include <algorithm>

namespace parley::api {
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
    if (is_watched && member.is_up()) dial(member);
  }
  publish(*view);
}

// The answer does not matter, so the call is the cheapest one.
void LinkWatch::dial(const membership::Member& member) {
  const NodeId node = member.record.node;
  if (!dialling_.insert(node).second) return;
  calls_.call(member.record.peer(), runtime::Verb::Clock, {},
              {.timeout = kLinkCallTimeout, .callee = node},
              [this, node](const Result<Bytes>& answer) {
                dialling_.erase(node);
                if (answer) return table_.on_open(loop_.now(), node);
                if (answer.error().code != ErrorCode::Unreachable || loop_.lag() > kMaxLagForLinks)
                  return;
                const auto view = gossiper_.view();
                if (const membership::Member* callee = view ? view->find(node) : nullptr)
                  table_.on_dial_failed(loop_.now(), *callee, answer.error().message);
              });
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

}  // namespace parley::api
