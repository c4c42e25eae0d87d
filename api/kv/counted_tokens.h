// The tokens of at-least count among the bytes of the client calls that are under way.
#pragma once

#include <memory>
#include <utility>

#include "api/kv/access.h"

namespace parley::api::kv {

// They count until the last copy of `at_least` is gone. The errors are those of Access::extend().
inline Status count_tokens(Access& access, const CallerPtr& caller, AtLeastPtr& at_least) {
  std::size_t bytes = 0;
  for (const Bytes& token : at_least->tokens) bytes += token.size();
  auto room = access.extend(caller, 0, bytes);
  if (!room) return room.error();
  const auto both = std::make_shared<std::pair<AtLeastPtr, TicketPtr>>(at_least, std::move(*room));
  at_least = AtLeastPtr(both, both->first.get());
  return Done{};
}

}  // namespace parley::api::kv
