#include "tools/cli/backup/keyspace_loader.h"

#include <algorithm>
#include <future>

#include "api/schema/commands.h"
#include "ring/ring.h"
#include "tools/cli/backup/rising_numbers.h"

namespace parley::cli::backup {
namespace {

constexpr std::size_t kMaxBatchRows = 512, kMaxBatchBytes = 4_MiB;
constexpr std::size_t kMinRowsForSums = 16, kMaxFencesAtOnce = 32;

bool concerns_only_its_key(ErrorCode code) {
  return code == ErrorCode::TooLarge || code == ErrorCode::SiblingCap ||
         code == ErrorCode::InvalidArgument;
}

void note_for_retry(Error error, Status& status) {
  // A node may not have heard of a new keyspace yet.
  if (error.code == ErrorCode::NotFound) error.code = ErrorCode::NotReady;
  if (status || status.error().code != ErrorCode::Overloaded) status = std::move(error);
}

}  // namespace

Status KeyspaceLoader::add(Row row) {
  bytes_ += row.key.size();
  for (const Bytes& value : row.values) bytes_ += value.size();
  rows_.push_back(std::move(row));
  if (rows_.size() < kMaxBatchRows && bytes_ < kMaxBatchBytes) return Done{};
  return flush();
}

Status KeyspaceLoader::flush() {
  bytes_ = 0;
  if (rows_.empty()) return Done{};
  world_.patience.moved();  // the time for reading files is no silence of the cluster
  Status done = patiently(world_.patience, [this] { return attempt(); });
  if (!done || unconfirmed_.empty()) return done;
  return write_again();
}

// If a value of the earlier run was deleted or overwritten since, its op-id may count as a late
// retry, which changes nothing. So keys with a past are read once more, and get new op-ids if need
// be.
Status KeyspaceLoader::write_again() {
  RestoredKeys counts;
  World world{world_.client, world_.patience, world_.keyspace, world_.terms, {},
              counts,        world_.refused};
  world.level = world_.level;
  KeyspaceLoader again(std::move(world));
  again.rows_ = std::exchange(unconfirmed_, {});
  Status done = again.flush();
  world_.counts.refused += counts.refused;
  return done;
}

// If a majority agrees that a slot has no records, its keys need not be read one by one. The rows
// are in the order of their tokens, and of one part, so one question covers them.
std::vector<bool> KeyspaceLoader::find_absent() {
  std::vector<bool> absent(rows_.size());
  if (!asks_for_sums_ || rows_.size() < kMinRowsForSums) return absent;
  const auto slot = [this](const Row& row) -> std::uint32_t {
    return slot_of(world_.partitioner.token_of(row.key));
  };
  const std::uint32_t first = slot(rows_.front());
  const auto sums = world_.sums(first, slot(rows_.back()) - first + 1);
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    const std::uint32_t at = slot(rows_[i]) - first;
    absent[i] = at < sums.size() && sums[at].is_agreed() && sums[at].sum == 0;
  }
  asks_for_sums_ = std::find(absent.begin(), absent.end(), true) != absent.end();
  return absent;
}

std::vector<client::ReadResult> KeyspaceLoader::read_keys() {
  const std::vector<bool> absent = find_absent();
  std::vector<Bytes> keys;
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    if (!absent[i]) keys.push_back(rows_[i].key);
  }
  auto read = world_.client.get_batch(std::move(keys), {.level = world_.level,
                                                        .keyspace = world_.keyspace,
                                                        .timeout = world_.patience.question(),
                                                        .is_background = true});
  std::vector<client::ReadResult> out(rows_.size());
  for (std::size_t i = 0, next = 0; i < rows_.size(); ++i) {
    if (!absent[i]) out[i] = std::move(read[next++]);
  }
  return out;
}

client::WriteOptions KeyspaceLoader::write_options() const {
  client::WriteOptions options;
  options.level = world_.level;
  options.keyspace = world_.keyspace;
  options.timeout = world_.patience.question();
  options.ignores_default_ttl = true;
  options.is_background = true;
  return options;
}

