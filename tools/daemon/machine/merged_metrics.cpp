#include "tools/daemon/machine/merged_metrics.h"

#include <algorithm>
#include <string_view>

namespace parley::daemon {
namespace {

struct MergedFamily {
  std::string_view help, type;
  std::string samples;
};

void add_sample(std::string_view line, const std::string& label, std::string& out) {
  const std::size_t end = line.find_first_of("{ ");
  if (end == std::string_view::npos) return;
  out.append(line.substr(0, end)).append("{").append(label);
  out.append(line[end] == '{' ? "," : "} ").append(line.substr(end + 1));
}

}  // namespace

std::string merge_metrics(const std::map<NodeNumber, std::string>& pages) {
  constexpr std::string_view kHelp = "# HELP ", kType = "# TYPE ";
  std::map<std::string_view, MergedFamily> families;
  for (const auto& [number, page] : pages) {
    const std::string label = "process=\"" + std::to_string(number) + "\"";
    MergedFamily* family = &families[""];
    for (std::string_view rest = page; !rest.empty();) {
      const std::string_view line = rest.substr(0, std::min(rest.find('\n'), rest.size() - 1) + 1);
      rest.remove_prefix(line.size());
      if (line.starts_with(kHelp) || line.starts_with(kType)) {
        const std::string_view words = line.substr(kHelp.size());
        family = &families[words.substr(0, words.find(' '))];
        (line.starts_with(kHelp) ? family->help : family->type) = line;
      } else {
        add_sample(line, label, family->samples);
      }
    }
  }
  std::string out;
  for (const auto& [name, family] : families)
    out.append(family.help).append(family.type).append(family.samples);
  return out;
}

}  // namespace parley::daemon
