// Runs the examples on a page of the manual as a reader would, one after the other on a terminal.
//
//   ```console        Each line after "$ " is a command, and the lines below it are what it prints.
//                     A line "..." stands for any number of lines.
//   ```sh             The commands are run, and their output is not compared.
//   <!-- test: X -->  X is run likewise. It does what the page's text says or assumes, often with
//                     the scripts in tests/process/manual.
//
// Every command has to exit with 0, so a page shows any other code with `echo "exit $?"`.
// Addresses that begin with 10.0.0. or 127.0.0. become loopback addresses of this test.
#pragma once

#include <string>
#include <vector>

namespace parley::process_test {

struct Mismatch {
  std::string command;
  std::string problem;
};

bool has_examples(const std::string& page);
// The commands that fail, or that print something else than the page shows. Only what differs from
// run to run is ignored: ids, times, sizes, and which replicas a key has and in what order.
std::vector<Mismatch> run_examples(const std::string& page);

}  // namespace parley::process_test
