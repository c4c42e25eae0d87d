#include "tests/process/cures.h"

#include <exception>
#include <thread>

namespace parley::process_test {
namespace {

constexpr auto kCureLimit = std::chrono::seconds(90);

// Most findings also vanish if their nodes merely stop reporting.
bool misses_reports(const Json& answer, const Json& cured) {
  static const std::set<std::string> kAbsences = {"member_silent", "member_down",
                                                  "member_not_ready"};
  // These two name absent nodes, which their cures leave absent.
  if (cured.at("id") == "majority_down" || cured.at("id") == "change_waits") return false;
  for (const Json& one : answer.at("findings")) {
    if (!kAbsences.contains(one.value("id", ""))) continue;
    for (const Json& node : cured.at("nodes")) {
      if (std::count(one.at("nodes").begin(), one.at("nodes").end(), node) > 0) return true;
    }
  }
  return false;
}

// `accepts` gets the finding, or null if the doctor has answered without it, and the whole answer.
Json await_finding(LocalCluster& cluster, std::size_t ask, const std::string& id,
                   const std::function<bool(const Json&, const Json&)>& accepts) {
  Json answer, finding;
  const bool has_come = eventually(kCureLimit, [&] {
    if (!answer.is_null()) std::this_thread::sleep_for(100ms);  // each look starts a process
    answer = cli_json(cluster, ask, {"doctor"}).json;
    if (!answer.contains("findings")) return false;
    finding = nullptr;
    for (const Json& one : answer.at("findings")) {
      if (one.at("id") == id) finding = one;
    }
    // A node that is no member yet has checked nothing else.
    return (!finding.is_null() || answer.at("members") != 0) && accepts(finding, answer);
  });
  INFO(id << " in " << answer.dump(1));
  REQUIRE(has_come);
  return finding;
}

}  // namespace

Cure::Cure(LocalCluster& cluster, std::size_t ask, std::string id, const std::string& text)
    : cluster_(cluster), ask_(ask), id_(std::move(id)) {
  INFO("the finding should come, and say: " << text);
  finding_ = await_finding(cluster_, ask_, id_, [&text](const Json& one, const Json&) {
    return !one.is_null() &&
           (one.value("summary", "") + " " + one.value("cure", "")).find(text) != std::string::npos;
  });
}

Cure::~Cure() {
  if (!is_gone_ && std::uncaught_exceptions() == 0) FAIL_CHECK(id_ << " was not seen to go");
}

std::string Cure::run(const std::string& verb, const CureTyping& typing) const {
  const std::string cure = text();
  const std::size_t at = std::min(cure.find("`parley " + verb), cure.find("`" + verb));
  CAPTURE(cure, verb);
  REQUIRE(at != std::string::npos);
  return run_line(cluster_, ask_, cure.substr(at + 1, cure.find('`', at + 1) - at - 1), typing);
}

void Cure::await_gone() {
  INFO("the finding should go");
  await_finding(cluster_, ask_, id_, [this](const Json& one, const Json& answer) {
    return one.is_null() && !misses_reports(answer, finding_);
  });
  is_gone_ = true;
}

std::string run_line(LocalCluster& cluster, std::size_t ask, std::string line,
                     const CureTyping& typing) {
  for (const auto& [placeholder, value] : typing.fill) {
    const std::size_t at = line.find(placeholder);
    CAPTURE(line, placeholder);
    REQUIRE(at != std::string::npos);
    line.replace(at, placeholder.size(), value);
  }
  std::vector<std::string> environment = {"PARLEY_ENDPOINTS=" + cluster.client_endpoint(ask)};
  if (!cluster.login_file().empty())
    environment.push_back("PARLEY_SECRET_FILE=" + cluster.login_file());
  const local::ScratchDirectory folder;
  // A busy machine may need more than the default timeout.
  const std::string script = R"(PATH="$1:$PATH"; cd "$2"; parley() { command parley )" +
                             typing.options + " --timeout 80s \"$@\"; }\n" + line;
  const RunResult result =
      local::run({"/bin/bash", "-ec", script, "bash", local::program_folder(), folder.path()}, {},
                 kCureLimit, environment);
  CAPTURE(line, result.out, result.err);
  REQUIRE(result.exit_code == typing.exit_code);
  return result.out + result.err;
}

}  // namespace parley::process_test
