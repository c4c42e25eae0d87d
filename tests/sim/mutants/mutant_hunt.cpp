#include "tests/sim/mutants/mutant_hunt.h"

#include <CLI/CLI.hpp>

#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <sstream>

#include "base/check.h"
#include "tests/sim/mutants/planted.h"

namespace parley::sim {
namespace {

// Of processor time. A seed takes a fifth of a second, and a few seconds where nothing converges.
constexpr rlim_t kSecondsMost = 60;
// A run that is meant to hang gets less, and has to end within that without its bug.
constexpr rlim_t kMaxSecondsForHang = 6;
constexpr int kExitSkipped = 77;  // of tests/catch_main.cpp
constexpr std::size_t kWordsKept = std::size_t{64} << 10;

// Instead of a checker: no seed has found it.
constexpr const char* kNoChecker = "none";
constexpr const char* kFailsWithoutBug = "fails without the bug, or cannot be run";
// A rule that misses its blatant bug so often has gone blind.
constexpr std::uint64_t kMaxSeedsForRule = 50;

// One line of the record: the mutant, the seed that finds it, the checker, how many seeds it took,
// and options of the runs, if it needs some. Or the mutant and the scripted case that finds it.
struct Row {
  std::string mutant;
  std::string rule = {};  // unless it is empty, no other rule counts as finding the bug
  std::uint64_t seed = 0;
  std::string checker = kNoChecker;
  std::uint64_t seeds = 0;
  std::vector<std::string> options = {};
  std::string case_source = {}, case_name = {};

  std::string name() const { return rule.empty() ? mutant : mutant + "/" + rule; }
  rlim_t max_seconds() const { return rule == "hang" ? kMaxSecondsForHang : kSecondsMost; }
  bool is_scripted() const { return !case_source.empty(); }
};

std::vector<Row> read_rows(const std::string& path) {
  std::vector<Row> rows;
  std::ifstream in(path);
  for (std::string line; std::getline(in, line);) {
    if (line.empty() || line[0] == '#') continue;
    std::istringstream words(line);
    Row& row = rows.emplace_back();
    words >> row.mutant >> std::ws;
    if (const auto slash = row.mutant.find('/'); slash != std::string::npos) {
      row.rule = row.mutant.substr(slash + 1);
      row.mutant.resize(slash);
    }
    if (std::isalpha(words.peek()) != 0) {
      std::getline(words >> row.case_source >> std::ws, row.case_name);
    } else {
      words >> row.seed >> row.checker >> row.seeds;
      for (std::string option; words >> option;) row.options.push_back(option);
    }
  }
  return rows;
}

void write_rows(const std::string& path, const std::vector<Row>& rows) {
  std::ofstream out(path);
  out << "# What finds each planted bug (docs/develop/simulation.md). The test sim.mutants replays "
         "it.\n"
         "# A hint, from `./dev sim --mutants --record`: bug, seed, checker, seeds tried, "
         "options.\n"
         "# A scripted case: bug, source of the case, name of the case.\n"
         "# BUG/RULE: only that rule counts as finding the bug. Each rule has such a line.\n";
  for (const Row& row : rows) {
    out << row.name() << " ";
    if (row.is_scripted()) {
      out << row.case_source << " " << row.case_name << "\n";
      continue;
    }
    out << row.seed << " " << row.checker << " " << row.seeds;
    for (const auto& option : row.options) out << " " << option;
    out << "\n";
  }
}

std::vector<std::string> command_of(const Row& row, bool planted) {
  const std::string self = "/proc/self/exe";
  if (row.is_scripted()) {
    std::string filter;
    for (const char c : row.case_name) {
      if (c == ',' || c == '[' || c == '\\') filter += '\\';  // Catch2 gives them a meaning
      filter += c;
    }
    return {std::filesystem::read_symlink(self).replace_filename("test_mutants").string(), filter};
  }
  std::vector<std::string> words = {self, "--shrink", "0", "--seed", std::to_string(row.seed)};
  if (planted) words.insert(words.end(), {"--mutant", row.mutant});
  if (planted && !row.rule.empty()) words.insert(words.end(), {"--until-rule", row.rule});
  words.insert(words.end(), row.options.begin(), row.options.end());
  return words;
}

// The seed or the case of a row, with its bug or without, in a process of its own.
class Trial {
 public:
  Trial(Row row, bool planted) : row_(std::move(row)), planted_(planted) {
    std::vector<std::string> words = command_of(row_, planted);
    int ends[2];
    PARLEY_CHECK(::pipe2(ends, O_CLOEXEC) == 0);
    pid_ = ::fork();
    if (pid_ == 0) {
      const rlimit most{row_.max_seconds(), row_.max_seconds()};  // its children's too
      ::setrlimit(RLIMIT_CPU, &most);
      ::dup2(ends[1], STDOUT_FILENO);
      ::dup2(::open("/dev/null", O_WRONLY), STDERR_FILENO);
      std::vector<char*> arguments;
      arguments.reserve(words.size());
      for (auto& word : words) arguments.push_back(word.data());
      arguments.push_back(nullptr);
      ::setenv("PARLEY_MUTANT", planted ? row_.mutant.c_str() : "none", 1);  // for test_mutants
      ::execv(arguments[0], arguments.data());
      ::_exit(127);
    }
    ::close(ends[1]);
    out_ = ends[0];
  }
  ~Trial() { ::close(out_); }
  Trial(const Trial&) = delete;
  Trial& operator=(const Trial&) = delete;

