// Coordinator: executes one client request at its consistency level. The deciders are
// replica_plan, origin_machine and read_merge; this is the driver's face to the API floor.
#pragma once

#include <functional>

#include "replication/requests.h"
#include "replication/scan/scan.h"
#include "runtime/throttle.h"

namespace parley::replication {

class HotPartitions;
class KeyspaceCounts;
class RequestLog;

class Coordinator {
 public:
  virtual ~Coordinator() = default;
  // `done` comes exactly once, at the latest shortly after the deadline, never inside the call
  // (but see ReadRequest::at_once), unless the Coordinator is destroyed first.
  virtual void write(WriteRequest request, std::function<void(WriteReply)> done) = 0;
  virtual void read(ReadRequest request, std::function<void(ReadReply)> done) = 0;
  virtual void apply(ApplyRequest request, std::function<void(ApplyReply)> done) = 0;
  virtual void batch(BatchRequest request, std::function<void(BatchReply)> done) = 0;
  virtual void scan(ScanRequest request, std::function<void(ScanReply)> done) = 0;
  virtual void inspect(InspectRequest request, std::function<void(InspectReply)> done) = 0;
  virtual std::size_t in_flight() const = 0;
  virtual std::size_t writes_in_flight() const = 0;  // of these
  virtual bool is_full() const = 0;  // a further request would be refused as overloaded
  // It is on its way to that. Whoever can have further requests wait should do so.
  virtual bool is_crowded() const { return is_full(); }
  // Writes, answered ones too, of which this node may still store a copy or a hint.
  virtual std::size_t writes_here() const = 0;
  // Null if this one counts nothing.
  virtual const KeyspaceCounts* keyspace_counts() const { return nullptr; }
  virtual const HotPartitions* hot_partitions() const { return nullptr; }
  virtual const RequestLog* request_log() const { return nullptr; }
  // All scripts of a node take turns there. Null if this one runs none.
  virtual runtime::Throttle* script_throttle() { return nullptr; }
};

}  // namespace parley::replication
