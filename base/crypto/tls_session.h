// TlsSession: one end of a TLS connection. Bytes go in and come out; it has no socket.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/crypto/tls_context.h"

struct ssl_st;

namespace parley::crypto {

// The types of the records with which TLS can begin. No other protocol of Parley begins so.
inline constexpr char kTlsAlert = 0x15, kTlsHandshake = 0x16;

class TlsSession {
 public:
  // `dialled`: the host, for the end that has connected. Its first output is there at once.
  TlsSession(TlsContextPtr context, std::optional<std::string> dialled);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Takes what has arrived, cut anywhere, and appends what that completes to `plain`. After an
  // error only take_output() may follow. NoAnswer: the other end has closed; else Refused.
  Status read(ByteView arrived, Bytes& plain);
  // The other end has proved what the context demands.
  bool is_established() const { return is_established_; }
  // It is between nodes, and has failed because one does not accept the secret of the other.
  bool met_other_secret() const { return met_other_secret_; }
  // Only then.
  Status write(ByteView plain);
  void close();
  Bytes peer_key() const;

  // What is to be sent.
  Bytes take_output() { return std::exchange(buffers_.out, {}); }

  struct Buffers {
    ByteView in;
    Bytes out;
  };

 private:
  Status shake_hands();
  Status check_name(const std::string& dialled) const;
  Status outcome(int returned);

  const TlsContextPtr context_;
  const std::optional<std::string> dialled_;
  ssl_st* const ssl_;
  Buffers buffers_;
  bool is_established_ = false, met_other_secret_ = false;
  std::uint64_t records_ = 0;  // written with the present key
};

}  // namespace parley::crypto
