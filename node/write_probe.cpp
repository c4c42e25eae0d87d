#include "node/write_probe.h"

#include <algorithm>
#include <utility>

#include "api/schema/unwritable.h"
#include "node/level_probe.h"

namespace parley::node {
namespace {

// The status waits half as long for a member. Of a silent one it tells what that said last.
constexpr Duration kProbeStatusTimeout = 1s;
// A status calls every member, so a large cluster keeps it longer.
constexpr Duration kMinStatusLife = 1s, kStatusLifePerMember = 100ms;

}  // namespace

void WriteProbe::probe(const std::string& keyspace, const std::string& level,
                       const std::function<void(Status)>& done) {
  if (loop_.now() < fresh_until_) return done(judge(keyspace, level));
  waiting_.emplace_back([this, keyspace, level, done] { done(judge(keyspace, level)); });
  if (waiting_.size() > 1) return;
  admin_.status(kProbeStatusTimeout,
                lifetime_.guard([this](const auto& status) { on_status(status); }));
}

void WriteProbe::on_status(const Result<client::ClusterStatus>& status) {
  unwritable_.clear();
  own_ = status ? Status(Done{}) : status.error();
  const membership::ViewPtr view = view_();
  if (status && view != nullptr) {
    for (const client::StatusRow& row : status->nodes) {
      const std::string failure = client::why_unwritable(row);
      if (failure.empty()) continue;
      if (row.node == to_text(view->self))
        own_ = Error{ErrorCode::Unavailable, "this node cannot store writes: " + failure};
      for (const membership::Member& member : view->members) {
        if (to_text(member.record.node) == row.node) unwritable_.insert(member.record.node);
      }
    }
    const Duration life = kStatusLifePerMember * std::ssize(status->nodes);
    fresh_until_ = loop_.now() + std::max(kMinStatusLife, life);
  }
  for (const auto& answer : std::exchange(waiting_, {})) answer();
}

Status WriteProbe::judge(const std::string& keyspace, const std::string& level) const {
  const membership::ViewPtr view = view_();
  if (view == nullptr) return Error{ErrorCode::NotReady, "this node is no member"};
  const Status met = level.empty() ? Done{} : probe_level(*view, keyspace, level, unwritable_);
  const bool is_wrong_question = !met && met.error().code == ErrorCode::InvalidArgument;
  return own_ || is_wrong_question ? met : own_;
}

}  // namespace parley::node
