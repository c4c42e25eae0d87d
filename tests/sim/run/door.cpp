#include "tests/sim/run/door.h"

#include <memory>
#include <tuple>
#include <utility>

#include "api/client/page_source.h"
#include "api/schema/client_codec.h"
#include "tests/sim/history/key_names.h"

namespace parley::sim {
namespace {

constexpr Duration kEndMost = 20s;  // long after every deadline: it never ends

template <typename T, typename Begin>
std::optional<T> await(fake::World& world, const Begin& begin) {
  auto out = std::make_shared<std::optional<T>>();
  begin([out](T result) { *out = std::move(result); });
  world.run_until([&out] { return out->has_value(); }, kEndMost);
  return *out;
}

Error never_ended() { return {ErrorCode::Internal, "the call did not end"}; }

}  // namespace

Door::Door(fake::World& world, const Endpoint& node, Random random, const NodeNames* names,
           const client::LoginSource& login)
    : world_(world),
      names_(names),
      core_({node}, false, world.node(kAddress).loop(), world.node(kAddress).network(),
            std::move(random), login) {}

client::ReadResult Door::read(const std::string& key, const std::string& level) {
  client::ReadOptions options;
  options.level = level;
  options.keyspace = keyspace_name(key);
  auto result = await<client::ReadResult>(world_, [&](auto done) {
    core_.run(client::read_call(bare_key(key), options, kTimeout, done));
  });
  if (result) return *std::move(result);
  client::ReadResult out;
  out.error = never_ended();
  return out;
}

client::ScanPage Door::list(const client::ScanOptions& options) {
  auto page = await<client::ScanPage>(
      world_, [&](auto done) { core_.run(client::scan_call(options, kTimeout, done)); });
  if (page) return *std::move(page);
  client::ScanPage out;
  out.error = never_ended();
  return out;
}

client::RangePage Door::range(const client::Range& range, const client::ReadOptions& options) {
  const auto page = await<client::RangePage>(
      world_, [&](auto done) { core_.run(client::range_call(range, options, kTimeout, done)); });
  return page.value_or(client::RangePage{never_ended()});
}

client::RangeDeletion Door::delete_range(const client::Range& range,
                                         const client::WriteOptions& options) {
  const auto result = await<client::RangeDeletion>(world_, [&](auto done) {
    core_.run(client::delete_range_call(range, options, kTimeout, done));
  });
  return result.value_or(client::RangeDeletion{client::Outcome::Unknown, never_ended()});
}

client::WriteResult Door::write(client::PutItem item, const std::string& level, const OpId& op,
                                Expiry expiry) {
  client::WriteOptions options;
  options.level = level;
  options.context = item.context;
  options.expiry = expiry;
  options.op = op;
  options.keyspace = keyspace_name(item.key);
  item.key = bare_key(item.key);
  auto result = await<client::WriteResult>(world_, [&](auto done) {
    core_.run(client::write_call(std::move(item), options, kTimeout, done));
  });
  if (result) return *std::move(result);
  client::WriteResult out;
  out.outcome = client::Outcome::Unknown;
  out.error = never_ended();
  return out;
}

client::ApplyResult Door::apply(const std::string& key, std::vector<Command> commands,
                                const OpId& op, const std::string& level) {
  client::WriteOptions options;
  options.level = level;
  options.op = op;
  options.keyspace = keyspace_name(key);
  auto result = await<client::ApplyResult>(world_, [&](auto done) {
    client::run_apply(core_, bare_key(key), std::move(commands), options, kTimeout, done);
  });
  if (result) return *std::move(result);
  client::ApplyResult out;
  out.outcome = client::Outcome::Unknown;
  out.error = never_ended();
  return out;
}

Result<client::FeedPage> Door::follow(const std::string& from, const std::string& keyspace) {
  const auto stream = open_stream(core_, client::WatchOptions{{}, from, keyspace}, kTimeout);
  client::FeedPage all;
  for (const Instant limit = world_.now() + kEndMost; world_.now() < limit;) {
    const Instant begun = world_.now();
    auto page = await<Result<client::FeedPage>>(world_, [&](auto done) {
                  stream->next(kTimeout, done);
                }).value_or(never_ended());
    if (!page) return page;
    all.position = page->position;
    if (page->events.empty() && world_.now() - begun > kTimeout / 2) return all;
    all.events.insert(all.events.end(), page->events.begin(), page->events.end());
  }
  return never_ended();
}

template <typename T>
Result<T> Door::ask(client::AdminAsk<T> question, Duration timeout) {
  auto result = await<Result<T>>(world_, [&](auto done) {
    core_.run(client::admin_call(std::move(question), timeout, false, done));
  });
  return result ? *std::move(result) : Result<T>(never_ended());
}

Result<client::InspectResult> Door::inspect(const std::string& key) {
  const auto fill = [key](auto& out) {
    out.setKeyspace(client::text_for(keyspace_name(key)));
    out.setKey(client::data_of(bare_key(key)));
  };
  const auto value = [](auto in) { return client::read_struct(in.getResult()); };
  auto result = ask(client::admin_ask(&client::AdminClient::inspectRequest, fill, value));
  if (result.ok() && names_ != nullptr) names_->rename(result->replicas);
  return result;
}

Result<std::vector<client::GossipRow>> Door::gossip() {
  const auto value = [](auto in) { return client::read_rows<client::GossipRow>(in.getRows()); };
  auto rows = ask(client::admin_ask(&client::AdminClient::gossipRequest, client::kNoParams, value));
  if (rows.ok() && names_ != nullptr) names_->rename(*rows);
  return rows;
}

Result<client::KeyspaceInfo> Door::keyspace() {
  const auto fill = [](auto& out) { out.setName("default"); };
  const auto value = [](auto in) { return client::read_struct(in.getKeyspace()); };
  return ask(client::admin_ask(&client::AdminClient::keyspaceRequest, fill, value));
}

Result<client::IntervalSums> Door::interval_sums(
    const std::string& keyspace, const std::vector<client::KeyInterval>& intervals) {
  const auto fill = [keyspace, intervals](auto& out) {
    out.setKeyspace(client::text_for(keyspace));
    client::write_rows(intervals, out.initIntervals(static_cast<unsigned>(intervals.size())));
  };
  const auto value = [](auto in) { return client::read_struct(in); };
  return ask(client::admin_ask(&client::AdminClient::intervalSumsRequest, fill, value));
}

Result<std::string> Door::readiness() {
  const auto value = [](auto in) { return client::read_struct(in.getInfo()).ready; };
  return ask(client::admin_ask(&client::AdminClient::infoRequest, client::kNoParams, value));
}

void Door::doctor(const std::function<void(Result<client::Diagnosis>)>& done) {
  const auto value = [](auto in) { return client::read_struct(in.getDiagnosis()); };
  auto question = client::admin_ask(&client::AdminClient::doctorRequest, client::kNoParams, value);
  core_.run(client::admin_call(std::move(question), kTimeout, false, done));
}

void Door::clear_finding(const std::string& id) {
  const auto fill = [id](auto& out) { out.setId(client::text_for(id)); };
  std::ignore =
      ask(client::admin_ask(&client::AdminClient::clearFindingRequest, fill, client::kReadNothing));
}

Result<std::uint64_t> Door::repair(Duration timeout) {
  const auto fill = [](auto& out) { out.setWait(true); };
  const auto value = [](auto in) { return in.getKeys(); };
  return ask(client::admin_ask(&client::AdminClient::repairRequest, fill, value), timeout);
}

}  // namespace parley::sim
