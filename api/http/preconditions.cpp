#include "api/http/preconditions.h"

#include <algorithm>

#include "base/parse_number.h"
#include "base/text.h"
#include "values/key_state.h"

namespace parley::api {
namespace {

Command tag_command(const char* name, const TagList& list) {
  Command command = {name};
  command.insert(command.end(), list.tags.begin(), list.tags.end());
  if (list.tags.empty()) command.emplace_back("none");  // which is no version
  return command;
}

}  // namespace

bool TagList::matches(std::string_view tag) const {
  return is_any || std::ranges::find(tags, tag) != tags.end();
}

std::optional<TagList> read_tag_list(std::string_view text, TagComparison comparison) {
  if (trimmed(text) == "*") return TagList{true};
  std::optional<TagList> list;
  while (true) {
    text.remove_prefix(std::min(text.find_first_not_of(", \t"), text.size()));
    if (text.empty()) return list;
    const bool is_weak = text.starts_with("W/");
    if (is_weak) text.remove_prefix(2);
    const auto end = text.find_first_of("\" \t", 1);
    if (!text.starts_with('"') || end == text.npos || text[end] != '"') return std::nullopt;
    if (!list) list.emplace();
    if (end > 1 && (!is_weak || comparison == TagComparison::Weak))
      list->tags.emplace_back(text.substr(1, end - 1));
    text = trimmed(text.substr(end + 1));
    if (!text.empty() && !text.starts_with(',')) return std::nullopt;
  }
}

std::vector<Command> Preconditions::commands() const {
  std::vector<Command> out;
  if (if_match)
    out.push_back(if_match->is_any ? Command{"IFPRESENT"} : tag_command("IFMATCH", *if_match));
  if (if_none_match) {
    out.push_back(if_none_match->is_any ? Command{"IFABSENT"}
                                        : tag_command("IFNONEMATCH", *if_none_match));
  }
  if (fence) out.push_back({"FENCE", std::to_string(*fence)});
  return out;
}

Result<std::uint64_t> read_token(const std::string& name, std::string_view text) {
  const auto token = parse_number<std::uint64_t>(text);
  if (token && *token < values::kMaxToken) return *token;
  return invalid(name + " must be the token that a lock gave, in decimal digits");
}

}  // namespace parley::api
