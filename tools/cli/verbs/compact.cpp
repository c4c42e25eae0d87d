// `parley compact`.
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/transfer/directory_walk.h"

namespace parley::cli {
namespace {

struct CompactArgs {
  std::string data_dir;
};

ExitCode compact(const CommandLine& line, const CompactArgs& args) {
  const auto report = storage::compact_directory(closed_directory(args.data_dir));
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
