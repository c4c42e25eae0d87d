// EventualClients: the part of a run with atomic batches, CRDTs and followers of the feed.
#pragma once

#include <memory>

#include "tests/sim/run/scene.h"

namespace parley::sim {

class EventualClients {
 public:
  explicit EventualClients(Scene& scene);
  ~EventualClients();
  EventualClients(const EventualClients&) = delete;
  EventualClients& operator=(const EventualClients&) = delete;

  void stop();
  // After healing all batches finish, and all updates count. Then some keys are deleted.
  void must_finish();
  // After the last purge, retries bring nothing back, and the followers know all.
  void must_stay();
  // In a cluster at rest, losses end. Their keys are deleted and written anew, which is judged.
  void reuse_lost_keys();
  void must_finish_reused();

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace parley::sim
