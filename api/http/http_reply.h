// One answer on an HTTP port.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/units.h"

namespace parley::api {

inline constexpr const char* kPlainText = "text/plain; charset=utf-8";
inline constexpr const char* kJsonType = "application/json";

class BodyStream;

struct HttpReply {
  unsigned status = 200;
  const char* type = kPlainText;
  std::string body;
  std::vector<std::pair<const char*, std::string>> headers = {};  // besides Content-Type
  bool is_last = false;                                           // the connection ends after it
  std::shared_ptr<void> held = {};          // let go once the client has the answer
  std::shared_ptr<BodyStream> stream = {};  // in place of `body`; the connection ends after it
};

// "Not Found".
const char* status_text(unsigned status);
// All that is sent before the body.
std::string reply_head(const HttpReply& reply, WallTime now);

}  // namespace parley::api
