// What a server prints, and its last words. Nothing here waits for a reader that stands still, but
// for a moment at the very end (line_writer.h).
#pragma once

#include <string_view>

#include "base/log.h"
#include "base/metric.h"

namespace parley {

// Takes the two descriptors as they are now; else the first line printed does.
void begin_output();

// Of stderr_log(), from now on; any thread.
void set_log_level(LogLevel least);
// Adds this field to each line. It has to be called before other threads log.
void add_log_field(const LogField& field);
// Log lines that nobody will read.
const Counter& lost_log_lines();

// One line on standard output, in its turn.
void print_line(std::string_view line);
// One line on standard error, behind all that was logged. Returns when it is out, or after a
// second: whoever says this ends the process.
void say_last(std::string_view line);
// The same without a line, for both outputs.
void finish_output();

}  // namespace parley
