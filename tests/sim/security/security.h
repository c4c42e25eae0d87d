// What a secured run has besides: a secret, its rotation, and an outsider. It outlives the
// processes.
#pragma once

#include <vector>

#include "api/client/client_login.h"
#include "tests/sim/run/layouts.h"
#include "tests/sim/run/run.h"
#include "tests/sim/security/outsider.h"
#include "tests/sim/security/seeded_openssl.h"

namespace parley::sim {

class Scene;

class Security {
 public:
  explicit Security(Scene& scene);

  // In each life it reads the secrets as they are then, and has a wiretap.
  void enrol(SimProcess& process);
  const client::ClientLogin& operator_login() const { return login_; }

  // Between these two the outsider obstructs, and in some runs the secret is rotated. A rotation
  // that is not complete by then stays as it is.
  void start();
  void stop();
  // Takes the three steps, each when all processes that run have taken the last one.
  void rotate();
  bool has_rotated() const { return has_rotated_; }

  Outsider& outsider() { return outsider_; }
  const std::vector<Told>& story() const { return story_; }

 private:
  void reread_later(SimProcess& process);

  Scene& scene_;
  SeededOpenssl openssl_;
  Random random_;
  const crypto::Secret old_, new_;
  const std::vector<crypto::Secrets> steps_;  // what the file of secrets holds
  const std::vector<Bytes> public_keys_;
  std::size_t step_ = 0;
  bool has_rotated_ = false;
  client::ClientLogin login_;
  Outsider outsider_;
  std::vector<Told> story_;
  runtime::Timer rotation_;
};

}  // namespace parley::sim
