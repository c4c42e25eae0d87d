#include "api/schema/field_list.h"

namespace parley::client::wire {

std::vector<std::string> split_field_names(std::string_view names) {
  std::vector<std::string> out(1);
  for (const char letter : names) {
    if (letter == ',')
      out.emplace_back();
    else if (letter != ' ')
      out.back() += letter;
  }
  return out;
}

}  // namespace parley::client::wire
