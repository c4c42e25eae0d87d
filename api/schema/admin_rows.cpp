#include "api/schema/admin_rows.h"

#include <algorithm>

#include "base/check.h"

namespace parley::client {

std::string full_name(const StatusRow& row, bool has_dcs) {
  return has_dcs && !row.name.empty() ? row.dc + "/" + row.name : row.name;
}

std::string factors_text(const std::vector<DcFactor>& factors) {
  std::string text;
  for (const DcFactor& one : factors)
    text += (text.empty() ? "" : ",") + one.dc + "=" + std::to_string(one.factor);
  return text;
}

std::string dcs_text(const std::vector<std::string>& dcs) {
  std::string text;
  for (const std::string& dc : dcs) text += (text.empty() ? "" : ",") + dc;
  return text;
}

std::uint32_t factor_in(const std::vector<DcFactor>& factors, const std::string& dc) {
  const auto found = std::ranges::find(factors, dc, &DcFactor::dc);
  return found == factors.end() ? 0 : found->factor;
}

CopyState copy_state(const InspectRow& row) {
  if (!row.reachable) return CopyState::NoAnswer;
  if (row.not_ready) return CopyState::NotReady;
  if (row.damaged) return CopyState::Damaged;
  if (row.context.empty()) return CopyState::Nothing;
  return row.tombstone ? CopyState::Deleted : CopyState::Present;
}

const char* state_of(const InspectRow& row) {
  switch (copy_state(row)) {
    case CopyState::NoAnswer: return "no answer";
    case CopyState::NotReady: return "not ready";
    case CopyState::Damaged: return "damaged";
    case CopyState::Nothing: return "has nothing";
    case CopyState::Deleted: return "deleted";
    case CopyState::Present: return "has it";
  }
  PARLEY_UNREACHABLE();
}

}  // namespace parley::client
