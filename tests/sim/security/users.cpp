#include "tests/sim/security/users.h"

#include <algorithm>
#include <utility>

#include "api/schema/client_codec.h"
#include "base/hash.h"

namespace parley::sim {
namespace {

constexpr const char* kUserAdminAddress = "127.0.66.3";
constexpr std::size_t kMaxAccounts = 6;
constexpr Duration kUserCallTimeout = 2s, kUsersAgreeTimeout = 30s;

constexpr auto kReadUserChange = [](auto in) { return client::read_struct(in.getChange()); };

// The node answers this alone. A list of the users would make it ask the others for theirs.
client::AdminAsk<Done> ask_for_info() {
  return client::admin_ask(&client::AdminClient::infoRequest, client::kNoParams,
                           client::kReadNothing);
}

// Tells later whether no other process can have answered at the node's address since now.
auto is_same_life(const SimProcess& node) {
  return [&node, life = node.lives()] { return node.running() && node.lives() == life; };
}

}  // namespace

Users::Users(Scene& scene)
    : scene_(scene), random_(scene.draw("users")), timer_(scene.world.node(kAddress).loop()) {}

void Users::start() {
  timer_.after(std::chrono::milliseconds(random_.below(1000)), [this] {
    start();
    act();
  });
}

void Users::act() {
  SimProcess& any = *scene_.nodes[random_.below(scene_.nodes.size())];
  if (scene_.is_lost(any)) return;
  const std::uint64_t what = random_.below(16);
  if (accounts_.empty() || (what == 0 && accounts_.size() < kMaxAccounts)) {
    add(any);
    return;
  }
  Account& user = accounts_[random_.below(accounts_.size())];
  if (what == 1) return remove(user, any);
  if (what < 8) call(user, any, [](Answer) {});
  // After a restart a node has only what it had saved.
  for (const auto& node : scene_.nodes) {
    if (!node->ready() || !remembers(user.removed, *node)) continue;
    if (std::exchange(lives_[node->name()], node->lives()) != node->lives()) {
      call(user, *node, [](Answer) {});
    }
  }
}

client::ClientCore& Users::core(const Account* user, const SimProcess& at) {
  auto& slot = cores_[(user == nullptr ? "" : user->name) + "@" + to_text(at.client_endpoint())];
  if (slot) return *slot;
  const auto login = [this, user] {
    client::ClientLogin out = scene_.security->operator_login();
    if (user != nullptr) out = {out.tls, user->password};
    return out;
  };
  fake::Node& host = scene_.world.node(user == nullptr ? kUserAdminAddress : kAddress);
  slot = std::make_unique<client::ClientCore>(std::vector{at.client_endpoint()}, false, host.loop(),
                                              host.network(), random_.fork("core"), login);
  return *slot;
}

Users::Account& Users::add(SimProcess& at) {
  const std::string name = "user" + std::to_string(accounts_.size());
  accounts_.push_back({name, crypto::make_password(random_.secret(name))});
  Account& user = accounts_.back();
  const auto fill = [&user](auto& out) {
    client::write_struct(client::User{.name = user.name, .observe = true}, out.initUser());
    out.setPasswordHash(client::data_of(sha256(user.password)));
  };
  change(at, "adds " + name, user.added,
         client::admin_ask(&client::AdminClient::addUserRequest, fill, kReadUserChange));
  return user;
}

void Users::remove(Account& user, SimProcess& at) {
  user.may_be_removed = true;
  const auto fill = [&user](auto& out) { out.setName(client::text_for(user.name)); };
  change(at, "removes " + user.name, user.removed,
         client::admin_ask(&client::AdminClient::removeUserRequest, fill, kReadUserChange));
}

void Users::change(SimProcess& at, const std::string& what, Witnesses& witnesses,
                   client::AdminAsk<client::UserChange> ask) {
  Witnesses before;
  for (const auto& node : scene_.nodes) before[node->name()] = scene_.disk_losses[node->name()];
  const auto done = [this, &at, what, &witnesses, before, view = at.view(),
                     is_same = is_same_life(at)](const Result<client::UserChange>& said) {
    if (!said || !is_same()) return;
    std::string line = at.name() + " " + what + ", confirmed by";
    for (const auto& node : scene_.nodes) {
      if (node.get() != &at && !tells_of_all(*said)) continue;
      const auto is_pending = [&said](const SimProcess* one) {
        return std::ranges::count(said->pending, one->address()) > 0;
      };
      if (std::ranges::any_of(node->machine().nodes(), is_pending)) continue;
      // A machine confirms for the nodes that it has, which the reply does not count.
      const auto is_in = [own = node->view()](const membership::ViewPtr& known) {
        return own && known && known->find(own->self) != nullptr;
      };
      if (node->is_further() && !(is_in(view) && is_in(at.view()))) continue;
      witnesses[node->name()] = before.at(node->name());
      line += " " + node->name();
    }
    scene_.changes.push_back({scene_.world.now(), line});
  };
  core(nullptr, at)
      .run(client::admin_call(std::move(ask), kUserCallTimeout, false, alive_.guard(done),
                              client::Purpose::Change));
}

// A reply names only those that have not confirmed, and by the addresses that its node knows.
bool Users::tells_of_all(const client::UserChange& change) const {
  if (change.members != scene_.report.nodes) return false;
  if (scene_.copies && !scene_.copies->all().empty()) return false;  // one may have answered
  if (change.pending.empty()) return true;
  return std::ranges::count(scene_.faults, Fault::Move) == 0 &&
         std::ranges::all_of(scene_.nodes,
                             [](const auto& node) { return node->address() == node->name(); });
}

bool Users::remembers(const Witnesses& witnesses, const SimProcess& node) const {
  const auto found = witnesses.find(node.name());
  return found != witnesses.end() && found->second == scene_.disk_losses[node.name()];
}

void Users::call(const Account& user, SimProcess& at, std::function<void(Answer)> done) {
  const auto answered = [this, &user, &at, is_revoked = user.removed.contains(at.name()),
                         has_lost = !remembers(user.removed, at), is_same = is_same_life(at),
                         done = std::move(done)](const Status& said) {
    if (said && is_revoked && is_same() &&
        !scene_.history.excuses.use_if("lost_user_change", has_lost)) {
      scene_.fail("revoked", "",
                  at.name() + " served " + user.name + " after it had confirmed the revocation");
    }
    if (said) return done(Answer::Served);
    done(said.error().code == ErrorCode::Unauthenticated ? Answer::Refused : Answer::None);
  };
  core(&user, at).run(
      client::admin_call(ask_for_info(), kUserCallTimeout, false, alive_.guard(answered)));
}

Users::Answer Users::await_call(const Account& user, SimProcess& at) {
  const auto answer = std::make_shared<std::optional<Answer>>();
  call(user, at, [answer](Answer said) { *answer = said; });
  scene_.world.run_until([&answer] { return answer->has_value(); }, 2 * kUserCallTimeout);
  return answer->value_or(Answer::None);
}

// Empty: there is none.
std::string Users::disagreement(const Account& user) {
  std::map<Answer, std::string> by;
  bool is_remembered = false;
  for (const auto& node : scene_.nodes) {
    if (scene_.is_lost(*node)) continue;
    by[await_call(user, *node)] += " " + node->name();
    is_remembered = is_remembered || remembers(user.added, *node);
  }
  if (by.contains(Answer::None)) return " gets no answer from" + by[Answer::None];
  if (by.size() > 1)
    return " is served by" + by[Answer::Served] + ", but not by" + by[Answer::Refused];
  if (user.may_be_removed || user.added.empty() || by.contains(Answer::Served)) return "";
  return scene_.history.excuses.use_if("lost_user_change", !is_remembered)
             ? ""
             : " was added, and is gone";
}

void Users::must_agree() {
  const Instant limit = scene_.world.now() + kUsersAgreeTimeout;
  for (const Account& user : accounts_) {
    for (std::string wrong; !(wrong = disagreement(user)).empty(); scene_.pass(1s)) {
      if (scene_.world.now() >= limit) return scene_.fail("users", "", user.name + wrong);
    }
  }
}

}  // namespace parley::sim
