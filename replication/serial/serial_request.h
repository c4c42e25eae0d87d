// What a key's leader is asked, and what it answers. Plain values.
#pragma once

#include <vector>

#include "replication/requests.h"
#include "replication/version/version.h"
#include "values/table.h"

namespace parley::replication {

struct SerialRequest {
  // The numbers travel.
  enum class Kind : std::uint8_t {
    Read,
    Absorb,     // nothing but `plain`
    Write,      // a put, delete or touch
    Commands,   // `write.expiry` is their default
    OpenBatch,  // stores `write.value`, a BatchRecord, unless the key has any version
    Crdt,       // commands that any owner runs without a round: see crdt/crdt_coordinator.h
  };
  Kind kind = Kind::Read;
  WriteRequest write;  // has key, level, op-id and deadline for every kind
  // What a plain request stored or read before it met a promise. The proposal will include it.
  VersionSet plain = {};
  std::vector<Command> commands = {};
  WallTime first_sent = {};  // as in ApplyRequest
  bool is_retry = false;

  // Else it may use the reserve of a full disk.
  bool needs_room() const {
    if (kind != Kind::Commands) return write.value.has_value();
    const auto effect = values::check(commands);
    return !effect || *effect >= values::Effect::Writes;
  }
  bool updates_crdt() const {
    const auto effect = values::check(commands);
    return effect && *effect == values::Effect::Merges;
  }
  std::size_t bytes() const {
    return plain.value_bytes() + (write.value ? write.value->size() : 0) +
           values::size_of(commands);
  }
};

// `now` is set if, and only if, the request came as far as a proposal that was chosen.
struct SerialReply : ApplyReply {
  VersionSet set = {};  // the key, for a read, a failed condition or a batch that was there
  bool needs_later_time = false;  // clocks were set back, and the key takes requests from `now` on

  static SerialReply failure(Error why) {
    SerialReply reply;
    if (why.code == ErrorCode::Unknown) reply.outcome = Outcome::Unknown;
    reply.error = std::move(why);
    return reply;
  }
};

}  // namespace parley::replication
