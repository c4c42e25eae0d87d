#include "tests/sim/faults/dc_faults.h"

#include "base/check.h"
#include "tests/sim/dcs/dcs.h"

namespace parley::sim {

void DcFaults::inject(Injection& injection, SimProcess& /*victim*/) {
  Dcs* const dcs = context_.options.dcs;
  if (dcs == nullptr) return;
  const std::size_t dc = injection.random.below(dcs->count());
  switch (injection.fault) {
    case Fault::DcCut: return cut_off(injection, dc);
    case Fault::DcDown: return cut_power(injection, dc);
    case Fault::DcSkew: return skew_clocks(injection, dc);
    case Fault::DcChanges:
      for (SimProcess* node : context_.nodes_in(dc)) supervisor_.rejoin_when_left(*node);
      return context_.log(injection, dcs->add_or_remove(dc));
    default: PARLEY_UNREACHABLE();
  }
}

void DcFaults::cut_off(Injection& injection, std::size_t dc) {
  // A copy rightly replaces a node that is away for long, so runs with copies have no long cuts.
  const bool is_short = injection.random.below(4) != 0 || context_.has(Fault::Copies);
  const Duration span = injection.up_to(is_short ? 10s : 40s);
  const bool is_one_way = injection.random.below(5) == 0;
  const std::size_t spared = injection.random.below(2 * kMaxDcs);
  const auto cut_link = [&](const std::string& from, const std::string& to) {
    world_.cut_one_way(from, to);
    context_.after(span, [this, from, to] { world_.mend_one_way(from, to); });
  };
  for (std::size_t other = 0; other < context_.options.dcs->count(); ++other) {
    if (other == dc || other == spared) continue;
    context_.log(injection, kDcNames[dc] + std::string(is_one_way ? " -> " : " <-> ") +
                                kDcNames[other] + " for " + std::to_string(to_millis(span)) +
                                " ms");
    for (const SimProcess* inside : context_.nodes_in(dc)) {
      for (const SimProcess* outside : context_.nodes_in(other)) {
        cut_link(inside->address(), outside->address());
        if (!is_one_way) cut_link(outside->address(), inside->address());
      }
    }
  }
}

void DcFaults::cut_power(Injection& injection, std::size_t dc) {
  context_.log(injection, kDcNames[dc]);
  const Duration span = injection.up_to(kMaxDowntime);
  for (SimProcess* node : context_.nodes_in(dc)) {
    if (!node->running() || node->host().paused()) continue;
    node->die(Death::PowerCut);
    supervisor_.start_after(span + injection.up_to(1s), *node);
  }
}

void DcFaults::skew_clocks(Injection& injection, std::size_t dc) {
  const Duration skew = injection.up_to(2h) - 1h, span = injection.up_to(20s);
  context_.log(injection, kDcNames[dc] + (" by " + std::to_string(to_millis(skew)) + " ms"));
  for (SimProcess* node : context_.nodes_in(dc)) {
    node->host().loop().set_wall_skew(skew);
    context_.after(span, [&host = node->host()] { host.loop().set_wall_skew({}); });
  }
}

}  // namespace parley::sim
