#include "repair/purge/compared_disks.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "repair/peer_calls.h"

namespace parley::repair {
namespace {

constexpr const char* kComparedDisksName = "purge_compared_disks";
constexpr int kMaxHistoryRounds = 3;

}  // namespace

bool ComparedDisks::advance() {
  const auto view = world_.view();
  if (is_done_ || view == nullptr) return true;
  if (!std::exchange(is_asking_, true)) {
    peers_.ask_all(*view, kPurge, {}, {.timeout = kPurge.max_timeout},
                   std::bind_front(&ComparedDisks::on_answers, this));
  }
  return false;
}

// Neither a broken link nor a full disk may hold up the purge, so the note may lack members or fail
// to be saved. Old disks then rely on the other members' notes, or keep what they have.
void ComparedDisks::on_answers(const membership::Answers<PurgeReport>& answers) {
  is_asking_ = false;
  const auto has_failed = [](const auto& one) { return !one.second; };
  if (std::ranges::any_of(answers, has_failed) && ++rounds_ < kMaxHistoryRounds) return;
  ByteWriter out;
  out.number(static_cast<std::uint64_t>(horizon_.millis));
  for (const auto& [node, report] : answers) {
    if (!report) continue;
    out.raw(node.view());
    out.sized(encode_history(report->history));
  }
  world_.store.put_named(kComparedDisksName, out.take(), [log = world_.log](const Status& saved) {
    if (!saved) log.warn("purge.disks_not_noted", {{"error", saved.error().message}});
  });
  is_done_ = true;
}

replication::DiskHistory compared_history(const storage::Store& store, const NodeId& node,
                                          WallTime horizon) {
  const Bytes stored = store.named(kComparedDisksName).value_or("");
  ByteReader in(stored);
  if (static_cast<std::int64_t>(in.number<std::uint64_t>()) < horizon.millis) return {};
  while (in.ok() && in.left() > 0) {
    const bool is_wanted = in.raw(sizeof(NodeId)) == node.view();
    const ByteView history = in.sized();
    if (is_wanted) return replication::decode_history(history);
  }
  return {};
}

}  // namespace parley::repair
