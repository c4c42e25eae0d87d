// No text that users can see has one of the code's private words (see docs/internals/glossary.md).
#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "tests/catch.h"
#include "tests/paths.h"

namespace parley::private_words {
namespace {

namespace fs = std::filesystem;
using Texts = std::vector<std::string>;

// Words such as "room", "whole" or "told" are missing, because they are also ordinary English.
const std::set<std::string, std::less<>> kPrivateWords = {
    "applicant", "applicants", "convict",  "convicted", "door",     "doors",   "errand",
    "errands",   "fleeting",   "fold",     "folded",    "folding",  "folds",   "glance",
    "glances",   "heed",       "heeded",   "heeds",     "knock",    "knocked", "knocks",
    "laggard",   "laggards",   "life",     "lineage",   "lobby",    "mend",    "mended",
    "mending",   "mends",      "mint",     "minted",    "minter",   "minting", "mints",
    "parcel",    "parcels",    "patience", "rot",       "rots",     "rotted",  "rotten",
    "stranger",  "strangers",  "surplus",  "trouble",   "troubles", "unfolded"};

constexpr std::string_view kPrivatePhrases[] = {" begin again ",  " begins again ", " hold with ",
                                                " holds with ",   " the lives ",    " the most is ",
                                                " the least is ", " short way "};

// Programs and data directories rely on these. No name may be added that has not been released.
const std::set<std::string, std::less<>> kReleasedNames = {
    // options
    "latency_half_life", "membership.copy_patience", "replication.replica_patience",
    // metrics, and the values of their labels
    "mended", "mended_in_doubt", "store_glances_total", "store_unfolded_bytes",
    "surplus_erased_total",
    // log events and their fields
    "anti_entropy.mended", "daemon.begins_again", "damage.mended", "damage.mended_in_doubt",
    "membership.other_life", "patience_ms", "store.fold_marks_damaged",
    // a step of a trace
    "mint",
    // stored values
    "fold", "life_ended", "life_kept", "own-life", "rotten_entries"};

bool is_letter(char c) { return std::isalpha(static_cast<unsigned char>(c)) != 0; }

// A released name may be the whole text, or stand in it between backticks.
std::string without_released_names(std::string text) {
  if (kReleasedNames.contains(text)) return "";
  if (text.find('`') == text.npos) return text;
  for (const std::string& name : kReleasedNames) {
    const std::string quoted = "`" + name + "`";
    for (auto at = text.find(quoted); at != text.npos; at = text.find(quoted))
      text.erase(at, quoted.size());
  }
  return text;
}

// Words in capitals are not looked at, since they are the names of a script's constants.
bool has_private_word(const std::string& text) {
  std::string spaced = " ", word;
  for (const char c : without_released_names(text) + " ") {
    if (is_letter(c)) {
      word += word.empty() ? static_cast<char>(std::tolower(c)) : c;
    } else if (!word.empty()) {
      if (kPrivateWords.contains(word)) return true;
      spaced += word + " ";
      word.clear();
    }
  }
  return std::ranges::any_of(kPrivatePhrases,
                             [&spaced](auto phrase) { return spaced.find(phrase) != spaced.npos; });
}

// Finds the string literals of C++, Python, Go, Java and TypeScript, and joins adjacent ones.
class LiteralReader {
 public:
  LiteralReader(std::string_view source, bool is_python) : rest_(source), is_python_(is_python) {}

  Texts all() && {
    while (!rest_.empty()) {
      if (!skip_comment() && !read_literal()) skip_code();
    }
    return std::move(literals_);
  }

 private:
  bool take(std::string_view opening) {
    if (!rest_.starts_with(opening)) return false;
    rest_.remove_prefix(opening.size());
    return true;
  }

  // An escaped character becomes a space, so that the n of a line end joins no word.
  std::string take_until(std::string_view closing, bool has_escapes, bool has_lines) {
    std::string text;
    while (!rest_.empty() && !take(closing) && (has_lines || rest_[0] != '\n')) {
      const bool is_escape = has_escapes && rest_.size() > 1 && rest_[0] == '\\';
      text += is_escape ? ' ' : rest_[0];
      rest_.remove_prefix(is_escape ? 2 : 1);
    }
    return text;
  }

  bool skip_comment() {
    const bool is_block = !is_python_ && take("/*");
    if (!is_block && !take(is_python_ ? "#" : "//") && !take("#include")) return false;
    take_until(is_block ? "*/" : "\n", false, true);
    return true;
  }

  bool read_literal() {
    std::string text;
    if (take("R\"")) {
      text = take_until(")" + take_until("(", false, false) + "\"", false, true);
    } else if (take("\"\"\"")) {
      text = take_until("\"\"\"", true, true);
    } else if (take("`")) {
      text = take_until("`", false, true);
    } else if (take("\"")) {
      text = take_until("\"", true, false);
    } else if (!follows_digit_ && take("'")) {
      text = take_until("'", true, false);
    } else {
      return false;
    }
    if (!follows_literal_) literals_.emplace_back();
    literals_.back() += text;
    follows_literal_ = true;
    return true;
  }

