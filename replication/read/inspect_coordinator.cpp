#include "replication/read/inspect_coordinator.h"

#include <algorithm>

#include "replication/read/read_coordinator.h"
#include "replication/read/satisfies.h"

namespace parley::replication {

bool has_diverged(const std::vector<InspectRow>& rows) {
  // Where nobody has the key, nobody differs.
  return rows.empty() || std::any_of(rows.begin(), rows.end(), [&](const InspectRow& row) {
           return !row.reachable || row.damaged || row.not_ready ||
                  row.digest != rows.front().digest ||
                  row.holds_record != rows.front().holds_record;
         });
}

InspectOperation::InspectOperation(Coordination& parts, InspectRequest request,
                                   std::function<void(InspectReply)> reply,
                                   std::function<void()> ended)
    : parts_(parts),
      request_(std::move(request)),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      search_(parts, [this] { one_ended(); }),
      deadline_timer_(parts.world.loop) {}

void InspectOperation::start() {
  const auto most = parts_.world.options.max_key_bytes();
  if (request_.key.empty()) return answer(Error{ErrorCode::InvalidArgument, "the key is empty"});
  if (request_.key.size() > most) {
    return answer(
        Error{ErrorCode::TooLarge, "the key is longer than " + std::to_string(most) + " bytes"});
  }
  view_ = parts_.world.view();
  if (view_ == nullptr) return answer(not_ready());
  const auto plan = plan_replicas(*view_, request_.keyspace, request_.key, {Level::Kind::Any, 0});
  if (!plan) return answer(plan.error());
  auto tokens =
      open_at_least(view_->cluster_key, request_.keyspace, request_.key, request_.at_least);
  if (!tokens) return answer(tokens.error());
  tokens_ = std::move(*tokens);
  copies_.sets.resize(plan->owners.size());
  deadline_timer_.at(request_.deadline, [this] { answer(std::nullopt); });
  waiting_ = 2;  // the search and this function
  for (std::size_t i = 0; i < plan->owners.size(); ++i) {
    const PlannedOwner& owner = plan->owners[i];
    InspectRow row;
    row.node = owner.node;
    row.address = owner.peer.address;
    row.dc = view_->dc_name(owner.dc);
    result_.replicas.push_back(std::move(row));
    if (owner.up || owner.rebuilding) ask(i, *plan);
  }
  search_.start(*view_, *plan, request_.at_least.empty(), request_.deadline);
  one_ended();
}

void InspectOperation::ask(std::size_t owner, const ReplicaPlan& plan) {
  ++waiting_;
  const PlannedOwner& to = plan.owners[owner];
  const auto then = [this, owner](const Result<InspectCopyReply>& copy) {
    on_row(owner, copy);
    one_ended();
  };
  if (request_.at_least.empty())
    return parts_.peers.inspect_copy(to, plan, request_.deadline, alive_.guard(then));
  const Instant due = parts_.world.loop.now() + parts_.world.options.replica_timeout() +
                      2 * parts_.slow_owners.round_trip(plan);
  parts_.peers.read_copy(to, plan, 0, request_.deadline,
                         alive_.guard([this, owner, due, then](Result<ReadAnswer>&& answer) {
                           if (parts_.world.loop.now() > due) copies_.late |= Quorum::bit(owner);
                           then(describe_copy(keep_copy(owner, std::move(answer))));
                         }));
}

Result<LocalCopy> InspectOperation::keep_copy(std::size_t owner, Result<ReadAnswer>&& answer) {
  if (!answer) return answer.error();
  auto set =
      answer->set ? Result<VersionSet>(std::move(*answer->set)) : VersionSet::decode(answer->bytes);
  if (!set) return set.error();
  copies_.sets[owner] = set->without_values();
  return LocalCopy{std::move(*set), answer->digest};
}

void InspectOperation::on_row(std::size_t owner, const Result<InspectCopyReply>& copy) {
  if (finished_) return;  // the rows have left with the answer
  InspectRow& row = result_.replicas[owner];
  if (!copy) {
    row.reachable = row.not_ready = copy.error().code == ErrorCode::NotReady;
    return;
  }
  row.reachable = true;
  row.holds_record = copy->holds_record;
  row.damaged = copy->damaged;
  if (row.damaged) copies_.damaged |= Quorum::bit(owner);
  row.version = copy->version;
  row.context = copy->context;
  row.digest = copy->digest;
  row.tombstone = copy->tombstone;
  row.expires = copy->expires;
  row.type = copy->type;
  row.is_serial = copy->is_serial;
  row.satisfies = copies_.sets[owner] && satisfies(*copies_.sets[owner], tokens_);
}

void InspectOperation::forecast_levels() {
  using enum Level::Kind;
  std::vector<Level> levels = {{All}, {Quorum}, {One}, {Any}, {Serial}};
  if (view_->has_dcs()) levels.insert(levels.end(), {{LocalQuorum}, {EachQuorum}});
  for (std::uint32_t n = 1; n <= copies_.sets.size(); ++n) levels.push_back({Number, n});
  copies_.hinted = search_.merged().without_values();
  for (const Level& level : levels) {
    const auto plan = plan_read(*view_, request_.keyspace, request_.key, level);
    if (!plan) continue;
    SlowOwners slow = parts_.slow_owners;  // a copy, since giving an order uses up a probe
    std::vector<std::size_t> order = slow.reading_order(*plan, parts_.world.loop.now());
    for (const std::size_t owner : slow.uncounted_order(*plan)) order.push_back(owner);
    result_.session_reads.push_back(forecast_session_read(*plan, order, copies_, tokens_));
  }
}

void InspectOperation::one_ended() {
  if (--waiting_ == 0) answer(std::nullopt);
}

void InspectOperation::answer(std::optional<Error> error) {
  if (finished_) return;
  finished_ = true;
  deadline_timer_.cancel();
  result_.error = std::move(error);
  for (InspectRow& row : result_.replicas) row.hints_pending = search_.count_for(row.node);
  if (!result_.error && !request_.at_least.empty()) forecast_levels();
  result_.diverged = has_diverged(result_.replicas);
  reply_and_end(reply_, std::move(result_), alive_, [this] { ended_(); });
}

}  // namespace parley::replication
