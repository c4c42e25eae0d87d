// RingEntry: a node whose disk lacks what it should have (it is new, replaces a lost one, or is an
// old copy) serves only once it has fetched that from all that own its keys.
#pragma once

#include <functional>
#include <string>

#include "api/node/consent/consent_entry.h"
#include "api/node/rebuild_mark.h"
#include "base/lifetime.h"
#include "base/log.h"
#include "membership/driver/gossiper.h"
#include "repair/repair.h"
#include "replication/replication.h"
#include "runtime/loop.h"

namespace parley::api {

struct RingEntryWorld {
  runtime::Loop& loop;
  membership::Gossiper& gossiper;
  repair::Repair& repair;
  replication::Replication& replication;
  RebuildMark& mark;
  NodeId self;
  Logger log;
  // All is here, and the disk says so: the node serves from then on.
  std::function<void()> serves;
};

// With how many of those that own the same keys, and who is missing. For people.
std::string describe(const repair::Comparisons& compared, const membership::ViewPtr& view);

// After its last comparisons: may the node continue the epochs of its earlier lives? If damage is
// the reason why not, the log says so.
bool trusts_earlier_lives(const repair::Comparisons& compared, const Logger& log);

// Entering lasts as long as it takes to fetch what was written behind the last copy. So a joiner
// first copies again, as long as that takes long and gets clearly shorter each time.
bool copies_again(ring::RingStatus status, Duration took, Duration took_before);

class RingEntry {
 public:
  explicit RingEntry(RingEntryWorld world);

  void start();
  // The node stops: the owners of before count again.
  void stop();
  // One line for people.
  std::string state() const;

 private:
  void await_copies();
  std::function<void()> after_copying(Duration took_before);
  void end();
  void log_state();

  const RingEntryWorld world_;
  bool stopping_ = false;
  bool trusts_ = false;  // its earlier lives: one round of comparisons without damage is enough
  std::string logged_;
  runtime::Timer log_timer_;
  ConsentEntry consent_;
  Lifetime lifetime_;
};

}  // namespace parley::api
