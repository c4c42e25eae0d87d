#include "runtime/rpc/verb.h"

namespace parley::runtime {

const char* to_text(Verb verb) {
#define PARLEY_VERB_LABEL(name, number, label) \
  case Verb::name: return label;
  switch (verb) { PARLEY_VERBS(PARLEY_VERB_LABEL) }
#undef PARLEY_VERB_LABEL
  return "unknown";
}

}  // namespace parley::runtime
