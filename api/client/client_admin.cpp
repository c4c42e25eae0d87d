// The administration half of the client library: one request, one answer.
#include "api/client/client_thread.h"
#include "api/schema/client_codec.h"
#include "base/hash.h"

namespace parley::client {

namespace {

// `read` turns a response without a failure into the value.
template <typename T, typename Request, typename Read>
kj::Promise<Result<T>> ask(Request request, Read read) {
  return request.send().then([read](auto&& response) -> Result<T> {
    if (auto failure = read_failure(response.getFailure())) return *std::move(failure);
    return read(response);
  });
}

using AdminClient = api::schema::Admin::Client;

constexpr auto kReadKeyspace = [](auto& in) { return read_struct(in.getKeyspace()); };
constexpr auto kReadNothing = [](auto&) { return Done{}; };

// What could not be sent. The node judges the rest.
Status check_settings(const KeyspaceSettings& settings) {
  if (settings.ttl_ms.value_or(0) < 0) return invalid("a time to live cannot be negative");
  if (Status valid = check_level_text(settings.read_level); !valid) return valid;
  return check_level_text(settings.write_level);
}

bool only_tells(RingWord word) {
  return word == RingWord::Tell || word == RingWord::TellRemoval || word == RingWord::TellShift ||
         word == RingWord::TellJoin;
}

}  // namespace

Result<ClusterStatus> Client::status(std::string keyspace) {
  return thread_->admin<ClusterStatus>(
      [keyspace = std::move(keyspace)](AdminClient admin, std::uint32_t timeout_ms) {
        auto request = admin.statusRequest();
        if (keyspace != "default") request.setKeyspace(text_for(keyspace));
        request.setTimeoutMs(timeout_ms);
        return ask<ClusterStatus>(std::move(request),
                                  [](auto& in) { return read_struct(in.getStatus()); });
      });
}

Result<RingInfo> Client::ring() {
  return thread_->admin<RingInfo>([](AdminClient admin, std::uint32_t) {
    return ask<RingInfo>(admin.ringRequest(), [](auto& in) { return read_struct(in.getRing()); });
  });
}

Result<NodeInfo> Client::info() {
  return thread_->admin<NodeInfo>([](AdminClient admin, std::uint32_t) {
    return ask<NodeInfo>(admin.infoRequest(), [](auto& in) { return read_struct(in.getInfo()); });
  });
}

Result<std::vector<GossipRow>> Client::gossip() {
  using Rows = std::vector<GossipRow>;
  return thread_->admin<Rows>([](AdminClient admin, std::uint32_t) {
    return ask<Rows>(admin.gossipRequest(),
                     [](auto& in) { return read_rows<GossipRow>(in.getRows()); });
  });
}

Result<std::vector<ReplicaAddress>> Client::endpoints(Bytes key, std::string keyspace) {
  using Rows = std::vector<ReplicaAddress>;
  if (const Status sound = check_size(key.size()); !sound) return sound.error();
  return thread_->admin<Rows>(
      [key = std::move(key), keyspace = std::move(keyspace)](AdminClient admin, std::uint32_t) {
        auto request = admin.endpointsRequest();
        request.setKeyspace(text_for(keyspace));
        request.setKey(data_of(key));
        return ask<Rows>(std::move(request),
                         [](auto& in) { return read_rows<ReplicaAddress>(in.getReplicas()); });
      });
}

Result<InspectResult> Client::inspect(Bytes key, std::string keyspace) {
  if (const Status sound = check_size(key.size()); !sound) return sound.error();
  return thread_->admin<InspectResult>([key = std::move(key), keyspace = std::move(keyspace)](
                                           AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.inspectRequest();
    request.setKeyspace(text_for(keyspace));
    request.setKey(data_of(key));
    request.setTimeoutMs(timeout_ms);
    return ask<InspectResult>(std::move(request),
                              [](auto& in) { return read_struct(in.getResult()); });
  });
}

Result<SlotSums> Client::slot_sums(std::string keyspace, std::uint32_t first, std::uint32_t count) {
  return thread_->admin<SlotSums>(
      [keyspace = std::move(keyspace), first, count](AdminClient admin, std::uint32_t timeout_ms) {
        auto request = admin.slotSumsRequest();
        request.setKeyspace(text_for(keyspace));
        request.setFirst(first);
        request.setCount(count);
        request.setTimeoutMs(timeout_ms);
        return ask<SlotSums>(std::move(request), [](auto& in) {
          SlotSums out{text_of(in.getKeyspaceId()), {}};
          out.slots.reserve(in.getSlots().size());
          for (const auto slot : in.getSlots())
            out.slots.push_back({slot.getSum(), slot.getWitness()});
          return out;
        });
      });
}

Result<Gathered<HintRow>> Client::hints() {
  using Rows = Gathered<HintRow>;
  return thread_->admin<Rows>([](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.hintsRequest();
    request.setTimeoutMs(timeout_ms);
    return ask<Rows>(std::move(request), [](auto& in) {
      return Rows{read_rows<HintRow>(in.getRows()), read_texts(in.getNoAnswer())};
    });
  });
}

Result<std::uint64_t> Client::drop_hints(std::string target) {
  return thread_->admin<std::uint64_t>(
      [target = std::move(target)](AdminClient admin, std::uint32_t timeout_ms) {
        auto request = admin.dropHintsRequest();
        request.setTarget(text_for(target));
        request.setTimeoutMs(timeout_ms);
        return ask<std::uint64_t>(std::move(request), [](auto& in) { return in.getDropped(); });
      },
      std::nullopt, true, Purpose::Change);
}

Result<std::uint64_t> Client::repair(bool wait) {
  const Duration most = thread_->options().timeout;
  return thread_->admin<std::uint64_t>(
      [wait](AdminClient admin, std::uint32_t timeout_ms) {
        auto request = admin.repairRequest();
        request.setWait(wait);
        request.setTimeoutMs(timeout_ms);
        return ask<std::uint64_t>(std::move(request), [](auto& in) { return in.getKeys(); });
      },
      most, !wait, Purpose::Change);
}

Result<Gathered<RepairRow>> Client::repair_status() {
  using Rows = Gathered<RepairRow>;
  return thread_->admin<Rows>([](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.repairStatusRequest();
    request.setTimeoutMs(timeout_ms);
    return ask<Rows>(std::move(request), [](auto& in) {
      return Rows{read_rows<RepairRow>(in.getRows()), read_texts(in.getNoAnswer())};
    });
  });
}

Result<ConflictPage> Client::conflicts(std::string keyspace, Bytes after, std::uint32_t limit,
                                       std::optional<Duration> timeout) {
  if (const Status sound = check_size(after.size()); !sound) return sound.error();
  return thread_->admin<ConflictPage>(
      [keyspace = std::move(keyspace), after = std::move(after), limit](AdminClient admin,
                                                                        std::uint32_t timeout_ms) {
        auto request = admin.conflictsRequest();
        request.setKeyspace(text_for(keyspace));
        request.setAfter(data_of(after));
        request.setLimit(limit);
        request.setTimeoutMs(timeout_ms);
        return ask<ConflictPage>(std::move(request), [](auto& in) {
          return ConflictPage{read_rows<ConflictRow>(in.getRows()), bytes_of(in.getNext()),
                              read_texts(in.getNoAnswer())};
        });
      },
      timeout.value_or(thread_->options().timeout));
}

Result<KeyspaceInfo> Client::keyspace(std::string name) {
  return thread_->admin<KeyspaceInfo>([name = std::move(name)](AdminClient admin, std::uint32_t) {
    auto request = admin.keyspaceRequest();
    request.setName(text_for(name));
    return ask<KeyspaceInfo>(std::move(request),
                             [](auto& in) { return read_struct(in.getKeyspace()); });
  });
}

Result<KeyspaceInfo> Client::set_consistency(std::string name, std::string read_level,
                                             std::string write_level) {
  for (const std::string& level : {read_level, write_level}) {
    if (const Status sound = check_level_text(level); !sound) return sound.error();
  }
  // An older node would answer ok, and leave a level that it does not know as it is.
  if (read_level == "serial" || write_level == "serial") {
    return alter_keyspace(name.empty() ? "default" : name, {0, "", read_level, write_level});
  }
  return thread_->admin<KeyspaceInfo>(
      [name = std::move(name), read_level = std::move(read_level),
       write_level = std::move(write_level)](AdminClient admin, std::uint32_t timeout_ms) {
        auto request = admin.setConsistencyRequest();
        request.setName(text_for(name));
        parley::client::write_level(read_level, request.initReadLevel());
        parley::client::write_level(write_level, request.initWriteLevel());
        request.setTimeoutMs(timeout_ms);
        return ask<KeyspaceInfo>(std::move(request),
                                 [](auto& in) { return read_struct(in.getKeyspace()); });
      },
      std::nullopt, true, Purpose::Change);
}

Result<KeyspaceList> Client::keyspaces() {
  return thread_->admin<KeyspaceList>([](AdminClient admin, std::uint32_t) {
    return ask<KeyspaceList>(admin.keyspacesRequest(),
                             [](auto& in) { return read_struct(in.getList()); });
  });
}

Result<KeyspaceInfo> Client::create_keyspace(std::string name, KeyspaceSettings settings) {
  if (const Status valid = check_settings(settings); !valid) return valid.error();
  const auto send = [name = std::move(name), settings = std::move(settings)](
                        AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.createKeyspaceRequest();
    request.setName(text_for(name));
    write_struct(settings, request.initSettings());
    request.setTimeoutMs(timeout_ms);
    return ask<KeyspaceInfo>(std::move(request), kReadKeyspace);
  };
  return thread_->admin<KeyspaceInfo>(send, std::nullopt, false, Purpose::Change);
}

Result<KeyspaceInfo> Client::alter_keyspace(std::string name, KeyspaceSettings settings) {
  if (const Status valid = check_settings(settings); !valid) return valid.error();
  const auto send = [name = std::move(name), settings = std::move(settings)](
                        AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.alterKeyspaceRequest();
    request.setName(text_for(name));
    write_struct(settings, request.initSettings());
    request.setTimeoutMs(timeout_ms);
    return ask<KeyspaceInfo>(std::move(request), kReadKeyspace);
  };
  return thread_->admin<KeyspaceInfo>(send, std::nullopt, false, Purpose::Change);
}

Result<KeyspaceInfo> Client::truncate_keyspace(std::string name) {
  const auto send = [name = std::move(name)](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.truncateKeyspaceRequest();
    request.setName(text_for(name));
    request.setTimeoutMs(timeout_ms);
    return ask<KeyspaceInfo>(std::move(request), kReadKeyspace);
  };
  return thread_->admin<KeyspaceInfo>(send, std::nullopt, false, Purpose::ChangeOnce);
}

Status Client::drop_keyspace(std::string name) {
  const auto send = [name = std::move(name)](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.dropKeyspaceRequest();
    request.setName(text_for(name));
    request.setTimeoutMs(timeout_ms);
    return ask<Done>(std::move(request), kReadNothing);
  };
  return thread_->admin<Done>(send, std::nullopt, false, Purpose::ChangeOnce);
}

Result<KeyspaceInfo> Client::undrop_keyspace(std::string name, std::string new_name) {
  const auto send = [name = std::move(name), new_name = std::move(new_name)](
                        AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.undropKeyspaceRequest();
    request.setName(text_for(name));
    request.setNewName(text_for(new_name));
    request.setTimeoutMs(timeout_ms);
    return ask<KeyspaceInfo>(std::move(request), kReadKeyspace);
  };
  return thread_->admin<KeyspaceInfo>(send, std::nullopt, false, Purpose::ChangeOnce);
}

Status Client::erase_keyspace(std::string name) {
  const auto send = [name = std::move(name)](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.eraseKeyspaceRequest();
    request.setName(text_for(name));
    request.setTimeoutMs(timeout_ms);
    return ask<Done>(std::move(request), kReadNothing);
  };
  return thread_->admin<Done>(send, std::nullopt, false, Purpose::ChangeOnce);
}

Status Client::set_redis_compat(bool enabled) {
  const auto send = [enabled](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.setRedisCompatRequest();
    request.setEnabled(enabled);
    request.setTimeoutMs(timeout_ms);
    return ask<Done>(std::move(request), kReadNothing);
  };
  return thread_->admin<Done>(send, std::nullopt, false, Purpose::Change);
}

Result<RingPlan> Client::change_ring(RingOrder order) {
  const bool tells = only_tells(order.word);
  AdminAsk<RingPlan> question = [order = std::move(order)](AdminClient admin,
                                                           std::uint32_t timeout_ms) {
    auto request = admin.changeRingRequest();
    write_struct(order, request.initOrder());
    request.setTimeoutMs(timeout_ms);
    return ask<RingPlan>(std::move(request), [](auto& in) { return read_struct(in.getPlan()); });
  };
  if (tells) return thread_->admin<RingPlan>(std::move(question));
  return thread_->admin<RingPlan>(std::move(question), std::nullopt, true, Purpose::Change);
}

Result<PurgeStatus> Client::purge(std::int64_t target_ms) {
  return thread_->admin<PurgeStatus>([target_ms](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.purgeRequest();
    request.setTargetMs(target_ms);
    request.setTimeoutMs(timeout_ms);
    return ask<PurgeStatus>(std::move(request),
                            [](auto& in) { return read_struct(in.getStatus()); });
  });
}

Result<RingChange> Client::ring_change() {
  return thread_->admin<RingChange>([](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.ringChangeRequest();
    request.setTimeoutMs(timeout_ms);
    return ask<RingChange>(std::move(request), [](auto& in) {
      RingChange out = read_struct(in.getChange());
      out.no_answer = read_texts(in.getNoAnswer());
      return out;
    });
  });
}

Result<Gathered<RingEvent>> Client::ring_history() {
  using Rows = Gathered<RingEvent>;
  return thread_->admin<Rows>([](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.ringHistoryRequest();
    request.setTimeoutMs(timeout_ms);
    return ask<Rows>(std::move(request), [](auto& in) {
      return Rows{read_rows<RingEvent>(in.getRows()), read_texts(in.getNoAnswer())};
    });
  });
}

Result<std::vector<FaultRow>> Client::faults() {
  using Rows = std::vector<FaultRow>;
  return thread_->admin<Rows>([](AdminClient admin, std::uint32_t) {
    return ask<Rows>(admin.faultsRequest(),
                     [](auto& in) { return read_rows<FaultRow>(in.getRows()); });
  });
}

Result<std::uint64_t> Client::inject_fault(FaultSpec spec) {
  if (const Status sound = check_fault(spec); !sound) return sound.error();
  return thread_->admin<std::uint64_t>([spec = std::move(spec)](AdminClient admin, std::uint32_t) {
    auto request = admin.injectFaultRequest();
    write_struct(spec, request.initFault());
    return ask<std::uint64_t>(std::move(request), [](auto& in) { return in.getId(); });
  });
}

Result<std::uint64_t> Client::heal_faults(std::uint64_t id, std::string peer, std::string note) {
  return thread_->admin<std::uint64_t>(
      [id, peer = std::move(peer), note = std::move(note)](AdminClient admin, std::uint32_t) {
        auto request = admin.healFaultsRequest();
        request.setId(id);
        request.setPeer(text_for(peer));
        request.setNote(text_for(note));
        return ask<std::uint64_t>(std::move(request), [](auto& in) { return in.getHealed(); });
      });
}

Result<NodeLatencies> Client::latencies() {
  return thread_->admin<NodeLatencies>([](AdminClient admin, std::uint32_t) {
    return ask<NodeLatencies>(admin.latenciesRequest(),
                              [](auto& in) { return read_struct(in.getLatencies()); });
  });
}

Result<Gathered<User>> Client::users() {
  using Rows = Gathered<User>;
  return thread_->admin<Rows>([](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.usersRequest();
    request.setTimeoutMs(timeout_ms);
    return ask<Rows>(std::move(request), [](auto& in) {
      return Rows{read_rows<User>(in.getRows()), read_texts(in.getNoAnswer())};
    });
  });
}

std::string Client::new_password() { return crypto::make_password(runtime::os_entropy32()); }

Result<UserChange> Client::add_user(User user, const std::string& password) {
  const auto checked = crypto::parse_password(password);
  if (!checked) return checked.error();
  const auto send = [user = std::move(user), hash = sha256(*checked)](AdminClient admin,
                                                                      std::uint32_t timeout_ms) {
    auto request = admin.addUserRequest();
    write_struct(user, request.initUser());
    request.setPasswordHash(data_of(hash));
    request.setTimeoutMs(timeout_ms);
    return ask<UserChange>(std::move(request),
                           [](auto& in) { return read_struct(in.getChange()); });
  };
  return thread_->admin<UserChange>(send, std::nullopt, true, Purpose::Change);
}

Result<UserChange> Client::remove_user(std::string name) {
  const auto send = [name = std::move(name)](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.removeUserRequest();
    request.setName(text_for(name));
    request.setTimeoutMs(timeout_ms);
    return ask<UserChange>(std::move(request),
                           [](auto& in) { return read_struct(in.getChange()); });
  };
  return thread_->admin<UserChange>(send, std::nullopt, true, Purpose::Change);
}

Result<std::vector<NodeSecurity>> Client::security() {
  using Rows = std::vector<NodeSecurity>;
  return thread_->admin<Rows>([](AdminClient admin, std::uint32_t timeout_ms) {
    auto request = admin.securityRequest();
    request.setTimeoutMs(timeout_ms);
    return ask<Rows>(std::move(request),
                     [](auto& in) { return read_rows<NodeSecurity>(in.getRows()); });
  });
}

}  // namespace parley::client
