#include "node/uncovered_mark.h"

#include "base/codec.h"

namespace parley::node {
namespace {

struct StoredUncovered {
  std::uint64_t stage = 0;
  WallTime purge_mark;
  std::optional<storage::Uncovered> tokens;
};

StoredUncovered decode_uncovered(ByteView bytes) {
  ByteReader in(bytes);
  return {in.number<std::uint64_t>(),
          {static_cast<std::int64_t>(in.number<std::uint64_t>())},
          storage::Uncovered::decode(in.raw(in.left()))};
}

}  // namespace

void UncoveredMark::add(storage::NamedValues& named, const storage::Uncovered& more) {
  const auto stored = named.find(repair::PurgeState::kName);
  if (more.is_empty() || stored == named.end()) return;
  auto purge = repair::PurgeState::decode(stored->second);
  if (!purge) return;
  const bool was_old = purge->sets_aside || purge->numbers.stage == 0;
  StoredUncovered mark =
      was_old ? decode_uncovered(named[kName])
              : StoredUncovered{purge->numbers.stage, purge->numbers.mark, storage::Uncovered()};
  // What is about to be set aside needs no second verdict.
  if (!purge->sets_aside) purge->note_old_rows();
  stored->second = purge->encode();
  if (!mark.tokens || (!was_old && purge->numbers.stage != 0)) return;
  mark.tokens->add(more);
  ByteWriter out;
  out.number(mark.stage);
  out.number(static_cast<std::uint64_t>(mark.purge_mark.millis));
  out.raw(mark.tokens->encode());
  named[kName] = out.take();
}

std::optional<storage::Uncovered> UncoveredMark::old_part(const storage::Store& store,
                                                          const repair::PurgeState& purge) {
  const StoredUncovered mark = decode_uncovered(store.named(kName).value_or(""));
  if (!mark.tokens || mark.tokens->is_everything()) return std::nullopt;
  // Stages begin anew where all members have salvaged, so they alone do not tell.
  const bool is_passed = mark.stage < purge.numbers.fence || mark.purge_mark < purge.numbers.mark;
  return is_passed ? std::nullopt : mark.tokens;
}

void UncoveredMark::clear(storage::NamedValues& named) {
  if (const auto found = named.find(kName); found != named.end()) found->second.clear();
}

}  // namespace parley::node
