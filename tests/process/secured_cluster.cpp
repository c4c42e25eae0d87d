#include "tests/process/secured_cluster.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/text.h"
#include "tests/catch.h"
#include "tests/process/metrics.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

namespace fs = std::filesystem;

constexpr uid_t kNobody = 65534;
constexpr std::chrono::milliseconds kPatience = 30s;

constexpr const char* kShellPrelude = R"sh(
unset PARLEY_SECRET_FILE PARLEY_PASSWORD PARLEY_PASSWORD_FILE PARLEY_CA_FILE XDG_CONFIG_HOME
unset XDG_STATE_HOME REDISCLI_AUTH
export HOME="$PWD" PARLEY_ENDPOINTS=$N0 no_proxy='*'
parley() { ./parley --timeout 20s "$@"; }
operator() { parley --secret-file secret "$@"; }
as() { name=$1; shift; parley --ca-file ca.pem --password-file $name.pw "$@"; }
curl() { command curl -sS --fail-with-body "$@"; }
)sh";

// A change of user clears the signal that ends a child with its parent.
std::string exec_unprivileged() {
  if (geteuid() != 0) return "exec ";
  const std::string id = std::to_string(kNobody);
  return "exec setpriv --reuid " + id + " --regid " + id + " --clear-groups --pdeathsig KILL ";
}

void hand_to_nodes(const std::string& path) {
  if (geteuid() == 0) REQUIRE(chown(path.c_str(), kNobody, kNobody) == 0);
}

local::LocalClusterOptions options_of(std::size_t size, std::vector<std::string> flags) {
  flags.insert(flags.end(), {"--redis-port", std::to_string(kRedisPort), "--log-level", "debug"});
  return {.nodes = size, .seeds = size, .flags = std::move(flags), .replace_data_dir = true};
}

}  // namespace

SecuredCluster::SecuredCluster(std::size_t size, std::vector<std::string> flags)
    : nodes_(options_of(size, std::move(flags))) {
  hand_to_nodes(folder_.path());
  use_programs(local::program_folder());
  ok("parley secret new >secret; operator ca >ca.pem; parley password new >wrong.pw");
  for (std::size_t i = 0; i < size; ++i) before_launch(i, "");
}

std::string SecuredCluster::first_line(const std::string& name) const {
  const std::string text = local::read_file(path(name));
  return text.substr(0, text.find('\n'));
}

void SecuredCluster::use_programs(const std::string& folder) const {
  // The nodes' user may be unable to enter the build folder.
  for (const char* program : {"parley", "parleyd"}) {
    fs::remove(path(program));
    fs::copy_file(folder + "/" + program, path(program));
    hand_to_nodes(path(program));
  }
}

void SecuredCluster::before_launch(std::size_t i, const std::string& commands) {
  const std::string script = path("launch" + std::to_string(i));
  std::ofstream(script) << "#!/bin/sh -e\ncd \"${0%/*}\"\nsecret=secret\n"
                        << commands << "\n"
                        << exec_unprivileged()
                        << "./parleyd ${secret:+--secret-file $secret} --data-dir data" << i
                        << " \"$@\"\n";
  fs::permissions(script, fs::perms::owner_all);
  nodes_.use_program(i, script);
}

void SecuredCluster::start() {
  for (std::size_t i = 0; i < nodes_.size(); ++i) nodes_.launch(i);
  wait_all_up();
}

void SecuredCluster::restart(std::size_t i) {
  nodes_.launch(i);
  const bool is_ready = nodes_.wait_ready(i, kPatience);
  INFO(nodes_.log(i));
  REQUIRE(is_ready);
}

void SecuredCluster::wait_all_up() {
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const auto asked = client(i, {.secret_file = path("secret")});
    const auto sees_all = [&] {
      const auto status = asked->status();
      return status && status->nodes.size() == nodes_.size() &&
             std::ranges::all_of(status->nodes, [](const auto& row) { return row.status == "UN"; });
    };
    const bool is_settled =
        nodes_.wait_ready(i, kPatience) && local::eventually(kPatience, sees_all);
    INFO(nodes_.log(i));
    REQUIRE(is_settled);
  }
}

local::RunResult SecuredCluster::sh(const std::string& commands) const {
  std::string addresses;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    addresses += "N" + std::to_string(i) + "=" + nodes_.address(i) + "\n";
  }
  return local::run({"sh", "-ec", "cd \"$1\"; " + exec_unprivileged() + "sh -ec \"$2\"", "sh",
                     folder_.path(), addresses + kShellPrelude + commands});
}

std::string SecuredCluster::ok(const std::string& commands) const {
  const auto result = sh(commands);
  INFO(commands << "\n" << result.out << result.err);
  REQUIRE(result.exit_code == 0);
  return result.out;
}

void SecuredCluster::check_fails(const std::string& commands, int exit_code,
                                 const std::string& text) const {
  const auto result = sh(commands);
  const std::string printed = result.out + result.err;
  CAPTURE(commands, printed, text);
  CHECK(result.exit_code == exit_code);
  CHECK(printed.find(text) != std::string::npos);
}