  const Row& row() const { return row_; }
  bool planted() const { return planted_; }
  int out() const { return out_; }

  // True once it has ended. To be called when there is something to read.
  bool take() {
    char bytes[4096];
    const ssize_t got = ::read(out_, bytes, sizeof bytes);
    if (got > 0) {
      if (words_.size() < kWordsKept) words_.append(bytes, static_cast<std::size_t>(got));
      return false;
    }
    int status = 0;
    rusage used{};
    ::wait4(pid_, &status, 0, &used);
    // A case that is skipped neither finds the bug nor is clean without it.
    failed_ = WEXITSTATUS(status) == kExitSkipped ? !planted_ : status != 0;
    timeval total{};
    timeradd(&used.ru_utime, &used.ru_stime, &total);
    hung_ = total.tv_sec >= static_cast<time_t>(row_.max_seconds()) - 1;
    return true;
  }

  // What found it; empty: nothing did.
  std::string checker() const {
    if (!failed_) return "";
    const bool demands_rule = planted_ && !row_.rule.empty();
    // The limit ends a run by a signal, which the simulator itself reports as `check`.
    if (hung_) return demands_rule && row_.rule != "hang" ? "" : "hang";
    const std::string head = "seed " + std::to_string(row_.seed) + ": ";
    if (demands_rule) {
      // A case fails with "RULE: what happened", which Catch2 indents.
      const std::string report = (row_.is_scripted() ? "\n  " : head) + row_.rule + ": ";
      return words_.find(report) == std::string::npos ? "" : row_.rule;
    }
    std::istringstream lines(words_);
    for (std::string line; std::getline(lines, line);) {
      if (!line.starts_with(head)) continue;
      return line.substr(head.size(), line.find(':', head.size()) - head.size());
    }
    return "check";
  }

