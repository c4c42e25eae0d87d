#include "migration/layout/old_state.h"

#include "base/codec.h"
#include "base/hash.h"
#include "membership/layout/layout_codec.h"

namespace parley::migration {
namespace {

// Each form adds fields before the checksum: the second the marks of boots, and the third the
// layout and the votes.
constexpr std::uint16_t kFormWithMarks = 2, kFormWithLayout = 3;
constexpr std::size_t kChecksumBytes = sizeof(std::uint64_t);

}  // namespace

std::optional<membership::SavedState> read_old_state(ByteView bytes) {
  ByteReader in(bytes);
  const auto magic = in.number<std::uint32_t>();
  const auto form = in.number<std::uint16_t>();
  if (!in.ok() || in.left() < kChecksumBytes || form == 0 ||
      form >= row_of(membership::kOldestRelease).state_form) {
    return std::nullopt;
  }
  const ByteView fields = in.raw(in.left() - kChecksumBytes);
  if (in.number<std::uint64_t>() != hash64(bytes.substr(0, bytes.size() - kChecksumBytes)))
    return std::nullopt;

  ByteWriter out;
  out.number(magic);
  out.number(kFormWithLayout);
  out.raw(fields);
  if (form < kFormWithMarks) out.number(std::uint32_t{0});
  if (form < kFormWithLayout) {
    out.sized(encode(membership::LayoutNews{}));
    out.sized(encode(membership::VoterState{}));
  }
  out.number(hash64(out.bytes()));
  auto state = membership::decode_state(out.bytes());
  if (!state) return std::nullopt;
  return std::move(*state);
}

}  // namespace parley::migration
