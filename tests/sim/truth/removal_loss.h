// What an operator gives up by removing several nodes at once. The plan of `parley remove` warns of
// it (docs/operate/recover.md).
#pragma once

#include <functional>
#include <string>

#include "tests/sim/truth/layout_ledger.h"
#include "tests/sim/truth/truth.h"

namespace parley::sim {

class Scene;

using ReadCopy = std::function<Result<DurableCopy>(const NodeId& owner)>;

// The scopes in which the newest layout hands over from several removed nodes that are a quorum of
// the key, and whose disks have a version that no other owner has.
Scopes lost_by_removal(const LayoutLedger& layouts, const std::string& key, const ReadCopy& read);
Scopes lost_by_removal(Scene& scene, const std::string& key);

}  // namespace parley::sim
