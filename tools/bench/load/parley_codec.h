// The client protocol (api/parley.capnp) for a load generator: messages are built once, and then
// copied with other keys, values and numbers in them. So a request costs its sender next to nothing
// beside the system calls.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "api/schema/topology.h"
#include "base/random.h"
#include "base/result.h"
#include "tools/bench/load/wire.h"

namespace parley::bench {

struct ParleyTerms {
  std::string read_level = "quorum", write_level = "quorum";  // checked
  bool memory_durability = false;
  std::size_t key_size = 16, value_size = 100;
  std::string password = {};  // empty: no login
};

struct PreparedCalls;
// For any number of connections.
std::shared_ptr<const PreparedCalls> prepare_calls(const ParleyTerms& terms);

// `ops` draws the ids of the writes.
std::unique_ptr<Wire> parley_wire(std::shared_ptr<const PreparedCalls> calls, Random ops);

// All that is said on a connection that only asks which nodes there are.
Bytes topology_question(const std::string& password);
// Takes what it can from the front of `in`, which begins at a multiple of 8 bytes in memory.
// nullopt: the answer is not there yet.
std::optional<Result<client::Topology>> topology_answer(ByteView& in);

}  // namespace parley::bench
