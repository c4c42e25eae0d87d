// The schema (parley.capnp) and the plain values of both ends (requests.h, admin_rows.h,
// topology.h), one into the other. Reading may throw kj::Exception for a malformed message, as
// every capnp reader does; that belongs to the RPC system, which answers it with an exception.
#pragma once

#include <optional>
#include <vector>

#include "api/schema/admin_rows.h"
#include "api/schema/parley.capnp.h"
#include "api/schema/requests.h"
#include "api/schema/topology.h"
#include "api/schema/users.h"

namespace parley::client {

namespace schema = ::parley::api::schema;

// Batches beyond these are refused by servers, so the library cuts them up.
inline constexpr std::size_t kBatchItemsMost = 1024;
inline constexpr std::size_t kBatchBytesMost = 4_MiB;
// The bits of `needs`. The first is for the level serial and for types.
inline constexpr std::uint8_t kNeedsSerial = 1, kNeedsBeforeWrite = 2, kNeedsAtLeast = 4;
inline constexpr std::uint8_t kKnownNeeds = kNeedsSerial | kNeedsBeforeWrite | kNeedsAtLeast;

inline ByteView view_of(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}
inline Bytes bytes_of(capnp::Data::Reader data) { return Bytes(view_of(data)); }
inline capnp::Data::Reader data_of(ByteView bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()};
}
// As lists of the schema count.
inline unsigned count(std::size_t n) { return static_cast<unsigned>(n); }
inline std::string text_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }

// A Text is UTF-8, and strict readers refuse the whole message where one is not; but users' bytes
// may be in any message, name or note. Each byte that is no UTF-8 becomes U+FFFD.
std::string as_utf8(ByteView text);
// Lives until the setter that it is given to returns.
class TextFor {
 public:
  explicit TextFor(const std::string& text) : text_(text) {
    if (!is_utf8(text)) mended_ = as_utf8(text);
  }
  operator capnp::Text::Reader() const {  // NOLINT(google-explicit-constructor)
    const std::string& text = mended_ ? *mended_ : text_;
    return {text.data(), text.size()};
  }

 private:
  const std::string& text_;
  std::optional<std::string> mended_;
};
inline TextFor text_for(const std::string& text) { return TextFor(text); }

schema::ErrorCode to_schema(ErrorCode code);
// Numbers of a newer peer that are not known here: Internal.
ErrorCode from_schema(schema::ErrorCode code);
void write_failure(const Error& error, schema::Failure::Builder out);
// nullopt for `none`.
std::optional<Error> read_failure(schema::Failure::Reader in);

// A refusal before planning may name no level: then it is the one that was asked for.
template <typename T>
void name_level(T& result, const std::string& asked) {
  if (result.level.empty()) result.level = asked;
}

// InvalidArgument unless it is empty, a level's name, or a number from 1.
Status check_level_text(const std::string& text);
// True for local_quorum and each_quorum.
bool is_dc_level(const std::string& text);
// `text` was checked.
void write_level(const std::string& text, schema::Level::Builder out);
std::string read_level(schema::Level::Reader in);

// Requests; levels were checked. A nil op leaves opId out.
void write_write(ByteView key, const std::optional<Bytes>& value,
                 const std::optional<Bytes>& context, const OpId& op, schema::Write::Builder out);
void write_expiry(const Expiry& expiry, schema::Expiry::Builder out);
Result<Expiry> read_expiry(schema::Expiry::Reader in);
void write_tokens(const std::vector<Bytes>& tokens, capnp::List<capnp::Data>::Builder out);
Value read_value(schema::ReadResult::Value::Reader in);
void write_options(const WriteOptions& options, std::uint32_t timeout_ms,
                   schema::WriteOptions::Builder out);
void write_options(const ReadOptions& options, std::uint32_t timeout_ms,
                   schema::ReadOptions::Builder out);

// The bytes of their keys and patterns.
std::size_t message_bytes(const ScanOptions& options);
std::size_t message_bytes(const Range& range);
void write_scan(const ScanOptions& options, schema::Scan::Builder out);
void write_options(const ScanOptions& options, std::uint32_t timeout_ms,
                   schema::ReadOptions::Builder out);
