// The console's page, which the build has joined from the files in page/.
#pragma once

#include <string_view>

namespace parley::api {

std::string_view console_page();

}  // namespace parley::api
