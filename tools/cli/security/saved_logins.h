// What `parley login` keeps: one file for each endpoint in ~/.config/parley/logins/, which holds
// the password on its first line, and then the roots.
#pragma once

#include <string>
#include <vector>

#include "api/client/credentials.h"
#include "base/result.h"

namespace parley::cli {

// Empty: there is no home directory.
std::string logins_folder();
// Of the first of these that has one; else empty.
Result<client::Credentials> saved_login(const std::vector<std::string>& endpoints);
Status save_login(const std::vector<std::string>& endpoints, const client::Credentials& login);
// How many there were.
Result<std::size_t> delete_logins(const std::vector<std::string>& endpoints);

}  // namespace parley::cli
