#include "api/console/console_routes.h"

#include <kj/encoding.h>
#include <kj/timer.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "api/console/console_page.h"
#include "api/http/request_body.h"
#include "base/hash.h"

namespace parley::api {
namespace {

constexpr const char* kJson = "application/json";
constexpr const char* kHtml = "text/html; charset=utf-8";
constexpr std::uint64_t kOrderBytesMost = 4096;

HttpReply refusal(unsigned status, const std::string& text) {
  return {status, kJson, refusal_json(text)};
}

HttpReply only(const char* methods) {
  HttpReply reply = refusal(405, std::string("only ") + methods);
  reply.headers.emplace_back("Allow", methods);
  return reply;
}

HttpReply reply_of(const Result<std::string>& json) {
  if (json) return {200, kJson, *json, {}};
  HttpReply reply = refusal(console_status(json.error().code), json.error().message);
  if (json.error().retry_after_ms > 0) reply.headers.emplace_back("Retry-After", "1");
  return reply;
}

// `begin` is given the callback. The caller may be gone when it comes.
template <typename Begin>
kj::Promise<HttpReply> later(Begin begin) {
  auto pair = kj::newPromiseAndFulfiller<HttpReply>();
  auto fulfiller =
      std::make_shared<kj::Own<kj::PromiseFulfiller<HttpReply>>>(kj::mv(pair.fulfiller));
  begin([fulfiller](const Result<std::string>& json) { (*fulfiller)->fulfill(reply_of(json)); });
  return kj::mv(pair.promise);
}

// The bytes of one parameter; nullopt: there is none, or it is wrongly encoded.
std::optional<Bytes> parameter(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const auto end = query.find('&');
    const std::string_view one = query.substr(0, end);
    query = end == query.npos ? std::string_view{} : query.substr(end + 1);
    const auto equals = one.find('=');
    if (equals == one.npos || one.substr(0, equals) != name) continue;
    const std::string_view text = one.substr(equals + 1);
    const auto bytes = kj::decodeBinaryUriComponent(kj::arrayPtr(text.data(), text.size()));
    if (bytes.hadErrors) return std::nullopt;
    return Bytes(reinterpret_cast<const char*>(bytes.begin()), bytes.size());
  }
  return std::nullopt;
}

// What the page's one script or style is, for its policy.
std::string hash_of(std::string_view page, std::string_view opens, std::string_view closes) {
  const auto from = page.find(opens) + opens.size();
  const auto to = page.find(closes, from);
  return "'sha256-" + to_base64(sha256(page.substr(from, to - from))) + "'";
}

std::string policy_of(std::string_view page) {
  return "default-src 'none'; script-src " +
         hash_of(page, "<script type=\"module\">", "</script>") + "; style-src " +
         hash_of(page, "<style>", "</style>") +
         "; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
         "frame-ancestors 'none'";
}

// There is one page, so these are made once.
const std::string& page_tag() {
  static const std::string tag = '"' + to_hex(sha256(console_page())).substr(0, 32) + '"';
  return tag;
}

const std::string& page_policy() {
  static const std::string policy = policy_of(console_page());
  return policy;
}

HttpReply page(const std::string& if_none_match) {
  HttpReply reply{200, kHtml, "", {}};
  // It may be a list, and a proxy that compresses the page puts W/ before the tag.
  if (if_none_match == "*" || if_none_match.find(page_tag()) != if_none_match.npos)
    reply.status = 304;
  else
    reply.body = console_page();
  // Kept, and asked for anew each time: a node of another version brings another page.
  reply.headers.emplace_back("Cache-Control", "no-cache");
  reply.headers.emplace_back("ETag", page_tag());
  reply.headers.emplace_back("Content-Security-Policy", page_policy());
  return reply;
}

// A person reads this. Without the link, the browser would repeat a refused login for ever.
HttpReply refused_page(unsigned status, std::string_view why, bool offers_login) {
  HttpReply reply{status, kHtml,
                  "<!doctype html><html lang=en><meta name=viewport content='width=device-width'>"
                  "<meta name=color-scheme content='light dark'><title>Parley</title>"
                  "<h1>The console is not shown</h1><p>"};
  for (const char c : why) reply.body += c == '<' ? "&lt;" : c == '&' ? "&amp;" : std::string(1, c);
  reply.body += offers_login ? "<p><a href='?login'>Log in again</a>\n" : "\n";
  reply.headers.emplace_back("Content-Security-Policy",
                             "default-src 'none'; frame-ancestors 'none'");
  return reply;
}

void secure(HttpReply& reply) {
  reply.headers.emplace_back("X-Content-Type-Options", "nosniff");
  reply.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
  reply.headers.emplace_back("Referrer-Policy", "no-referrer");
}

}  // namespace

