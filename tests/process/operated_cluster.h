// A cluster whose operator changes its secrets and flags while an application is at work.
#pragma once

#include <cstdint>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/process/load.h"
#include "tests/process/shrinking.h"

namespace parley::process_test {

// --insecure, that and --secret-file, or --secret-file alone.
enum class Security : std::uint8_t { Plain, Both, Secured };

class OperatedCluster : public Shrinking {
 public:
  // Starts nothing yet. Each node has its own copy of the secret, and so has the operator.
  explicit OperatedCluster(std::size_t nodes) : Shrinking(nodes, 0) {
    for (std::size_t i = 0; i < nodes; ++i) give_node(i, first_secret);
    give_operator(first_secret);
    trust(first_secret);
  }

  static std::string new_secret() { return output_of({"secret", "new"}); }
  std::string secret_file(std::size_t i) const { return file(address(i)); }
  void give_node(std::size_t i, const std::string& secrets) {
    std::ofstream(secret_file(i)) << secrets;
  }
  void give_operator(const std::string& secrets) { std::ofstream(file("operator")) << secrets; }
  // Users' clients that are made from now on have the roots of these.
  void trust(const std::string& secrets) {
    std::ofstream(file("trusted")) << secrets;
    std::ofstream(file("ca")) << output_of({"ca", "--secret-file", file("trusted")});
  }

  void configure(std::size_t i, Security security) {
    set_flags(i, {});
    if (security != Security::Secured) add_flags(i, {"--insecure"});
    if (security != Security::Plain) add_flags(i, {"--secret-file", secret_file(i)});
  }

  void start_members(Security security) {
    for (std::size_t i = 0; i < size(); ++i) configure(i, security);
    if (security == Security::Secured) log_in_with(file("operator"));
    for (const std::size_t i : members) launch(i);
    wait_until_whole();
    write_all(*client(members, 20s), "before-", 100, "value ", expected_);
  }

  // Also lets the load, if there is one, meet the cluster as it is then.
  void wait_until_whole() {
    for (const std::size_t i : members) {
      const bool is_ready = wait_ready(i, 60s);
      INFO(log(i));
      REQUIRE(is_ready);
    }
    REQUIRE(eventually(30s, [&] { return consists_of(members); }));
    let_load_work();
  }

  void restart(std::size_t i, Security security) {
    REQUIRE(terminate(i) == 0);
    configure(i, security);
    launch(i);
    wait_until_whole();
  }

  // Returns the password.
  std::string add_user(const std::string& name) {
    const auto added =
        cli_json(*this, 0, {"user", "add", name, "--write", "default", "--timeout", "20s"});
    INFO(added.json);
    REQUIRE(added.exit_code == 0);
    return added.json.at("password");
  }

  // With an empty password it speaks no TLS. A client of one node asks no other.
  std::unique_ptr<client::Client> client_as(const std::string& password,
                                            const std::vector<std::size_t>& nodes,
                                            Duration timeout = 20s) const {
    client::ClientOptions options;
    options.endpoints.clear();
    for (const std::size_t i : nodes) options.endpoints.push_back(client_endpoint(i));
    options.timeout = timeout;
    options.learn_ring = nodes.size() > 1;
    if (!password.empty()) options.credentials = {password, file("ca")};
    return std::move(*client::Client::make(std::move(options)));
  }

  // "ok", or why node `i` does not let them read.
  std::string answer_to(const std::string& password, std::size_t i, Duration timeout = 20s) const {
    const auto get = client_as(password, {i}, timeout)->get("before-0", read_at("one"));
    return get.error ? get.error->message : "ok";
  }

  // One field of each node's security, as `parley status` shows it.
  Json shown(const char* field) {
    Json out = Json::array();
    const Json status = cli_json(*this, 0, {"status"}).json;
    for (const Json& node : status.value("security", Json::array())) out.push_back(node.at(field));
    return out;
  }

  // The application's next version begins before the last one ends.
  void run_load_as(const std::string& password) {
    auto next = std::make_unique<Load>(client_as(password, members), std::to_string(++loads_));
    if (load_) collect_load({});
    load_ = std::move(next);
    let_load_work();
  }

  void let_load_work() {
    if (!load_) return;
    const std::size_t then = load_->done();
    REQUIRE(eventually(20s, [&] { return load_->done() > then + 100; }));
  }

  // No request has failed, and all that was ever acknowledged is there.
  void stop_load(const std::set<std::string>& lost_disks = {}) {
    collect_load(lost_disks);
    CHECK(count_wrong(*client(members, 20s), expected_) == 0);
  }

  // From three plain nodes on. Returns the password of the load, which goes on.
  std::string become_secured() {
    run_load_as("");
    restart(0, Security::Both);
    check_plain_manages_no_users();
    for (const std::size_t i : {1U, 2U}) restart(i, Security::Both);
    log_in_with(file("operator"));
    std::string password = add_user("app");
    check_plain_manages_no_users();
    run_load_as(password);
    for (const std::size_t i : members) {
      CHECK(answer_to("", i) == "ok");
      restart(i, Security::Secured);
      CHECK(says(answer_to("", i), "needs TLS and a login"));
      CHECK(answer_to(password, i) == "ok");
      CHECK(eventually(20s, [&] { return shown("insecure") == Json{false, i < 1, i < 2}; }));
    }
    return password;
  }

  const std::string first_secret = new_secret();
  std::vector<std::size_t> members = {0, 1, 2};

 private:
  static std::string output_of(std::vector<std::string> words) {
    words.insert(words.begin(), local::program_folder() + "/parley");
    const auto result = local::run(words);
    INFO(result.err);
    REQUIRE(result.exit_code == 0);
    return result.out;
  }

  std::string file(const std::string& name) const { return files_.path() + "/" + name; }

  void collect_load(const std::set<std::string>& lost_disks) {
    expected_.merge(load_->stop(lost_disks));
    INFO(load_->why().substr(0, 4000));
    CHECK(load_->failed() == 0);
    load_.reset();
  }

  // Otherwise anybody could leave themselves a way in for later.
  void check_plain_manages_no_users() {
    const auto plain = client_as("", {0});
    const auto needs_tls = [](const auto& result) {
      return !result.ok() && says(result.error().message, "TLS");
    };
    CHECK(needs_tls(
        plain->add_user({.name = "stranger", .admin = true}, client::Client::new_password())));
    CHECK(needs_tls(plain->remove_user("app")));
    CHECK(needs_tls(plain->users()));
  }

  const local::ScratchDirectory files_;
  Expected expected_;
  std::unique_ptr<Load> load_;
  int loads_ = 0;
};

}  // namespace parley::process_test
