#include "tests/sim/history/node_names.h"

#include "tests/catch.h"

namespace parley::sim {

TEST_CASE("node names: a hint's holder is unclear only where two nodes have been") {
  NodeNames names;
  names.node_is(NodeId{}, "127.0.0.2");
  names.is_at("127.0.0.2", "127.0.0.9");
  names.is_at("127.0.0.3", "127.0.0.2");
  client::WriteResult result;
  result.hint_holders = {"127.0.0.2", "127.0.0.9"};
  names.rename(result);
  CHECK(NodeNames::is_unclear(result.hint_holders[0]));
  CHECK(result.hint_holders[1] == "127.0.0.2");
}

}  // namespace parley::sim