unsigned console_status(ErrorCode code) {
  switch (code) {
    case ErrorCode::InvalidArgument: return 400;
    case ErrorCode::Unauthenticated: return 401;
    case ErrorCode::PermissionDenied:
    case ErrorCode::Refused: return 403;
    case ErrorCode::NotFound: return 404;
    case ErrorCode::Overloaded: return 429;
    case ErrorCode::NoAnswer:
    case ErrorCode::Unreachable: return 504;
    default: return 503;
  }
}

struct ConsoleRoutes::Request {
  Visitor& visitor;
  std::string_view query;
  BrowserRequest browser;
  const kj::HttpHeaders& headers;
  kj::AsyncInputStream& body;

  std::string keyspace() const { return parameter(query, "keyspace").value_or("default"); }
};

ConsoleRoutes::ConsoleRoutes(Console& console, std::string token, AllowedHosts allowed_hosts,
                             kj::Timer& timer, Duration body_timeout,
                             kj::HttpHeaderTable::Builder& headers)
    : console_(console),
      token_(std::move(token)),
      allowed_hosts_(std::move(allowed_hosts)),
      timer_(timer),
      body_timeout_(body_timeout),
      origin_(headers.add("Origin")),
      authorization_(headers.add("Authorization")),
      if_none_match_(headers.add("If-None-Match")) {}

bool ConsoleRoutes::takes(std::string_view path) {
  return path == "/console" || path.substr(0, 5) == "/api/";
}

std::string ConsoleRoutes::header(const kj::HttpHeaders& headers, kj::HttpHeaderId id) const {
  KJ_IF_MAYBE (value, headers.get(id)) {
    return {value->begin(), value->size()};
  }
  return {};
}

kj::Promise<HttpReply> ConsoleRoutes::answer(Visitor& visitor, kj::HttpMethod method,
                                             kj::StringPtr url, const kj::HttpHeaders& headers,
                                             kj::AsyncInputStream& body) {
  const std::string_view text(url.begin(), url.size());
  const auto mark = text.find('?');
  const std::string_view path = text.substr(0, mark);
  const std::string_view query = mark == text.npos ? std::string_view{} : text.substr(mark + 1);
  const BrowserRequest browser{header(headers, kj::HttpHeaderId::HOST), header(headers, origin_),
                               header(headers, kj::HttpHeaderId::CONTENT_TYPE),
                               header(headers, authorization_), visitor.is_encrypted()};
  const bool is_encrypted = visitor.is_encrypted(), is_order = method == kj::HttpMethod::POST;
  // After a 401 the browser would drop its login. The page itself asks for another password.
  const bool keeps_login =
      is_encrypted && visitor.has_password() && (is_order || visitor.is_script());
  return route(method, path, {visitor, query, browser, headers, body})
      .then([is_encrypted, is_order, keeps_login](HttpReply&& ready) {
        if (ready.status == 401 && keeps_login) ready.status = 403;
        add_challenge(ready, is_encrypted && !is_order);
        // Behind a proxy, the page cannot tell this from its own address.
        ready.headers.emplace_back("Parley-Scheme", is_encrypted ? "https" : "http");
        secure(ready);
        return kj::mv(ready);
      });
}

