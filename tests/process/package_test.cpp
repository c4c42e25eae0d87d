// The Debian packages that cpack makes: what they hold, ask for and do.
#include <chrono>
#include <filesystem>
#include <sstream>
#include <utility>

#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/skip.h"
#include "tools/local/process.h"

using namespace parley;

namespace {

std::string printed(const std::vector<std::string>& command) {
  const auto run = local::run(command, {}, std::chrono::minutes(5));
  INFO(command.front() << ": " << run.out << run.err);
  REQUIRE(run.exit_code == 0);
  return run.out;
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

bool has_command(const std::string& name) {
  if (local::run({"sh", "-c", "command -v " + name}).exit_code == 0) return true;
  report_skip(name + " is not installed: this was not tested");
  return false;
}

const auto kPackages = {"parley-server", "parley-cli", "libparley-dev"};

struct Packages {
  local::ScratchDirectory scratch;

  Packages() {
    printed({"cpack", "--config", binary_dir() + "/CPackConfig.cmake", "-B", scratch.path()});
  }
  std::string file(const std::string& name) const {
    for (const auto& entry : std::filesystem::directory_iterator(scratch.path())) {
      const std::string found = entry.path().filename().string();
      if (found.starts_with(name + "_") && found.ends_with(".deb")) return entry.path().string();
    }
    FAIL("there is no package " << name);
    return {};
  }
  std::string depends(const std::string& name) const {
    return printed({"dpkg-deb", "--field", file(name), "Depends"});
  }
};

}  // namespace

TEST_CASE("package: each Debian package asks for what it needs, and holds its part", "[package]") {
  if (!has_command("dpkg-shlibdeps")) return;
  const Packages packages;
  CHECK(has(packages.depends("parley-server"), "libsqlite3-0"));
  CHECK(has(packages.depends("parley-server"), "liblz4-1"));
  CHECK(has(packages.depends("parley-server"), "liblua5.1-0"));
  CHECK(has(packages.depends("parley-server"), "systemd-sysusers"));
  CHECK(has(packages.depends("parley-cli"), "libedit2"));
  const std::string library = packages.depends("libparley-dev");
  CHECK(has(library, "libcapnp-dev"));
  for (const char* name : kPackages) CHECK(has(packages.depends(name), "libssl"));
  CHECK_FALSE(has(library, "sqlite"));
  CHECK(printed({"dpkg-deb", "--field", packages.file("parley-cli"), "Conflicts"}) == "parley\n");

  const std::string control = packages.scratch.path() + "/control";
  printed({"dpkg-deb", "--control", packages.file("parley-server"), control});
  CHECK(local::read_file(control + "/conffiles") == "/etc/parley/parley.toml\n");
  for (const char* script : {"/postinst", "/prerm", "/postrm"}) {
    INFO(script);
    CHECK(local::run({"test", "-x", control + script}).exit_code == 0);
    printed({"sh", "-n", control + script});
  }

  const std::string root = packages.scratch.path() + "/root";
  for (const char* name : kPackages) {
    INFO(name);
    printed({"dpkg-deb", "--extract", packages.file(name), root});
    const std::string docs = root + "/usr/share/doc/" + name;
    CHECK(has(local::read_file(docs + "/copyright"), "\nUpstream-Name: Parley\n"));
    CHECK(printed({"zcat", docs + "/changelog.gz"}) ==
          local::read_file(source_dir() + "/CHANGELOG.md"));
  }
  const std::string unit = local::read_file(root + "/usr/lib/systemd/system/parleyd.service");
  CHECK(has(unit, "\nExecStart=/usr/bin/parleyd --config /etc/parley/parley.toml\n"));
  CHECK_FALSE(has(unit, "=/bin/kill"));  // procps need not be there
  CHECK(
      has(local::read_file(root + "/etc/parley/parley.toml"), "\ndata_dir = \"/var/lib/parley\""));
  for (const char* file : {"/usr/bin/parley", "/usr/bin/parley-demo", "/usr/bin/parleyd",
                           "/usr/include/parley/client.h", "/usr/lib/sysusers.d/parley.conf",
                           "/usr/share/zsh/vendor-completions/_parley"}) {
    INFO(file);
    CHECK(std::filesystem::exists(root + file));
  }
  CHECK(printed({root + "/usr/bin/parleyd", "--version"}).starts_with("parleyd "));
}

TEST_CASE("package: the programs of each package bring GCC's libraries along", "[package]") {
  if (!has_command("dpkg-shlibdeps")) return;
  const Packages packages;
  for (const auto& [part, program] :
       {std::pair{"server", "parleyd"}, {"cli", "parley"}, {"cli", "parley-demo"}}) {
    INFO(program);
    const std::string name = std::string("parley-") + part;
    const std::string root = packages.scratch.path() + "/" + program;
    printed({"dpkg-deb", "--extract", packages.file(name), root});
    const std::string loaded = printed({"ldd", root + "/usr/bin/" + program});
    for (const char* library : {"/libstdc++.so.6", "/libgcc_s.so.1"})
      CHECK(has(loaded, std::string("/usr/bin/../lib/parley/") + part + library));
    CHECK_FALSE(has(packages.depends(name), "libstdc++"));
    const std::string docs = root + "/usr/share/doc/" + name;
    CHECK(has(local::read_file(docs + "/copyright"), "\nFiles: usr/lib/parley/*\n"));
    CHECK(has(local::read_file(docs + "/gcc-runtime.txt"), "GCC RUNTIME LIBRARY EXCEPTION"));
  }
}

TEST_CASE("package: lintian finds neither errors nor warnings", "[package]") {
  if (!has_command("dpkg-shlibdeps") || !has_command("lintian")) return;
  const Packages packages;
  std::vector<std::string> command = {"lintian", "--fail-on", "error,warning"};
  for (const char* name : kPackages) command.push_back(packages.file(name));
  CHECK(printed(command).empty());
}
