#include "migration/database/row_format.h"

#include "base/codec.h"

namespace parley::migration {
namespace {

constexpr ByteView kReferenceMark = "\xff";
constexpr std::size_t kReferenceBytes = 25;  // before the checks

std::uint32_t row_check(ByteView row_key, ByteView bytes) {
  return static_cast<std::uint32_t>(storage::record_digest(row_key, bytes));
}

}  // namespace

std::optional<Reference> Reference::decode(ByteView row_key, ByteView column) {
  ByteReader in(column);
  if (in.raw(1) != kReferenceMark) return std::nullopt;
  Reference out;
  for (BlobRef* blob : {&out.key_rest, &out.value}) {
    blob->id = static_cast<std::int64_t>(in.number<std::uint64_t>());
    blob->bytes = in.number<std::uint32_t>();
  }
  const auto check = in.number<std::uint32_t>(), rest_check = in.number<std::uint32_t>();
  if (!in.ok() || check != row_check(row_key, column.substr(0, kReferenceBytes))) {
    return std::nullopt;
  }
  const ByteView rest = in.raw(in.left());
  if (rest_check == row_check(row_key, rest)) out.in_row = rest;
  return out;
}

}  // namespace parley::migration
