// What `--help` prints of a verb, or of `parley` itself.
#pragma once

#include <string>

#include "tools/cli/line/verb.h"

namespace parley::cli {

std::string help_text(const Verb& verb);

}  // namespace parley::cli
