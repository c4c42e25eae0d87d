// Lints the tree: who may include whom (read out of ARCHITECTURE.md), sizes, words that do not
// belong. After TigerBeetle's src/tidy.zig.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/paths.h"

namespace {

namespace fs = std::filesystem;
const fs::path kRoot = parley::source_dir();
const std::vector<std::string> kFloors = {"base",    "runtime",    "ring",        "values",
                                          "storage", "membership", "replication", "repair",
                                          "api",     "node",       "migration"};

struct SourceFile {
  std::string path;  // from the root
  std::vector<std::string> lines;
};

std::vector<SourceFile> sources_under(const std::vector<std::string>& folders) {
  std::vector<SourceFile> out;
  for (const auto& folder : folders) {
    for (const auto& entry : fs::recursive_directory_iterator(kRoot / folder)) {
      const auto extension = entry.path().extension();
      if (extension != ".h" && extension != ".cpp") continue;
      SourceFile file{fs::relative(entry.path(), kRoot).string(), {}};
      std::ifstream in(entry.path());
      for (std::string line; std::getline(in, line);) file.lines.push_back(line);
      out.push_back(std::move(file));
    }
  }
  return out;
}

std::vector<std::string> all_folders() {
  std::vector<std::string> out = kFloors;
  out.insert(out.end(), {"tools", "tests"});
  return out;
}

// By folder, a floor or a room of one: the folders that it may include.
using LayerTable = std::map<std::string, std::set<std::string>>;

// The block ```layers ... ``` of ARCHITECTURE.md: "folder: what it may include".
LayerTable layer_table() {
  LayerTable table;
  std::ifstream in(kRoot / "ARCHITECTURE.md");
  bool inside = false;
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("```")) {
      inside = line == "```layers";
      continue;
    }
    const auto colon = line.find(':');
    if (!inside || colon == std::string::npos) continue;
    std::istringstream words(line.substr(colon + 1));
    auto& allowed = table[line.substr(0, colon)];
    for (std::string word; words >> word;) allowed.insert(word);
  }
  return table;
}

// The folder of the table that this file belongs to; empty: none. A room's door may stand beside
// it: api/client.h belongs to api/client.
std::string room_of(const std::string& path, const LayerTable& table) {
  std::string longest;
  for (const auto& [room, allowed] : table) {
    const bool inside = path.starts_with(room + "/") || path == room + ".h";
    if (inside && room.size() > longest.size()) longest = room;
  }
  return longest;
}

