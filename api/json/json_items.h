// JsonItems: finds the outermost objects of a text that comes in pieces. They may stand on a line
// each, be indented, or be the items of a list. It holds one at a time, and parses none. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/units.h"

namespace parley::api {

struct JsonItem {
  std::size_t line = 0;         // where it begins, from 1 on
  std::string text = {};        // an object, a broken one, or the rest of a line that begins none
  const char* wrong = nullptr;  // why it has no text
  // It takes one line outside a list, so a mistake in it does not hide where the next one begins.
  bool is_alone = false;
};

class JsonItems {
 public:
  void add(ByteView text) { in_.append(text); }
  void end() { ended_ = true; }  // no more text comes
  // nullopt: more text has to come first, or there is no more.
  std::optional<JsonItem> next();

 private:
  static constexpr std::size_t kMaxItemBytes = 32_MiB;

  bool begins_item(char c);
  bool is_broken_off_by(char c) const;
  bool take(char c);  // true: the item is whole
  JsonItem finish();

  Bytes in_;
  std::size_t at_ = 0, line_ = 1;
  bool ended_ = false, in_list_ = false;
  JsonItem item_;  // Its line is 0 between two items.
  std::size_t depth_ = 0;
  bool in_string_ = false, in_escape_ = false;
  char last_ = 0;  // the item's last character that is no blank
  std::size_t last_line_ = 0;
};

}  // namespace parley::api
