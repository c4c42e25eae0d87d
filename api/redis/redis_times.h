// The times in commands of Redis, accepted and refused as Redis 7 does it. The message of an error
// is the whole line of the answer. Pure.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/expiry.h"

namespace parley::api {

// Of the options of GETEX or of a SET without conditions, which begin at the word `first`.
Result<Expiry> expiry_of_options(const std::vector<Bytes>& words, std::size_t first, WallTime now);
// Of SETEX or PSETEX.
Result<Expiry> expiry_of_setex(const std::vector<Bytes>& words, WallTime now);
// Of EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT, for which zero and less have passed.
Result<Expiry> expiry_of_expire(const std::vector<Bytes>& words, WallTime now);

}  // namespace parley::api
