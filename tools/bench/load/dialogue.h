// One question on a connection of its own, and its answer.
#pragma once

#include <functional>

#include "base/bytes.h"
#include "base/crypto/tls_context.h"
#include "base/ids.h"
#include "base/result.h"

namespace parley::bench {

// Returns a TCP socket. Unless it `blocks`, the connection may not be established yet. The error is
// Unreachable.
Result<int> connect_to(const Endpoint& to, bool blocks);

// All that came until `enough` was satisfied or the other end closed. Unreachable, NoAnswer.
// Refused: TLS has failed.
Result<Bytes> ask_once(const Endpoint& to, ByteView question,
                       const std::function<bool(const Bytes&)>& enough,
                       const crypto::TlsContextPtr& tls = nullptr);

}  // namespace parley::bench
