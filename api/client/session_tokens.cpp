#include "api/client/session_tokens.h"

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::client {
namespace {

constexpr std::uint8_t kTokenFormat = 1, kEnvelopeFormat = 5;
constexpr std::size_t kIdBytes = 8, kChecksumBytes = 4;
// A context begins with its format and a code of 16 bytes.
constexpr std::size_t kSealBytes = 17;

// The context of a CRDT is wrapped with what only a delete needs.
ByteView inner_context(ByteView context) {
  ByteReader in(context);
  return in.number<std::uint8_t>() == kEnvelopeFormat ? in.sized() : context;
}

// The cluster's seal covers the stamp, so a context that only claims to have one is refused.
std::uint64_t stamp_of(ByteView context) {
  ByteReader in(context);
  const auto seal = in.number<std::uint8_t>();
  in.raw(kSealBytes - 1);
  const auto form = in.number<std::uint8_t>();
  return (seal == 1 || seal == 2) && (form == 2 || form == 3) ? in.number<std::uint64_t>() : 0;
}

Bytes checksum_of(ByteView body) { return sha256(body).substr(0, kChecksumBytes); }

std::string_view unquoted(std::string_view text) {
  constexpr std::string_view kPadding = " \t\r\n\"";
  text.remove_prefix(std::min(text.find_first_not_of(kPadding), text.size()));
  return text.substr(0, text.find_last_not_of(kPadding) + 1);
}

}  // namespace

Bytes latest_stamped(std::span<const Bytes> contexts) {
  ByteView latest;
  for (const Bytes& one : contexts) {
    if (stamp_of(one) != 0 && stamp_of(one) >= stamp_of(latest)) latest = one;
  }
  return Bytes(latest);
}

SessionTokens::Mark SessionTokens::mark_of(bool is_degraded, bool is_partial) {
  if (is_partial) return Mark::Partial;
  return is_degraded ? Mark::Degraded : Mark::None;
}

Bytes SessionTokens::id_of(std::string_view keyspace, ByteView key) {
  Bytes name(keyspace.empty() ? "default" : keyspace);
  return sha256(name.append(1, '\0').append(key)).substr(0, kIdBytes);
}

std::optional<SessionTokens> SessionTokens::parse(std::string_view token) {
  token = token.size() > 2 * kMaxTokenSize ? token : unquoted(token);
  if (token.empty()) return SessionTokens();
  const auto bytes = token.size() > kMaxTokenSize ? std::nullopt : from_base64url(token);
  if (!bytes || bytes->size() <= kChecksumBytes) return std::nullopt;
  const ByteView body = ByteView(*bytes).substr(0, bytes->size() - kChecksumBytes);
  ByteReader in(body);
  if (!bytes->ends_with(checksum_of(body)) || in.number<std::uint8_t>() != kTokenFormat)
    return std::nullopt;
  SessionTokens session;
  while (in.left() > 0) {
    const Bytes id(in.raw(kIdBytes));
    const std::size_t count = in.number<std::uint8_t>();
    if (count == 0 || count > kMaxContextsInToken) return std::nullopt;
    for (std::size_t i = 0; i < count; ++i) {
      const ByteView context = in.raw(in.number<std::uint16_t>());
      if (context.size() <= kSealBytes || context.front() == kEnvelopeFormat) return std::nullopt;
      session.replace(id, {}, context);
    }
  }
  return session;
}

std::string SessionTokens::token(std::size_t max_size) const {
  const std::size_t room = std::min(max_size, kMaxTokenSize) * 3 / 4;
  Bytes body;
  for (auto used = by_use_.rbegin(); used != by_use_.rend(); ++used) {
    const std::vector<Bytes>& contexts = entries_.at(used->second).contexts;
    if (contexts.size() > kMaxContextsInToken) continue;
    ByteWriter entry;
    entry.raw(used->second);
    entry.number(static_cast<std::uint8_t>(contexts.size()));
    for (const Bytes& context : contexts) {
      entry.number(static_cast<std::uint16_t>(context.size()));
      entry.raw(context);
    }
    if (1 + entry.bytes().size() + body.size() + kChecksumBytes <= room)
      body.insert(0, entry.bytes());
  }
  if (body.empty()) return {};
  body.insert(0, 1, static_cast<char>(kTokenFormat));
  return to_base64url(body + checksum_of(body));
}

std::vector<Bytes> SessionTokens::of(const Bytes& id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? std::vector<Bytes>() : found->second.contexts;
}

void SessionTokens::note_read(const Bytes& id, std::span<const Bytes> sent, ByteView context,
                              Mark mark) {
  const bool keeps_sent = mark == Mark::Partial || (context.empty() && mark == Mark::None);
  replace(id, keeps_sent ? sent.first(0) : sent, context);
}

void SessionTokens::replace(const Bytes& id, std::span<const Bytes> used, ByteView context) {
  context = inner_context(context);
  std::vector<Bytes> contexts = of(id);
  std::erase_if(contexts, [&](const Bytes& held) {
    return held == context || (stamp_of(held) != 0 && stamp_of(held) < stamp_of(context)) ||
           std::ranges::count(used, ByteView(held), inner_context) > 0;
  });
  if (!context.empty()) contexts.emplace_back(context);
  if (contexts.size() > kMaxContextsOfKey) contexts.erase(contexts.begin());
  if (const auto old = entries_.extract(id)) by_use_.erase(old.mapped().last_use);
  if (contexts.empty()) return;
  entries_.emplace(id, Entry{std::move(contexts), ++uses_});
  by_use_.emplace(uses_, id);
  if (entries_.size() > kMaxKeys) entries_.erase(by_use_.extract(by_use_.begin()).mapped());
}

}  // namespace parley::client
