// Whether clients can use the operator's certificate, as far as a node can tell. It knows neither
// their roots nor the names that they dial. So it follows the issuers from the first certificate as
// far as the file has them, trusts the last one, and verifies that path as a client would. Other
// certificates in the file are ignored, as clients ignore them.
#pragma once

#include "base/crypto/tls_context.h"
#include "base/units.h"

namespace parley::crypto {

// InvalidArgument says why they cannot. `in_use` is what it would replace, which may show that an
// intermediate certificate was left out.
Status check_for_clients(const OwnCertificate& own, WallTime now,
                         const OwnCertificate& in_use = {});

// When the first certificate of that path expires. 0: there is none.
WallTime expiry_of(const OwnCertificate& own);

}  // namespace parley::crypto
