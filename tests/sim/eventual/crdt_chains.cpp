// The part of CrdtClients that deletes by the contexts of replies. A delete may remove only what
// somebody has seen, so the history is told what the client has seen, and not what its token
// covers.
#include <utility>

#include "tests/sim/eventual/crdt_clients.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxChainPause = 2s;

}  // namespace

void CrdtClients::start_chains() {
  host_.work_after(kMaxChainPause, [this] {
    begin_chain();
    start_chains();
  });
}

// The history cannot judge deletes beside expiry, and some keys promise to be used at majorities.
void CrdtClients::begin_chain() {
  Key& key = draw_key();
  if (key.expires || key.has_only_majorities || !host_.scene.layouts->ledger().newest()) return;
  std::vector<const SimProcess*> owners = host_.owners(key.name);
  if (owners.size() < 2) return;
  std::swap(owners[host_.random.below(owners.size())], owners.back());
  if (!host_.one_in(4)) host_.stall_last(owners);
  go_on({key, std::move(owners), 3 + host_.random.below(3), 2 + host_.random.below(2)});
}

// Mostly the last step ahead and the first one behind are deletes, and the others are updates.
void CrdtClients::go_on(Chain chain) {
  if (host_.is_stopped) return;
  Key& key = chain.key;
  if (chain.steps_behind == 0)
    return host_.work_after(2 * ClientHost::kMaxStall, [this, &key] { read(key, false); });
  const bool is_ahead = chain.steps_ahead > 0;
  const SimProcess& node = *chain.owners[is_ahead ? host_.random.below(chain.owners.size() - 1)
                                                  : chain.owners.size() - 1];
  if (host_.scene.is_lost(node)) return;
  const std::uint64_t left = is_ahead ? --chain.steps_ahead : --chain.steps_behind;
  const bool is_usually_delete = is_ahead == (left == 0);
  if (is_usually_delete != host_.one_in(6)) return delete_in(std::move(chain), node);
  // An update at a majority has to be sent to the centre of its key.
  const bool prefers_one = !is_ahead || key.dc || host_.one_in(2);
  update(key, prefers_one, &node, [this, chain](const CrdtOp& op, const auto& result) {
    Chain next = chain;
    if (chain.key.is_deleted && !result.error && op.seen && host_.one_in(2)) {
      next.context = result.context.empty() ? std::nullopt : std::optional(result.context);
      next.seen = *op.seen;
    }
    host_.work_after(5ms, [this, next] { go_on(next); });
  });
}

void CrdtClients::delete_in(Chain chain, const SimProcess& node) {
  Key& key = chain.key;
  CrdtOp& op = key.history.add({CrdtOp::Kind::Delete, 0, host_.now(), false});
  op.seen = chain.seen;
  const client::PutItem item{bare_key(key.name), std::nullopt, chain.context};
  const client::WriteOptions options{
      "one", {}, false, host_.random.id<OpId>(), keyspace_name(key.name), {}};
  const auto done = [this, chain = std::move(chain), &op](const client::WriteResult& result) {
    host_.tell(chain.key.name, "a chained delete is " + text_of(result) + " " + result.version);
    host_.count("CRDTs", std::string("chained deletes ") + text_of(result.outcome));
    op.has_effect = result.outcome != client::Outcome::NotWritten;
    if (result.error) return;
    op.acked = host_.now();
    Chain next = chain;
    next.context = result.context;
    go_on(std::move(next));
  };
  host_.scene.door(node).core().run(
      client::write_call(item, options, Door::kTimeout, host_.alive.guard(done)));
}

}  // namespace parley::sim
