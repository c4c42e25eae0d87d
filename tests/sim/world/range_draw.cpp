#include "tests/sim/world/range_draw.h"

#include <utility>

namespace parley::sim {

client::Range draw_range(const std::string& prefix, const std::vector<std::string>& keys,
                         Random& random) {
  const auto draw_bound = [&]() -> Bytes {
    Bytes key = bare_key(keys[random.below(keys.size())]);
    if (!key.starts_with(prefix) || random.below(2) == 0) return {};
    if (key != prefix && random.below(3) == 0) key.pop_back();
    return key;
  };
  client::Range range{prefix, draw_bound(), draw_bound(), random.below(2) == 0,
                      static_cast<std::uint32_t>(1 + random.below(5))};
  if (!range.to.empty() && range.to < range.from) std::swap(range.from, range.to);
  if (!range.from.empty() && range.to.empty() && random.below(3) == 0)
    range.prefix = std::exchange(range.from, {});
  if (random.below(3) == 0)
    range.wants = random.below(2) == 0 ? client::ScanWants::Keys : client::ScanWants::Count;
  return range;
}

std::unique_ptr<client::ClientCall> row_call(Bytes key, client::ReadOptions options,
                                             Duration timeout,
                                             client::Then<client::ReadResult> done) {
  client::Range range{partition_prefix(key), {}, key + '\0', key.back() % 2 == 0, 1};
  range.from = std::move(key);
  auto convert = [done = std::move(done)](const client::RangePage& page) {
    client::ReadResult result;
    result.outcome = page.error ? client::Outcome::NotWritten : client::Outcome::Ok;
    result.error = page.error;
    result.level = page.level;
    result.found = !page.rows.empty();
    if (result.found) {
      result.values = page.rows.front().values;
      result.context = page.rows.front().context;
    }
    done(std::move(result));
  };
  return client::range_call(std::move(range), std::move(options), timeout, std::move(convert));
}

ReadCall draw_read_call(const History& history, const std::string& key, Random& random) {
  return history.is_in_partition(key) && random.below(3) == 0 ? row_call : client::read_call;
}

}  // namespace parley::sim
