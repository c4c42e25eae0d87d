#include "tools/bench/load/servers.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "replication/level.h"
#include "tools/local/process_tree.h"

namespace parley::bench {
namespace {

constexpr std::array kWorkNames = {"put",  "get",      "mix",   "ycsb-a",      "ycsb-b", "cas",
                                   "incr", "ten-puts", "batch", "watched-put", "watch"};

std::string name_of_kind(Work::Kind kind) { return kWorkNames.at(static_cast<std::size_t>(kind)); }

std::string last_line_of(const std::string& text) {
  const auto end = text.find_last_not_of('\n');
  if (end == text.npos) return "it said nothing";
  const auto before = text.rfind('\n', end);
  const std::size_t begin = before == text.npos ? 0 : before + 1;
  return text.substr(begin, end + 1 - begin);
}

}  // namespace

Result<Work> Work::parse(const std::string& text) {
  const auto colon = std::min(text.find(':'), text.size());
  const auto* const kind = std::find(kWorkNames.begin(), kWorkNames.end(), text.substr(0, colon));
  if (kind == kWorkNames.end()) {
    return invalid("'" + text +
                   "' is no work: it is put, get, mix, ycsb-a, ycsb-b, cas, incr, ten-puts, batch, "
                   "watched-put or watch, and perhaps :LEVEL");
  }
  Work out;
  out.kind = static_cast<Kind>(kind - kWorkNames.begin());
  out.uses_library = out.is_composite();
  if (colon == text.size()) return out;
  const auto level = replication::parse_level(text.substr(colon + 1));
  if (!level) return level.error();
  out.level = to_text(*level);
  return out;
}

std::string Work::name() const { return name_of_kind(kind) + " " + level; }

std::string Work::in_words(const std::string& read, const std::string& write) const {
  if (kind == Kind::Get) return read;
  if (kind == Kind::Put) return write;
  return (is_ycsb() ? name_of_kind(kind) + " " : "") + read + ", " + write;
}

WriteKind Work::write_kind() const {
  if (kind == Kind::Cas) return WriteKind::CompareAndSet;
  return kind == Kind::Incr ? WriteKind::Increment : WriteKind::Put;
}

double Work::reads(double of_mix) const {
  switch (kind) {
    case Kind::Get: return 1;
    case Kind::YcsbA: return 0.5;
    case Kind::YcsbB: return 0.95;
    case Kind::Mix: return of_mix;
    default: return 0;
  }
}

Status await_servers(const local::Launcher& launcher, const std::string& name,
                     const std::atomic<bool>& interrupted, const std::function<bool()>& is_ready) {
  const auto all = launcher.started();
  if (launcher.await(all, 1min, [&] { return interrupted || is_ready(); }) && !interrupted)
    return Done{};
  for (const std::size_t i : all) {
    if (launcher.is_alive(i)) continue;
    const auto said =
        local::read_file(launcher[i].out_file) + local::read_file(launcher[i].log_file);
    return Error{ErrorCode::Unavailable, name + " ended: " + last_line_of(said)};
  }
  return Error{ErrorCode::NotReady, name + " did not get ready within a minute"};
}

std::vector<pid_t> processes_of(const local::Launcher& launcher) {
  std::vector<pid_t> all;
  for (const std::size_t i : launcher.started()) {
    const pid_t pid = launcher.pid(i);
    if (pid == 0) continue;
    all.push_back(pid);
    std::ranges::copy(local::descendants(pid), std::back_inserter(all));
  }
  return all;
}

}  // namespace parley::bench
