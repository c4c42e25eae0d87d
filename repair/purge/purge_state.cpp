#include "repair/purge/purge_state.h"

#include "repair/purge/purge_messages.h"
#include "runtime/rpc/rpc_message.h"

namespace parley::repair {
namespace {

constexpr std::uint8_t kPurgeStateFormat = 1;
// This form lasts until the next start. Earlier versions refuse it, and so lose no only copies.
constexpr std::uint8_t kPurgeStateFormatKept = 2;
constexpr std::uint8_t kErasesInPlace = 2;

std::uint8_t format_of(const PurgeState& state) {
  return state.kept.empty() ? kPurgeStateFormat : kPurgeStateFormatKept;
}

}  // namespace

Result<PurgeState> PurgeState::of(const storage::Store& store) {
  const auto stored = store.named(kName);
  return stored ? decode(*stored) : PurgeState{};
}

void PurgeState::note_old_rows() {
  const auto step = static_cast<PurgeStep>(numbers.stage % kPurgeSteps);
  if (numbers.horizon.millis > 0 || step == PurgeStep::CompareAgain)
    numbers.stage = numbers.fence = 0;
}

Result<PurgeState> PurgeState::decode(ByteView bytes) {
  ByteReader in(bytes);
  const auto format = in.number<std::uint8_t>();
  PurgeState state{runtime::read_purge_numbers(in),
                   {static_cast<std::int64_t>(in.number<std::uint64_t>())}};
  const auto next_start = in.number<std::uint8_t>();
  state.sets_aside = next_start != 0;
  state.erases_in_place = next_start == kErasesInPlace;
  auto count = format == kPurgeStateFormatKept ? in.number<std::uint32_t>() : 0;
  for (; count > 0 && in.ok(); --count) state.kept.insert(in.number<storage::KeyspaceNumber>());
  if (in.complete() && format == format_of(state)) return state;
  return Error{ErrorCode::Damaged, "what this node has stored about purges is unreadable"};
}

Bytes PurgeState::encode() const {
  ByteWriter out;
  out.number(format_of(*this));
  runtime::write_purge_numbers(out, numbers);
  out.number(static_cast<std::uint64_t>(kept_old_disk.millis));
  out.number(erases_in_place ? kErasesInPlace : static_cast<std::uint8_t>(sets_aside));
  if (!kept.empty()) out.number(static_cast<std::uint32_t>(kept.size()));
  for (const storage::KeyspaceNumber keyspace : kept) out.number(keyspace);
  return out.take();
}

}  // namespace parley::repair
