#include "tools/daemon/config_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/option.h"
#include "base/text.h"
#include "tools/daemon/toml_advice.h"

namespace parley::daemon {
namespace {

constexpr std::size_t kBytesMost = 4 << 20;

std::string toml_text(const toml::node& node) {
  if (const auto* s = node.as_string()) return s->get();
  if (const auto* b = node.as_boolean()) return b->get() ? "true" : "false";
  std::ostringstream out;
  node.visit([&out](const auto& n) {
    if constexpr (!toml::is_table<decltype(n)> && !toml::is_array<decltype(n)>) out << n.get();
  });
  return out.str();
}

// What a value may be; nullptr: it is fine.
const char* complaint(const toml::node& node, Setting::Kind kind) {
  const std::string text = toml_text(node);
  const bool digits =
      !trimmed(text).empty() && trimmed(text).find_first_not_of("0123456789") == std::string::npos;
  switch (kind) {
    case Setting::Kind::Number:
      return node.is_integer() || (node.is_string() && digits) ? nullptr : "must be a whole number";
    case Setting::Kind::NumberOrAuto:
      return node.is_integer() || node.is_string() ? nullptr : "must be a whole number or \"auto\"";
    case Setting::Kind::Switch:
      return node.is_boolean() || (node.is_string() && parse_switch(text).ok())
                 ? nullptr
                 : "must be true or false";
    default:
      if (!node.is_string()) return "must be a string, in quotes";
      return trimmed(text).empty() ? "must not be empty" : nullptr;
  }
}

std::string place_in(const std::string& path, const toml::source_region& where) {
  return where.begin.line == 0 ? path : path + " (line " + std::to_string(where.begin.line) + ")";
}

std::string line_at(const std::string& text, const toml::source_region& where) {
  std::istringstream lines(text);
  std::string line;
  for (std::uint32_t i = 0; i < where.begin.line; ++i) std::getline(lines, line);
  return line;
}

std::string what_is_wrong(const std::string& text, const toml::parse_error& error) {
  std::size_t before = 0;
  for (std::uint32_t i = 1; i < error.source().begin.line; ++i) {
    before = std::min(text.find('\n', before), text.size()) + 1;
  }
  const std::string advice = toml_advice(line_at(text, error.source()), error.description(),
                                         ends_in_list(std::string_view(text).substr(0, before)));
  return advice.empty() ? std::string(error.description()) : advice;
}

std::string normal_key(std::string_view typed) {
  std::string key = lower_case(typed);
  std::replace(key.begin(), key.end(), '-', '_');
  return key;
}

const Setting* setting_of(const std::string& key) {
  for (const Setting& setting : all_settings()) {
    if (setting.kind == Setting::Kind::Options) continue;  // the tables are for them
    if (setting.key() == (key == "seeds" ? "seed" : key)) return &setting;
  }
  return nullptr;
}

// Read once, as a pipe can be; toml::parse_file() takes none.
Result<std::string> text_of(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kBytesMost + 1, '\0');
  if (file) file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) return invalid(path + ": " + std::strerror(errno));
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (text.size() > kBytesMost) return invalid(path + " is too large for a configuration file");
  if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);  // the byte order mark
  return text;
}

class Reader {
 public:
  Reader(std::string path, const std::string& text, const std::vector<std::string>& groups,
         const std::vector<std::string>& options)
      : path_(std::move(path)), text_(text), groups_(groups), options_(options) {}

  Status read(const std::string& said, const toml::node& node) {
    const std::string key = normal_key(said);
    if (const Setting* setting = setting_of(key)) return read_setting(*setting, node);
    if (key.find('.') != std::string::npos && node.is_value()) return read_option(key, node);
    if (const auto* table = node.as_table()) return read_table(key, *table);
    if (is_group(key)) return at(node, "write this table as [" + key + "]");
    if (const std::string tables = tables_of(key); !tables.empty()) {
      return at(node, said + " belongs in the table " + tables);
    }
    std::vector<std::string> known = groups_;
    for (const Setting& setting : all_settings()) {
      if (setting.kind != Setting::Kind::Options) known.push_back(setting.key());
    }
    const std::string meant = nearest(key.starts_with("parleyd_") ? key.substr(8) : key, known);
    return at(node,
              "unknown key '" + said + "'" + (meant.empty() ? "" : "; is " + meant + " meant?"));
  }

