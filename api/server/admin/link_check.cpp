#include "api/server/admin/link_check.h"

#include <memory>
#include <set>

namespace parley::api {

LinkCheck::LinkCheck(runtime::Loop& loop, runtime::Rpc& rpc,
                     std::function<membership::ViewPtr()> view)
    : loop_(loop), rpc_(rpc), view_(std::move(view)), calls_(loop, rpc) {
  rpc_.serve(runtime::Verb::PeerLinks, runtime::Admission::Members,
             [this](const runtime::RpcRequest& request, const runtime::Responder& respond) {
               const auto nodes = decode_node_ids(request.body);
               if (!nodes) return respond(nodes.error());
               check(*nodes, (request.deadline - loop_.now()) / 2,
                     [respond](const auto& silent) { respond(encode_node_ids(silent)); });
             });
}

LinkCheck::~LinkCheck() {
  rpc_.serve(runtime::Verb::PeerLinks, runtime::Admission::Members, nullptr);
}

void LinkCheck::check(const std::vector<NodeId>& nodes, Duration timeout, Done done) {
  struct Round {
    std::set<NodeId> silent;
    Done done;
    std::size_t left = 1;
    void count_down() {
      if (--left == 0) done({silent.begin(), silent.end()});
    }
  };
  const auto round = std::make_shared<Round>(Round{{nodes.begin(), nodes.end()}, std::move(done)});
  loop_.post(lifetime_.guard([round] { round->count_down(); }));
  const membership::ViewPtr view = view_();
  if (view == nullptr) return;
  round->silent.erase(view->self);
  for (const NodeId& node : round->silent) {
    const membership::Member* member = view->find(node);
    if (member == nullptr || !member->serves()) continue;
    ++round->left;
    calls_.call(member->record.peer(), runtime::Verb::Clock, {},
                {.timeout = timeout, .callee = node}, [round, node](const Result<Bytes>& answer) {
                  // A member that is too old for the verb has answered too.
                  if (answer || answer.error().code == ErrorCode::Unsupported)
                    round->silent.erase(node);
                  round->count_down();
                });
  }
}

}  // namespace parley::api
