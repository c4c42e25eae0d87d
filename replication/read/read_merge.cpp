#include "replication/read/read_merge.h"

#include <algorithm>

namespace parley::replication {

ReadMerge::ReadMerge(Bytes key, std::size_t owners, std::vector<std::size_t> order, Quorum required,
                     std::size_t majority)
    : key_(std::move(key)),
      slots_(owners),
      order_(std::move(order)),
      required_(required),
      majority_(majority) {}

void ReadMerge::begin_with(const VersionSet& set) {
  merged_ = set;
  if (!set.empty()) merged_digest_ = storage::record_digest(key_, merged_bytes());
}

std::size_t ReadMerge::count(State state) const {
  return static_cast<std::size_t>(std::count_if(
      slots_.begin(), slots_.end(), [state](const Slot& s) { return s.state == state; }));
}

std::size_t ReadMerge::count(Mend mend) const {
  return static_cast<std::size_t>(std::count_if(slots_.begin(), slots_.end(),
                                                [mend](const Slot& s) { return s.mend == mend; }));
}

std::size_t ReadMerge::asked() const { return slots_.size() - count(State::Unasked); }
std::size_t ReadMerge::answer_count() const { return count(State::Answered); }
std::size_t ReadMerge::repaired_count() const { return count(Mend::Done); }

std::size_t ReadMerge::agreed() const {
  return static_cast<std::size_t>(
      std::count_if(slots_.begin(), slots_.end(), [this](const Slot& s) { return agrees(s); }));
}

std::size_t ReadMerge::holders() const { return agreed() + repaired_count(); }

Quorum::Mask ReadMerge::those(State state) const {
  return Quorum::where(slots_, [state](const Slot& s) { return s.state == state; });
}

Quorum::Mask ReadMerge::those(Mend mend) const {
  return Quorum::where(slots_, [mend](const Slot& s) { return s.mend == mend; });
}

Quorum::Mask ReadMerge::holding() const {
  return Quorum::where(slots_, [this](const Slot& s) { return agrees(s) || s.mend == Mend::Done; });
}

ReadMerge::Step ReadMerge::step() const {
  if (!required_.is_met(those(State::Answered))) {
    Quorum::Mask possible = 0;
    for (const std::size_t i : order_) {
      if (slots_[i].state != State::Failed) possible |= Quorum::bit(i);
    }
    return required_.is_met(possible) ? Step::Ask : Step::Unavailable;
  }
  if (is_held_) return Step::Ask;
  if (waits_for_ != 0 && (waits_for_ & those(State::Asked)) != 0) return Step::Ask;
  // A key that nobody has ever seen needs no copy anywhere.
  if (!repairs() || merged_.empty() || required_.is_met(holding())) return Step::Answer;
  Quorum::Mask possible = holding() | those(Mend::Sent) | those(Mend::Late);
  for (const std::size_t i : order_) {
    if (may_mend(slots_[i])) possible |= Quorum::bit(i);
  }
  return required_.is_met(possible) ? Step::Repair : Step::Unavailable;
}

std::vector<std::size_t> ReadMerge::to_ask(std::size_t extra) {
  Quorum::Mask coming = those(State::Answered) | those(State::Asked);
  std::vector<std::size_t> next;
  if (extra == 0 && required_.is_met(coming)) return next;
  next.reserve(order_.size());
  for (const std::size_t i : order_) {
    if (slots_[i].state != State::Unasked) continue;
    if (!required_.needs(i, coming)) {
      if (extra == 0) continue;
      --extra;
    }
    slots_[i].state = State::Asked;
    next.push_back(i);
    coming |= Quorum::bit(i);
  }
  return next;
}

std::optional<std::size_t> ReadMerge::next() const {
  const auto at =
      std::ranges::find(order_, State::Unasked, [this](std::size_t i) { return slots_[i].state; });
  return at == order_.end() ? std::nullopt : std::optional(*at);
}

std::vector<std::size_t> ReadMerge::awaited() const {
  std::vector<std::size_t> out;
  for (const std::size_t i : order_) {
    if (slots_[i].state == State::Asked && !slots_[i].claims) out.push_back(i);
  }
  return out;
}

Status ReadMerge::answered(std::size_t owner, ReadAnswer answer) {
  Slot& slot = slots_.at(owner);
  // What comes after repair began changes nothing: the answer is settled by then.
  if (slot.state != State::Asked || mending_) return Done{};
  if (guess_ != 0 && answer.digest == guess_ && !answer.has_set() && guessed_ != Guess::Right) {
    slot.claims = guessed_ == Guess::Open;
    if (!slot.claims) slot.state = State::Unasked;
    return Done{};
  }
  if (answer.digest != 0 && answer.digest != merged_digest_ && answer.has_set()) {
    Status taken = take(answer);
    if (!taken) {
      failed(owner);
      return taken;
    }
  }
  slot.state = State::Answered;
  slot.digest = answer.digest;
  settle_claims(answer.digest);
  return Done{};
}

void ReadMerge::settle_claims(std::uint64_t answered) {
  if (guess_ == 0 || guessed_ == Guess::Right) return;
  const bool is_right = answered == guess_ || merged_digest_ == guess_;
  guessed_ = is_right ? Guess::Right : Guess::Wrong;
  for (Slot& slot : slots_) {
    if (!slot.claims) continue;
    slot = is_right ? Slot{.state = State::Answered, .digest = guess_} : Slot{};
  }
}

std::size_t ReadMerge::claims() const {
  return static_cast<std::size_t>(std::ranges::count(slots_, true, &Slot::claims));
}

// Joins a set that differs from the merged one.
Status ReadMerge::take(ReadAnswer& answer) {
  if (!answer.set) {
    auto set = VersionSet::decode(answer.bytes);
    if (!set) return set.error();
    answer.set = std::move(*set);
  }
  if (merged_.empty()) {
    merged_ = std::move(*answer.set);
    merged_digest_ = answer.digest;
    merged_bytes_ = std::move(answer.bytes);
    return Done{};
  }
  if (merged_.merge(*answer.set)) ++discarded_;
  merged_bytes_ = merged_.encode();
  merged_digest_ = storage::record_digest(key_, merged_bytes_);
  return Done{};
}

const Bytes& ReadMerge::merged_bytes() {
  if (merged_bytes_.empty() && !merged_.empty()) merged_bytes_ = merged_.encode();
  return merged_bytes_;
}

void ReadMerge::failed(std::size_t owner) {
  Slot& slot = slots_.at(owner);
  if (slot.state != State::Asked) return;
  slot.state = State::Failed;
  settle_claims(0);
}

std::vector<std::size_t> ReadMerge::to_repair() {
  mending_ = true;
  Quorum::Mask coming = holding() | those(Mend::Sent);
  std::vector<std::size_t> next;
  const auto take = [&](auto test) {
    for (const std::size_t i : order_) {
      if (!required_.needs(i, coming)) continue;
      if (!may_mend(slots_[i]) || !test(slots_[i].state)) continue;
      slots_[i].mend = Mend::Sent;
      next.push_back(i);
      coming |= Quorum::bit(i);
    }
  };
  take([](State s) { return s == State::Answered; });
  take([](State s) { return s == State::Asked || s == State::Unasked; });
  return next;
}

void ReadMerge::repaired(std::size_t owner) {
  if (is_awaited(slots_.at(owner))) slots_[owner].mend = Mend::Done;
}

void ReadMerge::repair_failed(std::size_t owner) {
  if (is_awaited(slots_.at(owner))) slots_[owner].mend = Mend::Failed;
}

void ReadMerge::repair_late(std::size_t owner) {
  if (slots_.at(owner).mend == Mend::Sent) slots_[owner].mend = Mend::Late;
}

std::vector<std::size_t> ReadMerge::stale() const {
  std::vector<std::size_t> out;
  if (merged_.empty()) return out;
  for (std::size_t i = 0; i < slots_.size(); ++i) {
    const Slot& slot = slots_[i];
    const bool differs = slot.state == State::Answered && slot.digest != merged_digest_;
    if (differs && slot.mend != Mend::Done) out.push_back(i);
  }
  return out;
}

}  // namespace parley::replication
