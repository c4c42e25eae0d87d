#include "migration/layout/waiting_node.h"

#include <utility>

#include "base/join_all.h"
#include "membership/driver/recent_lines.h"
#include "membership/peer_calls.h"
#include "migration/layout/old_state.h"
#include "migration/layout/peer_calls.h"
#include "migration/layout/upgrade_wait.h"
#include "node/node_security.h"
#include "node/seed_book.h"
#include "node/start/node_identity.h"
#include "node/store_state_keeper.h"
#include "runtime/rpc/handlers.h"
#include "runtime/rpc/open_calls.h"

namespace parley::migration {
namespace {

constexpr Duration kCallTimeout = 2s;
constexpr Duration kWaitLogInterval = 30s;

std::optional<membership::SavedState> old_state_of(const storage::Store& store) {
  return read_old_state(store.named(membership::kStateName).value_or(""));
}

const char* advice_after(const ring::RingRecord& change) {
  if (change.comes() || change.slots.empty()) return "it joins again by itself";
  return change.goes() ? "repeat parley decommission" : "repeat the change of its weight or rack";
}

class WaitingNode final : public node::Node {
 public:
  WaitingNode(const node::NodeConfig& config, std::vector<std::string> without,
              std::unique_ptr<storage::Store> store, runtime::Loop& loop, runtime::Network& network,
              Random random, const Logger& log, MetricRegistry& metrics, node::NodeEvents events,
              runtime::Resolver* resolver)
      : config_(config),
        without_(std::move(without)),
        loop_(loop),
        log_(log.on_floor("migration")),
        metrics_(metrics),
        events_(std::move(events)),
        security_({config, loop, network, network, log_, metrics}, random),
        store_(std::move(store)),
        seeds_(
            config.seeds,
            {{config.listen, config.peer_port}, config.reached_at(), config.machine_addresses},
            resolver, [] { return true; }, loop, log_) {
    timer_.after(0s, [this] {
      node::keep_secured_mark(config_, *store_, lifetime_.guard([this](const Status& kept) {
        const Status started = kept ? start() : kept;
        if (!started) events_.failed(started.error());
      }));
    });
  }
  ~WaitingNode() override { store_->finish(); }

  void stop(std::function<void()> done) override {
    lifetime_.reset();
    timer_.cancel();
    loop_.post(std::move(done));
  }
  // The probes need no login, so in a secured cluster they name no member.
  std::optional<std::string> not_ready() const override {
    if (awaited_.empty()) return "this node is starting";
    return "it waits for " + (config_.keys.secrets.empty()
                                  ? awaited_
                                  : "the upgrade of other members, which its log names");
  }
  void heed(const client::RingOrder&, std::function<void(Result<std::string>)> done) override {
    done(Error{ErrorCode::NotReady, *not_ready(), 500});
  }
  membership::ViewPtr view() const override { return nullptr; }
  membership::LayoutProposer* layouts() override { return nullptr; }
  void keys_changed() override { security_.keys_changed(); }
  api::FaultDesk* fault_desk() override { return nullptr; }

 private:
  Status start();
  void begin_round();
  void ask(const Endpoint& at, JoinAll<Done>& round);
  void end_round();

  const node::NodeConfig& config_;
  const std::vector<std::string> without_;
  runtime::Loop& loop_;
  const Logger log_;
  MetricRegistry& metrics_;
  const node::NodeEvents events_;
  node::NodeSecurity security_;
  std::unique_ptr<storage::Store> store_;
  node::StoreStateKeeper keeper_{*store_, loop_, log_};
  node::SeedBook seeds_;

