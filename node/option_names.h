// The names that tuning options had in earlier releases. They are accepted and reported for ever.
#pragma once

#include <string>
#include <string_view>

namespace parley::node {

// "serve.max_connections" for "Serve.connections-most". Other names are only normalised.
std::string current_option_name(std::string_view typed);
// The name under which the option was first released, which may be its current one.
std::string first_option_name(std::string_view current);

}  // namespace parley::node
