#include "tools/cli/verbs/verbs.h"

#include "tools/cli/serial/serial_options.h"

namespace parley::cli {

const Verbs::mapped_type* find_verb(const Verbs& verbs, const std::string& name) {
  const auto found = verbs.find(name.starts_with("fault ") ? "fault"
                                : is_crdt_verb(name)       ? name.substr(0, name.find(' '))
                                : name.starts_with("topology plan ") ? "topology plan"
                                                                     : name);
  return found == verbs.end() ? nullptr : &found->second;
}

}  // namespace parley::cli
