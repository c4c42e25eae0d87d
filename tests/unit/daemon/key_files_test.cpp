// Where parleyd finds its keys, and how it follows their files. Nothing here opens a socket.
#include "tools/daemon/key_files.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/unit/base/test_keys.h"
#include "tools/local/process.h"

namespace parley::daemon {
namespace {

namespace fs = std::filesystem;
using fake::fails_with, fake::secret, fake::secrets;
using Words = std::vector<std::string>;

struct KeyFolder {
  std::string save(const std::string& name, const std::string& text) const {
    std::string path = scratch.path() + "/" + name;
    REQUIRE(crypto::write_key_file(path, text).ok());
    return path;
  }
  Status start(Words words, const Words& variables = {}) {
    words.insert(words.begin(), {"parleyd", "--data-dir", data});
    std::vector<char*> argv;
    argv.reserve(words.size());
    for (std::string& word : words) argv.push_back(word.data());
    config = std::make_unique<DaemonConfig>();
    if (read_command_line(static_cast<int>(argv.size()), argv.data(), variables, *config) != -1)
      return invalid("bad flags");
    return load_keys(*config, log.logger());
  }
  crypto::Secrets loaded(const Words& words, const Words& variables = {}) {
    REQUIRE(start(words, variables).ok());
    return config->node.keys.secrets;
  }

