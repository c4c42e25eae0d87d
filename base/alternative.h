// What a request that has failed for lack of a majority can use instead. Every such error gets its
// last words here, so that all ports agree with docs/concepts/availability.md. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace parley {

enum class Alternative : std::uint8_t {
  LevelOne,
  LocalLevel,
  ListAtOne,
  SingleWrites,
  PlainWrites,
  CrdtCounter,
  CrdtSet,
  RowsOrMap,
  NoLock,
  RandomIds,
  Polling,
  Backup,
  ExportAtOne,
  ImportAtOne,
  SameKeyspaces,
};

struct AlternativeWords {
  std::string_view what;
  std::string_view how = {}, how_in_redis = {};

  std::string text(std::string_view spelling) const {
    const std::string lead = std::string(kLead).append(what);
    return spelling.empty() ? lead : lead + " (" + std::string(spelling) + ")";
  }
  static constexpr std::string_view kLead = "; available instead: ";
};

// They are in the order of the enum. None contains a semicolon, which ends it in a message.
inline constexpr auto kAlternativeWords = std::to_array<AlternativeWords>({
    {"the level one, which needs a single replica", "", "PARLEY.LEVEL READ one WRITE one"},
    {"the level local_quorum while most of this centre is up, or the level one", "",
     "PARLEY.LEVEL chooses them"},
    {"the level one, at which keys may be missing", "",
     "PARLEY.LEVEL READ one, or LEVEL one in Parley's own commands"},
    {"single writes at the level one", "", "SET, MSET or DEL without MULTI"},
    {"plain writes of keys that are not serial, at the level one", "",
     "SET without a condition, or DEL"},
    {"a CRDT counter at the level one, in a keyspace that keeps siblings", "the command ADD",
     "PARLEY.ADD"},
    {"a CRDT set at the level one, in a keyspace that keeps siblings", "the command ADDMEMBER",
     "PARLEY.ADDMEMBER"},
    {"a row for each field at the level one, or a CRDT map in a keyspace that keeps siblings",
     "the commands SETFIELD and ADDTOFIELD",
     "SET and PARLEY.RANGE, or PARLEY.SETFIELD and PARLEY.ADDTOFIELD"},
    {"work that is safe without a lock, since only one side of a cut can have it"},
    {"random ids, such as UUIDs"},
    {"polling by reads or scans at the level one"},
    {"a backup while a majority is up, or an export at the level one", "parley export -c one"},
    {"an export at the level one, at which keys may be missing", "parley export -c one"},
    {"an import at the level one", "parley import -c one"},
    {"reads and writes in the existing keyspaces"},
});
static_assert(kAlternativeWords.size() == static_cast<std::size_t>(Alternative::SameKeyspaces) + 1);

// An outcome is also unknown for other causes, where another request could do the work twice or
// hide a wrong clock. So an error gets no advice unless its maker has asked for that, which a node
// of 0.6 never does.
inline bool may_lack_majority(const Error& error) {
  return error.code == ErrorCode::Unavailable || error.lacks_majority;
}

inline Error for_lack_of_majority(ErrorCode code, std::string message,
                                  std::int64_t retry_after_ms = 0) {
  return {code, std::move(message), retry_after_ms, true};
}

// The error of a request that has failed for this cause after it was sent. `consequence` ends the
// message.
inline Error unknown_after(const Error& cause, std::string_view consequence = {}) {
  const bool is_unheard = cause.code == ErrorCode::NoAnswer || cause.code == ErrorCode::Unreachable;
  return {ErrorCode::Unknown, std::string(cause.message).append(consequence), 0,
          is_unheard || may_lack_majority(cause)};
}

// The beginning of the message stays, since programs may match it. An alternative that a step of
// the request has named is replaced.
inline void put_alternative(std::string& message, Alternative alternative) {
  if (const auto at = message.find(AlternativeWords::kLead); at != std::string::npos)
    message.erase(at, std::min(message.find(';', at + 1), message.size()) - at);
  if (message.find("majority") == std::string::npos) message += "; this needs a majority";
  const AlternativeWords& words = kAlternativeWords.at(static_cast<std::size_t>(alternative));
  message += words.text(words.how);
}

// For the error of a request that needs a majority. Its code stays.
inline void name_alternative(Error& error, Alternative alternative) {
  if (may_lack_majority(error)) put_alternative(error.message, alternative);
}

inline Error with_alternative(Error error, Alternative alternative) {
  name_alternative(error, alternative);
  return error;
}

// For a program whose own user cannot follow what a node has named. Other errors stay as they are,
// so clients need not be told Error::lacks_majority.
inline Error with_other_alternative(Error error, Alternative alternative) {
  if (error.message.find(AlternativeWords::kLead) != std::string::npos)
    put_alternative(error.message, alternative);
  return error;
}

// The Redis port has other names for commands and levels.
inline std::string in_redis_words(std::string message) {
  const auto at = message.find(AlternativeWords::kLead);
  if (at == std::string::npos) return message;
  for (const AlternativeWords& words : kAlternativeWords) {
    const std::string usual = words.text(words.how);
    if (message.compare(at, usual.size(), usual) == 0)
      return message.replace(at, usual.size(), words.text(words.how_in_redis));
  }
  return message;
}

}  // namespace parley
