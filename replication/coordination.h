// What the operations of one coordinator share, and how the coordinator owns them.
#pragma once

#include <functional>
#include <string>
#include <type_traits>
#include <utility>

#include "base/lifetime.h"
#include "base/metric.h"
#include "base/random.h"
#include "replication/hints/hint_minter.h"
#include "replication/latency/silent_owners.h"
#include "replication/latency/slow_owners.h"
#include "replication/observers.h"
#include "replication/replica/replica.h"
#include "replication/replica/replica_client.h"
#include "replication/request_counts.h"
#include "replication/request_trace.h"
#include "replication/throttles.h"
#include "replication/world.h"
#include "replication/write/attempt_dates.h"

namespace parley::replication {

// A node whose ring differs pulls what it lacks by itself: a short wait, then the plan is made
// anew.
inline constexpr Duration kWrongRingPause = 30ms;

struct CoordinationMetrics {
  explicit CoordinationMetrics(MetricRegistry& registry);
  RequestCounts requests;
  Counter hints_dropped;
  MetricFamily<Counter> read_repairs;  // kind
  Counter sibling_reads;
  Counter slow_passes;
  Counter discarded;  // where the last writer wins

  enum class SessionRead : std::uint8_t { First, More, Degraded, Refused };
  void count(SessionRead result) { session_reads_[static_cast<std::size_t>(result)]->add(); }

 private:
  MetricFamily<Counter> session_family_;  // result
  std::vector<Counter*> session_reads_;
};

// `No`: another node has forwarded the request, so it is not forwarded again.
enum class PassOn : bool { No, Yes };

class Leader;
class Relay;
class Sweeper;

struct Coordination {
  const ReplicationWorld& world;
  Replica& replica;
  HintLog& hints;
  HintMinter& hint_minter;
  ReplicaClient& peers;
  LatencyBook& latencies;
  SlowOwners& slow_owners;
  Random& random;
  CoordinationMetrics& metrics;
  Throttles& throttles;
  DivergenceObserver* observer = nullptr;
  Leader* leader = nullptr;
  Relay* relay = nullptr;
  const Sweeper* sweeper = nullptr;
  const OpenBatches* open_batches = nullptr;
  std::size_t writes_here = 0;  // of which this node may still store a copy or a hint
  std::size_t set_bytes = 0;    // of the version sets that these hold
  SilentOwners silent_owners{world.options};

  void hint_dropped(const NodeId& target, const storage::RecordKey& key);
  // Wraps the callback of a question to `owner`. Its answer counts even if the read has ended.
  template <typename T>
  std::function<void(Result<T>)> noting_silence(const PlannedOwner& owner, auto then) {
    const Instant asked = world.loop.now();
    silent_owners.asked(owner, asked);
    return [this, node = owner.node, asked, then = std::move(then)](Result<T> answer) mutable {
      silent_owners.ended(node, answer, asked, world.loop.now());
      then(std::move(answer));
    };
  }
};

// Counts among `writes_here` as long as it lives.
class WriteHere {
 public:
  explicit WriteHere(Coordination& parts) : parts_(parts) { ++parts_.writes_here; }
  ~WriteHere() {
    --parts_.writes_here;
    holds(0);
  }
  WriteHere(const WriteHere&) = delete;
  WriteHere& operator=(const WriteHere&) = delete;

  void holds(std::size_t set_bytes) {
    parts_.set_bytes += set_bytes - set_bytes_;
    set_bytes_ = set_bytes;
  }

 private:
  Coordination& parts_;
  std::size_t set_bytes_ = 0;
};

// A write that may be carried out, whatever the way.
struct AdmittedWrite {
  AdmittedWrite(WriteRequest&& its_request, runtime::Loop& loop)
      : request(std::move(its_request)), trace(loop, request.trace) {}

  WriteRequest request;
  CausalContext seen;        // the request's context, opened
  membership::ViewPtr view;  // that it was admitted with
  RequestTrace trace;
  std::shared_ptr<CrdtUpdate> update;  // as in MintRequest
  AttemptDates dates;
};

// Whoever gets a reply may destroy the node at once. So `told` is taken out of its operation first,
// and `end` is called only if that is still alive.
template <typename Reply, typename End>
void reply_and_end(std::function<void(Reply)>& told, std::type_identity_t<Reply>&& reply,
                   const Lifetime& alive, End end) {
  auto if_alive = alive.guard(std::move(end));
  std::exchange(told, nullptr)(std::move(reply));
  if_alive();
}

Error not_ready();
std::optional<Error> key_trouble(const ReplicationOptions& options, ByteView key);
// What is wrong with the key, the value or its type.
std::optional<Error> write_trouble(const ReplicationOptions& options, const WriteRequest& request);
// TooLarge, if the key must not be written because the name of its partition is too long.
std::optional<Error> partition_trouble(const membership::View& view, const KeyspaceId& keyspace,
                                       ByteView key);
// Refused, if this write of a serial key has a local level, and its leader may be in another
// centre.
std::optional<Error> refusal_of_local_write(const ReplicationWorld& world,
                                            const WriteRequest& request);
// Whether the write is a retry whose stamp counts for its other attempts only after a second round.
bool needs_confirmation(const ReplicaPlan& plan, const WriteRequest& request);
// That any attempt of this retried write can rightly have.
WallTime earliest_date(const ReplicationWorld& world, const AdmittedWrite& write);
MintRequest mint_request(const ReplicationWorld& world, const ReplicaPlan& plan,
                         const AdmittedWrite& write, storage::Durability durability,
                         WriteTime time);
std::vector<ReplicaReceipt> blank_receipt(const ReplicaPlan& plan, ReplicaState state);

}  // namespace parley::replication