  const Told& told() const { return told_; }

 private:
  Error at(const toml::node& node, const std::string& why) const {
    return invalid(place_in(path_, node.source()) + ": " + why);
  }

  Word word(const toml::node& node, const std::string& key) const {
    return {toml_text(node), place_in(path_, node.source()) + ": " + key};
  }

  bool is_group(const std::string& key) const {
    return std::find(groups_.begin(), groups_.end(), key) != groups_.end();
  }

  bool is_option(const std::string& name) const {
    return std::find(options_.begin(), options_.end(), name) != options_.end();
  }

  // Those that have such an option: "[serve] or [rpc]".
  std::string tables_of(const std::string& key) const {
    std::string tables;
    for (const std::string& group : groups_) {
      if (is_option(group + "." + key)) tables += (tables.empty() ? "[" : " or [") + group + "]";
    }
    return tables;
  }

  Status read_setting(const Setting& setting, const toml::node& node) {
    const bool is_list =
        setting.kind == Setting::Kind::Seeds || setting.kind == Setting::Kind::List;
    if (!is_list || !node.is_array()) return read_value(setting, node);
    for (const auto& item : *node.as_array()) {
      if (Status read = read_value(setting, item); !read) return read;
    }
    return Done{};
  }

  Status read_value(const Setting& setting, const toml::node& node) {
    const bool is_seed = setting.kind == Setting::Kind::Seeds;
    if (const char* wrong = complaint(node, setting.kind)) {
      return at(node, (is_seed ? "a seed" : setting.key()) + " " + wrong);
    }
    if (is_seed) {
      told_.seeds.push_back(word(node, "seeds"));
    } else if (setting.kind == Setting::Kind::List && told_.words.contains(setting.name)) {
      told_.words[setting.name].text += "," + toml_text(node);
    } else {
      told_.words[setting.name] = word(node, setting.key());
    }
    return Done{};
  }

  Status read_option(const std::string& option, const toml::node& value) {
    if (!value.is_value()) return at(value, option + " must be one value");
    // 2.000 is two for TOML, and two thousand for many people.
    if (value.is_floating_point()) {
      const std::string line = line_at(text_, value.source());
      if (trimmed(line.substr(0, line.find('#'))).ends_with(".000")) {
        return at(value, option + " must be written without a point");
      }
    }
    told_.options.push_back({option, {toml_text(value), place_in(path_, value.source())}});
    return Done{};
  }

  // A table named after an option group.
  Status read_table(const std::string& group, const toml::table& table) {
    if (!is_group(group)) {
      const std::string meant = nearest(group, groups_);
      return at(table, "unknown table [" + group + "]; " +
                           (meant.empty() ? "settings stand above the first table"
                                          : "is [" + meant + "] meant?"));
    }
    for (const auto& [name, value] : table) {
      const std::string key = normal_key(name.str()), option = group + "." + key;
      if (setting_of(key) != nullptr || is_group(key)) {
        return at(value, key + " belongs above the first table, not in [" + group + "]");
      }
      if (const std::string tables = tables_of(key); !tables.empty() && !is_option(option)) {
        return at(value, key + " belongs in the table " + tables + ", not in [" + group + "]");
      }
      if (Status read = read_option(option, value); !read) return read;
    }
    return Done{};
  }

  const std::string path_;
  const std::string& text_;
  const std::vector<std::string>& groups_;
  const std::vector<std::string>& options_;
  Told told_;
};

}  // namespace

Result<Told> read_config_file(const std::string& path, const std::vector<std::string>& groups,
                              const std::vector<std::string>& options) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return invalid(path + " is a directory");
  const auto text = text_of(path);
  if (!text) return text.error();
  Reader reader(path, *text, groups, options);
  try {
    const toml::table table = toml::parse(*text, path);
    for (const auto& [key, value] : table) {
      const Status read = reader.read(std::string(key.str()), value);
      if (!read.ok()) return read.error();
    }
  } catch (const toml::parse_error& e) {
    return invalid(place_in(path, e.source()) + ": " + what_is_wrong(*text, e));
  }
  return reader.told();
}

}  // namespace parley::daemon
