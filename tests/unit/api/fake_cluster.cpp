#include "tests/unit/api/fake_cluster.h"

#include "base/batch.h"
#include "base/glob.h"
#include "ring/ring.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/view_with_layout.h"
#include "values/table.h"

namespace parley::fake {

NodeId node_id(std::uint8_t n) {
  NodeId id;
  id.octets[15] = n;
  return id;
}

membership::ViewPtr one_keyspace() {
  auto view = fake::empty_view();
  view->keyspaces.emplace_back().name = "default";
  return view;
}

void Coordinator::write(replication::WriteRequest request,
                        std::function<void(replication::WriteReply)> done) {
  ++writes;
  {
    const std::lock_guard lock(mutex_);
    ops_.push_back(request.op);
  }
  if (on_write) return on_write(std::move(request), std::move(done));
  loop_.post([this, request = std::move(request), done = std::move(done)]() mutable {
    replication::WriteReply reply;
    reply.level = request.level;
    reply.required = 1;
    reply.outcome = replication::Outcome::Ok;
    reply.version = "v1";
    reply.context = "ctx";
    reply.replicas = {{node_id(1), "127.0.0.1", replication::ReplicaState::Durable, ""},
                      {node_id(2), "127.0.0.2", replication::ReplicaState::Hinted, "127.0.0.3"}};
    reply.hint_holders = {"127.0.0.3"};
    Attributes& kept = attributes[request.key];
    ++kept.changes;
    kept.expires = {};
    if (request.touch == replication::Touch::No) kept.type = request.type;
    if (request.touch != replication::Touch::No)
      reply.touched = {values.contains(request.key) ? 1U : 0U};
    else if (request.value)
      values[request.key] = *request.value;
    else
      values.erase(request.key);
    done(std::move(reply));
  });
}

void Coordinator::read(replication::ReadRequest request,
                       std::function<void(replication::ReadReply)> done) {
  ++reads;
  if (on_read) return on_read(std::move(request), std::move(done));
  loop_.post([this, request = std::move(request), done = std::move(done)] {
    replication::ReadReply reply;
    reply.outcome = replication::Outcome::Ok;
    reply.level = request.level;
    reply.required = reply.asked = reply.answered = reply.agreed = 1;
    reply.context = "ctx";
    const auto found = values.find(request.key);
    reply.found = found != values.end();
    if (reply.found) reply.values = {{found->second, "v1", {}, 0, attributes[request.key].type}};
    done(std::move(reply));
  });
}

void Coordinator::apply(replication::ApplyRequest request,
                        std::function<void(replication::ApplyReply)> done) {
  ++applies;
  if (on_apply) return on_apply(std::move(request), std::move(done));
  loop_.post([this, request = std::move(request), done = std::move(done)] { done(run(request)); });
}

void Coordinator::batch(replication::BatchRequest request,
                        std::function<void(replication::BatchReply)> done) {
  ++batches;
  if (on_batch) return on_batch(std::move(request), std::move(done));
  loop_.post([this, request = std::move(request), done = std::move(done)] {
    for (const replication::WriteRequest& one : request.writes) {
      Attributes& kept = attributes[one.key];
      ++kept.changes;
      if (one.touch != replication::Touch::No) continue;
      kept.type = one.type;
      kept.expires = {};
      values.erase(one.key);
      if (one.value) values[one.key] = *one.value;
    }
    replication::BatchReply reply;
    reply.outcome = replication::Outcome::Ok;
    if (!request.writes.empty()) reply.level = request.writes.front().level;
    reply.now = loop_.wall();
    reply.op = request.op.is_nil() ? make_batch_id(reply.now, {}) : request.op;
    done(std::move(reply));
  });
}

replication::ApplyReply Coordinator::run(const replication::ApplyRequest& request) {
  const auto effect = parley::values::check(request.commands);
  if (!effect) return api::kv::refused_apply(effect.error(), request.level);
  Attributes& kept = attributes[request.key];
  parley::values::KeyState state{.key = request.key,
                                 .now = loop_.wall(),
                                 .default_expiry = request.default_expiry,
                                 .change_tag = kept.changes,
                                 .fence = kept.fence,
                                 .token = kept.token + 1};
  std::vector<replication::ReadValue> before;
  if (const auto found = values.find(request.key); found != values.end()) {
    state.versions = {"v1"};
    state.value = found->second;
    state.type = kept.type;
    state.expires = kept.expires;
    before = {{found->second, "v1", {}, 0, kept.type}};
  }
  auto replies = parley::values::run(request.commands, state);
  replication::ApplyReply reply;
  reply.level = request.level;
  reply.required = 1;
  reply.is_decided = true;
  reply.now = state.now;
  reply.outcome = replies ? replication::Outcome::Ok : replication::Outcome::NotWritten;
  if (!replies) {
    reply.error = replies.error();
    if (replies.error().code == ErrorCode::ConditionFailed) reply.values = std::move(before);
    return reply;
  }
  reply.replies = std::move(*replies);
  reply.has_changed = state.change != parley::values::KeyState::Change::None;
  kept = {state.type, state.expires, state.fence, kept.changes + (reply.has_changed ? 1 : 0),
          state.token};
  if (state.value) {
    reply.version = "v1";
    values[request.key] = *state.value;
  } else {
    values.erase(request.key);
  }
  return reply;
}

void Coordinator::scan(replication::ScanRequest request,
                       std::function<void(replication::ScanReply)> done) {
  loop_.post([this, request = std::move(request), done = std::move(done)] {
    if (on_scan) return done(on_scan(request));
    std::map<Token, Bytes> keys;
    for (const auto& [key, value] : values) keys[kWholeKeys.token_of(key)] = key;
    const Glob glob(request.filter.pattern.empty() ? "*" : request.filter.pattern);
    replication::ScanReply reply;
    reply.outcome = replication::Outcome::Ok;
    reply.level = request.level;
    reply.required = 1;
    for (auto at = keys.lower_bound(request.from); at != keys.end(); ++at) {
      const bool wanted = at->second.starts_with(request.filter.prefix) && glob.matches(at->second);
      if (!wanted) continue;
      if (reply.count == request.rows_most) {
        reply.next = at->first;
        break;
      }
      ++reply.count;
      if (request.wants == replication::ScanWants::Count) continue;
      reply.rows.push_back({at->second, {}});
      if (request.wants == replication::ScanWants::Values) {
        reply.rows.back().values = {{values[at->second], "v1", {}, 0, attributes[at->second].type}};
      }
    }
    done(std::move(reply));
  });
}

void Coordinator::inspect(replication::InspectRequest,
                          std::function<void(replication::InspectReply)> done) {
  const replication::InspectRow row{node_id(1), "127.0.0.1", true, true, false, false,
                                    "v",        "c",         13,   true, 2};
  loop_.post([done = std::move(done), row] { done({std::nullopt, {row}, false}); });
}

void Coordinator::be_silent() {
  on_write = [this](auto, auto done) { unanswered.push_back(std::move(done)); };
}

void ClusterAdmin::status(Duration, Done<client::ClusterStatus> done) {
  client::ClusterStatus status;
  status.nodes = {{"127.0.0.1", "UN", "n1", "r", "d", 10, 0.5, 3, 64}};
  status.ring_digest = "00ff";
  status.views_agree = true;
  status.cluster_name = "parley";
  status.cluster_id = "c";
  status.no_answer = {"127.0.0.8"};
  later<client::ClusterStatus>(std::move(done), status);
}

Result<client::RingInfo> ClusterAdmin::ring() {
  return client::RingInfo{"00ff", {{7, "n1", "127.0.0.1", ""}}};
}

client::NodeInfo ClusterAdmin::info() {
  client::NodeInfo info;
  info.node = "n1";
  info.client_port = 7400;
  info.options = {{"a.b", "1"}};
  return info;
}

std::vector<client::GossipRow> ClusterAdmin::gossip() {
  return {{"n1", "127.0.0.1", "alive", 3, 1, 20, 0.5, "aa", "bb"}};
}

Result<std::vector<client::ReplicaAddress>> ClusterAdmin::endpoints(const std::string& keyspace,
                                                                    const Bytes&) {
  if (keyspace != "default") return Error{ErrorCode::NotFound, "no keyspace", 0};
  return std::vector<client::ReplicaAddress>{{"127.0.0.1", "n1"}};
}

void ClusterAdmin::hints(Duration, Done<client::Gathered<client::HintRow>> done) {
  later<client::Gathered<client::HintRow>>(
      std::move(done), client::Gathered<client::HintRow>{
                           {{"127.0.0.1", "127.0.0.2", "n2", 5, 1, 100, 7}}, {"127.0.0.9"}});
}

void ClusterAdmin::drop_hints(const std::string& target, Duration, Done<std::uint64_t> done) {
  if (target == "nobody") {
    return later<std::uint64_t>(std::move(done), Error{ErrorCode::NotFound, "no node", 0});
  }
  later<std::uint64_t>(std::move(done), std::uint64_t{4});
}

void ClusterAdmin::repair(bool wait, Duration, Done<std::uint64_t> done) {
  later<std::uint64_t>(std::move(done), std::uint64_t{wait ? 9u : 0u});
}

void ClusterAdmin::repair_status(Duration, Done<client::Gathered<client::RepairRow>> done) {
  later<client::Gathered<client::RepairRow>>(
      std::move(done),
      client::Gathered<client::RepairRow>{{{"127.0.0.1", "127.0.0.2", 10, 1, 2, false, true}},
                                          {"127.0.0.8", "127.0.0.9"}});
}

void ClusterAdmin::conflicts(const std::string&, Bytes after, std::size_t limit, Duration,
                             Done<client::ConflictPage> done) {
  later<client::ConflictPage>(
      std::move(done),
      client::ConflictPage{
          {{"key", {"v1", "v" + std::to_string(limit)}}}, after + "+", {"127.0.0.9"}});
}

Result<client::KeyspaceInfo> ClusterAdmin::keyspace(const std::string&) {
  return client::KeyspaceInfo{"default", "id", "siblings", "quorum", "2", 3, 1};
}

void ClusterAdmin::set_consistency(const std::string& name, const std::string& read_level,
                                   const std::string& write_level, Duration,
                                   Done<client::KeyspaceInfo> done) {
  later<client::KeyspaceInfo>(
      std::move(done), client::KeyspaceInfo{name, "id", "siblings", read_level, write_level, 3, 2});
}

Result<std::vector<client::FaultRow>> ClusterAdmin::faults() {
  std::vector<client::FaultRow> rows;
  rows.reserve(injected.size());
  for (const auto& spec : injected) rows.push_back({rows.size() + 1, spec, "text", 250});
  return rows;
}

Result<std::uint64_t> ClusterAdmin::inject_fault(const client::FaultSpec& spec) {
  if (spec.peer == "nobody") return Error{ErrorCode::InvalidArgument, "no such peer"};
  injected.push_back(spec);
  return injected.size();
}

Result<std::uint64_t> ClusterAdmin::heal_faults(std::uint64_t id, const std::string& peer,
                                                const std::string& note) {
  if (id != 0 || !peer.empty()) return Error{ErrorCode::NotFound, "healed " + peer};
  return std::erase_if(injected, [&](const auto& one) { return note.empty() || one.note == note; });
}

Result<client::NodeLatencies> ClusterAdmin::latencies() {
  client::NodeLatencies out{"n1", "127.0.0.1", {{1, 2, 3}}, {}, {}, {}};
  out.peers = {{"n2", "127.0.0.2", {{4, 5, 6}}, {}, {}, {{7, 8, 9}}}};
  return out;
}

client::RingPlan plan_of(const client::RingOrder& order) {
  client::RingPlan plan;
  plan.address = order.nodes.front();
  plan.node = order.rack;
  plan.state = std::to_string(static_cast<int>(order.word));
  plan.others = {{"127.0.0.2", "n2", true, 0.5, 0.75, 100}};
  plan.copies = 3;
  plan.copies_after = 2;
  plan.moving = "127.0.0.3";
  plan.own = {"127.0.0.1", "n1", true, 0.25, 0.5, order.vnodes};
  plan.is_over = true;
  plan.lost_some = 0.5;
  plan.lost_most = 0.25;
  plan.lost_all = 0.125;
  return plan;
}

client::RingChange some_change() {
  client::RingChange change{client::RingChangeKind::Shift,
                            "127.0.0.1",
                            "n1",
                            "soon",
                            true,
                            0.5,
                            1234,
                            true,
                            {},
                            {"127.0.0.2"}};
  change.rows = {{"127.0.0.3", "n3", 0.25, 0.5, true}};
  return change;
}

client::RingEvent some_event() {
  return {1234, client::RingEventKind::Removed, "127.0.0.1", "n1", "r1", 64, 5, "00ff"};
}

void ClusterAdmin::change_ring(const client::RingOrder& order, Duration,
                               Done<client::RingPlan> done) {
  if (order.nodes.front() == "nobody") {
    return later<client::RingPlan>(std::move(done), Error{ErrorCode::NotFound, "no node", 0});
  }
  later<client::RingPlan>(std::move(done), plan_of(order));
}

void ClusterAdmin::ring_change(Duration, Done<client::RingChange> done) {
  later<client::RingChange>(std::move(done), some_change());
}

void ClusterAdmin::ring_history(Duration, Done<client::Gathered<client::RingEvent>> done) {
  using Events = client::Gathered<client::RingEvent>;
  later<Events>(std::move(done), Events{{some_event()}, {"127.0.0.3"}});
}

ServedNode::ServedNode(Endpoint at, std::vector<Endpoint> ring_nodes,
                       std::uint32_t replication_factor,
                       const std::function<void(api::ServeOptions&)>& tune)
    : at_(std::move(at)),
      ring_nodes_(std::move(ring_nodes)),
      replication_factor_(replication_factor) {
  if (ring_nodes_.empty()) ring_nodes_ = {at_};
  if (tune) tune(options);
  world_ = runtime::make_asio_world(Logger{}, metrics_);
  std::promise<bool> listening;
  auto ready = listening.get_future();
  thread_ = std::thread([this, &listening] { run(listening); });
  if (!ready.get()) throw std::runtime_error("cannot listen");
}

void ServedNode::stop() {
  if (!thread_.joinable()) return;
  world_->stop();
  thread_.join();
}

void ServedNode::on_thread(const std::function<void(ServedNode&)>& task) {
  std::promise<void> done;
  world_->loop().post([&] {
    task(*this);
    done.set_value();
  });
  done.get_future().get();
}

double ServedNode::metric(const std::string& name) {
  std::string text;
  on_thread([&](ServedNode& node) { text = node.metrics_.render(); });
  const auto found = text.find("\nparley_" + name + " ");
  return found == text.npos ? -1 : std::stod(text.substr(found + name.size() + 9));
}

membership::ViewPtr ServedNode::make_view() const {
  if (!member) return nullptr;
  auto view = fake::empty_view();
  membership::KeyspaceRecord keyspace;
  keyspace.id.octets[0] = 1;
  keyspace.name = "default";
  keyspace.replication_factor = replication_factor_;
  view->keyspaces = {keyspace};
  view->self = node_id(1);
  std::vector<ring::RingRecord> records;
  for (std::size_t i = 0; i < ring_nodes_.size(); ++i) {
    membership::Member one;
    one.record.node = one.record.ring.node = node_id(static_cast<std::uint8_t>(i + 1));
    one.record.address = ring_nodes_[i].address;
    one.record.client_port = ring_nodes_[i].port;
    one.record.ring.status = ring::RingStatus::Normal;
    one.record.ring.version = 1;
    one.record.ring.slots = {static_cast<Slot>(i * 1000 + 1)};
    records.push_back(one.record.ring);
    view->members.push_back(one);
  }
  view->ring = ring::Ring::build(records);
  add_layout(*view);
  return view;
}

void ServedNode::run(std::promise<bool>& listening) {
  runtime::KjPort port(world_->loop());
  Coordinator coordinator(world_->loop());
  ClusterAdmin admin(world_->loop());
  coordinator_ = &coordinator;
  KvParts parts(world_->loop(), coordinator, [this] { return make_view(); });
  auto listener = api::ClientListener::open(at_, parts.world(options, "its seeds"), admin,
                                            world_->network(), Logger{}, metrics_);
  if (!listener) return listening.set_value(false);
  listener_ = std::move(*listener);
  listening.set_value(true);
  world_->run();
  listener_.reset();
}

}  // namespace parley::fake
