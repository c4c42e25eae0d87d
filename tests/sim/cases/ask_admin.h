// An operator's call in a directed case.
#pragma once

#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {

// Lets time pass until it is answered.
template <typename T>
Result<T> ask_admin(DirectedCluster& cluster, client::ClientCore& core,
                    client::AdminAsk<T> question) {
  const auto answers = std::make_shared<std::vector<Result<T>>>();
  core.run(client::admin_call(std::move(question), 10s, false,
                              [answers](Result<T> one) { answers->push_back(std::move(one)); }));
  REQUIRE(cluster.comes_true([&] { return !answers->empty(); }));
  return answers->front();
}

}  // namespace parley::sim
