// `parley compact`.
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/transfer/directory_walk.h"

namespace parley::cli {
namespace {

struct CompactArgs {
  std::string data_dir;
};

// A node that fails does not stop the others, which may free the room that it lacks.
Result<storage::FileReport> compact_machine(const std::string& data_dir) {
  const auto machine = hold_stopped_machine(data_dir);
  if (!machine) return machine.error();
  if (machine->folders.size() == 1) return storage::compact_directory(closed_directory(data_dir));
  storage::FileReport sum;
  std::vector<ErrorCode> failures;
  for (const std::string& folder : machine->folders) {
    if (const auto one = storage::compact_directory(closed_directory(folder))) {
      sum.bytes_before += one->bytes_before;
      sum.bytes_after += one->bytes_after;
    } else {
      print_note("parley: the node in " + folder + ": " + one.error().message);
      failures.push_back(one.error().code);
    }
  }
  if (failures.empty()) return sum;
  const std::size_t all = machine->folders.size();
  return Error{failures.front(), "compacted only " + std::to_string(all - failures.size()) +
                                     " of " + std::to_string(all) + " nodes"};
}

ExitCode compact(const CommandLine& line, const CompactArgs& args) {
  const auto report = compact_machine(args.data_dir);
  if (!report) return fail(line, report.error());
  return print_answer_line(
      line, {{"bytes_before", report->bytes_before}, {"bytes_after", report->bytes_after}},
      "compacted from " + bytes_text(report->bytes_before) + " to " +
          bytes_text(report->bytes_after));
}

}  // namespace

void declare_compact(Verb& verb) {
  auto& args = verb.define("Shrink the file of a stopped node", compact);
  add_data_dir(verb, args.data_dir, "The node's data directory").is_required = true;
}

}  // namespace parley::cli
