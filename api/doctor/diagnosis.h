// What needs attention in a cluster, and what to do about it. `parley doctor`, the notes of `parley
// status` and the console all ask here. Pure.
//
// Each rule gives at most one finding, however many nodes or keyspaces it concerns. A finding is
// critical if requests fail now, and a warning if somebody has to act. What ends by itself, or may
// well be intended, is a notice. Nothing is concluded from the last report of a member that is down
// or silent.
#pragma once

#include <string>
#include <vector>

#include "api/doctor/facts.h"

namespace parley::api::doctor {

client::Diagnosis diagnose(const Facts& facts);

std::vector<std::string> finding_ids();
// Removes the findings with these ids, and lets the others decide the severity.
void ignore(client::Diagnosis& diagnosis, const std::vector<std::string>& ids);

// Plans of changes judge disks by the same rule. Both take the total of a machine.
bool is_low_on_room(const client::StatusRow& node);
std::string disk_text(const client::StatusRow& node, bool has_dcs);

}  // namespace parley::api::doctor
