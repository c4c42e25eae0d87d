// Which bug is planted in parleyd-mutants and test_mutants: the variable PARLEY_MUTANT says it.
#include <cstdio>
#include <cstdlib>
#include <string>

#include "tests/sim/mutants/planted.h"

namespace parley::sim {
namespace {

bool plant_what_is_named() {
  const char* variable = std::getenv("PARLEY_MUTANT");
  const std::string wanted = variable != nullptr ? variable : "none";
  if (wanted == "none") return false;
  const PlantedBug* bug = planted_bug(wanted);
  if (bug == nullptr) {
    std::fprintf(stderr, "there is no mutant %s\n", wanted.c_str());
    std::abort();
  }
  return *bug->planted = true;
}

// Before main begins.
[[maybe_unused]] const bool planted = plant_what_is_named();

}  // namespace
}  // namespace parley::sim
