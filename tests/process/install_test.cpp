// `cmake --install` into an empty folder, and the main job from there: nodes as systemd starts
// them, the command line, and other people's programs.
#include <csignal>
#include <filesystem>
#include <fstream>
#include <regex>
#include <sstream>

#include "tests/notify_listener.h"
#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/installed.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// The values of NAME= in the installed unit.
std::vector<std::string> unit_lines(const Installed& installed, const std::string& name) {
  std::istringstream unit(local::read_file(installed.file("lib/systemd/system/parleyd.service")));
  std::vector<std::string> out;
  for (std::string line; std::getline(unit, line);) {
    if (line.starts_with(name + "=")) out.push_back(line.substr(name.size() + 1));
  }
  return out;
}

std::vector<std::string> words_of(const std::string& line) {
  std::istringstream words(line);
  std::vector<std::string> out;
  for (std::string word; words >> word;) out.push_back(word);
  return out;
}

// One node as the unit starts it, with the installed configuration but for its addresses and data.
class ServiceNode {
 public:
  ServiceNode(const Installed& installed, const std::string& address, const std::string& seed,
              const std::string& notify, std::vector<std::string> variables = {})
      : log_(installed.scratch() + "/log-" + address), systemd_(notify) {
    const std::string template_file = installed.file("etc/parley/parley.toml");
    const std::string file = installed.scratch() + "/" + address + ".toml";
    std::string text = local::read_file(template_file);
    say(text, "listen", "\"" + address + "\"");
    say(text, "seeds", "[\"" + seed + "\"]");
    say(text, "data_dir", "\"" + installed.scratch() + "/data-" + address + "\"");
    std::ofstream(file) << text;
    const auto starts = unit_lines(installed, "ExecStart");
    REQUIRE(starts.size() == 1);
    command_ = words_of(starts.front());
    REQUIRE(std::count(command_.begin(), command_.end(), template_file) == 1);
    std::replace(command_.begin(), command_.end(), template_file, file);
    variables.insert(variables.end(), {"NOTIFY_SOCKET=" + notify, "WATCHDOG_USEC=300000"});
    process_ = std::make_unique<local::Process>(without_checkout(command_), "", log_, variables);
  }

  std::string log() const { return local::read_file(log_); }
  bool hears(const std::string& line) {
    return eventually(20s, [&] { return systemd_.heard(line); });
  }
  local::Process& process() { return *process_; }

 private:
  // In the file the line is there, as a comment or not.
  static void say(std::string& text, const std::string& key, const std::string& value) {
    const std::regex line("\n#?" + key + " = [^\n]*");
    REQUIRE(std::regex_search(text, line));
    text = std::regex_replace(text, line, "\n" + key + " = " + value);
  }

  const std::string log_;
  NotifyListener systemd_;
  std::vector<std::string> command_;
  std::unique_ptr<local::Process> process_;
};

bool is_text(const std::string& content) { return content.find('\0') == std::string::npos; }

}  // namespace

TEST_CASE("install: two nodes run as the unit says, and serve the installed programs",
          "[install]") {
  const Installed installed;
  const auto prefix = local::fresh_prefix(2);
  REQUIRE(prefix.ok());
  const std::string first = *prefix + "1", second = *prefix + "2";
  ServiceNode one(installed, first, first, installed.scratch() + "/notify");
  ServiceNode two(installed, second, first, "@parley" + installed.scratch());
  INFO(one.log() << two.log());
  REQUIRE(one.hears("READY=1"));
  REQUIRE(two.hears("READY=1"));
  CHECK(one.hears("STATUS=Serving clients"));
  CHECK(one.hears("WATCHDOG=1"));

  const std::string parley = installed.file("bin/parley");
  run_installed({parley, "put", "greeting", "hello", "-c", "all", "-e", first});
  CHECK(run_installed({parley, "get", "greeting", "-o", "raw", "-e", second}) == "hello");

  const std::string app = installed.scratch() + "/app";
  std::filesystem::copy(source_dir() + "/tests/install/client", app);
  run_installed(
      {"cmake", "-S", app, "-B", app + "/build", "-DCMAKE_PREFIX_PATH=" + installed.file("")});
  run_installed({"cmake", "--build", app + "/build"});
  run_installed({"sh", "-c",
                 "c++ -std=c++20 " + app + "/program.cpp -o " + app +
                     "/program $(PKG_CONFIG_PATH=" + installed.file("lib/pkgconfig") +
                     ":$PKG_CONFIG_PATH pkg-config --cflags --libs parley-client)"});
  for (const std::string& program : {app + "/build/app", app + "/program"}) {
    INFO(program);
    CHECK(run_installed({program, first, program}) == "from a program\n");
    const std::string libraries = run_installed({"ldd", program});
    CHECK(libraries.find("libkj") != std::string::npos);  // it is the list
    CHECK(libraries.find("sqlite") == std::string::npos);
  }

  REQUIRE(one.hears("WATCHDOG=1"));  // and there is room again, after all that nobody heard
  one.process().signal(SIGHUP);
  CHECK(one.hears("RELOADING=1"));
  CHECK(one.hears("READY=1"));
  for (ServiceNode* node : {&one, &two}) {
    REQUIRE(node->hears("WATCHDOG=1"));  // makes room for its last word
    node->process().signal(SIGTERM);
    CHECK(node->hears("STOPPING=1"));
    CHECK(node->process().wait(20s) == 0);
  }
}

