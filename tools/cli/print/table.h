// Tables as text, and on a terminal no wider than it is.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace parley::cli {

using Rows = std::vector<std::vector<std::string>>;  // the first one is the head

// Columns padded to their widest cell.
std::string table_text(const Rows& rows);
// A table of several columns more than `width` has room for is cut into several, each with its
// first `fixed` columns.
std::string folded_table_text(const Rows& rows, std::size_t fixed, std::size_t width = 80);
std::size_t widest_line(const std::string& text);

// Of the terminal that standard output is; 0: it is none, and lines stay whole for who reads them.
std::size_t terminal_width();
std::size_t terminal_height();
void print_table(const Rows& rows, std::size_t fixed = 1);

}  // namespace parley::cli
