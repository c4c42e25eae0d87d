#include "api/client/stranger.h"

#include <algorithm>

#include "runtime/rpc/frame.h"

namespace parley::client {
namespace {

constexpr std::size_t kShownMost = 40;

// The first line, if it is one that a person can read.
std::string greeting_in(ByteView first) {
  const ByteView line = first.substr(0, std::min(first.find_first_of("\r\n"), kShownMost));
  const bool readable =
      std::all_of(line.begin(), line.end(), [](char c) { return c >= ' ' && c <= '~'; });
  return readable ? std::string(line) : "";
}

}  // namespace

std::optional<std::string> stranger_of(ByteView first) {
  static const std::string kUsual = "; clients use 7400, or what its --client-port says";
  // A message begins with its number of segments less one; nobody sends more than 255.
  const bool message = first.size() < 4 || first.substr(1, 3) == ByteView("\0\0\0", 3);
  runtime::FrameDecoder peer(4096);
  peer.feed(first);
  if (first == runtime::kSecretRequired || (first.size() >= 8 && peer.next()))
    return "that is the peers' port" + kUsual;
  if (message) return std::nullopt;
  if (first.starts_with("HTTP/")) return "that is an HTTP port" + kUsual;
  const std::string greeting = greeting_in(first);
  return "what answers there is no Parley" + (greeting.empty() ? "" : ": \"" + greeting + "\"");
}

}  // namespace parley::client
