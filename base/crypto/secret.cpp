#include "base/crypto/secret.h"

#include <openssl/kdf.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/crypto/openssl.h"
#include "base/replace_file.h"
#include "base/text.h"
#include "base/units.h"

namespace parley::crypto {
namespace {

constexpr std::string_view kSecretPrefix = "pls_", kPasswordPrefix = "plk_";
constexpr std::size_t kSecretBytes = 32, kPasswordBytes = 24;
constexpr std::size_t kMaxKeyFileBytes = 1_MiB;

// PowerShell redirects into UTF-16, and some editors begin with a byte order mark. What was copied
// from YAML is indented.
Bytes as_ascii(ByteView file) {
  for (const ByteView mark : {"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}) {
    if (file.starts_with(mark)) file.remove_prefix(mark.size());
  }
  Bytes text;
  for (char c : file) {
    if (c == '\r') c = '\n';
    const bool begins_line = text.empty() || text.back() == '\n';
    if (c != '\0' && !(begins_line && (c == ' ' || c == '\t' || c == '\n'))) text += c;
  }
  return text;
}

// Without comments and quotes.
std::vector<std::string> words_in(ByteView file) {
  Bytes text = as_ascii(file);
  bool in_comment = false;
  for (char& c : text) {
    const bool ends_line = c == '\n';
    in_comment = c == '#' || (in_comment && !ends_line);
    if (in_comment || ends_line || c == '"' || c == '\'' || c == '\t') c = ' ';
  }
  return split_list(text);
}

std::optional<Bytes> bytes_behind(std::string_view prefix, std::string_view word,
                                  std::size_t size) {
  if (!word.starts_with(prefix) || word.size() != prefix.size() + 2 * size) return std::nullopt;
  return from_hex(word.substr(prefix.size()));
}

Error unreadable_key_file(const std::string& path) {
  return invalid("cannot read " + path + ": " + std::strerror(errno));
}

}  // namespace

Secret::Secret(Bytes random32) : bytes_(std::move(random32)) {
  PARLEY_CHECK(bytes_.size() == kSecretBytes);
}

Bytes Secret::derive(std::string_view purpose) const {
  const Bytes info = Bytes("parley 1 ").append(purpose);
  const Owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free> kdf(EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr));
  Bytes out(kSecretBytes, '\0');
  std::size_t size = out.size();
  PARLEY_CHECK(kdf && EVP_PKEY_derive_init(kdf.get()) == 1 &&
               EVP_PKEY_CTX_set_hkdf_md(kdf.get(), EVP_sha256()) == 1 &&
               EVP_PKEY_CTX_set1_hkdf_key(kdf.get(), octets(bytes_), length(bytes_)) == 1 &&
               EVP_PKEY_CTX_add1_hkdf_info(kdf.get(), octets(info), length(info)) == 1 &&
               EVP_PKEY_derive(kdf.get(), writable(out), &size) == 1);
  return out;
}

std::string Secret::fingerprint() const { return to_hex(derive("fingerprint").substr(0, 4)); }
std::string Secret::operator_password() const { return make_password(derive("operator")); }
std::string Secret::text() const { return std::string(kSecretPrefix) + to_hex(bytes_); }

std::string make_password(ByteView random32) {
  PARLEY_CHECK(random32.size() >= kPasswordBytes);
  return std::string(kPasswordPrefix) + to_hex(random32.substr(0, kPasswordBytes));
}

Result<Secrets> parse_secrets(ByteView file) {
  Secrets out;
  for (const std::string& word : words_in(file)) {
    if (word.starts_with(kPasswordPrefix)) {
      return invalid("it holds a user's password, and the cluster's secret begins with pls_");
    }
    auto bytes = bytes_behind(kSecretPrefix, word, kSecretBytes);
    if (!bytes) {
      return invalid(
          "each line must be pls_ and 64 hexadecimal digits, as `parley secret new` prints it");
    }
    Secret secret(std::move(*bytes));
    if (std::ranges::find(out, secret) == out.end()) out.push_back(std::move(secret));
    if (out.size() > 2) return invalid("it holds more than two secrets: delete the oldest");
  }
  if (out.empty()) return invalid("it holds no secret: make one with `parley secret new`");
  return out;
}

Result<std::string> parse_password(ByteView file) {
  const auto words = words_in(file);
  if (words.empty()) return invalid("the password is empty");
  if (words.front().starts_with(kSecretPrefix)) {
    return invalid("that is the cluster's secret and no password: give it by --secret-file");
  }
  const auto bytes = bytes_behind(kPasswordPrefix, words.front(), kPasswordBytes);
  if (!bytes || words.size() > 1) {
    return invalid(
        "a password is plk_ and 48 hexadecimal digits, as `parley user add` and `parley password "
        "new` print it");
  }
  return make_password(*bytes);
}

Result<Bytes> read_key_file(const std::string& path) {
  const Owned<std::FILE, std::fclose> file(std::fopen(path.c_str(), "rbe"));
  if (!file) {
    const bool is_key =
        path.find("-----BEGIN") != path.npos || parse_secrets(path) || parse_password(path);
    return is_key ? invalid("give the name of a file, not its contents")
                  : unreadable_key_file(path);
  }
  Bytes contents;
  std::array<char, 4096> block{};
  while (const std::size_t got = std::fread(block.data(), 1, block.size(), file.get())) {
    contents.append(block.data(), got);
    if (contents.size() > kMaxKeyFileBytes) return invalid(path + " is larger than 1 MiB");
  }
  if (std::ferror(file.get()) != 0) return unreadable_key_file(path);
  return as_ascii(contents);
}

Result<Secrets> read_secrets(const std::string& path) {
  const auto file = read_key_file(path);
  if (!file) return file.error();
  auto secrets = parse_secrets(*file);
  if (!secrets) return invalid(path + ": " + secrets.error().message);
  return secrets;
}

Status write_key_file(const std::string& path, ByteView contents) {
  const Status written = replace_private_file(path, contents);
  return written ? written : invalid(written.error().message);
}

}  // namespace parley::crypto
