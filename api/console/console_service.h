// ConsoleService: gathers what the page is told, from this node's ClusterAdmin and from what the
// other nodes say of themselves, and passes its orders to ConsoleOrders. A driver.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/admin/cluster_admin.h"
#include "api/console/console.h"
#include "api/console/console_lines.h"
#include "api/console/console_orders.h"
#include "api/console/work_tally.h"
#include "api/kv/access.h"
#include "base/lifetime.h"
#include "runtime/loop.h"

namespace parley::api {

struct ConsoleFacts;

class ConsoleService final : public Console {
 public:
  // A key's replicas are asked for it: nobody shall make them work by holding a key down.
  static constexpr std::size_t kKeysPerSecond = 20;

  ConsoleService(ClusterAdmin& admin, const KvWorld& world, runtime::KjPort& port,
                 runtime::Network& network, client::LoginSource login = {});
  const kv::Access& access() const { return access_; }

  void cluster(Done<std::string> done) override;
  Result<std::string> ring() override;
  void key(const kv::Caller& caller, const std::string& keyspace, Bytes key,
           Done<std::string> done) override;
  void carry_out(const ConsoleOrder& order, Done<std::string> done) override;

 private:
  struct Waiting {
    std::uint64_t epoch = 0;  // when it asked
    Done<std::string> done;
  };

  void gather();
  void ask_others(std::uint64_t epoch, ConsoleFacts facts);
  void gathered(std::uint64_t epoch, const Result<std::string>& answer);

  ClusterAdmin& admin_;
  kv::Access access_;
  runtime::Loop& loop_;
  ConsoleLines lines_;
  ConsoleOrders orders_;
  WorkTally tally_;
  std::vector<Waiting> waiting_;
  // Raised by every order that ended: who asks after it is told nothing that was gathered before.
  std::uint64_t epoch_ = 0;
  bool gathering_ = false;
  Result<std::string> last_ = std::string();
  Instant good_until_{};
  Instant keys_since_{};
  std::size_t keys_asked_ = 0;
  Lifetime lifetime_;
};

}  // namespace parley::api
