// The administration half of the client library: one request, one answer.
#include "api/client/client_thread.h"
#include "api/schema/client_codec.h"
#include "base/hash.h"

namespace parley::client {

namespace {

constexpr bool kNoHedging = false;

constexpr auto kReadKeyspace = [](auto in) { return read_struct(in.getKeyspace()); };
constexpr auto kReadErased = [](auto in) { return read_rows<KeyspaceInfo>(in.getErased()); };
constexpr auto kReadStatus = [](auto in) { return read_struct(in.getStatus()); };
constexpr auto kReadChange = [](auto in) { return read_struct(in.getChange()); };
constexpr auto kReadResults = [](auto in) { return read_struct(in); };
constexpr auto kReadRows = [](auto in) {
  return read_rows<decltype(read_struct(in.getRows()[0]))>(in.getRows());
};
constexpr auto kReadGathered = [](auto in) {
  using Row = decltype(read_struct(in.getRows()[0]));
  return Gathered<Row>{read_rows<Row>(in.getRows()), read_texts(in.getNoAnswer())};
};

auto name_param(std::string name) {
  return [name = std::move(name)](auto& out) { out.setName(text_for(name)); };
}

auto key_params(std::string keyspace, Bytes key) {
  return [keyspace = std::move(keyspace), key = std::move(key)](auto& out) {
    out.setKeyspace(text_for(keyspace));
    out.setKey(data_of(key));
  };
}

auto settings_params(std::string name, KeyspaceSettings settings) {
  return [name = std::move(name), settings = std::move(settings)](auto& out) {
    out.setName(text_for(name));
    write_struct(settings, out.initSettings());
  };
}

auto rights_ask(User user, bool revokes) {
  const auto fill = [user = std::move(user), revokes](auto& out) {
    write_struct(user, out.initUser());
    out.setRevokes(revokes);
  };
  return admin_ask(&AdminClient::changeRightsRequest, fill, kReadChange);
}

// What could not be sent. The node judges the rest.
Status check_settings(const KeyspaceSettings& settings) {
  if (settings.ttl_ms.value_or(0) < 0) return invalid("a time to live cannot be negative");
  if (Status valid = check_level_text(settings.read_level); !valid) return valid;
  return check_level_text(settings.write_level);
}

// The schema has calls of their own for these settings.
bool concerns_dcs(const KeyspaceSettings& settings) {
  return !settings.factors.empty() || !settings.homes.empty() || is_dc_level(settings.read_level) ||
         is_dc_level(settings.write_level);
}

bool only_tells(RingWord word) {
  return word == RingWord::Tell || word == RingWord::TellRemoval || word == RingWord::TellShift ||
         word == RingWord::TellJoin || word == RingWord::TellRacks;
}

}  // namespace

AdminAnswer Client::Thread::run_admin(AdminRequest request, Purpose purpose, bool hedging,
                                      Duration timeout) {
  Answer<AdminAnswer> answer;
  if (!enter(1)) return Error{ErrorCode::Overloaded, "too many calls under way", 10};
  on_thread([request = std::move(request), timeout, hedging, purpose,
             done = leaving<AdminAnswer>(1, answer.slot())](ClientCore& core) mutable {
    core.run(admin_call(std::move(request), timeout, hedging, std::move(done), purpose));
  });
  return answer.wait();
}

Result<ClusterStatus> Client::status(std::string keyspace) {
  const auto fill = [keyspace = std::move(keyspace)](auto& out) {
    if (keyspace != "default") out.setKeyspace(text_for(keyspace));
  };
  return thread_->admin(admin_ask(&AdminClient::statusRequest, fill, kReadStatus));
}

Result<Diagnosis> Client::doctor() {
  const auto read = [](auto in) { return read_struct(in.getDiagnosis()); };
  return thread_->admin(admin_ask(&AdminClient::doctorRequest, kNoParams, read));
}

Result<Gathered<std::string>> Client::clear_finding(std::string id) {
  const auto fill = [id = std::move(id)](auto& out) { out.setId(text_for(id)); };
  const auto read = [](auto in) {
    return Gathered<std::string>{read_texts(in.getCleared()), read_texts(in.getNoAnswer())};
  };
  return thread_->admin(admin_ask(&AdminClient::clearFindingRequest, fill, read), Purpose::Change,
                        kNoHedging);
}

Result<StopVerdict> Client::can_stop(StopQuestion question) {
  const auto fill = [question = std::move(question)](auto& out) {
    write_struct(question, out.initQuestion());
  };
  const auto read = [](auto in) { return read_struct(in.getVerdict()); };
  return thread_->admin(admin_ask(&AdminClient::canStopRequest, fill, read));
}

Result<Gathered<SlowRequest>> Client::slow_requests() {
  return thread_->admin(admin_ask(&AdminClient::slowRequestsRequest, kNoParams, kReadGathered));
}

Result<Gathered<CompactionRow>> Client::compact(std::uint64_t id) {
  const auto fill = [id](auto& out) { out.setId(id); };
  return thread_->admin(admin_ask(&AdminClient::compactRequest, fill, kReadGathered),
                        Purpose::Change, kNoHedging);
}

Result<Gathered<SnapshotRow>> Client::snapshots() {
  return thread_->admin(admin_ask(&AdminClient::snapshotsRequest, kNoParams, kReadGathered));
}

Result<Gathered<SnapshotRow>> Client::take_snapshot(std::string name) {
  return thread_->admin(
      admin_ask(&AdminClient::takeSnapshotRequest, name_param(std::move(name)), kReadGathered),
      Purpose::ChangeOnce, kNoHedging);
}

Result<Gathered<SnapshotRow>> Client::remove_snapshot(std::string name) {
  return thread_->admin(
      admin_ask(&AdminClient::removeSnapshotRequest, name_param(std::move(name)), kReadGathered),
      Purpose::Change, kNoHedging);
}

Result<RingInfo> Client::ring() {
  const auto read = [](auto in) { return read_struct(in.getRing()); };
  return thread_->admin(admin_ask(&AdminClient::ringRequest, kNoParams, read));
}

Result<NodeInfo> Client::info() {
  const auto read = [](auto in) { return read_struct(in.getInfo()); };
  return thread_->admin(admin_ask(&AdminClient::infoRequest, kNoParams, read));
}

Result<std::vector<GossipRow>> Client::gossip() {
  return thread_->admin(admin_ask(&AdminClient::gossipRequest, kNoParams, kReadRows));
}

Result<std::vector<ReplicaAddress>> Client::endpoints(Bytes key, std::string keyspace) {
  if (const Status sound = check_size(key.size()); !sound) return sound.error();
  const auto fill = key_params(std::move(keyspace), std::move(key));
  const auto read = [](auto in) { return read_rows<ReplicaAddress>(in.getReplicas()); };
  return thread_->admin(admin_ask(&AdminClient::endpointsRequest, fill, read));
}

Result<InspectResult> Client::inspect(Bytes key, std::string keyspace,
                                      std::vector<Bytes> at_least) {
  if (const Status sound = check_size(key.size()); !sound) return sound.error();
  if (const Status sound = check_at_least(at_least); !sound) return sound.error();
  const auto fill = [fill_key = key_params(std::move(keyspace), std::move(key)),
                     at_least](auto& out) {
    fill_key(out);
    write_tokens(at_least, out.initAtLeast(static_cast<unsigned>(at_least.size())));
  };
  const auto read = [](auto in) { return read_struct(in.getResult()); };
  return thread_->admin(admin_ask(&AdminClient::inspectRequest, fill, read));
}

Result<SlotSums> Client::slot_sums(std::string keyspace, std::uint32_t first, std::uint32_t count,
                                   std::string level) {
  if (const Status valid = check_level_text(level); !valid) return valid.error();
  const auto fill = [keyspace = std::move(keyspace), first, count,
                     level = std::move(level)](auto& out) {
    out.setKeyspace(text_for(keyspace));
    out.setFirst(first);
    out.setCount(count);
    if (!level.empty()) write_level(level, out.initLevel());
  };
  return thread_->admin(admin_ask(&AdminClient::slotSumsRequest, fill, kReadResults));
}

Result<IntervalSums> Client::interval_sums(std::string keyspace, std::vector<KeyInterval> intervals,
                                           std::optional<Duration> timeout, std::string level) {
  if (const Status valid = check_level_text(level); !valid) return valid.error();
  const auto fill = [keyspace = std::move(keyspace), intervals = std::move(intervals),
                     level = std::move(level)](auto& out) {
    out.setKeyspace(text_for(keyspace));
    write_rows(intervals, out.initIntervals(static_cast<unsigned>(intervals.size())));
    if (!level.empty()) write_level(level, out.initLevel());
  };
  return thread_->admin(admin_ask(&AdminClient::intervalSumsRequest, fill, kReadResults),
                        Purpose::Admin, true, timeout);
}

Result<Gathered<HintRow>> Client::hints() {
  return thread_->admin(admin_ask(&AdminClient::hintsRequest, kNoParams, kReadGathered));
}

Result<std::uint64_t> Client::drop_hints(std::string target) {
  const auto fill = [target = std::move(target)](auto& out) { out.setTarget(text_for(target)); };
  const auto read = [](auto in) { return in.getDropped(); };
  return thread_->admin(admin_ask(&AdminClient::dropHintsRequest, fill, read), Purpose::Change);
}

Result<std::uint64_t> Client::repair(bool wait) {
  const auto fill = [wait](auto& out) { out.setWait(wait); };
  const auto read = [](auto in) { return in.getKeys(); };
  return thread_->admin(admin_ask(&AdminClient::repairRequest, fill, read), Purpose::Change,
                        /*hedging=*/!wait);
}

Result<Gathered<RepairRow>> Client::repair_status() {
  return thread_->admin(admin_ask(&AdminClient::repairStatusRequest, kNoParams, kReadGathered));
}

Result<ConflictPage> Client::conflicts(std::string keyspace, Bytes after, std::uint32_t limit,
                                       std::optional<Duration> timeout) {
  if (const Status sound = check_size(after.size()); !sound) return sound.error();
  const auto fill = [keyspace = std::move(keyspace), after = std::move(after), limit](auto& out) {
    out.setKeyspace(text_for(keyspace));
    out.setAfter(data_of(after));
    out.setLimit(limit);
  };
  return thread_->admin(admin_ask(&AdminClient::conflictsRequest, fill, kReadResults),
                        Purpose::Admin, /*hedging=*/true, timeout);
}

Result<KeyspaceInfo> Client::keyspace(std::string name) {
  return thread_->admin(
      admin_ask(&AdminClient::keyspaceRequest, name_param(std::move(name)), kReadKeyspace));
}

Result<KeyspaceInfo> Client::set_consistency(std::string name, std::string read_level,
                                             std::string write_level) {
  for (const std::string& level : {read_level, write_level}) {
    if (const Status sound = check_level_text(level); !sound) return sound.error();
  }
  const auto fill = [name = std::move(name), read_level = std::move(read_level),
                     write_level = std::move(write_level)](auto& out) {
    out.setName(text_for(name));
    parley::client::write_level(read_level, out.initReadLevel());
    parley::client::write_level(write_level, out.initWriteLevel());
  };
  return thread_->admin(admin_ask(&AdminClient::setConsistencyRequest, fill, kReadKeyspace),
                        Purpose::Change);
}

Result<KeyspaceList> Client::keyspaces() {
  const auto read = [](auto in) { return read_struct(in.getList()); };
  return thread_->admin(admin_ask(&AdminClient::keyspacesRequest, kNoParams, read));
}

Result<KeyspaceInfo> Client::create_keyspace(std::string name, KeyspaceSettings settings) {
  if (const Status valid = check_settings(settings); !valid) return valid.error();
  const bool is_sorted = !settings.separator.empty();
  const bool in_dcs = concerns_dcs(settings);
  const auto fill = settings_params(std::move(name), std::move(settings));
  return thread_->admin(
      in_dcs      ? admin_ask(&AdminClient::createKeyspaceInDcsRequest, fill, kReadKeyspace)
      : is_sorted ? admin_ask(&AdminClient::createSortedKeyspaceRequest, fill, kReadKeyspace)
                  : admin_ask(&AdminClient::createKeyspaceRequest, fill, kReadKeyspace),
      Purpose::Change, kNoHedging);
}

Result<KeyspaceInfo> Client::alter_keyspace(std::string name, KeyspaceSettings settings) {
  if (const Status valid = check_settings(settings); !valid) return valid.error();
  const bool in_dcs = concerns_dcs(settings);
  const auto fill = settings_params(std::move(name), std::move(settings));
  return thread_->admin(
      in_dcs ? admin_ask(&AdminClient::alterKeyspaceInDcsRequest, fill, kReadKeyspace)
             : admin_ask(&AdminClient::alterKeyspaceRequest, fill, kReadKeyspace),
      Purpose::Change, kNoHedging);
}

Result<KeyspaceInfo> Client::truncate_keyspace(std::string name) {
  std::vector<KeyspaceInfo> erased;
  return truncate_and_report(std::move(name), erased);
}

Result<KeyspaceInfo> Client::truncate_and_report(std::string name,
                                                 std::vector<KeyspaceInfo>& erased) {
  const auto read = [](auto in) { return std::pair(kReadKeyspace(in), kReadErased(in)); };
  auto answer = thread_->admin(
      admin_ask(&AdminClient::truncateKeyspaceRequest, name_param(std::move(name)), read),
      Purpose::ChangeOnce, kNoHedging);
  if (!answer) return answer.error();
  erased = std::move(answer->second);
  return std::move(answer->first);
}

Status Client::drop_keyspace(std::string name) {
  std::vector<KeyspaceInfo> erased;
  return drop_and_report(std::move(name), erased);
}

Status Client::drop_and_report(std::string name, std::vector<KeyspaceInfo>& erased) {
  auto answer = thread_->admin(
      admin_ask(&AdminClient::dropKeyspaceRequest, name_param(std::move(name)), kReadErased),
      Purpose::ChangeOnce, kNoHedging);
  if (!answer) return answer.error();
  erased = std::move(*answer);
  return Done{};
}

Result<KeyspaceInfo> Client::undrop_keyspace(std::string name, std::string new_name) {
  const auto fill = [name = std::move(name), new_name = std::move(new_name)](auto& out) {
    out.setName(text_for(name));
    out.setNewName(text_for(new_name));
  };
  return thread_->admin(admin_ask(&AdminClient::undropKeyspaceRequest, fill, kReadKeyspace),
                        Purpose::ChangeOnce, kNoHedging);
}

Status Client::erase_keyspace(std::string name) {
  return thread_->admin(
      admin_ask(&AdminClient::eraseKeyspaceRequest, name_param(std::move(name)), kReadNothing),
      Purpose::ChangeOnce, kNoHedging);
}

Status Client::set_redis_compat(bool enabled) {
  const auto fill = [enabled](auto& out) { out.setEnabled(enabled); };
  return thread_->admin(admin_ask(&AdminClient::setRedisCompatRequest, fill, kReadNothing),
                        Purpose::Change, kNoHedging);
}

Result<DcStatus> Client::dc_status() {
  return thread_->admin(admin_ask(&AdminClient::dcStatusRequest, kNoParams, kReadStatus));
}

Status Client::add_dc(std::string name, std::string first) {
  const auto fill = [name = std::move(name), first = std::move(first)](auto& out) {
    out.setName(text_for(name));
    out.setFirst(text_for(first));
  };
  return thread_->admin(admin_ask(&AdminClient::addDcRequest, fill, kReadNothing), Purpose::Change,
                        kNoHedging);
}

Result<DcPlan> Client::remove_dc(DcRemoval removal) {
  const bool plans = removal.action == DcAction::Plan;
  const auto fill = [removal = std::move(removal)](auto& out) {
    write_struct(removal, out.initRemoval());
  };
  const auto read = [](auto in) { return read_struct(in.getPlan()); };
  return thread_->admin(admin_ask(&AdminClient::removeDcRequest, fill, read),
                        plans ? Purpose::Admin : Purpose::Change, /*hedging=*/plans);
}

Result<RingPlan> Client::change_ring(RingOrder order) {
  const bool tells = only_tells(order.word);
  const auto fill = [order = std::move(order)](auto& out) { write_struct(order, out.initOrder()); };
  const auto read = [](auto in) { return read_struct(in.getPlan()); };
  return thread_->admin(admin_ask(&AdminClient::changeRingRequest, fill, read),
                        tells ? Purpose::Admin : Purpose::Change);
}

Result<PurgeStatus> Client::purge(std::int64_t target_ms) {
  const auto fill = [target_ms](auto& out) { out.setTargetMs(target_ms); };
  return thread_->admin(admin_ask(&AdminClient::purgeRequest, fill, kReadStatus));
}

Result<RingChange> Client::ring_change() {
  const auto read = [](auto in) {
    RingChange out = read_struct(in.getChange());
    out.no_answer = read_texts(in.getNoAnswer());
    return out;
  };
  return thread_->admin(admin_ask(&AdminClient::ringChangeRequest, kNoParams, read));
}

Result<Gathered<RingEvent>> Client::ring_history() {
  return thread_->admin(admin_ask(&AdminClient::ringHistoryRequest, kNoParams, kReadGathered));
}

Result<std::vector<FaultRow>> Client::faults() {
  return thread_->admin(admin_ask(&AdminClient::faultsRequest, kNoParams, kReadRows));
}

Result<std::uint64_t> Client::inject_fault(FaultSpec spec) {
  if (const Status sound = check_fault(spec); !sound) return sound.error();
  const auto fill = [spec = std::move(spec)](auto& out) { write_struct(spec, out.initFault()); };
  const auto read = [](auto in) { return in.getId(); };
  return thread_->admin(admin_ask(&AdminClient::injectFaultRequest, fill, read));
}

Result<std::uint64_t> Client::heal_faults(std::uint64_t id, std::string peer, std::string note) {
  const auto fill = [id, peer = std::move(peer), note = std::move(note)](auto& out) {
    out.setId(id);
    out.setPeer(text_for(peer));
    out.setNote(text_for(note));
  };
  const auto read = [](auto in) { return in.getHealed(); };
  return thread_->admin(admin_ask(&AdminClient::healFaultsRequest, fill, read));
}

Result<NodeLatencies> Client::latencies() {
  const auto read = [](auto in) { return read_struct(in.getLatencies()); };
  return thread_->admin(admin_ask(&AdminClient::latenciesRequest, kNoParams, read));
}

Result<Gathered<User>> Client::users() {
  return thread_->admin(admin_ask(&AdminClient::usersRequest, kNoParams, kReadGathered));
}

Result<Gathered<SavedUser>> Client::saved_users() {
  const auto fill = [](auto& out) { out.setWithHashes(true); };
  const auto read = [](auto in) {
    Gathered<SavedUser> out{{}, read_texts(in.getNoAnswer())};
    const auto hashes = in.getPasswordHashes();
    for (const auto row : in.getRows()) {
      const auto at = count(out.rows.size());
      out.rows.push_back({read_struct(row), at < hashes.size() ? bytes_of(hashes[at]) : Bytes()});
    }
    return out;
  };
  return thread_->admin(admin_ask(&AdminClient::usersRequest, fill, read));
}

std::string Client::new_password() { return crypto::make_password(runtime::os_entropy32()); }

Result<UserChange> Client::add_user(User user, const std::string& password) {
  const auto checked = crypto::parse_password(password);
  if (!checked) return checked.error();
  return add_saved_user({std::move(user), sha256(*checked)});
}

Result<UserChange> Client::add_saved_user(SavedUser saved) {
  const auto fill = [saved = std::move(saved)](auto& out) {
    write_struct(saved.user, out.initUser());
    out.setPasswordHash(data_of(saved.password_hash));
  };
  return thread_->admin(admin_ask(&AdminClient::addUserRequest, fill, kReadChange),
                        Purpose::Change);
}

Result<UserChange> Client::remove_user(std::string name) {
  return thread_->admin(
      admin_ask(&AdminClient::removeUserRequest, name_param(std::move(name)), kReadChange),
      Purpose::Change);
}

// A second copy of either request could arrive late, and undo the opposite change.
Result<UserChange> Client::grant_rights(User user) {
  return thread_->admin(rights_ask(std::move(user), false), Purpose::ChangeOnce);
}

Result<UserChange> Client::revoke_rights(User user) {
  return thread_->admin(rights_ask(std::move(user), true), Purpose::ChangeOnce);
}

Result<std::vector<NodeSecurity>> Client::security() {
  return thread_->admin(admin_ask(&AdminClient::securityRequest, kNoParams, kReadRows));
}

}  // namespace parley::client
