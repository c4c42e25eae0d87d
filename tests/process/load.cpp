#include "tests/process/load.h"

#include <algorithm>

namespace parley::process_test {
namespace {

// A request at `all` need not wait for a node that has just died.
constexpr Duration kAllMost = 2s;

bool shows(const client::ReadResult& get, const std::string& value) {
  return get.values.size() == 1 && get.values[0].value == value;
}

}  // namespace

Load::Load(LocalCluster& cluster, const std::vector<std::size_t>& nodes)
    : Load(cluster.client(nodes, 20s), "") {}

Load::Load(std::unique_ptr<client::Client> client, std::string prefix, std::string keyspace)
    : client_(std::move(client)), prefix_(std::move(prefix)), keyspace_(std::move(keyspace)) {
  for (int i = 0; i < 4; ++i) {
    threads_.emplace_back([this, i](const std::stop_token& stop) { work_at_quorum(stop, i); });
  }
  threads_.emplace_back([this](const std::stop_token& stop) { work_beside_quorum(stop); });
}

void Load::work_at_quorum(const std::stop_token& stop, int thread) {
  for (int number = 0; !stop.stop_requested(); ++number) {
    const std::string key =
        prefix_ + "load-" + std::to_string(thread) + "-" + std::to_string(number);
    auto options = write_at("quorum", keyspace_);
    options.trace = true;
    const auto put = client_->put(key, key, options);
    const auto get = client_->get(key, read_at("quorum", keyspace_));
    const bool written = put.outcome == client::Outcome::Ok;
    ++done_;
    judge(key, put, get, written && shows(get, key));
    const std::lock_guard lock(mutex_);
    if (written) acked_[key] = key;
  }
}

void Load::work_beside_quorum(const std::stop_token& stop) {
  auto read_all = read_at("all", keyspace_);
  auto write_all = write_at("all", keyspace_);
  read_all.timeout = write_all.timeout = kAllMost;
  for (int number = 0; !stop.stop_requested(); ++number) {
    const bool at_one = number % 2 == 0;
    // While a replica is there, `any` promises what `one` does.
    const bool at_any = number % 4 >= 2;
    const char* const weak = at_any ? "any" : "one";
    const std::string key = prefix_ + (at_one ? weak : "all") + ("-" + std::to_string(number));
    const auto put = client_->put(key, key, at_one ? write_at(weak, keyspace_) : write_all);
    const auto get = client_->get(key, at_one ? read_all : read_at(weak, keyspace_));
    const bool written = put.outcome == client::Outcome::Ok;
    const bool answered = get.outcome == client::Outcome::Ok;
    const bool only_hinted =
        at_one && at_any &&
        std::none_of(put.replicas.begin(), put.replicas.end(),
                     [](const auto& replica) { return replica.state == "durable"; });
    const bool seen = shows(get, key) || !written || !answered || only_hinted;
    judge(key, put, get, seen && (at_one ? written : answered));
    const std::lock_guard lock(mutex_);
    if (put.outcome == client::Outcome::NotWritten) refused_.push_back(key);
    if (written && !at_one) acked_[key] = key;
    if (!written || !at_one) continue;
    if (only_hinted) acked_at_one_[key].insert(put.hint_holders.begin(), put.hint_holders.end());
    for (const auto& replica : put.replicas) {
      if (replica.state == "durable") acked_at_one_[key].insert(replica.address);
    }
  }
}

void Load::judge(const std::string& key, const client::WriteResult& put,
                 const client::ReadResult& get, bool holds) {
  if (holds) return;
  const std::lock_guard lock(mutex_);
  ++failed_;
  for (const auto& row : put.trace) {
    why_ += "\n  " + row.address + " " + row.what + " " + std::to_string(row.sent_us) + " " +
            std::to_string(row.answered_us) + " " + row.outcome;
  }
  why_ += "\n" + key + ": " + (put.error ? put.error->message : "written") + "; " +
          (get.error ? get.error->message : std::to_string(get.values.size()) + " values");
}

Expected Load::stop(const std::set<std::string>& lost_disks) {
  threads_.clear();
  Expected at_one;
  for (const auto& [key, replicas] : acked_at_one_) {
    const bool is_left = std::any_of(replicas.begin(), replicas.end(), [&](const auto& address) {
      return !lost_disks.contains(address);
    });
    if (is_left) at_one[key] = key;
  }
  // The other replicas get it by themselves. What a majority returned, every later one does.
  if (!eventually(20s, [&] { return count_wrong(*client_, at_one, "quorum", keyspace_) == 0; })) {
    ++failed_;
    why_ += "\nwrites at `one` are missing: " +
            std::to_string(count_wrong(*client_, at_one, "quorum", keyspace_));
  }
  acked_.merge(at_one);
  judge_refused();
  return acked_;
}

void Load::judge_refused() {
  const auto is_told = [](const client::ReadResult& get) { return !get.error; };
  std::vector<client::ReadResult> gets;
  if (!eventually(20s, [&] {
        gets = client_->get_batch(refused_, read_at("quorum", keyspace_));
        return std::all_of(gets.begin(), gets.end(), is_told);
      })) {
    ++failed_;
    why_ += "\nkeys that were refused cannot be read";
  }
  for (const auto& get : gets) {
    if (get.values.empty()) continue;
    ++failed_;
    why_ += "\nwritten, although it was refused: " + get.values[0].value;
  }
}

std::string Load::why() {
  const std::lock_guard lock(mutex_);
  return why_;
}

}  // namespace parley::process_test