// The lines that include what the table does not allow.
std::vector<std::string> forbidden_includes(const SourceFile& file, const LayerTable& table) {
  static const std::regex include(R"re(^\s*#include "([a-z_]+/[^"]+)")re");
  std::vector<std::string> out;
  const std::string from = room_of(file.path, table);
  for (const auto& line : file.lines) {
    std::smatch found;
    if (!std::regex_search(line, found, include)) continue;
    const std::string to = room_of(found[1], table);
    const bool allowed =
        !from.empty() && !to.empty() && (to == from || table.at(from).contains(to));
    if (!allowed) out.push_back(line);
  }
  return out;
}

std::string code_of(const std::string& line) { return line.substr(0, line.find("//")); }

// Whether this line does what only api/kv may do: call the coordinator, resolve a keyspace's
// default levels, or keep a gate or shed load.
bool bypasses_access(const std::string& path, const std::string& line) {
  static const std::regex reserved(
      R"(\b([Cc]oordinator_?|OperationSet|CallGate|Shedding|level_from_code)\b)"
      R"(|replication::(Read|Write|Apply)Request\b)");
  // The node hands the coordinator to api/kv, and waits for its work when it stops.
  static const std::regex wiring(R"(replication_->coordinator\(\)(,|\.writes_))"
                                 R"(|const auto& \w+ = replication_->coordinator\(\);)");
  static const std::regex shown("level_from_code");  // to operators
  if (path.starts_with("api/kv/")) return false;
  std::string code = code_of(line);
  if (path == "node/node.cpp") code = std::regex_replace(code, wiring, "");
  if (path == "api/admin/cluster_admin_rows.cpp") code = std::regex_replace(code, shown, "");
  return std::regex_search(code, reserved);
}

}  // namespace

TEST_CASE("tree: no floor includes what the layer table does not allow") {
  const auto table = layer_table();
  REQUIRE(table.size() >= kFloors.size());
  std::vector<std::string> folders = kFloors;
  folders.push_back("tools");
  for (const auto& file : sources_under(folders)) {
    INFO(file.path);
    CHECK_FALSE(room_of(file.path, table).empty());
    CHECK(forbidden_includes(file, table) == std::vector<std::string>{});
  }
}

TEST_CASE("tree: a forbidden include between two rooms is found") {
  const auto table = layer_table();
  const auto finds = [&table](const std::string& path, const std::string& included) {
    const std::string line = "#include \"" + included + "\"";
    return forbidden_includes({path, {line}}, table) == std::vector<std::string>{line};
  };
  CHECK(finds("api/client/planted.cpp", "api/capnp/kv_service.h"));
  CHECK(finds("api/client/planted.cpp", "node/node_config.h"));
  CHECK(finds("api/client/planted.cpp", "replication/level.h"));
  CHECK(finds("api/schema/planted.h", "api/client.h"));
  CHECK(finds("api/admin/planted.cpp", "api/console/console.h"));
  CHECK(finds("tools/cli/planted.cpp", "api/capnp/kv_service.h"));
  CHECK(finds("api/planted.cpp", "base/bytes.h"));          // in no room
  CHECK(finds("api/client/planted.cpp", "api/planted.h"));  // nor is this
  CHECK_FALSE(finds("api/client/planted.cpp", "api/schema/requests.h"));
  CHECK_FALSE(finds("api/client/planted.cpp", "api/client/client.h"));
  CHECK_FALSE(finds("tools/cli/planted.cpp", "api/client.h"));
}

TEST_CASE("tree: only api/kv leads to the coordinator") {
  for (const auto& file : sources_under({"api", "node", "migration", "tools/daemon"})) {
    for (const auto& line : file.lines) {
      if (bypasses_access(file.path, line)) FAIL_CHECK(file.path << ": " << line);
    }
  }
}

TEST_CASE("tree: another way to the coordinator is found") {
  for (const char* line : {"world.coordinator.read(request, done);",
                           "replication_->coordinator().write(request, done);",
                           "auto& other = replication_->coordinator();", "CallGate gate_;",
                           "level_from_code(keyspace.read_level)"}) {
    INFO(line);
    CHECK(bypasses_access("api/redis/planted.cpp", line));
    CHECK(bypasses_access("node/node.cpp", line));
    CHECK_FALSE(bypasses_access("api/kv/planted.cpp", line));
  }
}

TEST_CASE("tree: only the Timekeeper reads wall clocks for requests and repairs") {
  const std::regex reads(R"(\b(wall|cluster_time)\(\)|\bClusterTime\b|\bClockComparison\b)");
  std::set<std::string> readers;
  for (const auto& file : sources_under({"replication", "repair", "api/kv", "node/changes"})) {
    for (const auto& line : file.lines) {
      if (std::regex_search(code_of(line), reads)) readers.insert(file.path);
    }
  }
  CHECK(readers ==
        std::set<std::string>{"replication/time/timekeeper.cpp", "replication/time/timekeeper.h"});
}

TEST_CASE("tree: CMake links no floor against what the layer table does not allow") {
  const auto table = layer_table();
  std::map<std::string, std::string> folders;  // by library
  for (const auto& [folder, allowed] : table) {
    std::string library = "parley_" + folder;
    std::replace(library.begin(), library.end(), '/', '_');
    folders[library] = folder;
  }
  std::ifstream in(kRoot / "CMakeLists.txt");
  const std::string text((std::istreambuf_iterator<char>(in)), {});
  const std::regex declared(R"(\nparley_floor\(([a-z/]+)([^)]*)\))");
  std::size_t floors = 0;
  for (std::sregex_iterator at(text.begin(), text.end(), declared); at != std::sregex_iterator();
       ++at) {
    ++floors;
    std::istringstream words((*at)[2]);
    for (std::string word; words >> word;) {
      if (!word.starts_with("parley_")) continue;
      INFO((*at)[1] << " links " << word);
      REQUIRE(folders.contains(word));
      CHECK(table.at((*at)[1]).contains(folders.at(word)));
    }
  }
  CHECK(floors >= kFloors.size());
}

TEST_CASE("tree: third-party names stay in their room") {
  struct Room {
    std::regex name;
    std::regex allowed;
  };
  const std::vector<Room> rooms = {
      {std::regex(R"(#include <asio)"), std::regex(R"(^runtime/asio/)")},
      {std::regex(R"(#include <(kj|capnp)/)"),
       std::regex(R"(^(runtime/kj/|api/(?!kv/)|([a-z]+/)+[a-z_]*codec))")},
      {std::regex(R"(#include <sqlite3)"), std::regex(R"(^storage/sqlite/)")},
      {std::regex(R"(#include <spdlog)"), std::regex(R"(^base/log\.cpp$|/static/libraries)")},
      {std::regex(R"(#include <catch2)"), std::regex(R"(^$)")},
      {std::regex(R"(#include <openssl)"), std::regex(R"(^base/)")},
      {std::regex(R"(#include <xxhash)"), std::regex(R"(^base/)")},
      {std::regex(R"(#include <lz4)"), std::regex(R"(^storage/run/compression\.cpp$)")},
      {std::regex(R"(#include <zlib)"), std::regex(R"(^api/rows/gzip\.cpp$)")},
      {std::regex(R"(#include <(lua|lauxlib))"), std::regex(R"(^values/script/)")},
      {std::regex(R"(#include <nghttp2)"), std::regex(R"(^tools/bench/load/etcd_wire\.cpp$)")},
      {std::regex(R"(#include <liburing)"), std::regex(R"(^tools/daemon/uring_calls\.cpp$)")},
      {std::regex(R"(#include <histedit)"), std::regex(R"(^tools/cli/shell/line_editor\.cpp$)")},
  };
  std::vector<std::string> folders = kFloors;
  folders.push_back("tools");
  for (const auto& file : sources_under(folders)) {
    for (const auto& line : file.lines) {
      for (const auto& room : rooms) {
        if (!std::regex_search(line, room.name)) continue;
        INFO(file.path << ": " << line);
        CHECK(std::regex_search(file.path, room.allowed));
      }
    }
  }
}

TEST_CASE("tree: time, chance and threads come in through constructors") {
  const std::regex banned(
      R"(system_clock|steady_clock|random_device|sleep_for|sleep_until|std::thread|std::jthread)"
      R"(|co_await|co_return|co_yield|\.detach\(\)|\[=\])");
  const std::regex rooms(
      R"(^(base/line_writer|runtime/asio/|runtime/os_|storage/|api/client/client))");
  for (const auto& file : sources_under(kFloors)) {
    if (std::regex_search(file.path, rooms)) continue;
    for (const auto& line : file.lines) {
      if (!std::regex_search(code_of(line), banned)) continue;
      // kj promises are detached with an error handler; that is not a thread.
      if (line.find(".detach([") != std::string::npos) continue;
      FAIL_CHECK(file.path << ": " << line);
    }
  }
}

TEST_CASE("tree: the programs escape their messages, by print_stderr") {
  const std::regex unescaped(R"(\( *stderr,|^ *stderr,|\), stderr\)|std::cerr)");
  for (const auto& file :
       sources_under({"tools/cli", "tools/daemon", "tools/demo", "tools/local"})) {
    if (file.path == "tools/cli/print/progress_line.cpp") continue;  // It moves the cursor.
    for (const auto& line : file.lines) {
      if (std::regex_search(line, unescaped)) FAIL_CHECK(file.path << ": " << line);
    }
  }
}

TEST_CASE("tree: nothing that is built as Parley knows of planted bugs") {
  const std::regex word("MUTANT|PLANTED");
  std::vector<std::string> folders = kFloors;
  folders.push_back("tools");
  for (const auto& file : sources_under(folders)) {
    for (const auto& line : file.lines) {
      INFO(file.path << ": " << line);
      CHECK_FALSE(std::regex_search(line, word));
    }
  }
  for (const char* name : {"CMakeLists.txt", "tools/tools.cmake"}) {
    std::ifstream in(kRoot / name);
    const std::string text((std::istreambuf_iterator<char>(in)), {});
    INFO(name);
    CHECK_FALSE(std::regex_search(text, word));
  }
}

TEST_CASE("tree: files stay under 500 lines, lines under 101 columns") {
  for (const auto& file : sources_under(all_folders())) {
    INFO(file.path);
    CHECK(file.lines.size() <= 500);
    for (const auto& line : file.lines) {
      INFO(line);
      CHECK(line.size() <= 100);
    }
  }
}

TEST_CASE("tree: functions stay under 71 lines") {
  // A definition begins at a line in column 0 (or 2 inside a class) that ends with '{' and ends at
  // the '}' of the same indentation: what clang-format makes of this tree.
  const std::regex opens(R"(^( ?)( ?)[A-Za-z~].*\) ?(const|override|noexcept|final| )*\{$)");
  // A lambda ends otherwise ("});") and counts with the function around it.
  const std::regex lambda(R"(\[[^\]]*\] ?\()");
  for (const auto& file : sources_under(all_folders())) {
    for (std::size_t i = 0; i < file.lines.size(); ++i) {
      const std::string& line = file.lines[i];
      if (!std::regex_match(line, opens) || std::regex_search(line, lambda)) continue;
      if (line.find("TEST_CASE") != std::string::npos) continue;
      const std::string indent = line.substr(0, line.find_first_not_of(' '));
      const auto end =
          std::find_if(file.lines.begin() + static_cast<std::ptrdiff_t>(i), file.lines.end(),
                       [&](const std::string& l) { return l == indent + "}"; });
      const auto length = end - (file.lines.begin() + static_cast<std::ptrdiff_t>(i)) + 1;
      INFO(file.path << ":" << i + 1 << " " << line);
      CHECK(length <= 70);
    }
  }
}

TEST_CASE("tree: no word for a class that has no idea of its own, nothing left open") {
  const std::regex vague(R"(\b(class|struct) \w*(Manager|Helper|Util|Impl)\b)");
  // Spelled apart so that this file does not find itself.
  const std::regex open(std::string("\\b(TO") + "DO|FIX" + "ME|X" + "XX|HA" + "CK)\\b");
  for (const auto& file : sources_under(all_folders())) {
    for (const auto& line : file.lines) {
      INFO(file.path << ": " << line);
      CHECK_FALSE(std::regex_search(line, vague));
      CHECK_FALSE(std::regex_search(line, open));
    }
  }
}

TEST_CASE("tree: every schema has a test with golden bytes, which has its name as a tag") {
  std::size_t schemas = 0;
  for (const auto& floor : kFloors) {
    std::string tags;
    for (const auto& file : sources_under({"tests/unit/" + floor})) {
      for (const auto& line : file.lines) {
        if (code_of(line).find("[golden]") != std::string::npos) tags += code_of(line);
      }
    }
    for (const auto& entry : fs::recursive_directory_iterator(kRoot / floor)) {
      if (entry.path().extension() != ".capnp") continue;
      // These are parts of Cap'n Proto's own schemas, with which python.core compares them.
      if (entry.path().string().find("/python/parley/_schemas/") != std::string::npos) continue;
      INFO(entry.path());
      CHECK(tags.find("[" + entry.path().filename().string() + "]") != std::string::npos);
      ++schemas;
    }
  }
  CHECK(schemas > 0);
}

TEST_CASE("tree: the changelog has its shape") {
  std::ifstream in(kRoot / "CHANGELOG.md");
  std::string text((std::istreambuf_iterator<char>(in)), {});
  CHECK(text.starts_with("# Changelog"));
  CHECK(text.find("## Unreleased") != std::string::npos);
}

TEST_CASE("tree: docs/use/examples.md links to each example") {
  std::ifstream in(kRoot / "docs/use/examples.md");
  const std::string page(std::istreambuf_iterator<char>(in), {});
  for (const auto& example : fs::directory_iterator(kRoot / "examples")) {
    INFO(example.path());
    CHECK(page.find("/examples/" + example.path().filename().string() + ")") != page.npos);
  }
}

namespace {

std::string text_in(const char* path) {
  std::ifstream in(kRoot / path);
  return {std::istreambuf_iterator<char>(in), {}};
}

// The events that are warned of or need a person, as the sources name them.
std::set<std::string> alarming_events() {
  std::set<std::string> out;
  const std::regex event(R"re(\.(warn|error)\(\s*"([a-z_]+\.[a-z_]+)")re");
  for (const auto& file : sources_under(kFloors)) {
    std::string text;
    for (const auto& line : file.lines) text += line + "\n";
    for (std::sregex_iterator at(text.begin(), text.end(), event); at != std::sregex_iterator();
         ++at) {
      out.insert((*at)[2]);
    }
  }
  return out;
}

// The planted bugs that have a seed in the record.
std::set<std::string> recorded_mutants() {
  std::set<std::string> out;
  std::istringstream text(text_in("tests/sim/mutants/mutants.txt"));
  for (std::string line; std::getline(text, line);) {
    if (!line.empty() && line[0] != '#') out.insert(line.substr(0, line.find_first_of(" /")));
  }
  return out;
}

// Those that the build plants.
std::set<std::string> listed_mutants() {
  const std::regex name(R"(^(\w+): .+)");
  std::set<std::string> out;
  for (const auto& entry : fs::directory_iterator(kRoot / "tests/sim/mutants/plants")) {
    std::ifstream list(entry.path());
    for (std::string line; std::getline(list, line);) {
      std::smatch found;
      if (std::regex_match(line, found, name)) out.insert(found[1]);
    }
  }
  return out;
}

}  // namespace

TEST_CASE("tree: docs/operate/troubleshooting.md tells what each warning means") {
  const std::string text = text_in("docs/operate/troubleshooting.md");
  const auto events = alarming_events();
  CHECK(events.size() > 25);
  for (const std::string& event : events) {
    INFO(event);
    const std::string family = event.substr(0, event.find('.')) + ".*";  // `fault.*`
    CHECK((text.find("`" + event + "`") != text.npos || text.find("`" + family) != text.npos));
  }
}

TEST_CASE("tree: each planted bug has a recorded seed, and each recorded seed a planted bug") {
  const auto listed = listed_mutants();
  CHECK(listed.size() > 100);
  CHECK(recorded_mutants() == listed);
}