Result<bool> KeyspaceLoader::raise_number(const Row& row, const client::ReadResult& there) {
  auto command = raise_command(row, there);
  if (!command) return false;
  // An application's own key may look like a sequence. One that has given ids here is serial.
  if (row.type_of(0) == ValueType::String) {
    const auto seen = world_.client.inspect(row.key, world_.keyspace);
    if (!seen) return seen.error();
    if (std::ranges::none_of(seen->replicas, &client::InspectRow::is_serial)) return false;
  }
  if (world_.is_dry_run) {
    ++(would_raise(row, there) ? world_.counts.written : world_.counts.unchanged);
    return true;
  }
  const client::NumberResult raised =
      client::number_result(world_.client.apply(row.key, {std::move(*command)}, write_options()));
  if (raised.error) return *raised.error;
  ++(raised.number == 1 ? world_.counts.written : world_.counts.unchanged);
  return true;
}

Status KeyspaceLoader::attempt() {
  if (world_.patience.is_over()) return out_of_time();
  std::vector<client::ReadResult> there = read_keys();
  std::vector<client::PutItem> items;
  std::vector<std::size_t> ends(rows_.size());  // of each row's items
  for (std::size_t i = 0; i < rows_.size(); ends[i++] = items.size()) {
    if (there[i].error) continue;
    const Result<bool> raised = raise_number(rows_[i], there[i]);
    if (!raised) there[i].error = raised.error();
    if (!raised || *raised) continue;
    ImportStep step = plan_row(rows_[i], there[i], world_.terms, world_.restore_id);
    if (step.what == ImportStep::What::Nothing) ++world_.counts.unchanged;
    if (step.what == ImportStep::What::Keep) ++world_.counts.kept;
    if (step.what == ImportStep::What::Refuse) there[i].error = invalid("it has several values");
    std::ranges::move(step.writes, std::back_inserter(items));
  }
  const auto results = world_.is_dry_run
                           ? std::vector<client::WriteResult>(items.size())
                           : world_.client.put_batch(std::move(items), write_options());

  Status status = Done{};
  std::vector<Row> left;
  for (std::size_t i = 0, first = 0; i < rows_.size(); first = ends[i++]) {
    std::optional<Error> error = std::move(there[i].error);
    for (std::size_t item = first; item < ends[i] && !error; ++item) error = results[item].error;
    if (!error) {
      if (first == ends[i]) continue;
      ++world_.counts.written;
      if (there[i].found) ++world_.counts.replaced;
      if (world_.is_resumed && !world_.is_dry_run && !there[i].context.empty())
        unconfirmed_.push_back(std::move(rows_[i]));
    } else if (concerns_only_its_key(error->code)) {
      ++world_.counts.refused;
      world_.refused(rows_[i].key, *error);
    } else {
      note_for_retry(*error, status);
      left.push_back(std::move(rows_[i]));
    }
  }
  if (left.size() < rows_.size()) world_.patience.moved();
  rows_ = std::move(left);
  return status;
}

Status KeyspaceLoader::raise_fences(Fences fences) {
  if (world_.is_dry_run) world_.counts.fences += std::exchange(fences, {}).size();
  Status done = Done{};
  while (done && !fences.empty())
    done = patiently(world_.patience, [&] { return attempt_fences(fences); });
  return done;
}

Status KeyspaceLoader::attempt_fences(Fences& fences) {
  if (world_.patience.is_over()) return out_of_time();
  std::vector<std::pair<Fences::iterator, std::future<client::ApplyResult>>> calls;
  for (auto at = fences.begin(); at != fences.end() && calls.size() < kMaxFencesAtOnce; ++at) {
    const auto answer = std::make_shared<std::promise<client::ApplyResult>>();
    calls.emplace_back(at, answer->get_future());
    world_.client.apply_async(
        at->first, {Command{"FENCE", at->second}}, write_options(),
        [answer](client::ApplyResult one) { answer->set_value(std::move(one)); });
  }
  Status status = Done{};
  for (auto& [at, answer] : calls) {
    const std::optional<Error> error = answer.get().error;
    if (!error || error->code == ErrorCode::ConditionFailed) {  // the key has a higher one
      ++world_.counts.fences;
    } else if (concerns_only_its_key(error->code)) {
      ++world_.counts.refused;
      world_.refused(at->first, *error);
    } else {
      note_for_retry(*error, status);
      continue;
    }
    fences.erase(at);
    world_.patience.moved();
  }
  return status;
}

}  // namespace parley::cli::backup
