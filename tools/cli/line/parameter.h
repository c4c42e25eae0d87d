// An option or a positional argument of a verb, and the variable that takes its value.
#pragma once

#include <concepts>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/cli/line/command_line.h"

namespace parley::cli {

// Refuses what is no whole number. The verb's check says which numbers it takes.
UsageError check_number(const std::string& typed, bool is_signed);

// Each of these returns false if the text is no value of that type.
bool read_value(const std::string& text, std::string& out);
bool read_value(const std::string& text, std::vector<std::string>& out);  // appends
bool read_value(const std::string& text, bool& out);
bool read_value(const std::string& text, std::int64_t& out);
template <std::integral Integer>
bool read_value(const std::string& text, Integer& out) {
  std::int64_t number = 0;
  if (!read_value(text, number) || !std::in_range<Integer>(number)) return false;
  out = static_cast<Integer>(number);
  return true;
}
// An empty word, as an unset variable of a script leaves it, counts as given.
template <typename T>
bool read_value(const std::string& text, std::optional<T>& out) {
  return read_value(text, out.emplace());
}

template <typename T>
concept Readable = requires(T& out) {
  read_value(std::string(), out);
};

// Where a value goes: to a field of the verb's arguments or of CommandLine, or nowhere. A list
// takes every value that is typed, and any other field the last one.
struct ParameterTarget {
  ParameterTarget() = default;
  template <Readable T>
  ParameterTarget(T& field)  // NOLINT: a field is a target
      : read([&field](const std::string& text, CommandLine&) { return read_value(text, field); }),
        is_list(std::same_as<T, std::vector<std::string>>) {}
  template <Readable T>
  ParameterTarget(T CommandLine::*field)  // NOLINT: as above
      : read([field](const std::string& text, CommandLine& line) {
          return read_value(text, line.*field);
        }) {}

  std::function<bool(const std::string&, CommandLine&)> read;
  bool is_list = false;
};

struct Parameter {
  std::vector<std::string> names;  // "-c" and "--consistency", or "KEY"
  // What help calls the value. N and UINT are checked as whole numbers, and INT as one with a sign.
  // Completion knows LEVEL, KEYSPACE, FILE, PROGRAM, DIRECTORY, and words between bars.
  std::string type;
  ParameterTarget target;
  std::string help;
  bool is_flag = false;
  bool is_required = false;
  bool is_separator = false;              // a flag after which the last argument begins anew
  std::vector<std::string> choices = {};  // for completion, where the type does not tell them
  UsageError (*validate)(const std::string& text) = nullptr;

  const std::string& name() const { return names.back(); }
  // Of an argument: "KEY", "[KEY]" or "NODE...".
  std::string usage() const;
  // What completion offers as a value. If there is nothing, the value can be anything.
  std::vector<std::string> offers(const std::vector<std::string>& keyspaces) const;
  UsageError assign(const std::vector<std::string>& texts, CommandLine& line) const;
};

}  // namespace parley::cli
