#include "api/kv/access.h"

#include <algorithm>

#include "api/kv/background_queue.h"
#include "api/kv/fallback_read.h"
#include "api/kv/keyspace_editor.h"
#include "base/unknown_dc.h"
#include "replication/dc_levels.h"
#include "replication/time/timekeeper.h"
#include "values/table.h"

namespace parley::api::kv {
namespace {

using replication::Coordinator;
using replication::Level;
using replication::Outcome;
using replication::ReadReply;
using replication::WriteReply;

constexpr Duration kDefaultTimeout = 2s;
constexpr std::size_t kMaxPostedBytes = 4_MiB;
constexpr std::size_t kMinListenerCalls = 256, kMinConnectionCalls = 8;

Level default_level(const membership::KeyspaceRecord& keyspace, Operation operation) {
  constexpr Level kQuorum{Level::Kind::Quorum, 0};
  const bool is_read = operation != Operation::Write;
  const auto code = is_read ? keyspace.read_level : keyspace.write_level;
  // A newer node may have set a level that this one does not know.
  const Level level = replication::level_from_code(code).value_or(kQuorum);
  if (operation != Operation::Export) return level;
  // A single replica may lack some keys.
  return level.kind == Level::Kind::LocalQuorum ||
                 replication::required_replicas(level, keyspace.replication_factor) > 1
             ? level
             : kQuorum;
}

// Without centres, the levels of centres are `quorum`.
Level level_in(const membership::View& view, Level level) {
  const bool is_of_dcs =
      level.kind == Level::Kind::LocalQuorum || level.kind == Level::Kind::EachQuorum;
  return is_of_dcs && !view.has_dcs() ? Level{} : level;
}

// nullopt: it is the level itself.
Result<std::optional<Level>> fallback_of(const Plan& plan, Level wanted,
                                         const membership::Distribution& copies, ring::DcId at) {
  // In a session any fallback allows a marked answer, even where the level cannot be lowered.
  const bool only_marks =
      plan.options.at_least &&
      (plan.operation != Operation::Read || !check_fallback(plan.level, wanted, copies, at));
  if (only_marks) return std::optional<Level>();
  if (plan.operation != Operation::Read)
    return invalid("only a get can fall back to a lower level: leave the fallback out");
  if (const Status lower = check_fallback(plan.level, wanted, copies, at); !lower)
    return lower.error();
  if (!plan.options.takes_hints && wanted.kind == Level::Kind::Any) wanted.kind = Level::Kind::One;
  return wanted == plan.level ? std::nullopt : std::optional(wanted);
}

}  // namespace

Result<membership::ViewPtr> Access::view() const {
  auto view = world_.view();
  if (view != nullptr) return view;
  return Error{ErrorCode::NotReady, "this node is not serving yet: " + world_.waiting_for(), 500};
}

Duration Access::timeout(const std::optional<Duration>& wanted) const {
  return std::min<Duration>(wanted.value_or(kDefaultTimeout), world_.options.max_timeout());
}

replication::Time Access::time() const { return world_.time.now(); }

runtime::Throttle& Access::script_throttle() const {
  runtime::Throttle* const shared = world_.coordinator.script_throttle();
  return shared != nullptr ? *shared : budget().coding;
}

Status Access::log_in(Caller& caller, std::string_view password) const {
  if (world_.authenticator == nullptr) {
    return Error{ErrorCode::Refused,
                 "this node has no users, as it was started without --secret-file"};
  }
  Status done = world_.authenticator->log_in(caller.login, password);
  caller.user = world_.authenticator->user_name(caller.login);
  return done;
}

Result<KeyspaceId> Access::rights_id(std::string_view name) const {
  const auto serving = view();
  if (!serving) return serving.error();
  const auto found = find_keyspace(**serving, name);
  if (found) return (*found)->rights_id();
  // To grant a right to a database creates it, so only admins have one yet.
  if (is_unused_database(**serving, name)) return KeyspaceId{};
  return found.error();
}

Status Access::authorize(const Caller& caller, Right right, std::string_view keyspace) const {
  auth::Authenticator* const authenticator = world_.authenticator;
  if (authenticator == nullptr) return Done{};
  if (right != Right::Read && right != Right::Write)
    return authenticator->authorize(caller.login, right);
  const auto id = rights_id(keyspace);
  if (id)
    return authenticator->authorize(caller.login, right,
                                    {*id, keyspace.empty() ? "default" : keyspace});
  // A stranger learns neither the node's state nor which keyspaces there are.
  Status known = authenticator->authorize(caller.login, Right::Login);
  if (!known || authenticator->permits(caller.login, Right::Admin)) return known;
  return id.error();
}

bool Access::permits(const Caller& caller, Right right, std::string_view keyspace) const {
  if (world_.authenticator == nullptr) return true;
  const auto id = rights_id(keyspace);
  return world_.authenticator->permits(caller.login, right, id ? *id : KeyspaceId{});
}

void Access::audit(const Caller& caller, std::string_view call) const {
  if (is_secured()) world_.authenticator->audit(caller.login, call);
}

Result<Plan> Access::plan(const Caller& caller, std::string_view keyspace, Operation operation,
                          const Options& options) const {
  const Right right = operation == Operation::Write ? Right::Write : Right::Read;
  if (const Status allowed = authorize(caller, right, keyspace); !allowed) return allowed.error();
  // Connections beyond the limit are taken so that operators can find out what is wrong.
  if (caller.refusal && operation != Operation::Inspect) {
    if (auto refusal = caller.refusal()) return refuse(std::move(*refusal));
  }
  const auto serving = view();
  if (!serving) return serving.error();
  const auto found = find_keyspace(**serving, keyspace);
  if (!found) return found.error();
  Plan out;
  out.operation = operation;
  out.options = options;
  out.origin = caller.weak_from_this().lock();
  out.keyspace = (*found)->id;
  out.keeps_siblings = (*found)->conflict_rule == membership::ConflictRule::Siblings;
  if ((*found)->ttl_ms > 0) out.default_expiry = {Expiry::Kind::After, (*found)->ttl_ms};
  out.level =
      level_in(**serving, options.level ? *options.level : default_level(**found, operation));
  if (!options.takes_hints && operation != Operation::Write && out.level.kind == Level::Kind::Any) {
    out.level.kind = Level::Kind::One;
  }
  if (options.at_least && operation != Operation::Read && operation != Operation::Write)
    return at_least_needs_one_key();
  if (options.or_level) {
    const auto fallback = fallback_of(out, level_in(**serving, *options.or_level),
                                      (*found)->distribution(), (*serving)->self_dc);
    if (!fallback) return fallback.error();
    out.options.or_level = *fallback;
  }
  if (!options.dc.empty() && operation != Operation::Inspect &&
      (options.dc == kUnknownDc || is_local_level(out.level) ||
       is_local_level(out.options.or_level.value_or(Level{})))) {
    if (const Status here = check_dc(**serving, options.dc); !here) return here.error();
  }
  if (options.is_background) {
    if (gate_.is_half_full() && world_.background.has_min_share())
      return world_.background.refuse();
  } else {
    world_.background.note_foreground();
  }
  out.timeout = timeout(options.timeout);
  out.options.arrived = std::min(options.arrived, caller.arrived);
  // A connection may take a request for older than it is, but none arrives before it was sent.
  if (options.sent) out.options.arrived = std::max(out.options.arrived, *options.sent);
  restart_timeout(out);
  if (out.is_overdue) return refuse(overdue_write());
  return out;
}

Error Access::refuse(Error why) const {
  if (why.code != ErrorCode::Overloaded) return why;
  ++budget().refused;
  budget().last_refusal = why.message;
  return why;
}

void Access::count_standstill(Plan& plan) const {
  if (plan.operation != Operation::Write) return;
  // The time that a client has put on a request also shows a wait on the way here. That time may be
  // far too early (base/send_time.h), so it counts only just after a standstill.
  constexpr Duration kMaxReadDelay = 1s;
  Instant since = plan.options.arrived;
  if (plan.options.sent && world_.loop.standstill_since(since - kMaxReadDelay) > Duration{})
    since = std::min(since, *plan.options.sent);
  const Duration standstill = world_.loop.standstill_since(since);
  plan.is_overdue = standstill > Duration{} && standstill >= plan.timeout;
  // With less time it would be likely to end as unknown, and with more it could come far too late.
  const Duration min_left = std::min<Duration>(plan.timeout / 2, 1s);
  plan.deadline -= std::min(standstill, plan.timeout - min_left);
}

std::optional<Error> Access::shed(const Caller& caller, Plan& plan, Duration waited) {
  if (plan.options.is_background && may_shed(waited) && world_.background.is_shared() &&
      world_.background.has_min_share()) {
    return world_.background.refuse();
  }
  const Instant now = world_.loop.now();
  const Duration left = plan.deadline - now;
  const auto pause = shedding_.refuses({waited, left, gate_.calls(), caller.calls,
                                        world_.loop.lag(), backlog_, world_.coordinator.is_full()},
                                       now);
  const Duration spent = shedding_.spent(waited, now);
  // With less than half of its time left, a write would be likely to end as unknown. A read does no
  // harm, so it is tried for as long as its client may listen.
  if (!pause && spent < (plan.operation == Operation::Write ? left / 2 : left)) {
    plan.deadline -= std::min(spent, left / 2);
    return std::nullopt;
  }
  on_shed();
  return refuse({ErrorCode::Overloaded, "more requests come than this node can answer in time",
                 to_millis(pause.value_or(Shedding::kPauseLeast))});
}

std::optional<Error> Access::shed(const Caller& caller, Operation operation,
                                  const std::optional<Duration>& wanted_timeout, Duration waited) {
  Plan plan;
  plan.operation = operation;
  plan.timeout = timeout(wanted_timeout);
  restart_timeout(plan);
  return shed(caller, plan, waited);
}

bool Access::has_room(std::size_t connection_calls) const {
  if (gate_.calls() < kMinListenerCalls && connection_calls < kMinConnectionCalls)
    return !world_.coordinator.is_full();
  return !world_.coordinator.is_crowded();
}

replication::ReadScope Access::read_scope(const Plan& plan) const {
  using replication::ReadScope;
  if (plan.operation != Operation::Write || !plan.keeps_siblings) return ReadScope::Level;
  const Level& level = plan.level;
  if (level.kind != Level::Kind::One && level.kind != Level::Kind::Any &&
      level.kind != Level::Kind::Number)
    return ReadScope::Level;
  const auto view = world_.view();
  const auto* keyspace = view != nullptr ? view->keyspace(plan.keyspace) : nullptr;
  if (keyspace == nullptr) return ReadScope::Level;
  // A number counts in this node's centre. The other two levels may count in any.
  const std::size_t copies = level.kind == Level::Kind::Number
                                 ? keyspace->factors().of(view->self_dc)
                                 : keyspace->replication_factor;
  const bool is_majority = required_replicas(level, copies) >= replication::majority_of(copies);
  return is_majority ? ReadScope::Level : ReadScope::AllLive;
}

replication::ReadRequest Access::read_request(const Plan& plan, Bytes&& key, bool at_once) const {
  PARLEY_CHECK(plan.operation == Operation::Read || plan.operation == Operation::Write);
  return {plan.keyspace,
          std::move(key),
          plan.level,
          plan.deadline,
          plan.options.trace,
          plan.options.others_left,
          at_once,
          false,
          plan.options.or_level ? nullptr : plan.is_unwanted,
          plan.origin,
          plan.local_read,
          read_scope(plan),
          plan.wants_whole_context,
          plan.options.at_least,
          plan.local_read != replication::LocalRead::No};  // Only a transaction that writes has it.
}

void Access::read_degradable(const Plan& plan, Bytes&& key, Then<ReadReply> done) {
  auto send = alive_.guard([this, queued = plan.options.is_background](
                               replication::ReadRequest request, Then<ReadReply> then) {
    if (!queued) return world_.coordinator.read(std::move(request), std::move(then));
    world_.background.submit(&Coordinator::read, std::move(request), 1, std::move(then));
  });
  auto request = read_request(plan, std::move(key), false);
  if (!plan.options.or_level) return send(std::move(request), std::move(done));
  read_with_fallback(world_.loop, std::move(send), std::move(request), *plan.options.or_level,
                     alive_.guard([this, done = std::move(done)](ReadReply reply) {
                       if (reply.is_degraded) world_.degraded_reads.add();
                       done(std::move(reply));
                     }));
}

void Access::read_context(const Plan& plan, Bytes&& key, Then<ReadReply> done) {
  if (!plan.keeps_siblings) {
    ReadReply nothing;
    nothing.outcome = Outcome::Ok;
    nothing.level = plan.level;
    return done(std::move(nothing));
  }
  read_degradable(plan, std::move(key), [done = std::move(done)](ReadReply reply) {
    for (replication::ReadValue& one : reply.values) Bytes().swap(one.value);
    done(std::move(reply));
  });
}

void Access::read(const Plan& plan, Bytes&& key, Then<ReadReply> done) {
  if (plan.options.wants_only_context) return read_context(plan, std::move(key), std::move(done));
  if (plan.options.or_level || plan.options.is_background)
    return read_degradable(plan, std::move(key), std::move(done));
  world_.coordinator.read(read_request(plan, std::move(key), true), std::move(done));
}

void Access::read_later(const Plan& plan, Bytes key, Then<ReadReply> done) {
  if (plan.options.or_level || plan.options.is_background)
    return read_degradable(plan, std::move(key), std::move(done));
  if (plan.level.kind != Level::Kind::One || posted_bytes_ > kMaxPostedBytes) {
    return world_.coordinator.read(read_request(plan, std::move(key), false), std::move(done));
  }
  // At this level it is cheaper to get the answer at once and to post it.
  read(plan, std::move(key), alive_.guard([this, done = std::move(done)](ReadReply reply) mutable {
    posted_bytes_ += reply_bytes_least(reply);
    world_.loop.post(
        alive_.guard([this, done = std::move(done), reply = std::move(reply)]() mutable {
          posted_bytes_ -= reply_bytes_least(reply);
          done(std::move(reply));
        }));
  }));
}

void Access::write(const Plan& plan, Write&& write, Then<WriteReply> done) {
  PARLEY_CHECK(plan.operation == Operation::Write);
  if (write.value && write.expiry.is_never() && !plan.options.ignores_default_ttl) {
    write.expiry = plan.default_expiry;
  }
  const auto request = [&]() -> replication::WriteRequest {
    return {
        .keyspace = plan.keyspace,
        .key = std::move(write.key),
        .value = std::move(write.value),
        .level = plan.level,
        .context = write.context.empty() ? std::nullopt : std::optional(std::move(write.context)),
        .durability = plan.options.durability,
        .op = write.op,
        .deadline = plan.deadline,
        .trace = plan.options.trace,
        .others_left = plan.options.others_left,
        .touch = write.touch,
        .expiry = write.expiry,
        .type = write.type,
        .replaces_all = write.replaces_all,
        .is_serial = write.is_serial,
        .retry_age = plan.options.retry_age,
        .is_op_drawn = plan.options.is_op_drawn,
        .sent = plan.options.sent,
        .origin = plan.origin,
        .at_least = plan.options.at_least};
  };
  if (!plan.options.is_background) return world_.coordinator.write(request(), std::move(done));
  const std::size_t cost = BackgroundQueue::cost_of(write.value ? write.value->size() : 0);
  world_.background.submit(&Coordinator::write, request(), cost, std::move(done));
}

void Access::apply(const Plan& plan, Apply&& wanted, Then<replication::ApplyReply> done) {
  PARLEY_CHECK(plan.operation == Operation::Write ||
               plan.operation == operation_of(wanted.commands));
  replication::ApplyRequest request{
      .keyspace = plan.keyspace,
      .key = std::move(wanted.key),
      .commands = std::move(wanted.commands),
      .level = plan.level,
      .deadline = plan.deadline,
      .op = wanted.op,
      .first_sent = wanted.first_sent,
      .is_retry = wanted.is_retry,
      .default_expiry = plan.options.ignores_default_ttl ? Expiry::never() : plan.default_expiry,
      .trace = plan.options.trace,
      .others_left = plan.options.others_left,
      .origin = plan.origin,
      .at_least = plan.options.at_least};
  if (!plan.options.is_background)
    return world_.coordinator.apply(std::move(request), std::move(done));
  const std::size_t cost = BackgroundQueue::cost_of(values::size_of(request.commands));
  world_.background.submit(&Coordinator::apply, std::move(request), cost, std::move(done));
}

struct Access::Updating {
  CallerPtr caller;
  Plan plan;
  Update update;
  Then<Updated> done;
  Updated result = {};
  replication::SessionMark mark = {};
};

void Access::update(CallerPtr caller, const Plan& plan, Update update, Then<Updated> done) {
  if (plan.is_overdue) {
    refuse(overdue_write());
    return world_.loop.post(alive_.guard([done = std::move(done), level = plan.level] {
      done({Updated::End::TimedOut, refused_write(overdue_write(), level)});
    }));
  }
  if (!update.siblings.empty() && !plan.keeps_siblings) {
    const Error error{ErrorCode::Unsupported,
                      "the last writer wins here: a key cannot have several values"};
    return done({Updated::End::Refused, refused_write(error, plan.level)});
  }
  const auto it = std::make_shared<Updating>(
      Updating{std::move(caller), plan, std::move(update), std::move(done)});
  if (!reads_first(plan, it->update)) return write_next(it);
  read(plan, Bytes(it->update.write.key),
       alive_.guard([this, it, begun = world_.loop.now()](ReadReply seen) {
         auto end = end_after_read(it->plan, it->update, seen, begun, world_.loop.now());
         it->mark = mark_of_read(it->plan, seen);
         if (end) it->result = std::move(*end);
         if (end && it->result.reply.outcome == Outcome::Ok) it->mark.add_to(it->result.reply);
         it->result.read_trace = std::move(seen.trace);
         if (end) return world_.loop.post(alive_.guard([it] { it->done(std::move(it->result)); }));
         if (seen.outcome == Outcome::Ok) {
           it->result.values_found = seen.values.size();
           it->update.write.is_serial = seen.is_serial;
           if (it->plan.keeps_siblings) it->update.write.context = std::move(seen.context);
         }
         write_next(it);
       }));
}

// All values carry the same context, so none replaces another. Once the first one is written, the
// request can no longer end as not_written.
void Access::write_next(const std::shared_ptr<Updating>& it) {
  if (it->caller->has_left) return;
  auto value = std::exchange(it->update.write.value, std::nullopt);  // so that it is not copied
  Write next = it->update.write;
  next.value = std::move(value);
  next.replaces_all = it->update.replaces != Replaces::Context && it->result.earlier.empty();
  write(it->plan, std::move(next), alive_.guard([this, it](WriteReply reply) {
    const std::size_t written = it->result.earlier.size();
    if (reply.outcome == Outcome::Ok && written < it->update.siblings.size()) {
      it->result.earlier.push_back(std::move(reply));
      it->update.write.value = std::move(it->update.siblings[written].value);
      const std::optional<Expiry>& expiry = it->update.siblings[written].expiry;
      it->update.write.expiry = expiry.value_or(Expiry::never());
      it->update.write.type = it->update.siblings[written].type;
      it->plan.options.ignores_default_ttl = expiry.has_value();
      return write_next(it);
    }
    if (reply.outcome != Outcome::Ok && written > 0) {
      const std::string why = reply.error ? reply.error->message : "it failed";
      reply.outcome = Outcome::Unknown;
      reply.error = Error{ErrorCode::Unknown,
                          "written in part; value " + std::to_string(written + 1) + ": " + why};
    }
    if (reply.touched && it->update.counts_deleted) it->result.values_found = reply.touched->values;
    if (!reply.error) it->mark.add_to(reply);
    it->result.reply = std::move(reply);
    it->done(std::move(it->result));
  }));
}

void Access::scan(const Plan& plan, replication::ScanRequest page,
                  Then<replication::ScanReply> done) {
  PARLEY_CHECK(plan.operation == Operation::Scan || plan.operation == Operation::Export);
  page.keyspace = plan.keyspace;
  page.origin = plan.origin;
  page.level = plan.level;
  page.deadline = plan.deadline;
  page.others_left = plan.options.others_left;
  auto send = alive_.guard(
      [this, queued = plan.options.is_background](replication::ScanRequest request, ScanDone then) {
        if (!queued) return world_.coordinator.scan(std::move(request), std::move(then));
        world_.background.submit(&Coordinator::scan, std::move(request), BackgroundQueue::kScanCost,
                                 std::move(then));
      });
  if (!plan.options.or_level) return send(std::move(page), std::move(done));
  scan_with_fallback(world_.loop, std::move(send), std::move(page), *plan.options.or_level,
                     alive_.guard([this, done = std::move(done)](replication::ScanReply reply) {
                       if (reply.is_degraded) world_.degraded_reads.add();
                       done(std::move(reply));
                     }));
}

void Access::inspect(const Plan& plan, Bytes key, Then<replication::InspectReply> done,
                     std::vector<Bytes> at_least) {
  PARLEY_CHECK(plan.operation == Operation::Inspect);
  world_.coordinator.inspect({plan.keyspace, std::move(key), plan.deadline, std::move(at_least)},
                             std::move(done));
}

}  // namespace parley::api::kv
