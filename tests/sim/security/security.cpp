#include "tests/sim/security/security.h"

#include <algorithm>

#include "tests/sim/run/scene.h"
#include "tests/sim/security/users.h"

namespace parley::sim {

Security::Security(Scene& scene)
    : scene_(scene),
      openssl_(scene.draw("openssl")),
      random_(scene.draw("security")),
      old_(random_.secret("old")),
      new_(random_.secret("new")),
      steps_{{old_}, {old_, new_}, {new_, old_}, {new_}},
      public_keys_(crypto::peer_context({old_, new_})->peer_keys),
      login_(client::operator_login({old_})),
      outsider_(scene.world, scene.draw("outsider"),
                [&scene](const std::string& rule, const std::string& what) {
                  if (scene.report.violations.empty()) scene.fail(rule, "", what);
                }),
      rotation_(scene.world.node("operator").loop()) {
  outsider_.pose_with(crypto::Secret(random_.secret("outsider")), public_keys_);
}

void Security::enrol(SimProcess& process) {
  process.make_network = [this, &process] {
    process.config().keys.secrets = steps_[step_];
    reread_later(process);
    return std::make_unique<Wiretap>(outsider_, process);
  };
}

// The timer ends with the life of the process.
void Security::reread_later(SimProcess& process) {
  runtime::Loop& loop = process.host().loop();
  loop.start_timer(loop.now() + std::chrono::milliseconds(random_.below(2000)), [this, &process] {
    reread_later(process);
    if (process.config().keys.secrets == steps_[step_]) return;
    // Programs that have logged in with the old secret are started again before it goes.
    if (step_ + 1 == steps_.size()) {
      outsider_.taps.at(process.address())->disconnect_clients(Users::kAddress);
    }
    process.set_secrets(steps_[step_]);
  });
}

void Security::start() {
  outsider_.obstructs = true;
  Random random = scene_.draw("rotation");
  if (random.below(3) != 0) return;
  rotation_.after(std::chrono::seconds(random.below(30)), [this] { rotate(); });
}

void Security::stop() {
  outsider_.obstructs = false;
  rotation_.cancel();
}

void Security::rotate() {
  rotation_.after(2s, [this] { rotate(); });
  const auto lags = [this](const auto& tap) {
    return tap.second->process().config().keys.secrets != steps_[step_];
  };
  if (std::ranges::any_of(outsider_.taps, lags)) return;
  if (step_ + 1 < steps_.size()) {
    login_ = client::operator_login(steps_[++step_]);
    story_.push_back({scene_.world.now(), "step " + std::to_string(step_) + " of the rotation"});
    return;
  }
  rotation_.cancel();
  has_rotated_ = true;
  outsider_.pose_with(old_, public_keys_);
  story_.push_back({scene_.world.now(), "the outsider gets the old secret"});
}

}  // namespace parley::sim
