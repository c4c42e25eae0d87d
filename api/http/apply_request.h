// The commands that a POST to a key, or a write with a precondition, stands for. Pure.
#pragma once

#include <vector>

#include "api/http/kv_request.h"

namespace parley::api {

// nullopt: the parameter names none.
std::optional<KvAction> action_named(std::string_view parameter);

// Without those of the preconditions. InvalidArgument, TooLarge: what is wrong with the request.
Result<std::vector<Command>> commands_of(const KvRequest& request, Bytes body);

}  // namespace parley::api
