// What a client names as its data centre while it cannot tell whether the node is in it. A node
// with a centre refuses such a request at every level, and any other node serves it.
#pragma once

namespace parley {

inline constexpr const char* kUnknownDc = "?";  // no valid name

}  // namespace parley
