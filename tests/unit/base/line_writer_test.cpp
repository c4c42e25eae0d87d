// Lines to a reader that stands still, to a full disk, and to one that is gone.
#include "base/line_writer.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <fstream>
#include <sstream>
#include <thread>

#include "tests/catch.h"

using namespace parley;

namespace {

std::string lost_line(std::uint64_t lines) { return "lost " + std::to_string(lines) + "\n"; }

struct Pipe {
  int ends[2] = {-1, -1};
  Pipe() { REQUIRE(pipe2(ends, O_CLOEXEC) == 0); }
  ~Pipe() {
    close_end(0);
    close_end(1);
  }
  void close_end(int which) {
    if (ends[which] >= 0) close(ends[which]);
    ends[which] = -1;
  }
  // Until not one byte more goes in.
  void fill() const {
    std::string page(4096, 'f');
    page.back() = '\n';
    const int flags = fcntl(ends[1], F_GETFL);
    fcntl(ends[1], F_SETFL, flags | O_NONBLOCK);
    while (write(ends[1], page.data(), page.size()) > 0) {
    }
    fcntl(ends[1], F_SETFL, flags);
  }
  // All lines until every writer has closed its end, or until `last` was among them.
  std::vector<std::string> read_until(const std::string& last) const {
    std::vector<std::string> lines;
    std::string rest;
    char part[4096];
    while (std::find(lines.begin(), lines.end(), last) == lines.end()) {
      const ssize_t got = read(ends[0], part, sizeof part);
      if (got <= 0) break;
      rest.append(part, static_cast<std::size_t>(got));
      for (std::size_t end = 0; (end = rest.find('\n')) != std::string::npos;) {
        lines.push_back(rest.substr(0, end));
        rest.erase(0, end + 1);
      }
    }
    return lines;
  }
};

// How many lines are missing, as the lines that were read say.
std::uint64_t told_lost(const std::vector<std::string>& lines) {
  std::uint64_t told = 0;
  for (const std::string& line : lines) {
    if (line.rfind("lost ", 0) == 0) told += std::stoull(line.substr(5));
  }
  return told;
}

std::string content(const std::string& path) {
  std::ostringstream out;
  out << std::ifstream(path).rdbuf();
  return out.str();
}

}  // namespace

TEST_CASE("line writer: lines of several threads arrive whole, each thread's in order") {
  Pipe pipe;
  LineWriter writer(pipe.ends[1], {}, lost_line);
  std::vector<std::thread> threads;
  threads.reserve(4);
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&writer, t] {
      for (int i = 0; i < 500; ++i) {
        writer.add(std::to_string(t) + " " + std::to_string(i) + "\n");
      }
    });
  }
  for (auto& thread : threads) thread.join();
  writer.add("end\n");
  const auto lines = pipe.read_until("end");
  REQUIRE(lines.size() == 2001);
  int next[4] = {};
  for (std::size_t i = 0; i < 2000; ++i) {
    const int thread = lines[i][0] - '0';
    CHECK(lines[i].substr(2) == std::to_string(next[thread]++));
  }
  CHECK(writer.lost().value() == 0);
}

TEST_CASE("line writer: a reader that stands still stops nobody, and hears how much is missing") {
  Pipe pipe;
  if (GENERATE(false, true)) fcntl(pipe.ends[1], F_SETFL, O_NONBLOCK);
  pipe.fill();
  LineWriter writer(pipe.ends[1], {64_KiB, 1_KiB}, lost_line);
  const std::string text(99, 'x');
  constexpr int kLines = 10000;  // far more than the queue holds
  const auto begun = std::chrono::steady_clock::now();
  for (int i = 0; i < kLines; ++i) writer.add(text + "\n");
  CHECK(std::chrono::steady_clock::now() - begun < 5s);
  CHECK_FALSE(writer.finish(10ms));
  const std::uint64_t lost = writer.lost().value();
  CHECK(lost > kLines / 2);

  writer.add("must be seen\n", LineWriter::Room::Reserved);
  const auto lines = pipe.read_until("must be seen");
  CHECK(std::count(lines.begin(), lines.end(), text) == static_cast<std::ptrdiff_t>(kLines - lost));
  CHECK(told_lost(lines) == lost);
  // Where they are missing.
  CHECK(lines[lines.size() - 2].rfind("lost ", 0) == 0);
  CHECK(writer.finish(10s));

  writer.add("as ever\n");
  CHECK(pipe.read_until("as ever").size() == 1);
  CHECK(writer.lost().value() == lost);
}

TEST_CASE("line writer: what is missing at the end is told without a further line") {
  Pipe pipe;
  pipe.fill();
  LineWriter writer(pipe.ends[1], {1_KiB, 0}, lost_line);
  for (int i = 0; i < 2000; ++i) writer.add(std::string(99, 'x') + "\n");
  const std::string last = "lost " + std::to_string(writer.lost().value());
  CHECK(pipe.read_until(last).back() == last);
}

TEST_CASE("line writer: a disk without room loses lines, and is told so once it has some") {
  std::string path = "/tmp/parley-lines-XXXXXX";
  const int file = mkstemp(path.data());
  REQUIRE(file >= 0);
  rlimit before{};
  getrlimit(RLIMIT_FSIZE, &before);
  std::signal(SIGXFSZ, SIG_IGN);
  const rlimit small{25, before.rlim_max};
  REQUIRE(setrlimit(RLIMIT_FSIZE, &small) == 0);
  LineWriter writer(file, {}, lost_line);
  for (int i = 0; i < 5; ++i) writer.add("0123456789\n");
  CHECK(writer.finish(10s));
  REQUIRE(setrlimit(RLIMIT_FSIZE, &before) == 0);
  CHECK(writer.lost().value() == 3);
  writer.add("after\n");
  CHECK(writer.finish(10s));
  // The line that was cut off ends before the next begins.
  CHECK(content(path) == "0123456789\n0123456789\n012\nlost 3\nafter\n");
  close(file);
  unlink(path.c_str());
}

TEST_CASE("line writer: a reader that is gone raises no signal") {
  struct sigaction ours {
  }, before{};
  ours.sa_handler = SIG_DFL;
  sigaction(SIGPIPE, &ours, &before);
  Pipe pipe;
  LineWriter writer(pipe.ends[1], {}, lost_line);
  pipe.close_end(0);
  writer.add("nobody reads this\n");
  CHECK(writer.finish(10s));
  CHECK(writer.lost().value() == 1);
  sigaction(SIGPIPE, &before, nullptr);
}
