// What a client does when the read before its write has failed or is marked. Pure.
#pragma once

#include <string>

#include "api/schema/requests.h"
#include "base/result.h"

namespace parley::client {

// A put at `any` is for the case that no replica can be asked. A delete would delete nothing then.
inline bool goes_on_without_read(bool is_put, const std::string& level, const Error& why) {
  return is_put && level == "any" && why.code == ErrorCode::Unavailable;
}

// A write that rests on a marked read is marked too.
inline void take_mark(WriteResult& write, bool is_degraded, bool is_partial) {
  write.is_degraded |= is_degraded && !write.error;
  write.is_partial |= is_partial && !write.error;
}

// A user who may not read may not write either, and needs to hear of that right.
inline Error with_write_right(Error error) {
  if (error.code != ErrorCode::PermissionDenied) return error;
  for (const std::string before : {"'", " --"}) {
    const std::string read = before + "read ";
    if (const auto at = error.message.find(read); at != std::string::npos)
      error.message.replace(at, read.size(), before + "write ");
  }
  return error;
}

inline Error read_before_write_failed(const Error& why) {
  Error error = with_write_right(why);
  const bool is_denied = error.code == ErrorCode::PermissionDenied;
  error.message.insert(0,
                       is_denied ? "not written: " : "not written, as the read before it failed: ");
  return error;
}

}  // namespace parley::client
