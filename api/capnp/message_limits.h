// What a client's messages may take, whoever reads them.
#pragma once

#include <capnp/message.h>

#include <cstdint>

namespace parley::api {

// A request is at most 8 MiB (1 Mi words); every pointer may be read about four times.
inline constexpr std::uint64_t kTraversalWordsMost = 4u << 20;
inline constexpr int kNestingMost = 32;
// Requests of one connection that are read but not yet answered. The short way takes so much, and
// then leaves all to the library, which takes as much again before it lets the socket wait.
inline constexpr std::size_t kFlowWordsMost = 4u << 20;

inline capnp::ReaderOptions reader_options() {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = kTraversalWordsMost;
  options.nestingLimit = kNestingMost;
  return options;
}

}  // namespace parley::api
