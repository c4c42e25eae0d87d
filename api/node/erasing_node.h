// ErasingNode: a life of a node whose file is from before a purge, and could not be set aside. It
// opens no port, so nothing of that file is served or spread. It only erases, and begins again.
#pragma once

#include "api/node/node.h"
#include "repair/purge/old_data_eraser.h"

namespace parley::api {

class ErasingNode final : public Node {
 public:
  static bool is_needed(const storage::Store& store) {
    const auto state = repair::PurgeState::of(store);
    return state && state->sets_aside;
  }

  ErasingNode(std::unique_ptr<storage::Store> store, runtime::Loop& loop, const Logger& log,
              const NodeEvents& events)
      : loop_(loop),
        store_(std::move(store)),
        eraser_(loop, *store_, *repair::PurgeState::of(*store_), log.on_floor("repair"),
                [begin_again = events.begin_again] {
                  begin_again({ErrorCode::NotReady, "the data from before a purge is erased"});
                }) {}

  void stop(std::function<void()> done) override { loop_.post(std::move(done)); }
  std::optional<std::string> not_ready() const override { return eraser_.state(); }
  void heed(const RingOrder&, std::function<void(Result<std::string>)> done) override {
    done(Error{ErrorCode::NotReady, eraser_.state(), 500});
  }
  membership::ViewPtr view() const override { return nullptr; }
  membership::LayoutProposer* layouts() override { return nullptr; }
  void keys_changed() override {}
  FaultDesk* fault_desk() override { return nullptr; }

 private:
  runtime::Loop& loop_;
  const std::unique_ptr<storage::Store> store_;
  repair::OldDataEraser eraser_;
};

}  // namespace parley::api
