// Secrets, what is derived from them, sealed messages and TLS without sockets.
#include "base/crypto/seal.h"
#include "base/crypto/tls_session.h"
#include "tests/catch.h"
#include "tests/unit/base/mutated.h"
#include "tests/unit/base/test_keys.h"

namespace parley::crypto {
namespace {

using fake::fails_with, fake::secret, fake::secrets;

std::vector<Bytes> as_people_save(const std::string& word) {
  Bytes little = "\xff\xfe", big = "\xfe\xff", capitals = word;
  for (const char c : word + "\r\n") {
    little += {c, '\0'};
    big += {'\0', c};
  }
  std::replace(capitals.begin(), capitals.end(), 'a', 'A');
  return {word,
          word + "\n",
          word + "\r\n",
          "\n \t" + word + " \n\n",
          "\xef\xbb\xbf" + word,
          little,
          big,
          capitals,
          '"' + word + "\" \r\n",
          "'" + word + "'",
          "# Ren\xc3\xa9's\r" + word + " # since May\n#" + secret('b').text()};
}

TEST_CASE("secret: it and a password are read as editors and shells save them") {
  for (const Bytes& file : as_people_save(secret('z').text())) {
    CAPTURE(to_hex(file));
    const auto read = parse_secrets(file);
    CHECK((read && *read == secrets("z")));
  }
  const std::string password = make_password(Bytes(32, 'z'));
  for (const Bytes& file : as_people_save(password)) {
    CAPTURE(to_hex(file));
    const auto read = parse_password(file);
    CHECK((read && *read == password));
  }
  CHECK(*parse_secrets(secret('b').text() + "\n" + secret('a').text() + "\n" +
                       secret('b').text()) == secrets("ba"));
}

TEST_CASE("secret: a wrong file is refused with its cause, and is not quoted") {
  const std::string text = secret('a').text(), password = make_password(Bytes(32, 'a'));
  const auto says = [](const auto& result, const char* cause) {
    return fails_with(result, cause) && !fails_with(result, "6161");
  };
  for (std::size_t size = 1; size < text.size(); ++size)
    CHECK(says(parse_secrets(text.substr(0, size)), "64 hexadecimal"));
  for (const auto& file :
       {text + "61", text + text, text.substr(4), text.substr(0, 67) + "g", text + "\npls_61"}) {
    CHECK(says(parse_secrets(file), "64 hexadecimal"));
  }
  CHECK(says(parse_secrets(""), "parley secret new"));
  CHECK(says(parse_secrets("#" + text), "no secret"));
  CHECK(says(parse_secrets(password), "password"));
  CHECK(says(parse_secrets(text + "\n" + secret('b').text() + "\n" + secret('c').text()),
             "more than two"));
  CHECK(says(parse_password("\n"), "empty"));
  CHECK(says(parse_password(text), "--secret-file"));
  CHECK(says(parse_password(password.substr(0, 50)), "48 hexadecimal"));
  CHECK(says(parse_password(password + "\n" + password), "48 hexadecimal"));
  CHECK(says(read_secrets(text), "name of a file"));
  CHECK(says(read_key_file(password), "name of a file"));
}

// These values come from the commands kdf, pkey, mac and enc of `openssl`, not from Parley:
//   openssl kdf -keylen 32 -kdfopt digest:SHA256 -kdfopt hexkey:6161...
//     -kdfopt 'info:parley 1 fingerprint' HKDF
TEST_CASE("secret: what is derived from it never changes", "[golden]") {
  const Secret one = secret('a');
  CHECK(one.text() == "pls_6161616161616161616161616161616161616161616161616161616161616161");
  CHECK(one.fingerprint() == "aa646117");
  CHECK(one.operator_password() == "plk_484d4c05a90c6b75ec04f401d20f434f76329ec529e98a3e");
  CHECK(to_hex(peer_context({one})->peer_keys.at(0)) ==
        "285a16a92967c9d3bb0557f1d9aeb5fd95ac10f100bc48266c201323d2bb0788");
  CHECK(to_hex(Seal({one}, "gossip").seal("sixteen bytes ..")) ==
        "8467ceb1ce57ac0b34f0135658026640f0c85137b27ebe70bbc0ef5cc66d1730");
  const Identity root = root_identity(one);
  Bytes der(static_cast<std::size_t>(i2d_X509(root.certificate.get(), nullptr)), '\0');
  unsigned char* at = writable(der);
  i2d_X509(root.certificate.get(), &at);
  CHECK(to_hex(der).find("04828367e71a7dde3dadf504f40f265613d745ee24d0af74127e7f11219413b4e6"
                         "5608e7d4502dfba3f12aa9b50f705a9ae82dee425717c458eaa6f761d51263ba") !=
        der.npos);
  for (const char* part : {"Parley root aa646117", "700101000000Z", "99991231235959Z"})
    CHECK(der.find(part) != der.npos);
}

TEST_CASE("seal: nothing opens after a flipped bit, a cut or an addition") {
  const Seal seal(secrets("ab"), "gossip");
  const Bytes message(GENERATE(1U, 16U, 33U), 'm'), sealed = seal.seal(message);
  CHECK(seal.open(sealed) == message);
  CHECK_FALSE(seal.open(sealed + '\0'));
  for (std::size_t at = 0; at < sealed.size(); ++at) {
    CHECK_FALSE(seal.open(sealed.substr(0, at)));
    CHECK_FALSE(seal.open(sealed.substr(at + 1)));
    for (int bit = 0; bit < 8; ++bit) {
      Bytes altered = sealed;
      altered[at] = static_cast<char>(altered[at] ^ (1 << bit));
      CHECK_FALSE(seal.open(altered));
    }
  }
  CHECK(ERR_peek_error() == 0);
}

TEST_CASE("seal: the first secret seals, and either opens, for one purpose only") {
  const Bytes sealed = Seal(secrets("ab"), "gossip").seal("message");
  CHECK(Seal(secrets("ba"), "gossip").open(sealed) == "message");
  CHECK_FALSE(Seal(secrets("b"), "gossip").open(sealed));
  CHECK_FALSE(Seal(secrets("ab"), "users").open(sealed));
}

struct End {
  TlsSession session;
  Status status = Done{};
  Bytes plain = {};

