// The separator of a keyspace (partitioner.h), as people type and read it.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace parley {

// A separator is one ASCII character. Any other byte could lie inside a character of UTF-8.
Status check_separator(ByteView bytes);
// It takes the character itself, or \0, \t, \n, \r, \\ or \xHH. Letters and digits need the last
// form, since a shell makes `t` of an unquoted \t.
Result<Bytes> parse_separator(std::string_view text);
// The text that parse_separator() takes, or an empty one for no separator.
std::string separator_text(ByteView separator);

}  // namespace parley
