#include "api/schema/field_codec.h"

#include <kj/debug.h>

#include <algorithm>

#include "api/schema/client_codec.h"

namespace parley::client::wire {

Match match(std::string_view names, capnp::StructSchema schema, std::string_view except) {
  Match out;
  for (std::string& name : split_field_names(names)) {
    out.emplace_back();
    if (name == except) continue;
    for (auto at = name.find('_'); at != std::string::npos; at = name.find('_', at)) {
      name.erase(at, 1);
      if (name[at] >= 'a') name[at] = static_cast<char>(name[at] - 'a' + 'A');
    }
    KJ_IF_MAYBE (field, schema.findFieldByName(name.c_str())) {
      if (field->getProto().getDiscriminantValue() == capnp::schema::Field::NO_DISCRIMINANT)
        out.back() = *field;
    }
  }
  return out;
}

void write_field(const std::string& in, StructBuilder& out, const Field& field) {
  const auto type = field.getProto().getSlot().getType();
  if (type.isData()) return out.set(field, data_of(in));
  if (type.isStruct()) return write_level(in, out.init(field).as<api::schema::Level>());
  const TextFor utf8(in);
  const capnp::Text::Reader text = utf8;
  if (type.isEnum() && field.getType().asEnum().findEnumerantByName(text) == nullptr) return;
  out.set(field, text);
}

void read_field(const ValueReader& in, std::string& out) {
  switch (in.getType()) {
    case capnp::DynamicValue::DATA: out = bytes_of(in.as<capnp::Data>()); break;
    case capnp::DynamicValue::STRUCT: out = read_level(in.as<api::schema::Level>()); break;
    case capnp::DynamicValue::ENUM:
      out = "?";
      KJ_IF_MAYBE (known, in.as<capnp::DynamicEnum>().getEnumerant()) {
        out = text_of(known->getProto().getName());
      }
      break;
    default: out = text_of(in.as<capnp::Text>());
  }
}

void write_field(const std::vector<std::string>& in, StructBuilder& out, const Field& field) {
  write_texts(in, out.init(field, count(in.size())).as<capnp::List<capnp::Text>>());
}

void read_field(const ValueReader& in, std::vector<std::string>& out) {
  out = read_texts(in.as<capnp::List<capnp::Text>>());
}

void write_field(const std::vector<std::uint64_t>& in, StructBuilder& out, const Field& field) {
  auto list = out.init(field, count(in.size())).as<capnp::DynamicList>();
  for (unsigned i = 0; i < in.size(); ++i) list.set(i, in[i]);
}

void read_field(const ValueReader& in, std::vector<std::uint64_t>& out) {
  for (const std::uint64_t number : in.as<capnp::List<std::uint64_t>>()) out.push_back(number);
}

void write_field(const std::optional<std::int64_t>& in, StructBuilder& out, const Field& field) {
  if (in) out.set(field, *in);
}

void write_field(const std::optional<std::uint64_t>& in, StructBuilder& out, const Field& field) {
  if (in) out.set(field, std::min<std::uint64_t>(*in, INT64_MAX));
}

void write_field(Duration in, StructBuilder& out, const Field& field) {
  if (field.getType().isUInt32()) return out.set(field, static_cast<std::uint32_t>(to_millis(in)));
  out.set(field, to_millis(in));
}

void read_field(const ValueReader& in, Duration& out) {
  out = std::chrono::milliseconds(std::max<std::int64_t>(0, in.as<std::int64_t>()));
}

void write_field(WallTime in, StructBuilder& out, const Field& field) { out.set(field, in.millis); }

void read_field(const ValueReader& in, WallTime& out) { out.millis = in.as<std::int64_t>(); }

void write_field(const FaultSpec& in, StructBuilder& out, const Field& field) {
  write_struct(in, out.init(field).as<api::schema::Fault>());
}

void read_field(const ValueReader& in, FaultSpec& out) {
  out = read_struct(in.as<api::schema::Fault>());
}

void read_field(const ValueReader& in, ValueType& out) {
  out = static_cast<ValueType>(in.as<capnp::DynamicEnum>().getRaw());
}

std::optional<std::uint16_t> read_enumerant(const ValueReader& in) {
  if (in.getType() != capnp::DynamicValue::ENUM) return in.as<std::uint16_t>();
  const auto value = in.as<capnp::DynamicEnum>();
  if (value.getEnumerant() == nullptr) return std::nullopt;
  return value.getRaw();
}

void read_id(const ValueReader& in, std::array<std::uint8_t, 16>& out) {
  const auto bytes = in.as<capnp::Data>();
  if (bytes.size() != out.size()) kj::throwFatalException(KJ_EXCEPTION(FAILED, "malformed id"));
  std::copy(bytes.begin(), bytes.end(), out.begin());
}

}  // namespace parley::client::wire
