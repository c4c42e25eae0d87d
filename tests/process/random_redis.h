// Random commands, valid and not, whose replies do not depend on chance.
#pragma once

#include <string_view>
#include <vector>

#include "base/command.h"
#include "base/random.h"

namespace parley::process_test {

// Any two TTLs for a key differ by at least this, so the time that passes decides nothing.
inline constexpr std::int64_t kTtlStepSeconds = 10'000;

// `words` have the key, as Redis takes them. `name` is the command whose reply comes back, which
// differs from the first word for a script that only calls it.
struct RandomCommand {
  Command words;
  Bytes name;
};

class RandomRedis {
 public:
  RandomRedis(std::uint64_t seed, Bytes key);

  // Single commands, scripts, and whole transactions.
  std::vector<RandomCommand> commands(std::size_t count);
  // Transactions of plain commands on three keys, with any other commands between them.
  std::vector<RandomCommand> batches(std::size_t count);

 private:
  RandomCommand next(bool is_watched);
  Command data_command();
  Command library_script();
  void expand(std::string_view form, Command& words);
  Bytes time_for(std::string_view unit);
  Bytes json(int depth);
  Bytes pick(std::string_view choices);  // which are parted by |
  Bytes some_of(std::string_view choices, std::uint64_t max);

  Random random_;
  Bytes key_;
  std::string_view usual_forms_;  // of one type, so that most commands fit the key
  std::int64_t ttls_ = 0;
};

// Scripts for the corners of Lua and of the table `redis`.
std::vector<RandomCommand> fixed_scripts(const Bytes& key);

}  // namespace parley::process_test