client::Credentials SecuredCluster::add_user(const std::string& name,
                                             const std::string& rights) const {
  ok("operator user add " + name + " " + rights + " >" + name + ".pw");
  return {first_line(name + ".pw"), path("ca.pem")};
}

std::unique_ptr<client::Client> SecuredCluster::client(std::size_t i,
                                                       client::Credentials credentials,
                                                       bool learn_ring) const {
  auto made = client::Client::make({.endpoints = {nodes_.client_endpoint(i)},
                                    .timeout = 20s,
                                    .learn_ring = learn_ring,
                                    .credentials = std::move(credentials)});
  REQUIRE(made.ok());
  return std::move(*made);
}

crypto::Secrets SecuredCluster::secrets() const {
  return crypto::read_secrets(path("secret")).value();
}

crypto::TlsContextPtr SecuredCluster::client_tls() const {
  return crypto::client_context(local::read_file(path("ca.pem")), {}).value();
}

double SecuredCluster::metric_at(std::size_t i, const std::string& name) const {
  HeldConnection scrape(nodes_.address(i), kConsolePort, client_tls());
  const std::string page = scrape.ask(
      "GET /metrics HTTP/1.1\r\nHost: db\r\nConnection: close\r\nAuthorization: Bearer " +
          secrets().front().operator_password() + "\r\n\r\n",
      "");
  CAPTURE(name);
  REQUIRE(page.starts_with("HTTP/1.1 200"));
  REQUIRE(page.find(name.substr(0, name.find('{'))) != std::string::npos);
  return metric(page, name);
}

void SecuredCluster::check_logged(std::size_t i, const std::vector<std::string>& parts) const {
  const bool is_logged = local::eventually(kPatience, [&] {
    std::istringstream lines(nodes_.log(i));
    for (std::string line; std::getline(lines, line);) {
      const auto has = [&line](const std::string& part) { return line.find(part) != line.npos; };
      if (std::ranges::all_of(parts, has)) return true;
    }
    return false;
  });
  CAPTURE(parts, nodes_.log(i));
  CHECK(is_logged);
}

void SecuredCluster::check_no_secret_logged() const {
  std::vector<std::string> hidden = {first_line("secret"), secrets().front().operator_password()};
  for (const auto& file : fs::directory_iterator(folder_.path())) {
    if (file.path().extension() == ".pw") hidden.push_back(first_line(file.path().filename()));
  }
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const std::string log = nodes_.log(i) + nodes_.out(i);
    INFO(log);
    // A part is enough, since logs shorten words or put them into capitals.
    for (const std::string& one : hidden) {
      const std::string digits = one.substr(4, 16);
      CAPTURE(digits);
      CHECK(lower_case(log).find(digits) == std::string::npos);
    }
  }
}

HeldConnection::HeldConnection(const std::string& address, int port, crypto::TlsContextPtr tls,
                               const std::string& from)
    : fd_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  sockaddr_in own = to;
  inet_pton(AF_INET, from.c_str(), &own.sin_addr);
  REQUIRE(bind(fd_, reinterpret_cast<const sockaddr*>(&own), sizeof own) == 0);
  to.sin_port = htons(static_cast<std::uint16_t>(port));
  inet_pton(AF_INET, address.c_str(), &to.sin_addr);
  const int on = 1;
  setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  REQUIRE(connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
  if (!tls) return;
  tls_ = std::make_unique<crypto::TlsSession>(std::move(tls), address);
  send_raw(tls_->take_output());
  while (!tls_->is_established()) REQUIRE(receive());
}

HeldConnection::~HeldConnection() { close(fd_); }

void HeldConnection::send_raw(const std::string& bytes) const {
  ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void HeldConnection::send(const std::string& bytes) {
  if (!tls_) return send_raw(bytes);
  if (!is_closed_ && tls_->write(bytes)) send_raw(tls_->take_output());
}

bool HeldConnection::receive() {
  pollfd waiting{fd_, POLLIN, 0};
  if (is_closed_ || poll(&waiting, 1, static_cast<int>(kPatience.count())) != 1) return false;
  std::array<char, 16_KiB> buffer{};
  const ssize_t size = recv(fd_, buffer.data(), buffer.size(), 0);
  is_closed_ = size <= 0;
  if (is_closed_) return false;
  const ByteView bytes(buffer.data(), static_cast<std::size_t>(size));
  if (tls_) {
    is_closed_ = !tls_->read(bytes, received_);
    send_raw(tls_->take_output());
  } else {
    received_ += bytes;
  }
  return !is_closed_;
}

std::string HeldConnection::ask(const std::string& bytes, const std::string& until) {
  send(bytes);
  while (until.empty() || received_.find(until) == std::string::npos) {
    if (!receive()) break;
  }
  return std::exchange(received_, {});
}

bool HeldConnection::wait_closed() {
  while (receive()) received_.clear();
  return is_closed_;
}

bool has_tool(const std::string& command) {
  if (local::run({"sh", "-c", command}).exit_code == 0) return true;
  report_skip("this fails: " + command);
  return false;
}

}  // namespace parley::process_test
