// What `watch` and `subscribe` share: taking the pages of a stream, and printing them.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/final_error.h"
#include "tools/cli/print/output.h"
#include "tools/cli/stream/stream_end.h"
#include "tools/cli/verbs/absent_members.h"

namespace parley::cli {

inline constexpr Duration kPageWait = 10s, kStreamPause = 200ms;

// Once a stream has begun, it outlasts any outage. nullopt: its end has come, or `failure` is set.
template <typename Page, typename Stream>
std::optional<Page> next_page(const CommandLine& line, Stream& stream, const StreamEnd& end,
                              Duration wait, bool has_begun, std::optional<Error>& failure) {
  for (bool has_failed = false; !end.has_come(); has_failed = true) {
    Result<Page> page = stream.next(has_failed ? Duration{} : wait);
    if (page && has_failed) print_note("the cluster answers again");
    if (page) return std::move(*page);
    if (stream.is_stopped()) break;
    const Error& error = page.error();
    if (!has_begun || is_final(error.code) || error.code == ErrorCode::Unauthenticated) {
      failure = error;
      break;
    }
    if (!has_failed) print_note("waiting for the cluster: " + cause_of_wait(line, error));
    end.sleep(std::max<Duration>(kStreamPause, error.retry_after_ms * 1ms));
  }
  return std::nullopt;
}

// False: the stream is to end.
inline bool print_to_stream(const StreamEnd& end, std::string_view text,
                            std::optional<Error>& failure) {
  const Result<bool> printed = end.print(text);
  if (!printed) failure = printed.error();
  return printed && *printed;
}

}  // namespace parley::cli
