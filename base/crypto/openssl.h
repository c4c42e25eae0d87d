// What the sources of this folder share about OpenSSL. No other file includes it.
#pragma once

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/check.h"

namespace parley::crypto {

template <auto Free>
struct FreeWith {
  void operator()(auto* object) const { Free(object); }
};
template <typename T, auto Free>
using Owned = std::unique_ptr<T, FreeWith<Free>>;

using KeyPair = Owned<EVP_PKEY, EVP_PKEY_free>;
using Certificate = Owned<X509, X509_free>;
using Bio = Owned<BIO, BIO_free>;

inline const unsigned char* octets(ByteView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
inline unsigned char* writable(Bytes& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}
inline int length(ByteView bytes) { return static_cast<int>(bytes.size()); }

// The first reason in this thread's queue of errors. It empties the queue, as every failed call
// has to: what stays there is taken for a failure of the next TLS read.
inline std::string take_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

}  // namespace parley::crypto
