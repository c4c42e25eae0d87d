#include "membership/identity/exclusion.h"

#include "base/codec.h"

namespace parley::membership {
namespace {

constexpr std::uint8_t kExclusionFormat = 1;

}  // namespace

Bytes Exclusion::encode() const {
  ByteWriter out;
  out.number(kExclusionFormat);
  out.number(static_cast<std::uint8_t>(kind));
  out.raw(member.view());
  return out.take();
}

Result<Exclusion> Exclusion::decode(const std::optional<Bytes>& stored) {
  if (!stored) return Exclusion{};
  ByteReader in(*stored);
  const auto format = in.number<std::uint8_t>();
  const auto code = in.number<std::uint8_t>();
  const auto node = NodeId::from_bytes(in.raw(16));
  if (!in.complete() || format != kExclusionFormat || !node ||
      code > static_cast<std::uint8_t>(Kind::Clone)) {
    return Error{ErrorCode::Damaged,
                 "the record of whether this node was removed or replaced is unreadable: export "
                 "what you need, and start with an empty --data-dir"};
  }
  return Exclusion{static_cast<Kind>(code), *node};
}

}  // namespace parley::membership
