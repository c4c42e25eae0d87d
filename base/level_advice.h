// What to use in place of the levels that Cassandra has and Parley has not.
#pragma once

#include <string_view>

namespace parley {

// `word` is in lower case. The result is empty if it is no such level.
constexpr std::string_view level_advice(std::string_view word) {
  if (word == "local_one") {
    return "there is no level local_one: use one, which prefers the local data centre, or the "
           "number 1, which never leaves it";
  }
  if (word == "local_serial") {
    return "there is no level local_serial: use serial, which stays within a data centre that is "
           "the keyspace's only home";
  }
  return {};
}

}  // namespace parley
