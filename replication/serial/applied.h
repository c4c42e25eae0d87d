// Execution::Applied: the result of one operation, as the ResultLog keeps it. A value; pure.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "base/codec.h"
#include "replication/serial/command_bytes.h"
#include "replication/serial/execution.h"

namespace parley::replication {

struct Execution::Applied {
  std::optional<Error> error = {};
  bool has_changed = false;
  Dot dot = {};  // of the version that it wrote or found; the counter is 0 if there is none
  std::optional<Touched> touched = {};
  std::vector<CommandReply> replies = {};

  enum Flag : std::uint8_t { kError = 1, kChanged = 2, kPlainDot = 4, kTouched = 8 };

  static constexpr const char* kOutdatedError =
      "an earlier attempt has changed nothing, and its reply was too old to be kept";

  Bytes encode() const {
    const bool is_plain = dot.counter != 0 && dot.actor != serial_actor();
    ByteWriter out;
    out.number(static_cast<std::uint8_t>((error ? kError : 0) | (has_changed ? kChanged : 0) |
                                         (is_plain ? kPlainDot : 0) | (touched ? kTouched : 0)));
    if (error) {
      out.number(static_cast<std::uint16_t>(error->code));
      out.sized(ByteView(error->message).substr(0, kMaxResultBytes / 2));
      return out.take();
    }
    out.number(dot.counter);
    if (is_plain) {
      out.raw(dot.actor.storage.view());
      out.number(dot.actor.epoch);
    }
    if (touched) {
      out.number(touched->values);
      out.number(static_cast<std::uint8_t>(touched->had_expiry));
      out.sized(touched->value);
      out.number(touched->bytes);
      out.number(static_cast<std::uint8_t>(touched->type));
    }
    write_replies(out, replies);
    out.raw(encode_resp3_types(replies));
    return out.take();
  }

  static Applied decode(ByteView bytes) {
    ByteReader in(bytes);
    const auto flags = in.number<std::uint8_t>();
    if ((flags & kError) != 0)
      return Applied{Error{ErrorCode{in.number<std::uint16_t>()}, Bytes(in.sized())}};
    Applied out{
        std::nullopt, (flags & kChanged) != 0, {serial_actor(), in.number<std::uint64_t>()}};
    if ((flags & kPlainDot) != 0) {
      out.dot.actor = {StorageId::from_bytes(in.raw(sizeof(StorageId))).value_or(StorageId{}),
                       in.number<std::uint64_t>()};
    }
    if ((flags & kTouched) != 0) {
      out.touched =
          Touched{in.number<std::uint32_t>(), in.number<std::uint8_t>() != 0, Bytes(in.sized()),
                  in.number<std::uint32_t>(), ValueType{in.number<std::uint8_t>()}};
    }
    if (read_replies(in, out.replies)) {
      decode_resp3_types(in.raw(in.left()), out.replies);
      return out;
    }
    return Applied{
        Error{ErrorCode::Unknown,
              "an earlier attempt was applied, but its reply was too large or too old to be kept: "
              "do not send it again"}};
  }

  // The message of an error may quote a value too, as that of a script or of a taken lock does.
  bool may_show_value() const {
    return (error && error->message != kOutdatedError) || (touched && !touched->value.empty()) ||
           std::ranges::any_of(replies, may_quote_value);
  }

  // A retry still learns whether anything was written.
  static Bytes without_value(ByteView result) {
    const Applied whole = decode(result);
    if (whole.has_changed) return {};
    const ErrorCode code = whole.error ? whole.error->code : ErrorCode::Refused;
    return Applied{Error{code, kOutdatedError}}.encode();
  }

  // Only the replies that say yes, no or nothing are sure to have no part of a value.
  static bool may_quote_value(const CommandReply& reply) {
    const bool is_ok = reply.kind == CommandReply::Kind::Status && reply.text == "OK";
    return (!reply.text.empty() && !is_ok) || (reply.integer != 0 && reply.integer != 1) ||
           std::ranges::any_of(reply.items, may_quote_value);
  }
};

}  // namespace parley::replication
