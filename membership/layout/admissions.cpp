#include "membership/layout/admissions.h"

#include <utility>

#include "membership/layout/layout_codec.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/layout/outdated.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

// Finding slots for them keeps the loop busy.
constexpr std::size_t kMaxWaiting = 32;

// The layout may have changed since the applicant was shown the cluster.
Status check_applicant(const Layout& layout, const NodeRecord& record) {
  if (!record.has(feature_to_read(layout)))
    return too_old_for_layout(layout, to_text(record.peer()));
  if (layout.find(record.node) != nullptr) return Done{};
  const auto dc = dc_of_applicant(layout, record);
  if (!dc) return dc.error();
  if (find_named(layout, *dc, name_of(record)) == nullptr) return Done{};
  return Error{ErrorCode::NotReady, "another node has just taken its name", 200};
}

}  // namespace

Admissions::Admissions(const LayoutWorld& world, LayoutProposer& proposer, Gathering gathering,
                       CheckGrowth check_growth)
    : world_(world),
      proposer_(proposer),
      gathering_(std::move(gathering)),
      check_growth_(std::move(check_growth)) {
  handlers_.serve(kLayoutJoin, std::bind_front(&Admissions::serve, this));
}

void Admissions::serve(const runtime::RpcRequest& request, const JoinRequest& join,
                       const std::function<void(Status)>& respond) {
  const NodeId& node = join.applicant.record.node;
  if (node != request.from) return respond(invalid("a node can only ask for itself"));
  const bool is_own = gathering_.on_application(world_.loop.now(), join.applicant);
  const auto view = world_.view();
  if (view == nullptr || view->cluster != join.cluster) {
    return respond(Error{ErrorCode::NotReady,
                         is_own ? "it joins together with the first node of its machine"
                                : "the seed is no member of that cluster now",
                         100});
  }
  if (view->layout->find(node) != nullptr) return respond(Done{});
  if (const Status free = check_may_join(*view->layout); !free) return respond(free.error());
  Result<std::vector<Applicant>> group = is_own ? gather(*view->layout) : join.further;
  if (!group) return respond(group.error());
  if (!is_own) group->insert(group->begin(), join.applicant);
  if (const Status fits = is_own ? check_growth_(*view->layout, *group) : Done{}; !fits)
    return respond(fits.error());
  if (waiting_.size() >= kMaxWaiting)
    return respond(Error{ErrorCode::Overloaded, "other nodes join first", 200});
  const bool is_first = waiting_.empty();
  waiting_[node] = {join.applicant.record, std::move(*group), request.deadline, respond};
  if (is_first) propose();
}

Result<std::vector<Applicant>> Admissions::gather(const Layout& layout) {
  auto group = gathering_.group_for(world_.loop.now(), layout);
  if (!group) return group.error();
  if (std::exchange(logged_missing_, group->missing) != group->missing && group->missing > 0) {
    world_.log.warn("join.nodes_missing",
                    {{"nodes", group->missing},
                     {"now", "this machine joins without them, and they follow once they start"}});
  }
  return std::move(group->applicants);
}

void Admissions::propose() {
  proposer_.propose({[this](Layout& layout) { return admit(layout); }},
                    lifetime_.guard([this](const Result<LayoutPtr>& chosen) { answer(chosen); }));
}

// One that has stopped asking may be gone, and the change would wait for it.
Status Admissions::admit(Layout& layout) const {
  const std::size_t max_members = layout.members.size() + kMaxWaiting;
  for (const auto& [node, waiting] : waiting_) {
    if (world_.loop.now() >= waiting.deadline) continue;
    if (layout.members.size() >= max_members) break;
    for (const Applicant& applicant : waiting.group) {
      if (!check_applicant(layout, applicant.record)) continue;
      if (Status begun = begin_join(layout, applicant); !begun) return begun;
    }
  }
  return Done{};
}

void Admissions::answer(const Result<LayoutPtr>& chosen) {
  std::erase_if(waiting_, [&](const auto& one) {
    const auto& [node, waiting] = one;
    const Status fits = chosen ? check_applicant(**chosen, waiting.record) : Done{};
    if (!fits) {
      waiting.respond(fits.error());
      return true;
    }
    if (chosen && (*chosen)->find(node) == nullptr) return world_.loop.now() >= waiting.deadline;
    waiting.respond(chosen ? Status(Done{}) : chosen.error());
    return true;
  });
  if (!waiting_.empty()) propose();
}

}  // namespace parley::membership
