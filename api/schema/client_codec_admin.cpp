// The administration half of client_codec.h.
#include <algorithm>

#include "api/schema/client_codec.h"
#include "api/schema/field_codec.h"

namespace parley::client {

using wire::read_fields;
using wire::write_fields;

void write_texts(const std::vector<std::string>& in, capnp::List<capnp::Text>::Builder out) {
  for (unsigned i = 0; i < in.size(); ++i) out.set(i, text_for(in[i]));
}

std::vector<std::string> read_texts(capnp::List<capnp::Text>::Reader in) {
  std::vector<std::string> out;
  out.reserve(in.size());
  for (const auto text : in) out.push_back(text_of(text));
  return out;
}

#define PARLEY_DEFINE_CODEC(Name)                                                                \
  void write_struct(const Name& in, schema::Name::Builder out) { write_fields(in, out); }        \
  void write_rows(const std::vector<client::Name>& in, capnp::List<schema::Name>::Builder out) { \
    wire::write_list(in, out);                                                                   \
  }                                                                                              \
  client::Name read_struct(schema::Name::Reader in) { return read_fields<client::Name>(in); }
PARLEY_ADMIN_STRUCTS(PARLEY_DEFINE_CODEC)
#undef PARLEY_DEFINE_CODEC

void write_struct(const SlotSums& in, schema::Admin::SlotSumsResults::Builder out) {
  write_fields(in, out);
}

SlotSums read_struct(schema::Admin::SlotSumsResults::Reader in) {
  return read_fields<SlotSums>(in);
}

void write_struct(const IntervalSums& in, schema::Admin::IntervalSumsResults::Builder out) {
  write_fields(in, out);
}

IntervalSums read_struct(schema::Admin::IntervalSumsResults::Reader in) {
  return read_fields<IntervalSums>(in);
}

void write_struct(const ConflictPage& in, schema::Admin::ConflictsResults::Builder out) {
  write_fields(in, out);
}

ConflictPage read_struct(schema::Admin::ConflictsResults::Reader in) {
  return read_fields<ConflictPage>(in);
}

void write_struct(const RingOrder& in, schema::RingOrder::Builder out) { write_fields(in, out); }

std::optional<RingOrder> read_struct(schema::RingOrder::Reader in) {
  if (in.getWord() > schema::RingOrder::Word::ABORT_RACKS) return std::nullopt;
  return read_fields<RingOrder>(in);
}

Status check_fault(const FaultSpec& spec) {
  const auto check = [](const char* what, const std::string& word,
                        std::initializer_list<std::string_view> words) -> Status {
    if (std::find(words.begin(), words.end(), word) != words.end()) return Done{};
    return Error{ErrorCode::InvalidArgument, std::string("no ") + what + " '" + word + "'"};
  };
  if (Status kind = check("fault", spec.kind, {"link", "slow_disk", "skew", "pause"}); !kind)
    return kind;
  if (Status way = check("direction", spec.direction, {"both", "out", "in"}); !way) return way;
  return check("traffic", spec.traffic, {"all", "peer", "gossip"});
}

void write_struct(const FaultSpec& in, schema::Fault::Builder out) {
  FaultSpec spec = in;
  spec.delay_ms = std::min<std::uint64_t>(in.delay_ms, UINT32_MAX);
  spec.jitter_ms = std::min<std::uint64_t>(in.jitter_ms, UINT32_MAX);
  write_fields(spec, out);
  if (spec.kind == "link") return write_fields(spec, out.initLink());
  if (spec.kind == "slow_disk") return write_fields(spec, out.initSlowDisk());
  if (spec.kind == "skew") return out.setSkewMs(spec.skew_ms);
  out.setPause();
}

FaultSpec read_struct(schema::Fault::Reader in) {
  auto out = read_fields<FaultSpec>(in);
  switch (in.which()) {
    case schema::Fault::LINK: out.kind = "link"; return read_fields(in.getLink(), out);
    case schema::Fault::SLOW_DISK:
      out.kind = "slow_disk";
      return read_fields(in.getSlowDisk(), out);
    case schema::Fault::SKEW_MS:
      out.kind = "skew";
      out.skew_ms = in.getSkewMs();
      break;
    case schema::Fault::PAUSE: out.kind = "pause"; break;
    default: out.kind = "?";  // of a newer peer
  }
  return out;
}

}  // namespace parley::client
