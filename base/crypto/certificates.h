// The certificates that follow from a secret. They are made in memory, and are valid from 1970 to
// 9999, so that no clock can stop a cluster. For the sources of this folder.
#pragma once

#include <string>
#include <vector>

#include "base/crypto/openssl.h"
#include "base/crypto/secret.h"

namespace parley::crypto {

// Every node's derived certificate has this name. A client that asks for it by SNI gets that
// certificate even if the operator has given another.
inline constexpr const char* kNodeName = "node.parley.invalid";

struct Identity {
  KeyPair key;
  Certificate certificate;
};

// Ed25519, the same key on all nodes. Only that key counts, and nothing else in the certificate.
Identity peer_identity(const Secret& secret);
// P-256, which browsers take. Key and name are the same each time; serial and signature are not.
Identity root_identity(const Secret& secret);
// A fresh key, which the root certifies for these host names and addresses.
Identity server_identity(const Secret& secret, const std::vector<std::string>& names);

bool is_derived_root(const X509& certificate);
// Empty unless it is an Ed25519 key.
Bytes peer_key_of(const X509* certificate);

// Text around the certificates is skipped. InvalidArgument: there is none, or one is damaged.
Result<std::vector<Certificate>> parse_certificates(const std::string& pem);
std::string to_pem(const X509& certificate);

}  // namespace parley::crypto
