// If-Match and If-None-Match (RFC 9110, section 13), and Parley-Fence. Pure.
//
// The entity tag of a key is its live versions, joined by commas.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/command.h"
#include "base/result.h"

namespace parley::api {

struct TagList {
  bool is_any = false;                 // "*"
  std::vector<std::string> tags = {};  // those that can match, without their quotes

  bool matches(std::string_view tag) const;
};

// A weak tag never matches by strong comparison.
enum class TagComparison : std::uint8_t { Strong, Weak };
// nullopt: it is neither "*" nor a list of at least one entity tag.
std::optional<TagList> read_tag_list(std::string_view text, TagComparison comparison);

struct Preconditions {
  std::optional<TagList> if_match = {}, if_none_match = {};
  std::optional<std::uint64_t> fence = {};

  bool empty() const { return !if_match && !if_none_match && !fence; }
  // Those that check them, in front of a write.
  std::vector<Command> commands() const;
};

// InvalidArgument, with `name` in the message.
Result<std::uint64_t> read_token(const std::string& name, std::string_view text);

}  // namespace parley::api
