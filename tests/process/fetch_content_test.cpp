// Other people's projects that bring Parley's sources along.
#include <chrono>
#include <filesystem>

#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/process/installed.h"
#include "tools/local/local_cluster.h"
#include "tools/local/process.h"

using namespace parley;

TEST_CASE("fetch content: a project builds the client library alone, under both of its names",
          "[fetch_content]") {
  const local::ScratchDirectory scratch;
  const std::string repository = scratch.path() + "/parley";
  // This tree as it is now, changes and all, in a repository of its own.
  const auto copied = local::run(
      {"sh", "-e", "-c",
       // NOLINTNEXTLINE(bugprone-suspicious-missing-comma): one script
       "mkdir \"$1\"; cd \"$0\"\n"
       "tar -c --exclude=./build --exclude='./build-*' --exclude=./.git . | tar -x -C \"$1\"\n"
       "cd \"$1\"; git init -q -b main; git add -A\n"
       "git -c user.name=test -c user.email=test@localhost commit -q -m all\n",
       source_dir(), repository});
  INFO(copied.err);
  REQUIRE(copied.exit_code == 0);

  const std::string app = scratch.path() + "/app/fetch", build = scratch.path() + "/build";
  std::filesystem::copy(source_dir() + "/tests/install", scratch.path() + "/app",
                        std::filesystem::copy_options::recursive);
  // Not optimised, as most of the time is the compiler's; ccache, where there is one, finds what an
  // earlier run compiled in another folder.
  const std::vector<std::string> environment = {"CCACHE_BASEDIR=" + scratch.path(),
                                                "CCACHE_NOHASHDIR=1"};
  for (const std::vector<std::string>& step :
       {std::vector<std::string>{"cmake", "-G", "Ninja", "-S", app, "-B", build,
                                 "-DCMAKE_BUILD_TYPE=None",
                                 "-DPARLEY_REPOSITORY=file://" + repository},
        std::vector<std::string>{"cmake", "--build", build, "--parallel", "2"}}) {
    const auto run =
        local::run(process_test::without_checkout(step), {}, std::chrono::minutes(12), environment);
    INFO(run.out << run.err);
    REQUIRE(run.exit_code == 0);
  }
  CHECK(local::run({build + "/both_names"}).exit_code == 0);
  local::LocalCluster cluster({.nodes = 2});
  REQUIRE(cluster.start());
  CHECK(local::run({build + "/app", cluster.address(0), "greeting"}).out == "from a program\n");
  CHECK(cluster.cli(1, {"get", "greeting", "-o", "raw"}).out == "from a program");
  CHECK_FALSE(std::filesystem::exists(build + "/_deps/parley-build/libparley_storage.a"));
}
