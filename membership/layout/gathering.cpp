#include "membership/layout/gathering.h"

#include "base/option.h"
#include "membership/layout/machines.h"

namespace parley::membership {
namespace {

// An attempt is a question and an application, each with its timeout.
constexpr Duration kMaxApplicationTime = 4s;

}  // namespace

Gathering::Gathering(const NodeId& first, std::size_t nodes, Duration retry)
    : first_(first), nodes_(nodes), max_age_(kMaxApplicationTime + 3 * retry) {}

bool Gathering::on_application(Instant now, const Applicant& applicant) {
  if (!is_further_node_of(first_, applicant.record)) return false;
  applications_.insert_or_assign(seat_of(applicant.record).number, Application{applicant, now});
  return true;
}

// One that has stopped asking may be gone, and the change would wait for it.
Result<Gathering::Group> Gathering::group_for(Instant now, const Layout& layout) {
  Group group;
  for (const auto& [number, application] : applications_) {
    const NodeRecord& record = application.applicant.record;
    if (now - application.at <= max_age_ && find_seated(layout, seat_of(record)) == nullptr)
      group.applicants.push_back(application.applicant);
  }
  const std::size_t present = with_further_nodes(layout, {first_}).size() + group.applicants.size();
  if (present >= nodes_) {
    incomplete_since_.reset();
    return group;
  }
  group.missing = nodes_ - present;
  if (!incomplete_since_) incomplete_since_ = now;
  if (now - *incomplete_since_ >= kTimeout) return group;
  return Error{ErrorCode::NotReady,
               "the nodes of a machine join together, and " + std::to_string(present) + " of its " +
                   std::to_string(nodes_) + " have started (the others get " +
                   duration_text(kTimeout) + ")",
               200};
}

}  // namespace parley::membership
