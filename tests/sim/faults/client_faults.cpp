#include "tests/sim/faults/client_faults.h"

#include "base/check.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxClientCut = 15s, kMaxClientPause = 8s, kMaxClientDowntime = 2s,
                   kMaxLatency = 200ms;
// The kernel sends a lost packet again after 200 ms or more, and what follows waits for it.
constexpr Duration kMaxResendTime = 400ms;

}  // namespace

void ClientFaults::inject(Injection& injection, SimProcess& victim) {
  switch (injection.fault) {
    case Fault::ClientCut: return cut_links(injection, victim);
    case Fault::ClientKill: return kill(injection);
    case Fault::ClientPause: return pause(injection);
    case Fault::ClientLink: return slow_links(injection, victim);
    default: PARLEY_UNREACHABLE();
  }
}

void ClientFaults::resume_all() {
  for (const auto& client : context_.clients) {
    if (client->host().paused()) client->host().resume();
  }
}

void ClientFaults::rush(std::uint32_t chosen) {
  context_.after(0ms, [this, chosen] {
    for (std::size_t i = 0; i < context_.clients.size(); ++i) {
      if ((chosen >> (i % 32) & 1U) != 0) context_.clients[i]->rush();
    }
  });
}

// Returns null if no client is left, or if the one that is drawn is paused.
SimClient* ClientFaults::draw_running_client(Injection& injection) const {
  std::vector<SimClient*> living;
  for (const auto& client : context_.clients) {
    if (!client->dead()) living.push_back(client.get());
  }
  if (living.empty()) return nullptr;
  SimClient* const one = living[injection.random.below(living.size())];
  return one->host().paused() ? nullptr : one;
}

// The client that replaces it has another name, and knows nothing of what it did.
void ClientFaults::kill(Injection& injection) {
  SimClient* const client = draw_running_client(injection);
  if (client == nullptr) return;
  const bool with_machine = injection.random.below(2) == 0;
  context_.log(injection, client->address() + (with_machine ? " with its machine" : ""));
  client->die(with_machine);
  context_.undo_later(injection, kMaxClientDowntime, [this] {
    context_.options.start_client();
    context_.log("client " + context_.clients.back()->address());
  });
}

void ClientFaults::pause(Injection& injection) {
  SimClient* const client = draw_running_client(injection);
  if (client == nullptr) return;
  context_.log(injection, client->address());
  client->host().pause();
  context_.undo_later(injection, kMaxClientPause, [client] { client->host().resume(); });
}

// Each client's link to the node is spared, or cut in one of the two directions, or in both.
void ClientFaults::cut_links(Injection& injection, SimProcess& node) {
  context_.log(injection, node.address());
  for (const auto& client : context_.clients) {
    const auto kind = injection.random.below(4);
    if (kind == 0) continue;
    const std::string a = kind == 1 ? client->address() : node.address();
    const std::string b = kind == 1 ? node.address() : client->address();
    kind == 3 ? world_.cut(a, b) : world_.cut_one_way(a, b);
    const auto undo = [this, a, b, kind] {
      kind == 3 ? world_.mend(a, b) : world_.mend_one_way(a, b);
    };
    context_.undo_later(injection, kMaxClientCut, context_.begin_delay(node, undo));
  }
}

// On a stream, lost packets show only as delays that vary widely. No bits flip here, because
// clients speak Cap'n Proto over TCP and cannot notice what its checksum lets pass. Only the
// protocol between nodes has checksums of its own.
void ClientFaults::slow_links(Injection& injection, SimProcess& node) {
  context_.log(injection, node.address());
  for (const auto& client : context_.clients) {
    const auto kind = injection.random.below(4);
    const bool is_lossy = injection.random.below(2) == 0;
    const Duration min_latency = injection.up_to(kMaxLatency);
    const Duration spread = injection.up_to(kMaxLatency);
    if (kind == 0) continue;
    const auto apply = [&](const std::string& from, const std::string& to) {
      fake::LinkRules& link = world_.rules(from, to);
      if (!is_lossy) link.latency_least = min_latency;
      link.latency_most = is_lossy ? kMaxResendTime : min_latency + spread;
    };
    const std::string a = client->address();
    const std::string& b = node.address();
    if (kind != 1) apply(a, b);
    if (kind != 2) apply(b, a);
    context_.undo_perhaps(injection, [this, a, b] {
      world_.forget_own_rules(a, b);
      world_.forget_own_rules(b, a);
    });
  }
}

}  // namespace parley::sim
