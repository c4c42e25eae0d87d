// Links between pages lead somewhere, and so do the paths that pages and code name of each other.
#include <algorithm>
#include <cctype>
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
using Strings = std::vector<std::string>;
using Tree = std::map<std::string, std::string>;  // the files' texts, by their paths from the root

const Strings kFolders = {"api",      "node",       "migration", "base",        "docs",
                          "examples", "membership", "repair",    "replication", "ring",
                          "runtime",  "storage",    "tests",     "tools",       "values"};

Tree read_tree() {
  const fs::path root = parley::source_dir();
  Tree tree;
  const auto add = [&](const fs::path& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    tree[path.lexically_relative(root).string()] = text.str();
  };
  for (const char* name : {"README.md", "ARCHITECTURE.md", "CHANGELOG.md", "CMakeLists.txt", "dev"})
    add(root / name);
  for (const auto& folder : kFolders) {
    for (const auto& entry : fs::recursive_directory_iterator(root / folder)) {
      if (entry.is_regular_file()) add(entry.path());
    }
  }
  tree.at("tests/tidy/links_test.cpp").clear();  // its samples are wrong on purpose
  return tree;
}

// The first group of each match. Only lines with `mark` are searched, since std::regex is slow.
Strings matches(const std::string& text, const char* mark, const std::regex& pattern) {
  Strings out;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.find(mark) == std::string::npos) continue;
    for (std::sregex_iterator at(line.begin(), line.end(), pattern), end; at != end; ++at)
      out.push_back(at->str(1));
  }
  return out;
}

std::string without_code_blocks(const std::string& page) {
  std::string out;
  std::istringstream lines(page);
  bool is_code = false;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("```")) is_code = !is_code;
    if (!is_code) out += line + "\n";
  }
  return out;
}

// As GitHub makes them from the headings.
std::set<std::string> anchors_of(const std::string& page) {
  static const std::regex heading("^#+ (.*)");
  std::set<std::string> out;
  for (const auto& title : matches(without_code_blocks(page), "# ", heading)) {
    std::string anchor;
    for (const char letter : title) {
      const auto c = static_cast<unsigned char>(letter);
      if (c == ' ' || c == '-') anchor += '-';
      if (std::isalnum(c) != 0 || c == '_') anchor += static_cast<char>(std::tolower(c));
    }
    std::string unique = anchor;
    for (int n = 1; !out.insert(unique).second; ++n) unique = anchor + "-" + std::to_string(n);
  }
  return out;
}

// The targets of a page's relative links and pictures, as paths from the root.
Strings links_of(const std::string& path, const std::string& page) {
  static const std::regex link(R"re((?:\]\(|src=")([^)" :]+)[)" ])re");
  Strings out = matches(without_code_blocks(page), "", link);
  for (auto& target : out) {
    if (target.starts_with('#')) target.insert(0, fs::path(path).filename().string());
    target = (fs::path(path).parent_path() / target).lexically_normal().string();
  }
  return out;
}

bool has_prefix(const Tree& tree, const std::string& prefix) {
  const auto next = tree.lower_bound(prefix);
  return next != tree.end() && next->first.starts_with(prefix);
}

bool leads_somewhere(const Tree& tree, const std::string& target) {
  const auto hash = target.find('#');
  const auto file = tree.find(target.substr(0, hash));
  if (file == tree.end()) return has_prefix(tree, target.ends_with('/') ? target : target + "/");
  return hash == std::string::npos || anchors_of(file->second).contains(target.substr(hash + 1));
}

// Each is "FILE: TARGET".
Strings dead_ends(const Tree& tree) {
  static const std::regex page_path(R"((?:^|[^\w/]|["}]/)(docs/[\w/.#-]*\w))");
  static const std::regex source_path(R"(`([a-z]+/[\w/.-]+)`)");
  Strings out;
  for (const auto& [path, text] : tree) {
    const std::string where = path + ": ";
    Strings named = matches(text, "docs/", page_path);
    if (path.ends_with(".md")) {
      for (const auto& link : links_of(path, text)) {
        if (!leads_somewhere(tree, link)) out.push_back(where + link);
      }
      for (const auto& name : matches(text, "/", source_path)) {
        if (std::count(kFolders.begin(), kFolders.end(), name.substr(0, name.find('/'))) > 0)
          named.push_back(name);
      }
    }
    if (path == "CHANGELOG.md") continue;  // it may name what is gone
    for (const auto& name : named) {
      // A source may be named without its ending, and a decision by its number.
      const bool is_short = has_prefix(tree, name + ".") || has_prefix(tree, name + "-");
      if (!is_short && !leads_somewhere(tree, name)) out.push_back(where + name);
    }
  }
  return out;
}

// The pages to which no chain of links leads from the README. A folder's link shows its files.
Strings unreachable_pages(const Tree& tree) {
  std::set<std::string> reached;
  for (Strings next = {"README.md"}; !next.empty();) {
    const std::string path = next.back().substr(0, next.back().find('#'));
    next.pop_back();
    if (!reached.insert(path).second || !path.ends_with(".md") || !tree.contains(path)) continue;
    const Strings links = links_of(path, tree.at(path));
    next.insert(next.end(), links.begin(), links.end());
  }
  Strings out;
  for (const auto& [path, text] : tree) {
    if (!path.starts_with("docs/") || !path.ends_with(".md") || reached.contains(path)) continue;
    if (!reached.contains(path.substr(0, path.rfind('/') + 1))) out.push_back(path);
  }
  return out;
}

}  // namespace

TEST_CASE("manual: each link, anchor and named path exists, and each page can be reached") {
  const Tree tree = read_tree();
  REQUIRE(links_of("README.md", tree.at("README.md")).size() > 5);
  CHECK(dead_ends(tree) == Strings{});
  CHECK(unreachable_pages(tree) == Strings{});
}

TEST_CASE("manual: dead ends and lost pages are found (a planted tree)") {
  const Tree tree = {
      {"README.md", "[a](docs/use/a.md#21-its-limit) [b](https://b.example/docs/b.md)"},
      {"base/x.h", "// docs/use/a.md, docs/why/0001, docs/why/0002 and docs/a.md."},
      {"docs/lost.md", "`base/x` `base/y.h` `and/or` <img src=\"no.png\">"},
      {"docs/use/a.md",
       "## 2.1 It's `limit`\n```\n# code\n[](int)\n```\n[a](#code) [b](../why/) [c](lost.md)"},
      {"docs/why/0001-first.md", "# A\n# A\n[a](#a-1) [b](#a-2)"}};
  CHECK(dead_ends(tree) == Strings{"base/x.h: docs/why/0002", "base/x.h: docs/a.md",
                                   "docs/lost.md: docs/no.png", "docs/lost.md: base/y.h",
                                   "docs/use/a.md: docs/use/a.md#code",
                                   "docs/use/a.md: docs/use/lost.md",
                                   "docs/why/0001-first.md: docs/why/0001-first.md#a-2"});
  CHECK(unreachable_pages(tree) == Strings{"docs/lost.md"});
}
