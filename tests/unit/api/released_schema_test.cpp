// Today's schemas against the bytes of each release. released_codec_test.cpp does so for the
// codecs.
#include <set>

#include "tests/unit/api/message_samples.h"

namespace parley::samples {
namespace {

using Names = std::set<std::string>;

std::string name_in(capnp::Schema type, capnp::Text::Reader member) {
  return name_of(type) + "::" + client::text_of(member);
}

// Adds the structs, the enumerants, and the fields with another value than their default.
void add_what_is_set(const capnp::DynamicValue::Reader& in, Names& out) {
  if (in.getType() == capnp::DynamicValue::LIST) {
    for (const auto& item : in.as<capnp::DynamicList>()) add_what_is_set(item, out);
  } else if (in.getType() == capnp::DynamicValue::ENUM) {
    out.insert(
        name_in(in.as<capnp::DynamicEnum>().getSchema(), values_of(in).get<std::string>().c_str()));
  } else if (in.getType() == capnp::DynamicValue::STRUCT) {
    const auto one = in.as<capnp::DynamicStruct>();
    out.insert(name_of(one.getSchema()));
    for (const auto field : fields_in(one)) {
      if (!one.has(field)) continue;
      const Values value = values_of(one.get(field));
      const bool is_set = one.has(field, capnp::HasMode::NON_DEFAULT) && value != Values("") &&
                          value != Values::array();
      if (is_set || field.getType().isVoid()) {
        out.insert(name_in(one.getSchema(), field.getProto().getName()));
      }
      add_what_is_set(one.get(field), out);
    }
  }
}

// In the order of their numbers, which is the order in which they were added.
std::vector<std::string> members_of(capnp::Type type) {
  std::vector<std::string> out;
  if (type.isEnum()) {
    for (const auto one : type.asEnum().getEnumerants()) {
      out.push_back(name_in(type.asEnum(), one.getProto().getName()));
    }
    std::erase(out, "ErrorCode::none");  // it says that there is no Failure
    return out;
  }
  for (const auto field : type.asStruct().getFields()) {
    if (field.getType().isInterface()) continue;
    out.push_back(name_in(type.asStruct(), field.getProto().getName()));
  }
  return out;
}

std::map<std::string, Names> what_releases_set() {
  std::map<std::string, Names> out;
  for (const Sample& sample : all_samples()) {
    add_what_is_set(Opened(sample.schema, sample.bytes).root, out[sample.release]);
  }
  return out;
}

TEST_CASE("released messages: today's schemas read the values that each release wrote",
          "[api][golden][parley.capnp][peer_admin.capnp]") {
  Names releases;
  for (const Sample& sample : all_samples()) {
    INFO(sample.release << " " << sample.name);
    releases.insert(sample.release);
    // The id of a call's message follows from those of its interface and its method.
    if (sample.release != "unreleased") CHECK(sample.schema.getProto().getId() == sample.id);
    const Values read = values_of(Opened(sample.schema, sample.bytes).root).flatten();
    if (sample.values.empty()) continue;  // the message may have gained its first field since
    const Values written = sample.values.flatten();
    for (const auto& [path, value] : written.items()) {
      INFO(path);
      REQUIRE(read.contains(path));
      CHECK(read.at(path) == value);
    }
  }
  CHECK(releases.contains("98e31955"));
}

TEST_CASE("released messages: every field and enumerant of today's schemas has a sample", "[api]") {
  Names sampled;
  for (auto& [release, names] : what_releases_set()) sampled.merge(names);
  for (const auto& [name, type] : todays_types()) {
    std::vector<std::string> wanted = members_of(type);
    if (type.isStruct()) wanted.push_back(name);
    for (const std::string& one : wanted) {
      if (!sampled.contains(one))
        FAIL_CHECK(one << " needs a sample in tests/golden/messages/unreleased.txt");
    }
  }
  std::ifstream peer_schema(source_dir() + "/api/schema/peer_admin.capnp");
  for (std::string line; std::getline(peer_schema, line);) {
    if (!line.starts_with("struct ")) continue;
    INFO(line);
    CHECK(todays_types().contains(line.substr(7, line.find(" {") - 7)));
  }
}

TEST_CASE("released messages: a release sets all fields up to the last one that it sets", "[api]") {
  for (const auto& [release, names] : what_releases_set()) {
    if (release == "unreleased") continue;
    for (const auto& [name, type] : todays_types()) {
      INFO(release << " " << name);
      const Names& set = names;
      CHECK(std::ranges::is_partitioned(
          members_of(type), [&set](const std::string& member) { return set.contains(member); }));
    }
  }
}

}  // namespace
}  // namespace parley::samples
