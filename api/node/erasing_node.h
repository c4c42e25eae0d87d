// ErasingNode: a life of a node whose file is from before a purge, and could not be set aside. It
// opens no port, so nothing of that file is served or spread. It waits for room, or erases the old
// data if the operator allows that, and then begins again.
#pragma once

#include <algorithm>
#include <optional>

#include "api/node/node.h"
#include "api/node/uncovered_mark.h"
#include "repair/purge/old_data_eraser.h"

namespace parley::api {

class ErasingNode final : public Node {
 public:
  static bool is_needed(const storage::Store& store) {
    const auto state = repair::PurgeState::of(store);
    return state && state->sets_aside;
  }

  ErasingNode(std::unique_ptr<storage::Store> store, bool may_erase, runtime::Loop& loop,
              const Logger& log, const NodeEvents& events)
      : loop_(loop), store_(std::move(store)), begin_again_(events.begin_again), timer_(loop) {
    const repair::PurgeState purge = *repair::PurgeState::of(*store_);
    const auto part = UncoveredMark::old_part(*store_, purge);
    if (may_erase || purge.erases_in_place) {
      eraser_.emplace(loop, *store_, purge, part, log.on_floor("repair"), [this] {
        begin_again_({ErrorCode::NotReady, "the data from before a purge is erased"});
      });
      return;
    }
    // The room that there is now has not been enough, whatever the file system says.
    const std::uint64_t free = store_->room().free_bytes;
    needed_bytes_ = part ? std::max(estimated_bytes(*part), free + free / 4)
                         : std::max(store_->bytes_on_disk(), free);
    log.on_floor("repair").error("purge.old_disk_waits", {{"reason", state()}});
    wait_for_room();
  }

  void stop(std::function<void()> done) override { loop_.post(std::move(done)); }
  std::optional<std::string> not_ready() const override { return state(); }
  void heed(const RingOrder&, std::function<void(Result<std::string>)> done) override {
    done(Error{ErrorCode::NotReady, state(), 500});
  }
  membership::ViewPtr view() const override { return nullptr; }
  membership::LayoutProposer* layouts() override { return nullptr; }
  void keys_changed() override {}
  FaultDesk* fault_desk() override { return nullptr; }

 private:
  // For the ranges that leave as a whole, and two more: one to rewrite, and one for single tokens.
  // Ranges may be uneven, so each attempt that fails asks for a quarter more.
  std::uint64_t estimated_bytes(const storage::Uncovered& part) const {
    std::uint64_t ranges = 2;
    for (storage::RangeNumber range = 0; range < storage::kRanges; ++range) {
      if (part.contains(storage::first_token_of(range))) ++ranges;
    }
    return store_->bytes_on_disk() / storage::kRanges * ranges * 5 / 4;
  }
  std::string state() const {
    if (eraser_) return eraser_->state();
    return "rebuilding: the disk is from before a purge, and needs " +
           std::to_string(needed_bytes_ / 1_MiB + 1) +
           " MiB free beyond its reserve to set that data aside; make room, or start with --set "
           "purge.erase_old_disk=true, which loses the writes that no other node has";
  }
  void wait_for_room() {
    timer_.after(1s, [this] {
      if (store_->room().free_bytes <= needed_bytes_) return wait_for_room();
      begin_again_({ErrorCode::NotReady, "the disk has room to set its old data aside"});
    });
  }

  runtime::Loop& loop_;
  const std::unique_ptr<storage::Store> store_;
  const std::function<void(const Error&)> begin_again_;
  std::optional<repair::OldDataEraser> eraser_;
  std::uint64_t needed_bytes_ = 0;
  runtime::Timer timer_;
};

}  // namespace parley::api