  local::ScratchDirectory scratch;
  const std::string data = scratch.path() + "/data", file = save("secret", secret('a').text());
  fake::KeptLog log;
  std::unique_ptr<DaemonConfig> config;
};

TEST_CASE_METHOD(KeyFolder, "key files: a wrong file stops the start, also under --insecure") {
  for (const auto& path : {file + ".missing", save("empty", ""), scratch.path(),
                           save("large", Bytes(1_MiB + 1, ' '))}) {
    const Status started = start({"--secret-file", path, "--insecure"});
    CHECK((fails_with(started, "--secret-file: ") && fails_with(started, path)));
  }
  const fake::ForeignAuthority authority;
  const auto own = authority.certify({});
  const auto with = [&](const std::string& chain, const std::string& key) {
    return start(
        {"--secret-file", file, "--tls-cert", save("cert", chain), "--tls-key", save("key", key)});
  };
  CHECK(fails_with(with(own.key, own.chain), "no certificate"));
  CHECK(fails_with(with(own.chain, ""), "no private key"));
  CHECK(fails_with(with(authority.root() + own.chain, own.key), "first certificate"));
  CHECK(fails_with(with(own.chain + authority.root().substr(0, 200), own.key), "cut off"));
  const std::string bundle = "Bag Attributes\n" + own.key + own.chain + authority.root();
  CHECK(with(bundle, bundle).ok());
}

TEST_CASE_METHOD(KeyFolder, "key files: one that others can read is used with a warning") {
  CHECK(loaded({"--secret-file", file}) == secrets("a"));
  CHECK(log.lines.empty());
  fs::permissions(file, fs::perms::others_read, fs::perm_options::add);
  CHECK(loaded({"--secret-file", file}) == secrets("a"));
  CHECK(log.count("security.file_open_to_others") == 1);
}

TEST_CASE_METHOD(KeyFolder, "key files: systemd's credential counts unless a file is named") {
  const std::string folder = "CREDENTIALS_DIRECTORY=" + scratch.path();
  CHECK(loaded({}, {folder}).empty());
  save("parley.secret", secret('c').text());
  CHECK(loaded({}, {folder}) == secrets("c"));
  CHECK(loaded({"--listen", "192.0.2.1"}, {folder}) == secrets("c"));
  CHECK(loaded({"--secret-file", file}, {folder}) == secrets("a"));
  CHECK(loaded({}, {folder, "PARLEYD_SECRET_FILE=" + file}) == secrets("a"));
  CHECK(loaded({"--config", save("p.toml", "secret-file = '" + file + "'")}, {folder}) ==
        secrets("a"));
}

TEST_CASE_METHOD(KeyFolder, "key files: only a lone founder off loopback makes its own secret") {
  const Words alone = {"--listen", "192.0.2.1"},
              joining = {"--listen", "192.0.2.1", "--seed", "192.0.2.2"};
  CHECK(loaded({}).empty());
  CHECK(loaded({"--listen", "192.0.2.1", "--insecure"}).empty());
  CHECK_FALSE(start(joining).ok());
  const auto unsaved = loaded({"--listen", "192.0.2.1", "--check-config"});
  CHECK_FALSE(fs::exists(data));

  const auto made = loaded(alone);
  CHECK(made != unsaved);
  CHECK(local::read_file(data + "/secret") == made.at(0).text() + "\n");
  CHECK(fs::status(data + "/secret").permissions() ==
        (fs::perms::owner_read | fs::perms::owner_write));
  CHECK(log.count("security.secret_in_data_dir") > 0);
  CHECK(log.count(made.at(0).text().substr(4)) == 0);
  save("data/parley.db", "");
  CHECK(loaded(alone) == made);
  CHECK(loaded(joining) == made);
  // A new one would lock out all who have the old one.
  save("data/secret", "");
  CHECK_FALSE(start(alone).ok());
  fs::remove(data + "/secret");
  CHECK_FALSE(start(alone).ok());
}

TEST_CASE_METHOD(KeyFolder, "key files: a secret counts when read twice, and a wrong one never") {
  loaded({"--secret-file", file});
  KeyFiles files(config->node, log.logger());
  CHECK_FALSE(files.poll());
  std::ofstream(file) << secret('b').text() << '\n';
  CHECK_FALSE(files.poll());
  std::ofstream(file, std::ios::app) << secret('a').text();
  CHECK_FALSE(files.poll());
  CHECK(files.poll() == node::NodeKeys{secrets("ba")});
  for (const char* wrong : {"", "pls_6262"}) {
    save("secret", wrong);
    for (int i = 0; i < 4; ++i) CHECK_FALSE(files.poll());
  }
  fs::remove(file);
  for (int i = 0; i < 4; ++i) CHECK_FALSE(files.poll());
  CHECK(log.count("security.not_reloaded") == 3);
  CHECK(log.count("pls_62") == 0);
  fs::create_symlink(save("mounted", secret('b').text()), file);
  CHECK_FALSE(files.poll());
  CHECK(files.poll() == node::NodeKeys{secrets("b")});
}

TEST_CASE_METHOD(KeyFolder, "key files: half a renewed pair waits, and holds up no secret") {
  const fake::ForeignAuthority authority;
  const auto old = authority.certify({}), renewed = authority.certify({});
  loaded({"--secret-file", file, "--tls-cert", save("cert", old.chain), "--tls-key",
          save("key", old.key)});
  KeyFiles files(config->node, log.logger());
  save("cert", renewed.chain);
  save("secret", secret('b').text());
  CHECK_FALSE(files.poll());
  CHECK(files.poll() == node::NodeKeys{secrets("b"), old,
                                       "--tls-cert and --tls-key: the key does not belong to the "
                                       "first certificate of the file"});
  CHECK(log.count("does not belong") == 1);
  save("key", renewed.key);
  CHECK_FALSE(files.poll());
  CHECK(files.poll() == node::NodeKeys{secrets("b"), renewed});
}

TEST_CASE_METHOD(KeyFolder, "key files: a pipe is read only once") {
  std::array<int, 2> ends{};
  REQUIRE(pipe(ends.data()) == 0);
  const std::string text = secret('p').text();
  CHECK(write(ends[1], text.data(), text.size()) == std::ssize(text));
  close(ends[1]);
  CHECK(loaded({"--secret-file", "/dev/fd/" + std::to_string(ends[0])}) == secrets("p"));
  KeyFiles files(config->node, log.logger());
  for (int i = 0; i < 3; ++i) CHECK_FALSE(files.poll());
  CHECK(log.lines.empty());
  close(ends[0]);
}

// It stands here since the unit tests of api/ start no programs.
TEST_CASE_METHOD(KeyFolder, "rights: a method of the schema without one stops the build") {
  const std::string schema = local::read_file(source_dir() + "/api/parley.capnp");
  const auto check = [&](const std::string& method) {
    const std::string text =
        schema + "interface New {\n  " + method + "\n  next @1 () $right(admin);\n}\n";
    return local::run({"cmake", "-DPARLEY_SCHEMA=" + save("new.capnp", text), "-P",
                       source_dir() + "/api/schema/check_rights.cmake"});
  };
  CHECK(check("wipe @0 ()  # all; really\n -> () $right(admin);").exit_code == 0);
  for (const char* method :
       {"wipe @0 () -> ();", "wipe@0();", "wipe @0\n (key :Data);", "wipe @0 Write -> Failure;",
        "wipe @0 ()  # $right(admin)\n;", "wipe @0\t();", "wipe @0 [T] (value :T);"}) {
    CAPTURE(method);
    const auto ran = check(method);
    CHECK((ran.exit_code == 1 && ran.err.find("wipe") != ran.err.npos));
  }
}

}  // namespace
}  // namespace parley::daemon
