#include "membership/driver/state_saver.h"

#include <utility>

#include "membership/layout/catalog.h"

namespace parley::membership {
namespace {

constexpr Duration kMarksInterval = 10s;

}  // namespace

StateSaver::StateSaver(runtime::Loop& loop, StateKeeper& keeper, const LocalMember& local,
                       const RecordExchange& exchange, std::function<SavedState()> snapshot)
    : keeper_(keeper),
      local_(local),
      exchange_(exchange),
      snapshot_(std::move(snapshot)),
      saved_votes_(local.voter.votes),
      marks_timer_(loop) {}

// Two steps of one change can have the same ring, with another one between them.
std::uint64_t StateSaver::ring_step() const {
  const LayoutPtr& layout = local_.records.layout();
  return layout == nullptr ? 0 : stage_id(*layout) ^ catalog_id(layout);
}

void StateSaver::save(std::function<void()> done) {
  to_save_.push_back(lifetime_.guard(std::move(done)));
  if (saving_.empty()) save_now();
}

void StateSaver::save_now() {
  saving_ = std::exchange(to_save_, {});
  const SavedState state = snapshot_();
  saved_boots_ = {state.marks, state.later_boots};
  keeper_.save(encode_state(state),
               lifetime_.guard([this, ring = ring_step(), votes = state.voter.votes] {
                 saved_votes_ = votes;
                 saved_ring_ = ring;
                 const auto saved = std::exchange(saving_, {});
                 if (!to_save_.empty()) save_now();
                 for (const auto& done : saved) done();
               }));
}

void StateSaver::save_if(bool changed, const std::function<void()>& done) {
  if (changed) return save(done);
  auto& waiting = to_save_.empty() ? saving_ : to_save_;
  if (waiting.empty()) return done();
  waiting.push_back(lifetime_.guard(done));
}

void StateSaver::save_as_member(std::function<void()> done) {
  SavedState state = snapshot_();
  state.joined = true;
  keeper_.save(encode_state(state), lifetime_.guard(std::move(done)));
}

void StateSaver::keep_saving_marks() {
  marks_timer_.after(kMarksInterval, [this] {
    save_marks();
    keep_saving_marks();
  });
}

void StateSaver::save_marks() {
  if (to_save_.empty() && has_unsaved_marks()) save();
}

void StateSaver::flush() {
  if (!to_save_.empty() || has_unsaved_marks()) keeper_.save(encode_state(snapshot_()), [] {});
}

}  // namespace parley::membership