kj::Promise<HttpReply> ConsoleRoutes::route(kj::HttpMethod method, std::string_view path,
                                            const Request& request) {
  struct Route {
    Right right;
    std::string_view path;
    kj::Promise<HttpReply> (ConsoleRoutes::*answer)(const Request&);
  };
  static constexpr Route kRoutes[] = {{Right::Observe, "/console", &ConsoleRoutes::show_page},
                                      {Right::Observe, "/api/v1/cluster", &ConsoleRoutes::cluster},
                                      {Right::Observe, "/api/v1/ring", &ConsoleRoutes::ring},
                                      {Right::Read, "/api/v1/key", &ConsoleRoutes::key},
                                      {Right::Admin, "/api/v1/fault", &ConsoleRoutes::order}};
  const Route* const found = std::ranges::find(kRoutes, path, &Route::path);
  const bool is_known = found != std::end(kRoutes);
  const Status allowed =
      request.visitor.authorize(is_known ? found->right : Right::Login, request.keyspace());
  const bool is_page = is_known && found->answer == &ConsoleRoutes::show_page;
  if (!allowed && is_page) {
    const Error& why = allowed.error();
    const bool asks_again = why.code == ErrorCode::PermissionDenied && request.query == "login";
    return refused_page(asks_again ? 401 : console_status(why.code), why.message,
                        request.browser.is_encrypted);
  }
  if (!allowed) return reply_of(allowed.error());
  if (is_known && found->answer == &ConsoleRoutes::order) {
    return method == kj::HttpMethod::POST ? order(request) : only("POST");
  }
  if (const auto refused = refuse_to_show(request.browser, allowed_hosts_)) {
    return is_page ? refused_page(refused->status, refused->text, false)
                   : refusal(refused->status, refused->text);
  }
  if (method != kj::HttpMethod::GET && method != kj::HttpMethod::HEAD) return only("GET, HEAD");
  if (request.body.tryGetLength().orDefault(1) != 0)
    return refusal(413, "only an order takes a body");
  return is_known ? (this->*found->answer)(request) : refusal(404, "no such page");
}

kj::Promise<HttpReply> ConsoleRoutes::show_page(const Request& request) {
  return page(header(request.headers, if_none_match_));
}

kj::Promise<HttpReply> ConsoleRoutes::cluster(const Request&) {
  return later([this](auto done) { console_.cluster(std::move(done)); });
}

kj::Promise<HttpReply> ConsoleRoutes::ring(const Request&) { return reply_of(console_.ring()); }

kj::Promise<HttpReply> ConsoleRoutes::key(const Request& request) {
  auto key = parameter(request.query, "key");
  if (!key || key->empty()) return refusal(400, "key= wants the key, percent-encoded");
  return later([&](auto done) {
    console_.key(request.visitor.caller(), request.keyspace(), std::move(*key), std::move(done));
  });
}

kj::Promise<HttpReply> ConsoleRoutes::order(const Request& request) {
  if (const auto refused = refuse_to_obey(request.browser, token_, allowed_hosts_))
    return refusal(refused->status, refused->text);
  if (content_coding(request.headers) != ContentCoding::None) {
    HttpReply reply = refusal(415, "an order takes no Content-Encoding");
    reply.headers.emplace_back("Accept-Encoding", "identity");
    return reply;
  }
  const std::uint64_t length = request.body.tryGetLength().orDefault(kOrderBytesMost + 1);
  if (length > kOrderBytesMost) return refusal(413, "an order is short, and says how long it is");
  auto late = timer_.afterDelay(body_timeout_.count() * kj::NANOSECONDS).then([]() -> kj::String {
    return nullptr;
  });
  return request.body.readAllText(kOrderBytesMost + 1)
      .exclusiveJoin(kj::mv(late))
      .then([this,
             check = request.visitor.admin_check()](kj::String&& text) -> kj::Promise<HttpReply> {
        const auto order = read_order({text.begin(), text.size()});
        if (!order) return reply_of(order.error());
        const Status allowed = check(std::string("/api/v1/fault ") + text.cStr());
        if (!allowed) return reply_of(allowed.error());
        return later([this, &order](auto done) {
          console_.carry_out(*order, [done = std::move(done)](const Result<std::string>& said) {
            done(said ? Result<std::string>(said_json(*said)) : said);
          });
        });
      });
}

}  // namespace parley::api
