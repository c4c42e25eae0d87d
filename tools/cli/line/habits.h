// What people type who know redis-cli, nodetool or cqlsh better, and the verb that does it here.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/line/verb.h"

namespace parley::cli {

// After "no verb `set`": "; did you mean `put`?", or why nothing does it, or "" where nothing comes
// near. `before`: the verbs that `word` stands under ("hints"); `after`: what follows it.
std::string verb_hint(const Verb& tree, const std::vector<std::string>& before,
                      const std::string& word, const std::vector<std::string>& after = {});
// The same after an option that `known` does not have.
std::string option_hint(const std::vector<std::string>& known, const std::string& option);

}  // namespace parley::cli
