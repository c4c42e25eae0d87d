#include "tools/cli/stream/handled_puts.h"

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::cli {
namespace {

std::pair<std::uint64_t, std::uint64_t> hashes_of_put(const client::FeedEvent& event) {
  std::uint64_t state = hash64(event.context);
  for (const client::Value& value : event.values) {
    state += static_cast<std::uint64_t>(value.expires.millis);
    state = hash64(value.value, hash64(value.version, state));
  }
  return {hash64(event.key), state};
}

}  // namespace

bool HandledPuts::contains(const client::FeedEvent& event) const {
  return !hashes_.empty() && std::ranges::count(hashes_, hashes_of_put(event)) > 0;
}

bool HandledPuts::forget_for(const client::FeedEvent& event) {
  const bool is_reset = event.kind == client::FeedEvent::Kind::Reset;
  const std::uint64_t key = hash64(event.key);
  return std::erase_if(hashes_, [&](const auto& one) { return is_reset || one.first == key; }) > 0;
}

void HandledPuts::add(const client::FeedEvent& event) {
  if (!event.values.empty()) hashes_.push_back(hashes_of_put(event));
  if (hashes_.size() > kMaxKeys) hashes_.pop_front();
}

Bytes HandledPuts::encode() const {
  ByteWriter out;
  for (const auto& [key, state] : hashes_) {
    out.number(key);
    out.number(state);
  }
  return out.take();
}

HandledPuts HandledPuts::decode(ByteView bytes) {
  HandledPuts puts;
  ByteReader in(bytes);
  puts.hashes_.resize(std::min(bytes.size() / (2 * sizeof(std::uint64_t)), kMaxKeys));
  for (auto& one : puts.hashes_) one = {in.number<std::uint64_t>(), in.number<std::uint64_t>()};
  return puts;
}

}  // namespace parley::cli
