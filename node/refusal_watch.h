// RefusalWatch: the driver of PeerRefusals. It hears how each dial ends, and dials the members that
// nothing else would: those that refuse this node, and a few of those that are down. A node without
// a secret does so only once it has been refused. Loop thread only.
#pragma once

#include "base/crypto/secret.h"
#include "node/peer_refusals.h"
#include "runtime/rpc/open_calls.h"

namespace parley::node {

class RefusalWatch {
 public:
  RefusalWatch(runtime::Loop& loop, runtime::Rpc& rpc, const crypto::Secrets& secrets,
               std::function<membership::ViewPtr()> view);
  ~RefusalWatch() { rpc_.observe_dials(nullptr); }

  void set_secrets(const crypto::Secrets& secrets);
  const PeerRefusals& refusals() const { return refusals_; }

 private:
  void schedule();
  void ask(const membership::View& view);

  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  const std::function<membership::ViewPtr()> view_;
  std::string fingerprint_;  // of the secret in use; empty: there is none
  PeerRefusals refusals_;
  std::size_t next_down_ = 0;
  runtime::OpenCalls calls_;
  runtime::Timer timer_;
};

}  // namespace parley::node
