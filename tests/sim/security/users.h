// In a secured run an operator adds and removes users at any node, while faults go on. The users
// call any node, over new connections and over those on which they have logged in before.
//
// `revoked`: a node that has confirmed a revocation never serves that user again, unless its disk
// has lost something since.
// `users`: in the end all nodes serve the same users, and no confirmed change is undone.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "api/client/admin_call.h"
#include "api/schema/users.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {

class Users {
 public:
  static constexpr const char* kAddress = "127.0.66.2";

  // The nodes that have confirmed a change, each with the losses of its disk until then.
  using Witnesses = std::map<std::string, std::uint64_t>;
  struct Account {
    std::string name, password;
    bool may_be_removed = false;
    Witnesses added = {}, removed = {};
  };
  enum class Answer : std::uint8_t { None, Served, Refused };

  explicit Users(Scene& scene);

  void start();
  void stop() { timer_.cancel(); }
  // When everything is healed.
  void must_agree();

  // These two only begin the call.
  Account& add(SimProcess& at);
  void remove(Account& user, SimProcess& at);
  // Lets time pass until the call ends.
  Answer await_call(const Account& user, SimProcess& at);

 private:
  void act();
  void call(const Account& user, SimProcess& at, std::function<void(Answer)> done);
  void change(SimProcess& at, const std::string& what, Witnesses& witnesses,
              client::AdminAsk<client::UserChange> ask);
  bool tells_of_all(const client::UserChange& change) const;
  bool remembers(const Witnesses& witnesses, const SimProcess& node) const;
  std::string disagreement(const Account& user);
  // Null: of the operator.
  client::ClientCore& core(const Account* user, const SimProcess& at);

  Scene& scene_;
  Random random_;
  std::deque<Account> accounts_;
  std::map<std::string, std::unique_ptr<client::ClientCore>> cores_;
  std::map<std::string, std::uint64_t> lives_;  // of the nodes, when they were last looked at
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::sim
