// The screen of `parley doctor`. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "api/schema/admin_rows.h"

namespace parley::cli {

struct DiagnosisForm {
  std::size_t width = 0, height = 0;  // 0: no limit
  bool names_all = false;             // nodes and keyspaces of each finding
};

// The findings for which the height has no room are named by their ids.
std::string diagnosis_text(const client::Diagnosis& diagnosis, const DiagnosisForm& form);

}  // namespace parley::cli
