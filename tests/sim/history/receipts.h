// Can a reply be true by itself? Counts, states and names of receipts against what was asked and
// who owns the key. Pure; what the disks say is truth.h.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/history/excuses.h"
#include "tests/sim/history/records.h"

namespace parley::sim {

// The write is `unknown` because of the time that it got, however many replicas have it.
inline bool has_late_date(const client::WriteResult& result) {
  return result.outcome == client::Outcome::Unknown && result.error &&
         result.error->message.find("may have got a wrong time") != std::string::npos;
}

// `owners`: addresses in preference order; empty: not known, and not checked. One line for each
// thing that is wrong.
std::vector<std::string> judge_receipt(const WriteRecord& write, const client::WriteResult& result,
                                       const std::vector<std::string>& owners,
                                       const Excuses& excuses);
std::vector<std::string> judge_receipt(const ReadRecord& read,
                                       const std::vector<std::string>& owners);

}  // namespace parley::sim
