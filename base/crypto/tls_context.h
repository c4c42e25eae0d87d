// TlsContext: what one end of TLS connections shows, and whom it accepts. It never changes; a
// rotation makes a new one. All use TLS 1.3 alone, and resume no session.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/crypto/secret.h"

struct ssl_ctx_st;

namespace parley::crypto {

struct TlsContext {
  std::shared_ptr<ssl_ctx_st> openssl;
  std::shared_ptr<ssl_ctx_st> derived = {};  // of a server that shows the operator's certificate
  std::vector<Bytes> peer_keys = {};         // between nodes: the other end must prove one
  std::vector<std::string> names = {};       // of a client: the server must have one
  bool has_derived_root = false;             // of a client

  bool accepts_peer(ByteView key) const;
};
using TlsContextPtr = std::shared_ptr<const TlsContext>;

// A certificate with its chain, and its private key, as PEM.
struct OwnCertificate {
  std::string chain, key;
  bool operator==(const OwnCertificate&) const = default;
};
// InvalidArgument says why a server could not use it.
Status check_certificate(const OwnCertificate& own);
// The same for a handshake in memory, since OpenSSL also loads keys that TLS 1.3 cannot use.
Status try_handshake(const OwnCertificate& own);

// For both ends between nodes.
TlsContextPtr peer_context(const Secrets& secrets);
// For the clients' ports. `own` is empty, or has passed check_certificate().
TlsContextPtr server_context(const Secret& secret, const std::vector<std::string>& names,
                             const OwnCertificate& own = {});
// `roots`: PEM, or empty for those of the system. Under a derived root every node is accepted.
// Under another, a node must be certified for one of `names`, or for the host that is dialled.
Result<TlsContextPtr> client_context(const std::string& roots, std::vector<std::string> names);

// As PEM, one for each secret.
std::string root_certificates(const Secrets& secrets);
// The certificates of a file, without whatever else it holds.
Result<std::string> read_certificates(const std::string& path);

}  // namespace parley::crypto
