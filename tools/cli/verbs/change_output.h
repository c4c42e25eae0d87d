// What the verbs that change the ring (change.cpp) print: the plan, and what it means for the keys.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/line/command_line.h"
#include "tools/cli/verbs/real_copies.h"

namespace parley::cli {

// In what the verbs differ.
struct Way {
  const char* verb;
  client::RingWord tell, begin, stay;
  const char *begun, *over, *goes_on, *stays;  // after the address
};

struct ChangeArgs {
  Way way{};
  bool is_plan = false;  // the verb stands below `topology plan`
  std::string node, rack;
  std::vector<std::string> lost;   // remove, recover
  std::vector<std::string> racks;  // enable-racks: each is NODE=RACK
  std::uint32_t vnodes = 0;
  std::string ring;  // that the plan was for
  bool aborts = false, no_wait = false;

  bool is_shift() const { return way.tell == client::RingWord::TellShift; }
  bool is_removal() const { return way.tell == client::RingWord::TellRemoval; }
  bool is_of_racks() const { return way.tell == client::RingWord::TellRacks; }
  UsageError check(CommandLine& line) const;
};

// What the status and the list of keyspaces add to a plan.
struct PlanContext {
  std::vector<std::string> room_warnings;
  CopiesByDc copies;
};

// The command that begins the change (--yes), or ends it (--abort).
std::string to_type(const ChangeArgs& args, const char* flag, const client::RingPlan& plan);

void print_plan(const CommandLine& line, const ChangeArgs& args, const client::RingPlan& plan,
                const PlanContext& context);
void print_outcome(const CommandLine& line, const ChangeArgs& args, const char* outcome,
                   const client::RingPlan& plan, const std::string& text);
void tell_time(const client::RingPlan& plan);
void tell_effects(const ChangeArgs& args, const client::RingPlan& plan, const CopiesByDc& copies);

}  // namespace parley::cli