 private:
  const Row row_;
  const bool planted_;
  pid_t pid_ = 0;
  int out_ = -1;
  std::string words_;
  bool failed_ = false, hung_ = false;
};

// Runs what `next` gives, `jobs` at a time, until it gives no more and all have ended.
void run_trials(std::uint64_t jobs, const std::function<std::unique_ptr<Trial>()>& next,
                const std::function<void(const Trial&)>& ended) {
  std::vector<std::unique_ptr<Trial>> running;
  while (true) {
    while (running.size() < jobs) {
      auto trial = next();
      if (trial == nullptr) break;
      running.push_back(std::move(trial));
    }
    if (running.empty()) return;
    std::vector<pollfd> wanted;
    wanted.reserve(running.size());
    for (const auto& trial : running) wanted.push_back({trial->out(), POLLIN, 0});
    ::poll(wanted.data(), wanted.size(), -1);
    std::vector<std::unique_ptr<Trial>> left;
    for (std::size_t i = 0; i < running.size(); ++i) {
      if (wanted[i].revents != 0 && running[i]->take()) {
        ended(*running[i]);
      } else {
        left.push_back(std::move(running[i]));
      }
    }
    running = std::move(left);
  }
}

bool is_clean_without_bug(const Row& row) {
  bool clean = false;
  auto only = std::make_unique<Trial>(row, false);
  run_trials(
      1, [&only] { return std::move(only); },
      [&clean](const Trial& trial) { clean = trial.checker().empty(); });
  return clean;
}

// The least seed that finds it and is clean without it. Other seeds may end before that one. A seed
// that fails without it has found a real bug, and is counted in `failures`.
Row hunt_one(const Row& hint, const HuntSaid& said, int& failures) {
  const auto& options = hint.options;
  const auto flag = std::ranges::find(options, "--first");
  const std::uint64_t first = options.end() - flag >= 2 ? std::stoull(flag[1]) : 1;
  const std::uint64_t seeds =
      hint.rule.empty() ? said.seeds : std::min(said.seeds, kMaxSeedsForRule);
  std::uint64_t next = first, last = first + seeds - 1;
  Row found{hint.mutant, hint.rule, 0, kNoChecker, seeds, options};
  run_trials(
      said.jobs,
      [&]() -> std::unique_ptr<Trial> {
        if (next > last) return nullptr;
        Row row = found;
        row.seed = next++;
        return std::make_unique<Trial>(std::move(row), true);
      },
      [&](const Trial& trial) {
        const std::string checker = trial.checker();
        const std::uint64_t seed = trial.row().seed;
        if (checker.empty() || seed > last) return;
        if (!is_clean_without_bug(trial.row())) {
          std::printf("seed %llu fails by itself\n", static_cast<unsigned long long>(seed));
          ++failures;
          return;
        }
        found = Row{hint.mutant, hint.rule, seed, checker, seed - first + 1, options};
        last = seed - 1;
      });
  return found;
}

void print_row(const Row& row) {
  const PlantedBug& one = *planted_bug(row.mutant);
  std::string options;
  for (const auto& option : row.options) options += (options.empty() ? ", `" : " ") + option;
  if (!options.empty()) options += "`";
  std::printf("| `%s` | %s | %s | %llu%s |\n", one.name, one.what, row.checker.c_str(),
              static_cast<unsigned long long>(row.seeds), options.c_str());
}

bool is_wanted(const HuntSaid& said, const std::string& name) {
  return said.only.empty() || std::ranges::count(said.only, name) > 0;
}

// Adds a row without a seed for each wanted bug that has no row.
void add_unrecorded(const HuntSaid& said, std::vector<Row>& rows) {
  for (const PlantedBug& one : planted_bugs()) {
    const std::string name = one.name;
    if (is_wanted(said, name) && std::ranges::count(rows, name, &Row::mutant) == 0)
      rows.push_back({name});
  }
}

int hunt_all(const HuntSaid& said) {
  std::vector<Row> rows;
  if (!said.record.empty()) rows = read_rows(said.record);
  std::erase_if(rows, [](const Row& row) { return planted_bug(row.mutant) == nullptr; });
  add_unrecorded(said, rows);
  for (const std::string& name : said.only) {
    const auto is_hint = [&](const Row& row) { return row.mutant == name && !row.is_scripted(); };
    if (std::ranges::any_of(rows, is_hint)) continue;
    std::printf("%s has a scripted case: delete its line to record a seed\n", name.c_str());
    return 1;
  }
  std::vector<Row> missed;
  int failures = 0;
  for (Row& row : rows) {
    if (!is_wanted(said, row.mutant) || row.is_scripted()) continue;
    row = hunt_one(row, said, failures);
    if (row.checker == kNoChecker) missed.push_back(row);
    std::fprintf(stderr, "%s: %s %llu\n", row.name().c_str(), row.checker.c_str(),
                 static_cast<unsigned long long>(row.seeds));
    if (!said.record.empty()) write_rows(said.record, rows);  // a hunt takes long
  }
  std::printf("| mutant | what it does | found by | seeds |\n|---|---|---|---|\n");
  for (const Row& row : rows) {
    if (!row.is_scripted()) print_row(row);
  }
  for (const Row& row : missed) {
    std::printf("not found within %llu seeds: %s\n", static_cast<unsigned long long>(row.seeds),
                row.name().c_str());
  }
  return missed.empty() && failures == 0 ? 0 : 1;
}

// Runs each row with its bug and without; rows of one seed or case share the run without. Returns
// the names of the rows whose bug was not found so, and why not.
std::map<std::string, std::string> misses_of(const std::vector<Row>& rows, std::uint64_t jobs) {
  std::map<std::string, std::string> misses;
  std::map<std::vector<std::string>, bool> passes_without;  // by command
  auto next = rows.begin();
  run_trials(
      jobs,
      [&]() -> std::unique_ptr<Trial> {
        if (next == rows.end()) return nullptr;
        if (passes_without.try_emplace(command_of(*next, false)).second)
          return std::make_unique<Trial>(*next, false);
        return std::make_unique<Trial>(*next++, true);
      },
      [&](const Trial& trial) {
        const bool clean = trial.checker().empty();
        if (!trial.planted()) passes_without[command_of(trial.row(), false)] = clean;
        if (!trial.planted() || !clean) return;
        misses[trial.row().name()] =
            trial.row().rule.empty() ? "passes with the bug" : "does not break that rule";
      });
  for (const Row& row : rows) {
    if (!passes_without.at(command_of(row, false))) misses[row.name()] = kFailsWithoutBug;
  }
  return misses;
}

int replay(const HuntSaid& said) {
  int wrong = 0;
  const auto tell = [](const std::string& subject, const std::string& what) {
    std::printf("%s %s\n", subject.c_str(), what.c_str());
    std::fflush(stdout);  // a search takes long
  };
  const auto complain = [&](const std::string& subject, const std::string& what) {
    tell(subject, what);
    ++wrong;
  };
  std::vector<Row> rows = read_rows(said.replay), selected;
  add_unrecorded(said, rows);
  for (const Row& row : rows) {
    if (planted_bug(row.mutant) == nullptr) {
      complain(row.name(), "is recorded and not planted");
    } else if (!is_wanted(said, row.mutant)) {
      continue;
    } else if (row.seed == 0 && row.case_name.empty()) {
      complain(row.name(), "has neither a seed nor a case: ./dev sim --mutants --record");
    } else {
      selected.push_back(row);
    }
  }
  if (selected.empty()) complain("the selection", "is empty");
  const auto misses = misses_of(selected, said.jobs);
  std::size_t found = selected.size() - misses.size();
  for (const auto& [name, why] : misses) {
    const Row& row = *std::ranges::find(selected, name, &Row::name);
    if (row.is_scripted()) {
      complain(name, "is not found: the case \"" + row.case_name + "\" " + why);
      continue;
    }
    tell(name, "has a stale hint: seed " + std::to_string(row.seed) + " " + why);
    if (why == kFailsWithoutBug) ++wrong;  // it has found a real bug
    const Row fresh = hunt_one(row, said, wrong);
    if (fresh.checker == kNoChecker) {
      complain(name, "is not found within " + std::to_string(fresh.seeds) + " seeds");
    } else {
      ++found;
      tell(name, "is found by seed " + std::to_string(fresh.seed) + " (" + fresh.checker +
                     "): ./dev sim --mutants --record --only " + row.mutant);
    }
  }
  std::printf("%zu of %zu mutants found, %d complaints\n", found, selected.size(), wrong);
  return wrong == 0 ? 0 : 1;
}

}  // namespace

void add_options(CLI::App& app, HuntSaid& said) {
  const auto known = CLI::Validator(
      [](const std::string& name) {
        return planted_bug(name) == nullptr ? "there is no mutant " + name : std::string();
      },
      "NAME");
  app.add_option("--mutant", said.mutant, "Plant this bug")->check(known);
  app.add_flag("--list-mutants", said.list, "What can be planted");
  app.add_flag("--hunt", said.hunt, "Of each mutant: the first seed that finds it");
  app.add_option("--record", said.record, "Hunt, and write what was found to this file");
  app.add_option("--replay", said.replay, "Is each mutant found by its case, its seed or a hunt?")
      ->check(CLI::ExistingFile);
  app.add_option("--only", said.only, "Hunt or replay these alone")->check(known);
  app.add_option("--hunt-seeds", said.seeds, "How many seeds a hunt tries [2000]");
}

std::optional<int> run_hunt(const HuntSaid& said) {
  if (const PlantedBug* bug = planted_bug(said.mutant)) *bug->planted = true;
  if (said.list) {
    for (const PlantedBug& one : planted_bugs()) std::printf("%-36s %s\n", one.name, one.what);
    return 0;
  }
  if (!said.replay.empty()) return replay(said);
  if (said.hunt || !said.record.empty()) return hunt_all(said);
  return std::nullopt;
}

}  // namespace parley::sim
