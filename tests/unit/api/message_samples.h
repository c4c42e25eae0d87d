// The samples of messages in tests/golden/messages/, and the schemas that they belong to.
#pragma once

#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "api/schema/client_codec.h"
#include "api/schema/peer_admin.capnp.h"
#include "tests/catch.h"
#include "tests/paths.h"

namespace parley::samples {

using Values = nlohmann::json;

// "ClusterStatus.Row", "Admin.status$Params".
inline std::string name_of(capnp::Schema schema) {
  const std::string name = schema.getProto().getDisplayName();
  return name.substr(name.find(':') + 1);
}
inline std::string name_of(capnp::StructSchema::Field field) { return field.getProto().getName(); }

// Adds the structs and enums that can be reached from `type`, by their names.
inline void add_types(capnp::Type type, std::map<std::string, capnp::Type>& out) {
  if (type.isList()) add_types(type.asList().getElementType(), out);
  if (type.isEnum()) out.emplace(name_of(type.asEnum()), type);
  if (type.isStruct() && out.emplace(name_of(type.asStruct()), type).second) {
    for (const auto field : type.asStruct().getFields()) add_types(field.getType(), out);
  }
  if (!type.isInterface()) return;
  for (const auto method : type.asInterface().getMethods()) {
    add_types(method.getParamType(), out);
    add_types(method.getResultType(), out);
  }
}

template <typename... Root>
std::map<std::string, capnp::Type> types_of() {
  std::map<std::string, capnp::Type> out;
  (add_types(capnp::Schema::from<Root>(), out), ...);
  return out;
}

// The types of today's parley.capnp and peer_admin.capnp.
inline const std::map<std::string, capnp::Type>& todays_types() {
  using namespace api::peer_schema;
  static const auto types =
      types_of<api::schema::Parley, HintsReply, DropRequest, DropReply, RepairRequest, RepairReply,
               RepairStatusReply, ConflictsRequest, ConflictsReply, ChangeRequest, ChangeReply,
               TakenRequest, TakenReply, RingHistoryReply, LoadReply>();
  return types;
}

// The fields that hold a value: no capabilities, and of a union only the one that is chosen.
inline std::vector<capnp::StructSchema::Field> fields_in(capnp::DynamicStruct::Reader in) {
  std::vector<capnp::StructSchema::Field> out;
  KJ_IF_MAYBE (chosen, in.which()) out.push_back(*chosen);
  for (const auto field : in.getSchema().getNonUnionFields()) {
    if (!field.getType().isInterface()) out.push_back(field);
  }
  return out;
}

// All that today's schema reads, with the defaults of what is missing.
inline Values values_of(const capnp::DynamicValue::Reader& in) {
  using Kind = capnp::DynamicValue;
  Values out;
  switch (in.getType()) {
    case Kind::BOOL: return in.as<bool>();
    case Kind::INT: return in.as<std::int64_t>();
    case Kind::UINT: return in.as<std::uint64_t>();
    case Kind::FLOAT: return in.as<double>();
    case Kind::TEXT: return client::text_of(in.as<capnp::Text>());
    case Kind::DATA: return client::bytes_of(in.as<capnp::Data>());
    case Kind::ENUM:
      KJ_IF_MAYBE (known, in.as<capnp::DynamicEnum>().getEnumerant()) {
        out = client::text_of(known->getProto().getName());
      }
      return out;
    case Kind::LIST:
      out = Values::array();
      for (const auto& item : in.as<capnp::DynamicList>()) out.push_back(values_of(item));
      return out;
    case Kind::STRUCT:
      for (const auto field : fields_in(in.as<capnp::DynamicStruct>())) {
        out[name_of(field)] = values_of(in.as<capnp::DynamicStruct>().get(field));
      }
      return out;
    default: return out;
  }
}

inline void fill_struct(const Values& values, capnp::DynamicStruct::Builder out);

// `out` is a struct or a list, and `place` a field or an index.
template <typename Builder, typename Place>
void fill_place(const Values& value, capnp::Type type, Builder out, Place place) {
  if (type.isList()) {
    const auto list =
        out.init(place, client::count(value.size())).template as<capnp::DynamicList>();
    for (unsigned i = 0; i < list.size(); ++i) {
      fill_place(value[i], type.asList().getElementType(), list, i);
    }
  } else if (type.isStruct()) {
    if constexpr (std::is_integral_v<Place>) {
      fill_struct(value, out[place].template as<capnp::DynamicStruct>());
    } else {
      fill_struct(value, out.init(place).template as<capnp::DynamicStruct>());
    }
  } else if (value.is_string()) {
    const auto text = value.get<std::string>();
    if (type.isEnum())
      return out.set(place, capnp::DynamicEnum(type.asEnum().getEnumerantByName(text)));
    if (type.isData()) return out.set(place, client::data_of(text));
    out.set(place, capnp::Text::Reader(text));
  } else if (value.is_number_unsigned()) {
    out.set(place, value.get<std::uint64_t>());
  } else if (value.is_number()) {
    out.set(place, value.get<double>());
  } else if (value.is_boolean()) {
    out.set(place, value.get<bool>());
  } else {
    out.set(place, capnp::VOID);
  }
}

inline void fill_struct(const Values& values, capnp::DynamicStruct::Builder out) {
  for (const auto& [name, value] : values.items()) {
    const auto field = out.getSchema().getFieldByName(name);
    fill_place(value, field.getType(), out, field);
  }
}

inline Bytes flat_bytes_of(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  return client::bytes_of(words.asBytes());
}

// A flat message, as today's schema reads it.
class Opened {
 public:
  Opened(capnp::StructSchema schema, ByteView bytes)
      : words_(aligned(bytes)),
        message_(words_),
        root(message_.getRoot<capnp::DynamicStruct>(schema)) {}

 private:
  static kj::Array<capnp::word> aligned(ByteView bytes) {
    auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
    std::memcpy(words.asBytes().begin(), bytes.data(), words.asBytes().size());
    return words;
  }
  const kj::Array<capnp::word> words_;
  capnp::FlatArrayMessageReader message_;

 public:
  const capnp::DynamicStruct::Reader root;
};

struct Sample {
  std::string release;  // the name of its file
  std::string name;
  capnp::StructSchema schema = {};
  std::uint64_t id = 0;  // of its type; 0: not released
  Values values = {};
  Bytes bytes = {};
};

inline void read_samples(const std::filesystem::path& path, std::vector<Sample>& out) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string word;
    words >> word;
    if (word == "message") {
      Sample& sample = out.emplace_back(Sample{path.stem(), ""});
      words >> sample.name >> std::hex >> sample.id;
      if (!todays_types().contains(sample.name)) FAIL("no schema has " << sample.name);
      sample.schema = todays_types().at(sample.name).asStruct();
    } else if (word == "values") {
      words >> out.back().values;
    } else if (word == "bytes") {
      words >> word;
      out.back().bytes = from_hex(word).value_or("");
    }
  }
}

// Today's schema writes the bytes of what is not released.
inline std::vector<Sample> all_samples() {
  std::vector<Sample> out;
  for (const auto& file :
       std::filesystem::directory_iterator(source_dir() + "/tests/golden/messages")) {
    if (file.path().extension() == ".txt") read_samples(file.path(), out);
  }
  for (Sample& sample : out) {
    if (sample.release != "unreleased") continue;
    capnp::MallocMessageBuilder message;
    fill_struct(sample.values, message.initRoot<capnp::DynamicStruct>(sample.schema));
    sample.bytes = flat_bytes_of(message);
  }
  return out;
}

}  // namespace parley::samples