  void skip_code() {
    const auto c = static_cast<unsigned char>(rest_[0]);
    follows_literal_ = follows_literal_ && std::isspace(c) != 0;
    follows_digit_ = std::isdigit(c) != 0 || (follows_digit_ && std::isxdigit(c) != 0);
    rest_.remove_prefix(1);
  }

  std::string_view rest_;
  bool is_python_;
  bool follows_literal_ = false, follows_digit_ = false;
  Texts literals_;
};

// These are the lines of a page or document, or the comments of the public schema.
Texts lines_of(const std::string& source, bool is_schema) {
  Texts out;
  std::istringstream lines(source);
  for (std::string line; std::getline(lines, line);) {
    const auto comment = std::min(line.find(is_schema ? "#" : "// "), line.size());
    out.push_back(is_schema ? line.substr(comment) : line.substr(0, comment));
  }
  return out;
}

// Returns the texts of a file that users can see, and that have a private word.
Texts offences(const fs::path& file, const std::string& source) {
  static const std::set<fs::path> kCode = {".h", ".cpp", ".py", ".go", ".java", ".ts"};
  static const std::set<fs::path> kDocuments = {".html", ".json", ".yml", ".in"};
  const bool is_schema = file.filename() == "parley.capnp";
  Texts texts;
  if (kCode.contains(file.extension())) {
    texts = LiteralReader(source, file.extension() == ".py").all();
  } else if (is_schema || kDocuments.contains(file.extension())) {
    texts = lines_of(source, is_schema);
  }
  std::erase_if(texts, [](const std::string& text) { return !has_private_word(text); });
  return texts;
}

// The libraries for other languages keep their tests, and what their tools make, beside the source.
bool is_left_out(const fs::path& path) {
  static const std::regex kName(
      R"(\..*|node_modules|dist|target|tests?|.*_test\.go|.*-lock\.json)");
  return std::regex_match(path.filename().string(), kName);
}

TEST_CASE("words: no text for users has a private word") {
  std::size_t files = 0;
  for (const char* folder :
       {"base", "runtime", "ring", "values", "storage", "membership", "replication", "repair",
        "api", "node", "migration", "tools", "docs"}) {
    for (fs::recursive_directory_iterator at(fs::path(source_dir()) / folder), end; at != end;
         ++at) {
      if (is_left_out(at->path())) {
        at.disable_recursion_pending();
      } else if (at->is_regular_file()) {
        std::ostringstream source;
        source << std::ifstream(at->path()).rdbuf();
        INFO(at->path().string() << ": use the word that docs/internals/glossary.md names");
        CHECK(offences(at->path(), source.str()) == Texts{});
        ++files;
      }
    }
  }
  CHECK(files > 1000);
}

TEST_CASE("words: a private word is found (in each kind of text)") {
  CHECK(offences("a.cpp", R"(fail("a new life", "fine");)") == Texts{"a new life"});
  CHECK(offences("a.cpp", R"(fail("No.\nMend it");)") == Texts{"No. Mend it"});
  CHECK(offences("a.cpp", "fail(\"to begin \"\n  \"again\");") == Texts{"to begin again"});
  CHECK(offences("a.cpp", R"x(f(R"re(say "rot")re");)x") == Texts{R"(say "rot")"});
  CHECK(offences("a.h", R"(f(1'000, '"', "http://door");)") == Texts{"http://door"});
  CHECK(offences("a.cpp", R"(log("node.new_life");)") == Texts{"node.new_life"});
  CHECK(offences("a.cpp", R"(fail("it was mended");)") == Texts{"it was mended"});
  CHECK(offences("a.py", "\"\"\"A \"b\"\nknock\"\"\"") == Texts{"A \"b\"\nknock"});
  CHECK(offences("a.ts", "fail(`no patience`, 'a stranger')").size() == 2);
  CHECK(offences("a.html", "<p>3 keys mended</p>\n<p>fine</p>") == Texts{"<p>3 keys mended</p>"});
  CHECK(offences("parley.capnp", "mint @2 :Text;  # A trouble") == Texts{"# A trouble"});
}

TEST_CASE("words: code, comments and released names are no offence") {
  CHECK(offences("a.cpp", "#include \"version/mint.h\"\nmint(life); // \"rot\"\n/* \"door\" */") ==
        Texts{});
  CHECK(offences("a.cpp", R"(f("damage.mended", "a lifetime, a folder, `mended`");)") == Texts{});
  CHECK(offences("a.py", "life = 1  # \"mint\" it, \"mend\" it") == Texts{});
  CHECK(offences("a.html", "wait(PATIENCE_MS);  // a knock") == Texts{});
  CHECK(offences("parley.capnp", "mint @2 :Text;  # a new write") == Texts{});
}

}  // namespace
}  // namespace parley::private_words
