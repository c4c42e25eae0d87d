// How `parley` and `parleyd` print their help: alike under every version of CLI11, and at most 80
// columns wide. tools/package/man_page.sh reads it.
#pragma once

#include <memory>
#include <string>

namespace CLI {
class FormatterBase;
}  // namespace CLI

namespace parley::help {

std::shared_ptr<CLI::FormatterBase> help_format();
// The lines of one entry, in the form of those of options.
std::string help_entry(const std::string& name, const std::string& text);

}  // namespace parley::help
