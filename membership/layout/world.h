// What the drivers of the layout need of the node around them.
#pragma once

#include <functional>

#include "base/log.h"
#include "membership/layout/layout_news.h"
#include "membership/member.h"
#include "runtime/rpc/rpc.h"

namespace parley::membership {

inline Error takes_no_part() { return {ErrorCode::NotReady, "this node takes no part now", 500}; }

struct LayoutWorld {
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  Logger log;
  std::function<ViewPtr()> view;  // null while this node takes no part
  std::function<const LayoutNews&()> newest;
  std::function<void(const LayoutPtr&)> learn;  // a layout that was chosen; an older one is ignored
  // `done`: all of membership's state is on disk. It is written anew if `changed`.
  std::function<void(bool changed, const std::function<void()>& done)> save;
  std::function<Claim(const NodeId&)> boot_of_member;  // that this node accepts; also its own
  std::function<bool()> may_run_twice;
  // Members may send a layout, and so may former ones: a leaver does until the others have it.
  std::function<bool(const runtime::PeerBoot&)> may_send_layout = [](const runtime::PeerBoot&) {
    return true;
  };
};

}  // namespace parley::membership
