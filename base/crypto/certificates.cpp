#include "base/crypto/certificates.h"

#include <openssl/bn.h>

#include <array>
#include <set>

#include "base/ids.h"

namespace parley::crypto {
namespace {

constexpr std::string_view kRootName = "Parley root ";

struct Extension {
  int id;
  std::string value;
};

// `issuer`: null for one that signs itself.
Identity certify(KeyPair key, const std::string& name, const Identity* issuer,
                 const std::vector<Extension>& extensions) {
  Identity out{std::move(key), Certificate(X509_new())};
  if (issuer == nullptr) issuer = &out;
  X509* const made = out.certificate.get();
  const Owned<BIGNUM, BN_free> serial(BN_new());
  PARLEY_CHECK(out.key && made != nullptr && serial &&
               BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
               BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) != nullptr);
  PARLEY_CHECK(X509_set_version(made, X509_VERSION_3) == 1 &&
               X509_set_pubkey(made, out.key.get()) == 1 &&
               ASN1_TIME_set_string_X509(X509_getm_notBefore(made), "19700101000000Z") == 1 &&
               ASN1_TIME_set_string_X509(X509_getm_notAfter(made), "99991231235959Z") == 1);
  PARLEY_CHECK(X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_ASC,
                                          octets(name), length(name), -1, 0) == 1 &&
               X509_set_issuer_name(made, X509_get_subject_name(issuer->certificate.get())) == 1);
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer->certificate.get(), made, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_nconf_nid(nullptr, &context, id, value.c_str()));
    PARLEY_CHECK(extension && X509_add_ext(made, extension.get(), -1) == 1);
  }
  const bool hashes_itself = EVP_PKEY_is_a(issuer->key.get(), "ED25519") == 1;
  PARLEY_CHECK(X509_sign(made, issuer->key.get(), hashes_itself ? nullptr : EVP_sha256()) > 0);
  return out;
}

// As an ECPrivateKey of RFC 5915, for which OpenSSL computes the public half.
KeyPair p256_key(Bytes scalar) {
  scalar[0] = static_cast<char>(scalar[0] & 0x7f);  // below the order of the curve
  const Bytes der =
      "\x30\x31\x02\x01\x01\x04\x20" + scalar + "\xa0\x0a\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07";
  const unsigned char* at = octets(der);
  return KeyPair(d2i_PrivateKey(EVP_PKEY_EC, nullptr, &at, length(der)));
}

}  // namespace

Identity peer_identity(const Secret& secret) {
  const Bytes seed = secret.derive("peer key");
  KeyPair key(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, octets(seed), seed.size()));
  return certify(std::move(key), "Parley peer", nullptr, {});
}

Identity root_identity(const Secret& secret) {
  return certify(p256_key(secret.derive("root key")), std::string(kRootName) + secret.fingerprint(),
                 nullptr,
                 {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                  {NID_key_usage, "critical,keyCertSign"},
                  {NID_subject_key_identifier, "hash"}});
}

Identity server_identity(const Secret& secret, const std::vector<std::string>& names) {
  std::string listed = std::string("DNS:") + kNodeName;
  for (const std::string& name : std::set(names.begin(), names.end())) {
    listed += (is_numeric_address(name) ? ",IP:" : ",DNS:") + name;
  }
  const Identity root = root_identity(secret);
  return certify(KeyPair(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")), "Parley node", &root,
                 {{NID_basic_constraints, "critical,CA:FALSE"},
                  {NID_key_usage, "critical,digitalSignature"},
                  {NID_ext_key_usage, "serverAuth"},
                  {NID_subject_key_identifier, "hash"},
                  {NID_authority_key_identifier, "keyid:always"},
                  {NID_subject_alt_name, listed}});
}

bool is_derived_root(const X509& certificate) {
  std::array<char, 64> name{};
  X509_NAME_get_text_by_NID(X509_get_subject_name(&certificate), NID_commonName, name.data(),
                            name.size());
  const std::string_view text(name.data());
  return text.starts_with(kRootName) && text.size() == kRootName.size() + 8 &&
         from_hex(text.substr(kRootName.size()));
}

Bytes peer_key_of(const X509* certificate) {
  const EVP_PKEY* key = certificate == nullptr ? nullptr : X509_get0_pubkey(certificate);
  if (key == nullptr || EVP_PKEY_is_a(key, "ED25519") != 1) return {};
  Bytes out(32, '\0');
  std::size_t size = out.size();
  return EVP_PKEY_get_raw_public_key(key, writable(out), &size) == 1 ? out : Bytes();
}

Result<std::vector<Certificate>> parse_certificates(const std::string& pem) {
  const Bio in(BIO_new_mem_buf(pem.data(), length(pem)));
  std::vector<Certificate> out;
  while (X509* one = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)) out.emplace_back(one);
  const bool is_whole = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string reason = take_error();
  if (!is_whole) return invalid("a certificate is damaged or cut off (" + reason + ")");
  if (out.empty())
    return invalid(
        "there is no certificate in PEM form (BEGIN CERTIFICATE): if the file is DER, convert it "
        "with `openssl x509`; if it is the key, swap the files");
  return out;
}

std::string to_pem(const X509& certificate) {
  const Bio out(BIO_new(BIO_s_mem()));
  PARLEY_CHECK(out && PEM_write_bio_X509(out.get(), &certificate) == 1);
  char* text = nullptr;
  const auto size = BIO_get_mem_data(out.get(), &text);
  return {text, static_cast<std::size_t>(size)};
}

}  // namespace parley::crypto
