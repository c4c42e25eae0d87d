// A struct with a list of fields (field_list.h) is written to a Cap'n Proto struct, and read from
// one, by the names of the fields. A field that only one side has is left alone, so the same list
// serves clients, peers and the console. The members of a union are left to the caller.
//
// Reading throws kj::Exception for a malformed message. Names are matched at run time, which suits
// the messages of operators and is too slow for requests about keys.
#pragma once

#include <capnp/dynamic.h>

#include <optional>
#include <type_traits>

#include "api/schema/admin_fields.h"
#include "base/ids.h"
#include "base/units.h"

namespace parley::client::wire {

using StructBuilder = capnp::DynamicStruct::Builder;
using StructReader = capnp::DynamicStruct::Reader;
using ValueReader = capnp::DynamicValue::Reader;
using Field = capnp::StructSchema::Field;

// A match holds the schema's field for each position of a list. The rows of a table share one.
using Match = std::vector<std::optional<Field>>;
Match match(std::string_view names, capnp::StructSchema schema, std::string_view except = {});

// Each type of member has a write_field() and a read_field().
template <typename T>
void write_field(const T& in, StructBuilder& out, const Field& field);
template <typename T>
void read_field(const ValueReader& in, T& out);

// A string stands for Text, Data, a Level, or the name of an enumerant ("?" if that is unknown).
void write_field(const std::string& in, StructBuilder& out, const Field& field);
void read_field(const ValueReader& in, std::string& out);
void write_field(const std::vector<std::string>& in, StructBuilder& out, const Field& field);
void read_field(const ValueReader& in, std::vector<std::string>& out);
void write_field(const std::vector<std::uint64_t>& in, StructBuilder& out, const Field& field);
void read_field(const ValueReader& in, std::vector<std::uint64_t>& out);
// An optional number is an Int64 whose default, -1, means none.
void write_field(const std::optional<std::int64_t>& in, StructBuilder& out, const Field& field);
void write_field(const std::optional<std::uint64_t>& in, StructBuilder& out, const Field& field);
template <typename T>
void read_field(const ValueReader& in, std::optional<T>& out) {
  if (const auto number = in.as<std::int64_t>(); number != -1) out = static_cast<T>(number);
}
// Times are milliseconds. A negative duration is read as zero.
void write_field(Duration in, StructBuilder& out, const Field& field);
void read_field(const ValueReader& in, Duration& out);
void write_field(WallTime in, StructBuilder& out, const Field& field);
void read_field(const ValueReader& in, WallTime& out);
void write_field(const FaultSpec& in, StructBuilder& out, const Field& field);
void read_field(const ValueReader& in, FaultSpec& out);
// A newer peer's type keeps its number. Other unknown enumerants leave the member as it is.
void read_field(const ValueReader& in, ValueType& out);
std::optional<std::uint16_t> read_enumerant(const ValueReader& in);

template <typename Tag>
void write_field(const Id128<Tag>& in, StructBuilder& out, const Field& field) {
  out.set(field, capnp::Data::Reader(in.octets.data(), in.octets.size()));
}
void read_id(const ValueReader& in, std::array<std::uint8_t, 16>& out);
template <typename Tag>
void read_field(const ValueReader& in, Id128<Tag>& out) {
  read_id(in, out.octets);
}

template <typename T>
void write_field(const std::vector<T>& in, StructBuilder& out, const Field& field);
template <typename T>
void read_field(const ValueReader& in, std::vector<T>& out);

struct MemberWriter {
  StructBuilder& out;
  const Match& fields;
  void operator()(std::size_t position, const auto& member) const {
    if (fields[position]) write_field(member, out, *fields[position]);
  }
};

struct MemberReader {
  const StructReader& in;
  const Match& fields;
  void operator()(std::size_t position, auto& member) const {
    if (fields[position]) read_field(in.get(*fields[position]), member);
  }
};

// `except` names a field that means something else in this schema.
template <typename T>
void write_fields(const T& in, StructBuilder out, std::string_view except = {}) {
  FieldList<T>::visit(in, MemberWriter{out, match(FieldList<T>::kNames, out.getSchema(), except)});
}

template <typename T>
T read_fields(const StructReader& in, T out = {}) {
  FieldList<T>::visit(out, MemberReader{in, match(FieldList<T>::kNames, in.getSchema())});
  return out;
}

template <typename T>
void write_list(const std::vector<T>& in, capnp::DynamicList::Builder out) {
  const Match fields = match(FieldList<T>::kNames, out.getSchema().getStructElementType());
  for (unsigned i = 0; i < in.size(); ++i) {
    StructBuilder row = out[i].as<capnp::DynamicStruct>();
    FieldList<T>::visit(in[i], MemberWriter{row, fields});
  }
}

template <typename T>
std::vector<T> read_list(const capnp::DynamicList::Reader& in) {
  const Match fields = match(FieldList<T>::kNames, in.getSchema().getStructElementType());
  std::vector<T> out(in.size());
  for (unsigned i = 0; i < in.size(); ++i)
    FieldList<T>::visit(out[i], MemberReader{in[i].as<capnp::DynamicStruct>(), fields});
  return out;
}

template <typename T>
void write_field(const std::vector<T>& in, StructBuilder& out, const Field& field) {
  const auto size = static_cast<unsigned>(in.size());
  write_list(in, out.init(field, size).template as<capnp::DynamicList>());
}

template <typename T>
void read_field(const ValueReader& in, std::vector<T>& out) {
  out = read_list<T>(in.as<capnp::DynamicList>());
}

template <typename T>
void write_field(const T& in, StructBuilder& out, const Field& field) {
  if constexpr (std::is_arithmetic_v<T>) {
    out.set(field, in);
  } else if constexpr (std::is_enum_v<T>) {
    out.set(field, static_cast<std::uint16_t>(in));
  } else {
    write_fields(in, out.init(field).as<capnp::DynamicStruct>());
  }
}

template <typename T>
void read_field(const ValueReader& in, T& out) {
  if constexpr (std::is_arithmetic_v<T>) {
    out = in.as<T>();
  } else if constexpr (std::is_enum_v<T>) {
    if (const auto number = read_enumerant(in)) out = static_cast<T>(*number);
  } else {
    out = read_fields<T>(in.as<capnp::DynamicStruct>());
  }
}

}  // namespace parley::client::wire
