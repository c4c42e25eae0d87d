// The keys and commands behind conditional writes, counters, locks and ids. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "api/schema/requests.h"

namespace parley::client {

inline Bytes lock_key(std::string_view name) { return "lock:" + Bytes(name); }
inline Bytes sequence_key(std::string_view name) { return "id:" + Bytes(name); }

std::vector<Command> put_commands(const Condition& condition, Bytes value,
                                  const Expiry& expiry = {}, ValueType type = ValueType::String);
std::vector<Command> delete_commands(const Condition& condition);
// The expiry is for a key that is absent. The last reply is the new value.
std::vector<Command> increment_commands(std::int64_t by, const Expiry& expiry = {});

// Whether one of them changes a counter, set or map that merges by itself.
bool updates_crdt(const std::vector<Command>& commands);

// A caller's time of the first attempt needs an op-id, and the right unit. `name` is for the error.
Status check_first_sent(const std::string& name, WallTime time, const OpId& op);

// Takes the number from the last reply.
NumberResult number_result(ApplyResult result);
// For commands that have changed nothing: a reply that is an error becomes the error of the result.
ApplyResult with_reply_error(ApplyResult result);

}  // namespace parley::client
