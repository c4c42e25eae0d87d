// An option whose text may be empty.
#pragma once

#include <CLI/CLI.hpp>

#include <optional>
#include <string>

namespace parley::cli {

// An empty word, as an unset variable leaves it, must not count as an absent option.
inline void add_text_option(CLI::App& verb, const char* name, const char* type,
                            std::optional<std::string>& text, const char* help) {
  verb.add_option_function<std::string>(
          name, [&text](const std::string& word) { text = word; }, help)
      ->type_name(type);
}

}  // namespace parley::cli
