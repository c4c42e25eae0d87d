#include "api/server/admin/admin_service.h"

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "api/doctor/dc_status.h"
#include "api/schema/client_codec.h"
#include "api/server/admin/cluster_admin_rows.h"
#include "api/server/admin/dc_admin.h"
#include "api/server/admin/gather_facts.h"
#include "api/server/admin/keyspace_admin.h"
#include "api/server/admin/slot_sums.h"
#include "api/server/later.h"
#include "api/server/users/user_admin.h"

namespace parley::api {

using client::count;
using client::text_of;
using client::write_failure;
using client::write_rows;
using client::write_struct;

namespace {

template <typename Context, typename T, typename Write>
kj::Promise<void> answer_now(Context& context, const Result<T>& result, Write write) {
  if (result)
    write(*result, context.getResults());
  else
    write_failure(result.error(), context.getResults().initFailure());
  return kj::READY_NOW;
}

constexpr auto kCreateKeyspace = [](KeyspaceAdmin& admin, auto in, Duration time,
                                    const auto& done) {
  admin.create(text_of(in.getName()), client::read_struct(in.getSettings()), time, done);
};
constexpr auto kAlterKeyspace = [](KeyspaceAdmin& admin, auto in, Duration time, const auto& done) {
  admin.alter(text_of(in.getName()), client::read_struct(in.getSettings()), time, done);
};

}  // namespace

kj::Promise<void> AdminService::status(StatusContext context) {
  return answer_later<client::ClusterStatus>(
      context,
      [this](auto in, auto done) {
        const auto then = [&keyspaces = admin_.keyspace_admin(), name = text_of(in.getKeyspace()),
                           done](Result<client::ClusterStatus> status) {
          if (!status || name.empty()) return done(std::move(status));
          done(keyspaces.with_shares_of(name, std::move(*status)));
        };
        admin_.status(timeout(in.getTimeoutMs()), then);
      },
      [](const auto& value, auto out) { write_struct(value, out.initStatus()); });
}

kj::Promise<void> AdminService::ring(RingContext context) {
  state_->require_open();
  return answer_now(context, admin_.ring(),
                    [](const auto& value, auto out) { write_struct(value, out.initRing()); });
}

kj::Promise<void> AdminService::info(InfoContext context) {
  state_->require_open();
  write_struct(admin_.info(), context.getResults().initInfo());
  return kj::READY_NOW;
}

kj::Promise<void> AdminService::gossip(GossipContext context) {
  state_->require_open();
  const auto rows = admin_.gossip();
  write_rows(rows, context.getResults().initRows(count(rows.size())));
  return kj::READY_NOW;
}

kj::Promise<void> AdminService::endpoints(EndpointsContext context) {
  state_->require_open();
  const auto in = context.getParams();
  const auto replicas = admin_.endpoints(text_of(in.getKeyspace()), client::bytes_of(in.getKey()));
  return answer_now(context, replicas, [](const auto& rows, auto out) {
    write_rows(rows, out.initReplicas(count(rows.size())));
  });
}

kj::Promise<void> AdminService::inspect(InspectContext context) {
  return answer_later<client::InspectResult>(
      context,
      [this](auto in, auto done) {
        const auto plan =
            state_->access.plan(*caller_, text_of(in.getKeyspace()), kv::Operation::Inspect,
                                {.timeout = kv::timeout_in_ms(in.getTimeoutMs())});
        if (!plan) return done(plan.error());
        const auto tokens = in.getAtLeast();
        if (const Status valid = check_at_least(tokens); !valid) return done(valid.error());
        std::vector<Bytes> at_least;
        for (const auto token : tokens) at_least.push_back(client::bytes_of(token));
        state_->access.inspect(
            *plan, client::bytes_of(in.getKey()),
            [done](const auto& reply) { done(inspect_result(reply)); }, std::move(at_least));
      },
      [](const auto& value, auto out) { write_struct(value, out.initResult()); });
}

kj::Promise<void> AdminService::slotSums(SlotSumsContext context) {
  return answer_later<client::SlotSums>(
      context,
      [this](auto in, auto done) {
        admin_.slot_sums().gather(text_of(in.getKeyspace()), in.getFirst(), in.getCount(),
                                  client::read_level(in.getLevel()), timeout(in.getTimeoutMs()),
                                  std::move(done));
      },
      [](const client::SlotSums& sums, auto out) { write_struct(sums, out); });
}

kj::Promise<void> AdminService::intervalSums(IntervalSumsContext context) {
  return answer_later<client::SlotSums>(
      context,
      [this](auto in, auto done) {
        if (in.getIntervals().size() > client::kMaxSummedIntervals) return done(wrong_intervals());
        admin_.slot_sums().gather(
            text_of(in.getKeyspace()), client::read_rows<client::KeyInterval>(in.getIntervals()),
            client::read_level(in.getLevel()), timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const client::SlotSums& sums, auto out) {
        write_struct(client::IntervalSums{sums.keyspace_id, sums.slots}, out);
      });
}

kj::Promise<void> AdminService::hints(HintsContext context) {
  return answer_later<client::Gathered<client::HintRow>>(
      context,
      [this](auto in, auto done) { admin_.hints(timeout(in.getTimeoutMs()), std::move(done)); },
      kWriteGathered);
}

kj::Promise<void> AdminService::dropHints(DropHintsContext context) {
  return answer_later<std::uint64_t>(
      context,
      [this](auto in, auto done) {
        admin_.drop_hints(text_of(in.getTarget()), timeout(in.getTimeoutMs()), std::move(done));
      },
      [](std::uint64_t dropped, auto out) { out.setDropped(dropped); });
}

kj::Promise<void> AdminService::repair(RepairContext context) {
  return answer_later<std::uint64_t>(
      context,
      [this](auto in, auto done) {
        admin_.repair(in.getWait(), timeout(in.getTimeoutMs()), std::move(done));
      },
      [](std::uint64_t keys, auto out) { out.setKeys(keys); });
}

kj::Promise<void> AdminService::repairStatus(RepairStatusContext context) {
  return answer_later<client::Gathered<client::RepairRow>>(
      context,
      [this](auto in, auto done) {
        admin_.repair_status(timeout(in.getTimeoutMs()), std::move(done));
      },
      kWriteGathered);
}

kj::Promise<void> AdminService::conflicts(ConflictsContext context) {
  return answer_later<client::ConflictPage>(
      context,
      [this](auto in, auto done) {
        admin_.conflicts(text_of(in.getKeyspace()), client::bytes_of(in.getAfter()), in.getLimit(),
                         timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const client::ConflictPage& page, auto out) { write_struct(page, out); });
}

kj::Promise<void> AdminService::keyspace(KeyspaceContext context) {
  state_->require_open();
  const auto found = admin_.keyspace(text_of(context.getParams().getName()));
  return answer_now(context, found,
                    [](const auto& value, auto out) { write_struct(value, out.initKeyspace()); });
}

kj::Promise<void> AdminService::setConsistency(SetConsistencyContext context) {
  return answer_later<client::KeyspaceInfo>(
      context,
      [this](auto in, auto done) {
        admin_.set_consistency(text_of(in.getName()), client::read_level(in.getReadLevel()),
                               client::read_level(in.getWriteLevel()), timeout(in.getTimeoutMs()),
                               std::move(done));
      },
      [](const auto& value, auto out) { write_struct(value, out.initKeyspace()); });
}

kj::Promise<void> AdminService::keyspaces(KeyspacesContext context) {
  state_->require_open();
  return answer_now(context, admin_.keyspace_admin().list(),
                    [](const auto& value, auto out) { write_struct(value, out.initList()); });
}

template <typename T, typename Context, typename Begin>
kj::Promise<void> AdminService::change_keyspaces(Context context, Begin begin) {
  return answer_later<T>(
      context,
      [this, begin](auto in, auto done) {
        begin(admin_.keyspace_admin(), in, timeout(in.getTimeoutMs()), done);
      },
      []([[maybe_unused]] const auto& value, [[maybe_unused]] auto out) {
        if constexpr (!std::is_same_v<T, Done>) write_struct(value, out.initKeyspace());
      });
}

kj::Promise<void> AdminService::createKeyspace(CreateKeyspaceContext context) {
  return change_keyspaces<client::KeyspaceInfo>(context, kCreateKeyspace);
}

kj::Promise<void> AdminService::createSortedKeyspace(CreateSortedKeyspaceContext context) {
  return change_keyspaces<client::KeyspaceInfo>(context, kCreateKeyspace);
}

kj::Promise<void> AdminService::alterKeyspace(AlterKeyspaceContext context) {
  return change_keyspaces<client::KeyspaceInfo>(context, kAlterKeyspace);
}

kj::Promise<void> AdminService::createKeyspaceInDcs(CreateKeyspaceInDcsContext context) {
  return change_keyspaces<client::KeyspaceInfo>(context, kCreateKeyspace);
}

kj::Promise<void> AdminService::alterKeyspaceInDcs(AlterKeyspaceInDcsContext context) {
  return change_keyspaces<client::KeyspaceInfo>(context, kAlterKeyspace);
}

kj::Promise<void> AdminService::truncateKeyspace(TruncateKeyspaceContext context) {
  return answer_later<KeyspaceAdmin::Trashed>(
      context,
      [this](auto in, auto done) {
        const Duration time = timeout(in.getTimeoutMs());
        if (state_->access.is_overdue(*caller_, time)) return done(kv::overdue_write());
        admin_.keyspace_admin().truncate(text_of(in.getName()), time, done);
      },
      [](const auto& value, auto out) {
        write_struct(value.keyspace, out.initKeyspace());
        write_rows(value.erased, out.initErased(count(value.erased.size())));
      });
}

kj::Promise<void> AdminService::dropKeyspace(DropKeyspaceContext context) {
  return answer_later<KeyspaceAdmin::Trashed>(
      context,
      [this](auto in, auto done) {
        admin_.keyspace_admin().drop(text_of(in.getName()), timeout(in.getTimeoutMs()), done);
      },
      [](const auto& value, auto out) {
        write_rows(value.erased, out.initErased(count(value.erased.size())));
      });
}

kj::Promise<void> AdminService::undropKeyspace(UndropKeyspaceContext context) {
  return change_keyspaces<client::KeyspaceInfo>(
      context, [](KeyspaceAdmin& admin, auto in, Duration time, const auto& done) {
        admin.undrop(text_of(in.getName()), text_of(in.getNewName()), time, done);
      });
}

kj::Promise<void> AdminService::eraseKeyspace(EraseKeyspaceContext context) {
  return change_keyspaces<Done>(context,
                                [](KeyspaceAdmin& admin, auto in, Duration time, const auto& done) {
                                  admin.erase(text_of(in.getName()), time, done);
                                });
}

kj::Promise<void> AdminService::setRedisCompat(SetRedisCompatContext context) {
  return change_keyspaces<Done>(context,
                                [](KeyspaceAdmin& admin, auto in, Duration time, const auto& done) {
                                  admin.set_redis_compat(in.getEnabled(), time, done);
                                });
}

kj::Promise<void> AdminService::dcStatus(DcStatusContext context) {
  const auto begin = [this](auto in, auto done) {
    gather_facts(admin_, timeout(in.getTimeoutMs()), nullptr, done);
  };
  return answer_later<api::doctor::Facts>(context, begin, [](const auto& facts, auto out) {
    write_struct(api::doctor::dc_status(facts), out.initStatus());
  });
}

kj::Promise<void> AdminService::addDc(AddDcContext context) {
  const auto begin = [this](auto in, auto done) {
    admin_.dc_admin().add(text_of(in.getName()), text_of(in.getFirst()), timeout(in.getTimeoutMs()),
                          done);
  };
  return answer_later<Done>(context, begin, [](Done, auto) {});
}

kj::Promise<void> AdminService::removeDc(RemoveDcContext context) {
  const auto begin = [this](auto in, auto done) {
    admin_.dc_admin().remove(client::read_struct(in.getRemoval()), timeout(in.getTimeoutMs()),
                             done);
  };
  return answer_later<client::DcPlan>(
      context, begin, [](const auto& plan, auto out) { write_struct(plan, out.initPlan()); });
}

kj::Promise<void> AdminService::faults(FaultsContext context) {
  state_->require_open();
  return answer_now(context, admin_.faults(), [](const auto& rows, auto out) {
    write_rows(rows, out.initRows(count(rows.size())));
  });
}

kj::Promise<void> AdminService::injectFault(InjectFaultContext context) {
  state_->require_open();
  const auto spec = client::read_struct(context.getParams().getFault());
  return answer_now(context, admin_.inject_fault(spec),
                    [](std::uint64_t id, auto out) { out.setId(id); });
}

kj::Promise<void> AdminService::healFaults(HealFaultsContext context) {
  state_->require_open();
  const auto in = context.getParams();
  return answer_now(context,
                    admin_.heal_faults(in.getId(), text_of(in.getPeer()), text_of(in.getNote())),
                    [](std::uint64_t healed, auto out) { out.setHealed(healed); });
}

kj::Promise<void> AdminService::latencies(LatenciesContext context) {
  state_->require_open();
  return answer_now(context, admin_.latencies(),
                    [](const auto& value, auto out) { write_struct(value, out.initLatencies()); });
}

kj::Promise<void> AdminService::changeRing(ChangeRingContext context) {
  return answer_later<client::RingPlan>(
      context,
      [this](auto in, auto done) {
        const auto order = client::read_struct(in.getOrder());
        if (!order) {
          return done(Error{ErrorCode::Unsupported, "this version does not know that order"});
        }
        admin_.change_ring(*order, timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const auto& value, auto out) { write_struct(value, out.initPlan()); });
}

kj::Promise<void> AdminService::ringChange(RingChangeContext context) {
  return answer_later<client::RingChange>(
      context,
      [this](auto in, auto done) {
        admin_.ring_change(timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const auto& value, auto out) {
        write_struct(value, out.initChange());
        client::write_texts(value.no_answer, out.initNoAnswer(count(value.no_answer.size())));
      });
}

kj::Promise<void> AdminService::purge(PurgeContext context) {
  return answer_later<client::PurgeStatus>(
      context,
      [this](auto in, auto done) {
        admin_.purge({in.getTargetMs()}, timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const auto& value, auto out) { write_struct(value, out.initStatus()); });
}

kj::Promise<void> AdminService::ringHistory(RingHistoryContext context) {
  return answer_later<client::Gathered<client::RingEvent>>(
      context,
      [this](auto in, auto done) {
        admin_.ring_history(timeout(in.getTimeoutMs()), std::move(done));
      },
      kWriteGathered);
}

// Under --insecure anybody could else add an admin, who would stay when the cluster is secured.
Result<UserAdmin*> AdminService::user_admin() const {
  if (admin_.user_admin() == nullptr) {
    return Error{ErrorCode::Refused, "this node has no users: start all nodes with --secret-file"};
  }
  if (state_->access.needs_login(*caller_)) return admin_.user_admin();
  return Error{ErrorCode::Unauthenticated,
               "users are managed only over TLS: add --secret-file, or log in as an admin"};
}

kj::Promise<void> AdminService::users(UsersContext context) {
  return answer_later<client::Gathered<client::SavedUser>>(
      context,
      [this](auto in, auto done) {
        const auto users = user_admin();
        if (!users) return done(users.error());
        (*users)->list(timeout(in.getTimeoutMs()), std::move(done));
      },
      [with_hashes = context.getParams().getWithHashes()](const auto& saved, auto out) {
        client::Gathered<client::User> users{{}, saved.no_answer};
        for (const client::SavedUser& one : saved.rows) users.rows.push_back(one.user);
        kWriteGathered(users, out);
        if (!with_hashes) return;
        auto hashes = out.initPasswordHashes(client::count(saved.rows.size()));
        for (unsigned i = 0; i < hashes.size(); ++i)
          hashes.set(i, client::data_of(saved.rows[i].password_hash));
      });
}

kj::Promise<void> AdminService::addUser(AddUserContext context) {
  return answer_later<client::UserChange>(
      context,
      [this](auto in, auto done) {
        const auto users = user_admin();
        if (!users) return done(users.error());
        (*users)->add(client::read_struct(in.getUser()), client::bytes_of(in.getPasswordHash()),
                      timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const auto& value, auto out) { write_struct(value, out.initChange()); });
}

kj::Promise<void> AdminService::removeUser(RemoveUserContext context) {
  return answer_later<client::UserChange>(
      context,
      [this](auto in, auto done) {
        const auto users = user_admin();
        if (!users) return done(users.error());
        (*users)->remove(text_of(in.getName()), timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const auto& value, auto out) { write_struct(value, out.initChange()); });
}

kj::Promise<void> AdminService::changeRights(ChangeRightsContext context) {
  return answer_later<client::UserChange>(
      context,
      [this](auto in, auto done) {
        const auto users = user_admin();
        if (!users) return done(users.error());
        (*users)->change_rights(client::read_struct(in.getUser()), in.getRevokes(),
                                timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const auto& value, auto out) { write_struct(value, out.initChange()); });
}

kj::Promise<void> AdminService::security(SecurityContext context) {
  using Rows = std::vector<client::NodeSecurity>;
  return answer_later<Rows>(
      context,
      [this](auto in, auto done) {
        if (admin_.user_admin() == nullptr) return done(Rows());
        admin_.user_admin()->security(timeout(in.getTimeoutMs()), std::move(done));
      },
      [](const Rows& rows, auto out) { write_rows(rows, out.initRows(count(rows.size()))); });
}

}  // namespace parley::api