TEST_CASE("install: the unit's credential secures a node, which also starts without one",
          "[install]") {
  const Installed installed;
  // With a path, systemd would not start the service while the file is missing.
  REQUIRE(unit_lines(installed, "LoadCredential").at(0) == "parley.secret:parley.secret");
  const std::string parley = installed.file("bin/parley");
  const std::string& folder = installed.scratch();
  const std::string secret = folder + "/parley.secret", name = "CREDENTIALS_DIRECTORY=";
  const auto prefix = local::fresh_prefix(1);
  REQUIRE(prefix.ok());
  const std::string address = *prefix + "1";

  // The check before a reload gets no credentials from systemd, but the unit's own mount of them.
  auto check = words_of(unit_lines(installed, "ExecReload").at(0));
  REQUIRE(check.at(1).starts_with(name));
  CHECK(unit_lines(installed, "BindReadOnlyPaths").at(0) == "-%d:" + check[1].substr(name.size()));
  check[1] = name + folder;
  check.insert(check.end(), {"--listen", "0.0.0.0", "--seed", address});
  CHECK(local::run(check).exit_code == 2);
  {
    ServiceNode plain(installed, address, address, folder + "/notify-plain", {name + folder});
    REQUIRE(plain.hears("READY=1"));
    run_installed({parley, "put", "greeting", "hello", "-e", address});
  }

  std::ofstream(secret) << run_installed({parley, "secret", "new"});
  ServiceNode node(installed, address, address, folder + "/notify", {name + folder});
  REQUIRE(node.hears("READY=1"));
  run_installed(check);
  REQUIRE(node.hears("WATCHDOG=1"));  // makes room in the socket
  node.process().signal(SIGHUP);
  REQUIRE(node.hears("RELOADING=1"));
  REQUIRE(node.hears("READY=1"));
  CHECK(local::run({parley, "get", "greeting", "-e", address}).exit_code != 0);
  CHECK(run_installed({parley, "get", "greeting", "-o", "raw", "-e", address, "--secret-file",
                       secret}) == "hello");
  CHECK(node.log().find("daemon.needs_restart") == std::string::npos);
}

TEST_CASE("install: no file names the checkout or the build folder", "[install]") {
  const Installed installed;
  std::size_t texts = 0, programs = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(installed.file(""))) {
    if (!entry.is_regular_file()) continue;
    const std::string path = entry.path().string(), content = local::read_file(path);
    INFO(path);
    CHECK_FALSE(content.empty());
    if (is_text(content)) {
      ++texts;
      CHECK(content.find(source_dir()) == std::string::npos);
      CHECK(content.find(binary_dir()) == std::string::npos);
    } else if (content.starts_with("\x7f"
                                   "ELF")) {
      const std::string header = run_installed({"objdump", "-p", path});
      CHECK(header.find("NEEDED") != std::string::npos);
      CHECK(header.find("RPATH") == std::string::npos);
      // A program looks for GCC's libraries beside itself, and these look nowhere.
      const bool is_program = entry.path().parent_path().filename() == "bin";
      programs += is_program;
      const std::regex runpath(is_program ? R"(RUNPATH +\$ORIGIN/\.\./lib/parley/[a-z]+\n)"
                                          : "RUNPATH");
      CHECK(std::regex_search(header, runpath) == is_program);
    }
  }
  CHECK(texts > 15);
  CHECK(programs == 3);
}

TEST_CASE("install: the configuration file's examples can all be meant", "[install]") {
  if (local::run({"sh", "-c", "command -v openssl"}).exit_code != 0) {
    report_skip("openssl is not installed: the examples name a certificate");
    return;
  }
  const Installed installed;
  std::istringstream lines(local::read_file(installed.file("etc/parley/parley.toml")));
  std::string all;
  std::size_t examples = 0;
  for (std::string line; std::getline(lines, line);) {
    const bool example = std::regex_search(line, std::regex(R"(^#(\[[a-z]+\]|[a-z_]+ = ))"));
    all += (example ? line.substr(1) : line) + "\n";
    examples += example;
  }
  CHECK(examples > 15);
  const std::string file = installed.scratch() + "/all.toml";
  // The check reads the files that the examples name.
  const std::string keys = installed.scratch() + "/";
  std::ofstream(keys + "parley.secret")
      << run_installed({installed.file("bin/parley"), "secret", "new"});
  run_installed({"openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=db",
                 "-keyout", keys + "key.pem", "-out", keys + "cert.pem"});
  std::ofstream(file) << std::regex_replace(all, std::regex("\"/etc/parley/"), "\"" + keys);
  // As the unit checks it before a reload.
  auto check = words_of(unit_lines(installed, "ExecReload").at(0));
  REQUIRE(check.back() == installed.file("etc/parley/parley.toml"));
  run_installed(check);
  check.back() = file;
  run_installed(check);
  std::ofstream(file) << "listen = 7\n";
  CHECK(local::run(check).exit_code == 2);
}

