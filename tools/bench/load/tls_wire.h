// Another wire inside TLS. The requests of one batch share their records.
#pragma once

#include <memory>

#include "base/crypto/tls_context.h"
#include "tools/bench/load/wire.h"

namespace parley::bench {

// `context` has a derived root, under which the name of a node does not count.
std::unique_ptr<Wire> tls_wire(std::unique_ptr<Wire> inner, crypto::TlsContextPtr context);

}  // namespace parley::bench