  void take(ByteView bytes, std::size_t piece = 1'000'000) {
    for (std::size_t at = 0; status && at < bytes.size(); at += piece)
      status = session.read(bytes.substr(at, piece), plain);
  }
};

struct Link {
  Link(TlsContextPtr dials, TlsContextPtr accepts, const std::string& host = "127.0.0.1")
      : client{{std::move(dials), host}}, server{{std::move(accepts), std::nullopt}} {}

  // True: each end has accepted the other.
  bool run(std::size_t piece = 1'000'000) {
    for (int round = 0; round < 3; ++round) {  // one more if they prefer different curves
      server.take(client.session.take_output(), piece);
      client.take(server.session.take_output(), piece);
    }
    return client.session.is_established() && server.session.is_established();
  }

  End client, server;
};

TlsContextPtr peer(std::string_view letters) { return peer_context(secrets(letters)); }

TEST_CASE("TLS session: all arrives, encrypted and in order (cut anywhere)") {
  const std::size_t piece = GENERATE(1U, 2U, 5U, 7U, 100U, 16'406U, 1'000'000U);
  Link link(peer("a"), peer("a"));
  link.server.take(link.client.session.take_output(), piece);
  link.client.take(link.server.session.take_output(), piece);
  Bytes text;
  while (text.size() < 35'000) text += "line " + std::to_string(text.size());
  // The end of the handshake, the data and the goodbye travel together.
  REQUIRE(link.client.session.write(text).ok());
  link.client.session.close();
  const Bytes wire = link.client.session.take_output();
  CHECK(wire.find("line 0line") == wire.npos);
  link.server.take(wire, piece);
  CHECK((link.server.plain == text));
  CHECK(fails_with(link.server.status, "closed"));
}

TEST_CASE("TLS session: nodes connect only if each holds the other's first secret") {
  const std::vector<std::string> files = {"a", "ab", "ba", "b"};  // the steps of a rotation
  for (const auto& dials : files) {
    for (const auto& accepts : files) {
      CAPTURE(dials, accepts);
      const bool fits =
          dials.find(accepts[0]) != dials.npos && accepts.find(dials[0]) != dials.npos;
      Link link(peer(dials), peer(accepts));
      CHECK(link.run() == fits);
      CHECK(fails_with(link.client.status, "the same --secret-file") == !fits);
      CHECK(fails_with(link.server.status, "the same --secret-file") == !fits);
    }
  }
}

TEST_CASE("TLS session: only the peer key makes a node") {
  // It accepts whatever it is shown, so the refusal is the node's.
  auto outsider = std::make_shared<TlsContext>();
  outsider->openssl.reset(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  outsider->has_derived_root = true;
  const auto show = [&](const Identity& identity) {
    REQUIRE(SSL_CTX_use_cert_and_key(outsider->openssl.get(), identity.certificate.get(),
                                     identity.key.get(), nullptr, 1) == 1);
  };
  bool is_node = false;
  SECTION("no certificate") {}
  SECTION("a certificate that the real root has signed") { show(server_identity(secret('a'), {})); }
  SECTION("the real root") { show(root_identity(secret('a'))); }
  SECTION("the peer key of another secret") { show(peer_identity(secret('b'))); }
  SECTION("TLS 1.2") {
    show(peer_identity(secret('a')));
    SSL_CTX_set_max_proto_version(outsider->openssl.get(), TLS1_2_VERSION);
  }
  SECTION("the peer key") {
    show(peer_identity(secret('a')));
    is_node = true;
  }
  Link in(outsider, peer("a")), out(peer("a"), outsider);
  in.run();
  out.run();
  CHECK(in.server.status.ok() == is_node);
  CHECK(in.server.session.is_established() == is_node);
  CHECK(out.client.session.is_established() == is_node);
}

TEST_CASE("TLS session: a derived root vouches for its own nodes, under any name") {
  const auto client = *client_context(root_certificates(secrets("ab")), {});
  CHECK(Link(client, server_context(secret('a'), {}), "db.example").run());
  CHECK(Link(client, server_context(secret('b'), {})).run());
  CHECK_FALSE(Link(client, peer("a")).run());
  Link wrong(client, server_context(secret('c'), {"127.0.0.1"}));
  CHECK_FALSE(wrong.run());
  CHECK(fails_with(wrong.client.status, "parley ca"));
  CHECK(fails_with(wrong.server.status, "parley ca"));
}

TEST_CASE("TLS session: a foreign authority vouches only for the names that it lists") {
  const fake::ForeignAuthority authority;
  const auto server =
      server_context(secret('a'), {}, authority.certify({"db.example", "127.0.0.2"}));
  const auto client = *client_context(authority.root(), {});
  for (const char* host : {"db.example", "127.0.0.2"}) CHECK(Link(client, server, host).run());
  for (const char* host : {"other.example", "x.db.example", "127.0.0.3"}) {
    Link link(client, server, host);
    CHECK_FALSE(link.run());
    CHECK(fails_with(link.client.status, host));
  }
  CHECK(Link(*client_context(authority.root(), {"db.example"}), server, "127.0.0.3").run());

  const auto both = *client_context(authority.root() + root_certificates(secrets("a")), {});
  CHECK(Link(both, server).run());
  // Now it shows the foreign certificate for the name that all nodes share.
  SSL_CTX_set_tlsext_servername_arg(server->openssl.get(), server->openssl.get());
  CHECK_FALSE(Link(both, server).run());
}

TEST_CASE("TLS session: a recorded connection or record cannot be played again") {
  const auto context = peer("a");
  Link link(context, context), later(context, context);
  Bytes recorded;
  for (int round = 0; round < 2; ++round) {
    const Bytes flight = link.client.session.take_output();
    recorded += flight;
    link.server.take(flight);
    link.client.take(link.server.session.take_output());
  }
  REQUIRE(link.client.session.write("once").ok());
  const Bytes record = link.client.session.take_output();
  link.server.take(record + record);
  CHECK(link.server.plain == "once");
  CHECK_FALSE(link.server.status.ok());
  later.server.take(recorded + record);
  CHECK_FALSE(later.server.session.is_established());
  CHECK(later.server.plain.empty());
}

// The changes are seeded. OpenSSL's own random bytes are not, so a failure shows the input.
TEST_CASE("fuzz: altered TLS records deliver nothing false, and disturb no other session",
          "[fuzz]") {
  const auto node = peer("a"), server = server_context(secret('a'), {});
  const auto client = *client_context(root_certificates(secrets("a")), {});
  Link bystander(node, node);
  REQUIRE(bystander.run());
  Random random(5);
  for (auto left = fake::fuzz_runs() / 50; left > 0; --left) {
    Link link(left % 2 == 0 ? node : client, left % 2 == 0 ? node : server);
    End *from = &link.client, *to = &link.server;
    const auto flight = random.below(3);
    for (auto passed = flight; passed > 0; --passed, std::swap(from, to))
      to->take(from->session.take_output());
    if (flight == 2) REQUIRE(from->session.write("data").ok());
    const Bytes input = fake::mutated(from->session.take_output(), random);
    CAPTURE(flight, to_hex(input));
    to->take(input, 1 + random.below(600));
    // Some bytes, such as the version in a plain record's header, mean nothing.
    REQUIRE((to->plain.empty() || (flight == 2 && to->plain == "data")));
    REQUIRE(to->session.take_output().size() < 2048);
    if (flight == 0) REQUIRE_FALSE(to->session.is_established());
    REQUIRE(bystander.client.session.write("x").ok());
    bystander.run(9);
    REQUIRE(std::exchange(bystander.server.plain, {}) == "x");
  }
}

}  // namespace
}  // namespace parley::crypto
