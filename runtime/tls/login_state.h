// LoginState: what the transport, the listener and the check of rights share about one connection
// that a node with a secret has accepted. It may outlive the connection.
#pragma once

#include <functional>
#include <memory>

#include "base/ids.h"

namespace parley::runtime {

struct LoginState {
  Endpoint remote;
  bool is_encrypted = false;
  // Nobody has logged in yet, so it has the limits of the Lobby and no place in its listener.
  // Plain connections under --insecure are no strangers.
  bool is_stranger = true;

  // The listener keeps nothing of what still comes, so the limit of bytes does not apply to that.
  bool discards_input = false;

  // Set by the listener, and called before the first login succeeds. False: there is no place.
  std::function<bool()> take_place = {};
  // Set by the listener, to send a refusal in its protocol: the limit of bytes is reached without a
  // login. It is called once, while the connection lives, and no more input follows.
  std::function<void(const char* why)> on_limit = {};
  // Set by the transport. After on_refusal() the connection is closed unless a login follows soon,
  // so that a removed user keeps no place.
  std::function<void()> on_login = [] {};
  std::function<void()> on_refusal = [] {};
};
using LoginStatePtr = std::shared_ptr<LoginState>;

inline bool is_stranger(const LoginStatePtr& state) { return state && state->is_stranger; }
inline bool is_encrypted(const LoginStatePtr& state) { return state && state->is_encrypted; }

}  // namespace parley::runtime
