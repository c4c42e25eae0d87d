// AdminService: the Admin interface of parley.capnp for one client connection, over ClusterAdmin.
// Translates and limits. A driver; loop thread only.
#pragma once

#include "api/server/admin/file_calls.h"

namespace parley::api {

class AdminService final : public FileCalls {
 public:
  using FileCalls::FileCalls;

  kj::Promise<void> status(StatusContext context) override;
  kj::Promise<void> ring(RingContext context) override;
  kj::Promise<void> info(InfoContext context) override;
  kj::Promise<void> gossip(GossipContext context) override;
  kj::Promise<void> endpoints(EndpointsContext context) override;
  kj::Promise<void> inspect(InspectContext context) override;
  kj::Promise<void> slotSums(SlotSumsContext context) override;
  kj::Promise<void> intervalSums(IntervalSumsContext context) override;
  kj::Promise<void> hints(HintsContext context) override;
  kj::Promise<void> dropHints(DropHintsContext context) override;
  kj::Promise<void> repair(RepairContext context) override;
  kj::Promise<void> repairStatus(RepairStatusContext context) override;
  kj::Promise<void> conflicts(ConflictsContext context) override;
  kj::Promise<void> keyspace(KeyspaceContext context) override;
  kj::Promise<void> setConsistency(SetConsistencyContext context) override;
  kj::Promise<void> faults(FaultsContext context) override;
  kj::Promise<void> injectFault(InjectFaultContext context) override;
  kj::Promise<void> healFaults(HealFaultsContext context) override;
  kj::Promise<void> latencies(LatenciesContext context) override;
  kj::Promise<void> changeRing(ChangeRingContext context) override;
  kj::Promise<void> ringChange(RingChangeContext context) override;
  kj::Promise<void> purge(PurgeContext context) override;
  kj::Promise<void> ringHistory(RingHistoryContext context) override;
  kj::Promise<void> users(UsersContext context) override;
  kj::Promise<void> addUser(AddUserContext context) override;
  kj::Promise<void> removeUser(RemoveUserContext context) override;
  kj::Promise<void> changeRights(ChangeRightsContext context) override;
  kj::Promise<void> security(SecurityContext context) override;
  kj::Promise<void> keyspaces(KeyspacesContext context) override;
  kj::Promise<void> createKeyspace(CreateKeyspaceContext context) override;
  kj::Promise<void> createSortedKeyspace(CreateSortedKeyspaceContext context) override;
  kj::Promise<void> alterKeyspace(AlterKeyspaceContext context) override;
  kj::Promise<void> truncateKeyspace(TruncateKeyspaceContext context) override;
  kj::Promise<void> dropKeyspace(DropKeyspaceContext context) override;
  kj::Promise<void> undropKeyspace(UndropKeyspaceContext context) override;
  kj::Promise<void> eraseKeyspace(EraseKeyspaceContext context) override;
  kj::Promise<void> setRedisCompat(SetRedisCompatContext context) override;
  kj::Promise<void> createKeyspaceInDcs(CreateKeyspaceInDcsContext context) override;
  kj::Promise<void> alterKeyspaceInDcs(AlterKeyspaceInDcsContext context) override;
  kj::Promise<void> dcStatus(DcStatusContext context) override;
  kj::Promise<void> addDc(AddDcContext context) override;
  kj::Promise<void> removeDc(RemoveDcContext context) override;

 private:
  Result<UserAdmin*> user_admin() const;
  template <typename T, typename Context, typename Begin>
  kj::Promise<void> change_keyspaces(Context context, Begin begin);
};

}  // namespace parley::api
