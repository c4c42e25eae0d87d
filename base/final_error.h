// Errors that say the same wherever in the cluster one asks. Unsupported is none of them: while a
// cluster is upgraded, the next node may know more.
#pragma once

#include "base/result.h"

namespace parley {

constexpr bool is_final(ErrorCode code) {
  switch (code) {
    case ErrorCode::InvalidArgument:
    case ErrorCode::TooLarge:
    case ErrorCode::BadContext:
    case ErrorCode::SiblingCap:
    case ErrorCode::NotFound:
    case ErrorCode::Exists:
    case ErrorCode::ConditionFailed:
    case ErrorCode::WrongCluster:
    case ErrorCode::PermissionDenied:
    case ErrorCode::Refused: return true;
    default: return false;
  }
}

}  // namespace parley
