#include "tools/cli/print/diagnosis_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

// A command in backquotes stays on one line, so that it can be copied.
std::string wrap_finding(std::string line, const std::string& text, std::size_t width) {
  std::string out, word;
  bool is_quoted = false;
  for (const char c : text + " ") {
    if (c == '`') is_quoted = !is_quoted;
    if (c != ' ' || is_quoted) {
      word += c;
      continue;
    }
    if (width > 0 && line.size() + 1 + word.size() > width)
      out += std::exchange(line, "   ") + "\n";
    line += " " + std::exchange(word, "");
  }
  return out + line + (word.empty() ? "" : " " + word) + "\n";
}

std::string finding_text(const client::Finding& finding, const DiagnosisForm& form) {
  std::string out =
      wrap_finding(finding.severity + " " + finding.id + ":", finding.summary, form.width);
  if (form.names_all && !finding.nodes.empty())
    out += wrap_finding("  nodes:", comma_list(finding.nodes), form.width);
  if (form.names_all && !finding.keyspaces.empty())
    out += wrap_finding("  keyspaces:", comma_list(finding.keyspaces), form.width);
  return out + wrap_finding("  cure:", finding.cure, form.width);
}

std::string omitted_findings(std::span<const client::Finding> findings, std::size_t width) {
  if (findings.empty()) return "";
  std::vector<std::string> ids;
  ids.reserve(findings.size());
  for (const client::Finding& finding : findings) ids.push_back(finding.id);
  return wrap_finding("`parley doctor --all` also shows", comma_list(ids), width);
}

std::string members_up_text(const client::Diagnosis& diagnosis) {
  if (diagnosis.members == 0) return "no members known";
  const std::string nodes = fmt::format("{} of {}", diagnosis.members_up, diagnosis.members);
  if (diagnosis.machines == 0) return nodes + " members up";
  return fmt::format("{} of {} machines up ({} nodes)", diagnosis.machines_up, diagnosis.machines,
                     nodes);
}

}  // namespace

std::string diagnosis_text(const client::Diagnosis& diagnosis, const DiagnosisForm& form) {
  const std::string members = members_up_text(diagnosis);
  std::string out = wrap_finding(
      diagnosis.severity + ":",
      fmt::format("cluster {}, {}, as {} sees it{}", diagnosis.cluster, members, diagnosis.seen_by,
                  diagnosis.formats.empty() ? "" : " (formats of " + diagnosis.formats + ")"),
      form.width);
  for (std::span left(diagnosis.findings); !left.empty(); left = left.subspan(1)) {
    std::string longer = out + finding_text(left.front(), form);
    const auto lines =
        std::ranges::count(longer + omitted_findings(left.subspan(1), form.width), '\n');
    // The prompt takes the last line.
    if (form.height > 0 && static_cast<std::size_t>(lines) >= form.height)
      return out + omitted_findings(left, form.width);
    out = std::move(longer);
  }
  return out;
}

}  // namespace parley::cli
