// The table of verbs. Help, completion, suggestions, the shell and dispatch all follow from it.
#pragma once

#include <cstdint>
#include <span>

#include "base/units.h"

namespace parley::cli {

struct Verb;

// What is made ready before a verb runs. Each step includes those before it.
enum class Needs : std::uint8_t {
  Nothing,
  Endpoints,  // -e or PARLEY_ENDPOINTS is read
  Login,      // the password or the secret is read
  Cluster,    // a client is made, and the shell offers the verb
};

using Traits = std::uint32_t;
// A shell gives the verb its level of writes, and an output that fails is reported as "was done".
inline constexpr Traits kWrites = 1U << 0U;
// The verb is refused without --yes.
inline constexpr Traits kDestructive = 1U << 1U;
// The verb takes long, so outside a shell it goes on through other nodes than the named ones.
inline constexpr Traits kLearnsRing = 1U << 2U;
// The verb runs until it is stopped. Even in a shell it has its own client, which learns the ring.
inline constexpr Traits kStreams = 1U << 3U;
// The verb's requests give way to others under overload.
inline constexpr Traits kBackground = 1U << 4U;
// The verb's check reads the endpoints and the login itself (security/credentials.h).
inline constexpr Traits kOwnLogin = 1U << 5U;
// Standard output holds the answer even if the verb ends with kConflict.
inline constexpr Traits kPrintsSiblings = 1U << 6U;
// A shell names this as its reason for refusing the verb.
inline constexpr Traits kRunsProgram = 1U << 7U;
// A shell offers the verb although it needs no cluster.
inline constexpr Traits kInShell = 1U << 8U;
// A shell also offers the verb by its last word alone.
inline constexpr Traits kShellShortcut = 1U << 9U;
// A shell's help leaves the verb out.
inline constexpr Traits kUnlisted = 1U << 10U;
// A shell reads the names of the keyspaces again afterwards, for completion.
inline constexpr Traits kKeyspaceNames = 1U << 11U;

struct VerbRow {
  const char* name = "";  // "put", or "hints drop" for a verb below an earlier one
  void (*declare)(Verb&) = nullptr;
  const char* group = "";  // the heading in the help of the verb above
  Needs needs = Needs::Nothing;
  Duration timeout = 2s;  // without --timeout
  Traits traits = 0;
  // What other programs call it, each perhaps with the arguments that it takes here:
  // "set, setex: KEY VALUE --ttl TIME". These are suggested, and not accepted.
  const char* aliases = "";

  bool has(Traits any) const { return (traits & any) != 0; }
  bool is_in_shell() const { return needs == Needs::Cluster || has(kInShell); }
};

std::span<const VerbRow> verb_rows();

}  // namespace parley::cli