  NodeId self_;
  std::optional<UpgradeWait> wait_;
  std::unique_ptr<runtime::Rpc> rpc_;
  std::optional<runtime::Handlers> handlers_;
  std::optional<runtime::OpenCalls> calls_;
  std::string awaited_;
  membership::RecentLines logged_;
  runtime::Timer timer_{loop_};
  Lifetime lifetime_;
};

// This node names no cluster in its hello, so that no member takes it for one that is up.
Status WaitingNode::start() {
  const auto identity = node::read_identity(*store_);
  if (!identity) return identity.error();
  self_ = identity->node;
  wait_.emplace(old_state_of(*store_).value(), self_, identity->rebuild_mark > 0,
                UpgradeWait::Flags{without_, config_.features != membership::kFeatures});
  auto rpc =
      runtime::make_rpc(config_.rpc, {self_, identity->generation, {}, wait_->saved().cluster_name},
                        {config_.listen, config_.peer_port}, loop_, security_.peers(),
                        log_.on_floor("runtime"), metrics_, config_.reached_at());
  if (!rpc) return rpc.error();
  rpc_ = std::move(*rpc);
  calls_.emplace(loop_, *rpc_);
  handlers_.emplace(*rpc_);
  // An empty node that asks must not found a second cluster meanwhile.
  handlers_->serve(membership::kJoinAsk, [this](const membership::JoinAsk& ask) {
    wait_->on_question(ask);
    return Result<membership::JoinAskReply>(
        Error{ErrorCode::NotReady, "this node waits for the upgrade of its cluster", 1000});
  });
  handlers_->serve(kSavedRecords, [this](const SavedRecords& theirs) {
    wait_->on_records(theirs);
    return wait_->records();
  });
  seeds_.when_heard(lifetime_.guard([this] { begin_round(); }));
  return Done{};
}

void WaitingNode::begin_round() {
  std::set<Endpoint> others = wait_->members();
  for (const membership::Seed& seed : seeds_.now()) others.insert(seed.at.begin(), seed.at.end());
  others.erase(config_.reached_at());
  JoinAll<Done> round({}, lifetime_.guard([this](Done) { end_round(); }));
  for (const Endpoint& at : others) ask(at, round);
  round.close();
}

void WaitingNode::ask(const Endpoint& at, JoinAll<Done>& round) {
  const runtime::Target target{at, {}, kCallTimeout};
  // With a name, even the empty one, its address gives this node no other member's place.
  const membership::JoinAsk question{.node = self_,
                                     .cluster_name = wait_->saved().cluster_name,
                                     .at = to_text(config_.reached_at()),
                                     .name = ""};
  calls_->call(membership::kJoinAsk, target, question,
               [this, at, answered = round.add()](const Result<membership::JoinAskReply>& answer) {
                 wait_->on_answer(at, answer);
                 answered();
               });
  calls_->call(kSavedRecords, target, wait_->records(),
               [this, answered = round.add()](const Result<SavedRecords>& theirs) {
                 if (theirs) wait_->on_records(*theirs);
                 answered();
               });
}

void WaitingNode::end_round() {
  const auto outcome = wait_->end_round();
  if (!outcome) {
    awaited_ = outcome.error().message;
    if (logged_.is_due(awaited_, loop_.now(), kWaitLogInterval))
      log_.warn("upgrade.waiting", {{"for", awaited_}});
    return timer_.after(config_.membership.join_retry(), [this] { begin_round(); });
  }
  awaited_.clear();
  keeper_.save(encode_state(outcome->state), lifetime_.guard([this, saved = *outcome] {
    if (saved.has_made_layout)
      log_.info("upgrade.first_layout", {{"members", saved.state.layout->members.size()}});
    for (const membership::NodeRecord& record : saved.taken_back) {
      log_.warn("upgrade.change_taken_back",
                {{"of", record.peer()}, {"advice", advice_after(record.ring)}});
    }
    events_.restart({ErrorCode::NotReady, "its saved membership state is upgraded"});
  }));
}

}  // namespace

bool has_old_state(const storage::Store& store) { return old_state_of(store).has_value(); }

std::unique_ptr<node::Node> make_waiting_node(const node::NodeConfig& config,
                                              std::vector<std::string> without,
                                              std::unique_ptr<storage::Store> store,
                                              runtime::Loop& loop, runtime::Network& network,
                                              Random random, const Logger& log,
                                              MetricRegistry& metrics, node::NodeEvents events,
                                              runtime::Resolver* resolver) {
  return std::make_unique<WaitingNode>(config, std::move(without), std::move(store), loop, network,
                                       std::move(random), log, metrics, std::move(events),
                                       resolver);
}

}  // namespace parley::migration
