#include "tools/cli/backup/keyspace_loader.h"

#include <algorithm>

#include "api/schema/commands.h"
#include "tools/cli/backup/rising_numbers.h"

namespace parley::cli::backup {
namespace {

constexpr std::size_t kMaxBatchRows = 512, kMaxBatchBytes = 4_MiB;

bool concerns_only_its_key(ErrorCode code) {
  return code == ErrorCode::TooLarge || code == ErrorCode::SiblingCap ||
         code == ErrorCode::InvalidArgument;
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
  return patiently(world_.patience, [this] { return attempt(); });
}

std::vector<client::ReadResult> KeyspaceLoader::read_keys() const {
  std::vector<Bytes> keys;
  keys.reserve(rows_.size());
  for (const Row& row : rows_) keys.push_back(row.key);
  return world_.client.get_batch(std::move(keys), {.level = "quorum",
                                                   .keyspace = world_.keyspace,
                                                   .timeout = world_.patience.question(),
                                                   .is_background = true});
}

client::WriteOptions KeyspaceLoader::write_options() const {
  client::WriteOptions options;
  options.level = "quorum";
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
  const auto results = world_.client.put_batch(std::move(items), write_options());

  Status status = Done{};
  std::vector<Row> left;
  for (std::size_t i = 0, first = 0; i < rows_.size(); first = ends[i++]) {
    std::optional<Error> error = std::move(there[i].error);
    for (std::size_t item = first; item < ends[i] && !error; ++item) error = results[item].error;
    if (!error) {
      if (first < ends[i]) ++world_.counts.written;
    } else if (concerns_only_its_key(error->code)) {
      ++world_.counts.refused;
      world_.refused(rows_[i].key, *error);
    } else {
      // A node may not have heard of a new keyspace yet.
      if (error->code == ErrorCode::NotFound) error->code = ErrorCode::NotReady;
      if (status || status.error().code != ErrorCode::Overloaded) status = *error;
      left.push_back(std::move(rows_[i]));
    }
  }
  if (left.size() < rows_.size()) world_.patience.moved();
  rows_ = std::move(left);
  return status;
}

}  // namespace parley::cli::backup
