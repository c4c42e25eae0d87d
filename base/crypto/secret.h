// The secret of a cluster, from which all its keys are derived, and the passwords of its users.
// Both are random, so neither needs a slow hash. No error here quotes its input.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace parley::crypto {

class Secret {
 public:
  explicit Secret(Bytes random32);
  bool operator==(const Secret&) const = default;

  // 32 bytes by HKDF-SHA256. Nodes of all versions must agree on each purpose.
  Bytes derive(std::string_view purpose) const;
  // Eight hexadecimal digits, which may be shown.
  std::string fingerprint() const;
  std::string operator_password() const;
  // Its line in a file.
  std::string text() const;

 private:
  Bytes bytes_;
};

// One, or two during a rotation. The first is used, and both are accepted.
using Secrets = std::vector<Secret>;

std::string make_password(ByteView random32);

// Both take files as editors and shells save them. Error: InvalidArgument.
Result<Secrets> parse_secrets(ByteView file);
Result<std::string> parse_password(ByteView file);

// A small file with a secret, a password or certificates, as ASCII. It may be a pipe.
Result<Bytes> read_key_file(const std::string& path);
Result<Secrets> read_secrets(const std::string& path);
// Replaces the file durably and at once. Only its owner can read it.
Status write_key_file(const std::string& path, ByteView contents);

}  // namespace parley::crypto
