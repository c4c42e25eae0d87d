#include "tools/daemon/environment.h"

#include <algorithm>
#include <map>

#include "base/text.h"

namespace parley::daemon {
namespace {

constexpr std::string_view kPrefix = "PARLEYD_";

// PARLEYD_SERVICE_HOST, PARLEYD_PORT=tcp://..., PARLEYD_PORT_7400_TCP_ADDR; of a service called
// parleyd-http also PARLEYD_HTTP_PORT=tcp://...
bool is_of_kubernetes(const std::string& name, const std::string& value) {
  const auto port = name.find("_PORT_");
  for (const auto* scheme : {"tcp://", "udp://", "sctp://"}) {
    const bool of_a_port = name.ends_with("_PORT") || port != std::string::npos;
    if (of_a_port && value.starts_with(scheme)) return true;
  }
  const bool numbered = port != std::string::npos && port + 6 < name.size() &&
                        name[port + 6] >= '0' && name[port + 6] <= '9';
  return numbered || name.find("_SERVICE_HOST") != std::string::npos ||
         name.find("_SERVICE_PORT") != std::string::npos;
}

// "membership.probe_interval" is PARLEYD_MEMBERSHIP__PROBE_INTERVAL.
std::string variable_of(const std::string& option) {
  std::string name = option;
  name.replace(name.find('.'), 1, "__");
  return Setting{name, Setting::Kind::Options, ""}.variable();
}

Status read_one(const Setting& setting, const Word& word, Told& told) {
  switch (setting.kind) {
    case Setting::Kind::Seeds: told.seeds.push_back(word); return Done{};
    case Setting::Kind::Options: return read_options(word, told);
    default: told.words[setting.name] = word; return Done{};
  }
}

}  // namespace

Result<Environment> read_environment(const std::vector<std::string>& variables,
                                     const std::vector<std::string>& options) {
  std::map<std::string, const Setting*> settings;
  for (const Setting& setting : all_settings()) settings[setting.variable()] = &setting;
  settings["PARLEYD_SEEDS"] = settings.at("PARLEYD_SEED");
  std::map<std::string, std::string> option_variables;
  for (const std::string& option : options) option_variables[variable_of(option)] = option;
  std::vector<std::string> known = {"CONFIG"};  // without the prefix, which makes all look alike
  for (const auto& [name, setting] : settings) known.push_back(name.substr(kPrefix.size()));
  for (const auto& [name, option] : option_variables) known.push_back(name.substr(kPrefix.size()));

  Environment out;
  for (const std::string& variable : variables) {
    const auto equals = variable.find('=');
    if (equals == std::string::npos || !variable.starts_with(kPrefix)) continue;
    const std::string name = variable.substr(0, equals);
    const Word word{variable.substr(equals + 1), name};
    // Images often name their version so.
    if (is_of_kubernetes(name, word.text) || name == "PARLEYD_VERSION") continue;
    const std::string own = name.substr(kPrefix.size());
    if (std::find(known.begin(), known.end(), own) == known.end()) {
      const std::string meant = nearest(own, known);
      return invalid(
          name + " is no variable of parleyd" +
          (meant.empty() ? ": unset it" : "; is " + std::string(kPrefix) + meant + " meant?"));
    }
    // An empty value is a script's unset variable: the default would not be what was meant.
    if (trimmed(word.text).empty()) return invalid(name + " must not be empty: set or unset it");
    if (name == "PARLEYD_CONFIG") {
      out.config_file = word.text;
    } else if (const auto option = option_variables.find(name); option != option_variables.end()) {
      out.told.options.push_back({option->second, word});
    } else if (const Status read = read_one(*settings.at(name), word, out.told); !read) {
      return read.error();
    }
  }
  return out;
}

}  // namespace parley::daemon
