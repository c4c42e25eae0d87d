// The real parts of a KvWorld, around a test's coordinator and view. The node reaches no peer and
// keeps no change logs.
#pragma once

#include "api/kv/access.h"
#include "api/kv/background_queue.h"
#include "api/kv/keyspace_editor.h"
#include "api/pubsub/broker.h"
#include "replication/feed/feed.h"
#include "replication/time/timekeeper.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/repair/memory_floor.h"

namespace parley::fake {

// Every proposal is reported as chosen, but no view changes.
struct AgreeingProposer final : membership::LayoutProposer {
  explicit AgreeingProposer(runtime::Loop& a_loop) : loop(a_loop) {}
  void propose(membership::Proposal, Chosen done) override {
    loop.post([done = std::move(done)] { done(std::make_shared<const membership::Layout>()); });
  }
  void spread(std::function<void(bool)> done) override { done(true); }

  runtime::Loop& loop;
};

// No size is known.
struct UnmeasuredTrash final : api::kv::TrashEditor {
  explicit UnmeasuredTrash(membership::LayoutProposer& a_proposer) : proposer(a_proposer) {}
  void propose(const std::set<std::string>&, Edit edit, Duration timeout, Chosen done) override {
    const auto apply = [edit = std::move(edit)](membership::Layout& layout) {
      membership::TrashAccount account;
      return edit(layout, account, fake::wall_at({}));
    };
    proposer.propose({apply, timeout},
                     [done = std::move(done)](const auto& chosen) { done(chosen, {}); });
  }

  membership::LayoutProposer& proposer;
};

struct KvParts {
  static constexpr std::size_t kCapacity = 2048;  // of the coordinator

  KvParts(runtime::Loop& a_loop, replication::Coordinator& a_coordinator,
          std::function<membership::ViewPtr()> a_view,
          membership::LayoutProposer* proposer = nullptr)
      : loop(a_loop),
        coordinator(a_coordinator),
        view(std::move(a_view)),
        trash(proposer != nullptr ? *proposer : agreeing),
        editor(trash.proposer, trash, loop, Random(1)) {}

  api::KvWorld world(const api::ServeOptions& options, const char* waiting_for = "",
                     api::auth::Authenticator* authenticator = nullptr) {
    return {options,        loop,   coordinator, view, [waiting_for] { return waiting_for; },
            authenticator,  editor, broker,      feed, background,
            degraded_reads, time};
  }

  runtime::Loop& loop;
  replication::Coordinator& coordinator;
  const std::function<membership::ViewPtr()> view;
  MetricRegistry metrics;
  repair::test::Switchboard board;
  repair::test::MemoryRpc rpc{board, loop, {}, {}};
  AgreeingProposer agreeing{loop};
  UnmeasuredTrash trash;
  api::kv::KeyspaceEditor editor;
  api::pubsub::Broker broker{loop, rpc, view, metrics};
  replication::Feed feed{{loop, rpc, nullptr, view}, coordinator, 4_KiB, metrics};
  api::kv::BackgroundQueue background{loop, coordinator, kCapacity, metrics, view};
  Counter degraded_reads;
  replication::ReplicationOptions time_options;
  runtime::PurgeNumbers purge_numbers;
  replication::Timekeeper time{
      loop,
      time_options,
      purge_numbers,
      {[this] { return membership::ClusterTime{loop.wall()}; }, [] { return std::nullopt; }}};
};

}  // namespace parley::fake
