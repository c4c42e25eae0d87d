// `parley compact`.
#include "tools/cli/print/output.h"
#include "tools/cli/transfer/directory_walk.h"
#include "tools/cli/verbs/verbs.h"

namespace parley::cli {

ExitCode compact(const CommandLine& line) {
  const auto report = storage::compact_directory(closed_directory(line));
  if (!report) return fail(line, report.error());
  if (line.output == OutputForm::Json) {
    print_json({{"bytes_before", report->bytes_before}, {"bytes_after", report->bytes_after}});
  } else {
    print_line("compacted from " + bytes_text(report->bytes_before) + " to " +
               bytes_text(report->bytes_after));
  }
  return kOk;
}

}  // namespace parley::cli