TEST_CASE("install: systemd knows every word of the unit", "[install]") {
  if (local::run({"sh", "-c", "command -v systemd-analyze"}).exit_code != 0) {
    report_skip("systemd-analyze is not installed: it did not read the unit");
    return;
  }
  const Installed installed;
  const std::string unit = installed.file("lib/systemd/system/parleyd.service");
  const auto verify = [&unit] {
    // It looks at units of this machine too.
    std::istringstream lines(
        local::run({"systemd-analyze", "verify", "--man=no", unit}, {}, 60s).err);
    std::string ours;
    for (std::string line; std::getline(lines, line);) {
      if (line.find("parleyd") != std::string::npos) ours += line + "\n";
    }
    return ours;
  };
  CHECK(verify().empty());
  std::ofstream(unit, std::ios::app) << "[Service]\nNoSuchWord=yes\n";
  CHECK(verify().find("NoSuchWord") != std::string::npos);  // it does read it
}

TEST_CASE("install: a boot does not wait for the node, and a shutdown does", "[install]") {
  if (local::run({"sh", "-c", "command -v systemd-analyze"}).exit_code != 0) {
    report_skip("systemd-analyze is not installed: it did not order the unit");
    return;
  }
  const Installed installed;
  const std::string target = installed.file("lib/systemd/system/booted.target");
  std::ofstream(target) << "[Unit]\nWants=parleyd.service\n";
  const std::string unit = installed.file("lib/systemd/system/parleyd.service");
  const std::string dump = local::run({"systemd-analyze", "verify", "--man=no", target, unit}, {},
                                      60s, {"SYSTEMD_LOG_LEVEL=debug"})
                               .out;
  const auto service = dump.find("Unit parleyd.service:");
  REQUIRE(dump.find("WantedBy: booted.target", service) != std::string::npos);
  CHECK(dump.find("Before: booted.target", service) == std::string::npos);
  CHECK(dump.find("Before: shutdown.target", service) != std::string::npos);
  CHECK(dump.find("After: basic.target", service) != std::string::npos);
}

TEST_CASE("install: what an administrator has written stays", "[install]") {
  const Installed installed;
  const std::string file = installed.file("etc/parley/parley.toml");
  std::ofstream(file) << "cluster = \"mine\"\n";
  const auto again =
      local::run({"cmake", "--install", binary_dir(), "--prefix", installed.file("")});
  INFO(again.err);
  REQUIRE(again.exit_code == 0);
  CHECK(local::read_file(file) == "cluster = \"mine\"\n");
}

TEST_CASE("install: the shells and man find what they look for", "[install]") {
  const Installed installed;
  const std::string bash = installed.file("share/bash-completion/completions/parley");
  run_installed({"bash", "-c", "source '" + bash + "' && complete -p parley"});
  CHECK(local::read_file(installed.file("share/zsh/site-functions/_parley"))
            .starts_with("#compdef parley\n"));
  const std::string page = run_installed({"zcat", installed.file("share/man/man1/parley.1.gz")});
  CHECK(page.find("\n.SS \"parley put") != std::string::npos);
  const std::string node = run_installed({"zcat", installed.file("share/man/man8/parleyd.8.gz")});
  CHECK(node.find("membership.probe_interval") != std::string::npos);
}

// A call of a generic function in Go looks like a link.
bool is_in_code(const std::string& page, std::size_t position) {
  bool is_inside = false;
  for (auto at = page.find("```"); at < position; at = page.find("```", at + 3))
    is_inside = !is_inside;
  return is_inside;
}

TEST_CASE("install: every link in the installed pages leads to an installed file", "[install]") {
  const Installed installed;
  const std::regex link(R"(\]\(([^#:)]+)[#)])");
  std::size_t links = 0;
  for (const auto& page : std::filesystem::recursive_directory_iterator(installed.file("share"))) {
    if (page.path().extension() != ".md") continue;
    const std::string text = local::read_file(page.path().string());
    for (std::sregex_iterator at(text.begin(), text.end(), link), end; at != end; ++at, ++links) {
      if (is_in_code(text, static_cast<std::size_t>(at->position()))) continue;
      INFO(page.path() << " links to " << at->str(1));
      CHECK(std::filesystem::exists(page.path().parent_path() / at->str(1)));
    }
  }
  CHECK(links > 100);
  CHECK(std::filesystem::exists(installed.file("include/parley/parley.capnp")));
}
