#include "membership/peers.h"

#include "base/join_all.h"

namespace parley::membership {

void Peers::ask_bytes(const View& view, runtime::Verb verb, const Bytes& body,
                      runtime::CallOptions call, const AskOptions& options,
                      std::function<void(Answers<Bytes>)> done) {
  using Bodies = Answers<Bytes>;
  const auto entry_of = [omits_old = options.if_too_old == IfAbsent::Omit](const NodeId& node) {
    return [omits_old, node](Bodies& bodies, Result<Bytes> answer) {
      PARLEY_CHECK(!bodies.contains(node));
      if (answer || !omits_old || !runtime::is_too_old(answer.error()))
        bodies.emplace(node, std::move(answer));
    };
  };
  const auto ask_local = [this, verb, body, entry_of, self = view.self,
                          timeout = call.timeout](JoinAll<Bodies>& join) {
    const Instant deadline = loop_.now() + timeout;
    handlers_.of(verb)({self, {}, body, deadline, 0, {}, deadline},
                       lifetime_.guard(join.add(entry_of(self))));
  };
  const auto finish = [ask_local, local = options.local, done = std::move(done)](Bodies bodies) {
    JoinAll<Bodies> last(std::move(bodies), done);
    if (local == Local::AfterPeers) ask_local(last);
    last.close();
  };
  JoinAll<Bodies> join({}, [this, finish](Bodies bodies) {
    loop_.post(lifetime_.guard(std::bind_front(finish, std::move(bodies))));
  });
  for (const Member& member : view.members) {
    const NodeId node = call.callee = member.record.node;
    if (node == view.self || (options.only && !options.only(member))) continue;
    if (!member.is_up() && options.if_down == IfAbsent::Omit) continue;
    const auto answered = join.add(entry_of(node));
    if (!member.is_up()) {
      answered(Error{ErrorCode::Unreachable, "it is down"});
    } else if (options.needs && !member.record.has(*options.needs)) {
      answered(Error{ErrorCode::Unsupported, "it runs an earlier version"});
    } else {
      calls_.call(member.record.peer(), verb, body, call, answered);
    }
  }
  if (options.local == Local::WithPeers) ask_local(join);
  join.close();
}

}  // namespace parley::membership