ScanPage read_page(schema::ScanPage::Reader in);
void write_range(const Range& range, schema::Range::Builder out);
RangePage read_page(schema::RangePage::Reader in);
RangeDeletion read_result(schema::RangeDeletion::Reader in);

// What they take in a message, at most.
std::size_t message_bytes(const std::vector<Command>& commands);
std::size_t message_bytes(const std::vector<CommandReply>& replies);
void write_commands(const std::vector<Command>& commands, schema::Apply::Builder out);
void write_replies(const std::vector<CommandReply>& replies,
                   capnp::List<schema::CommandReply>::Builder out);
ApplyResult read_result(schema::ApplyResult::Reader in);

std::size_t message_bytes(const std::vector<BatchWrite>& writes);
// `default_expiry`, unless it is never, is for puts and touches that name none.
void write_batch(const std::vector<BatchWrite>& writes, const Expiry& default_expiry,
                 schema::Batch::Builder out);
BatchResult read_result(schema::BatchResult::Reader in);

FeedPage read_page(schema::Feed::Page::Reader in);
MessagePage read_page(schema::Subscription::Page::Reader in);

WriteResult read_result(schema::WriteResult::Reader in);
ReadResult read_result(schema::ReadResult::Reader in);
Topology read_topology(schema::Topology::Reader in);
void write_topology(const Topology& topology, schema::Topology::Builder out);

// These structs have the same name in the schema, and their codecs follow from admin_fields.h.
// Levels have to be checked before they are written.
// clang-format off
#define PARLEY_ADMIN_STRUCTS(X) \
  X(ClusterStatus) X(PurgeStatus) X(RingInfo) X(InspectResult) X(NodeInfo) X(KeyspaceInfo) \
  X(KeyspaceList) X(KeyspaceSettings) X(RingPlan) X(RingChange) X(NodeLatencies) \
  X(UserChange) X(ReplicaAddress) X(GossipRow) X(HintRow) X(KeyInterval) X(RepairRow) \
  X(ConflictRow) X(RingEvent) X(FaultRow) X(User) X(NodeSecurity) X(Diagnosis) X(DcStatus) \
  X(DcRemoval) X(DcPlan) X(StopQuestion) X(StopVerdict) X(SlowRequest) \
  X(CompactionRow) X(SnapshotRow)
// clang-format on
#define PARLEY_DECLARE_CODEC(Name)                                                              \
  void write_struct(const Name& in, schema::Name::Builder out);                                 \
  void write_rows(const std::vector<client::Name>& in, capnp::List<schema::Name>::Builder out); \
  client::Name read_struct(schema::Name::Reader in);
PARLEY_ADMIN_STRUCTS(PARLEY_DECLARE_CODEC)
#undef PARLEY_DECLARE_CODEC

void write_struct(const SlotSums& in, schema::Admin::SlotSumsResults::Builder out);
SlotSums read_struct(schema::Admin::SlotSumsResults::Reader in);
void write_struct(const IntervalSums& in, schema::Admin::IntervalSumsResults::Builder out);
IntervalSums read_struct(schema::Admin::IntervalSumsResults::Reader in);
void write_struct(const ConflictPage& in, schema::Admin::ConflictsResults::Builder out);
ConflictPage read_struct(schema::Admin::ConflictsResults::Reader in);

void write_struct(const RingOrder& in, schema::RingOrder::Builder out);
// nullopt: a later version's word.
std::optional<RingOrder> read_struct(schema::RingOrder::Reader in);

// The words of a spec name something that can be sent; whether it can be done the node says.
Status check_fault(const FaultSpec& spec);
void write_struct(const FaultSpec& in, schema::Fault::Builder out);  // checked
FaultSpec read_struct(schema::Fault::Reader in);

void write_texts(const std::vector<std::string>& in, capnp::List<capnp::Text>::Builder out);
std::vector<std::string> read_texts(capnp::List<capnp::Text>::Reader in);

template <typename Struct, typename ListReader>
std::vector<Struct> read_rows(ListReader in) {
  std::vector<Struct> out;
  out.reserve(in.size());
  for (const auto row : in) out.push_back(read_struct(row));
  return out;
}

}  // namespace parley::client
