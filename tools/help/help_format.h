// How `parley` and `parleyd` print their help: alike under every version of CLI11, and at most 80
// columns wide. tools/package/man_page.sh reads it.
#pragma once

#include <memory>
#include <string>
#include <vector>

namespace CLI {
class FormatterBase;
}  // namespace CLI

namespace parley::help {

struct Entry {
  std::string group, name, text;
};

struct Page {
  std::string description, usage;
  std::vector<Entry> entries;  // their groups are printed in the order in which they first come
  std::string footer;
};

std::string page_text(const Page& page);
// The same page for a program that declares its options with CLI11.
std::shared_ptr<CLI::FormatterBase> help_format();
// The lines of one entry, in the form of those of options.
std::string help_entry(const std::string& name, const std::string& text);

}  // namespace parley::help
