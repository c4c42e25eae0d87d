#include "api/admin/users/user_service.h"

#include <algorithm>

#include "api/admin/peer_calls.h"
#include "base/codec.h"
#include "base/hash.h"

namespace parley::api {
namespace {

constexpr std::string_view kUsersKey = "users", kStoredName = "users";
constexpr Duration kCompareInterval = 1s;

}  // namespace

Bytes UserMessage::encode() const {
  ByteWriter out;
  out.sized(digest);
  out.sized(table);
  for (const bool flag : {insecure, rebuilds, is_saved})
    out.number(static_cast<std::uint8_t>(flag));
  out.number(static_cast<std::uint8_t>(fingerprints.size()));
  for (const std::string& one : fingerprints) out.sized(one);
  return out.take();
}

// Later versions may append to it.
std::optional<UserMessage> UserMessage::decode(ByteView bytes) {
  ByteReader in(bytes);
  UserMessage out;
  out.digest = in.sized();
  out.table = in.sized();
  for (bool* flag : {&out.insecure, &out.rebuilds, &out.is_saved})
    *flag = in.number<std::uint8_t>() != 0;
  out.fingerprints.resize(in.number<std::uint8_t>());
  for (std::string& one : out.fingerprints) one = in.sized();
  if (!in.ok()) return std::nullopt;
  return out;
}

Result<auth::UserTable> UserService::stored_in(const storage::Store& store) {
  const auto bytes = store.named(kStoredName);
  auto table = bytes ? auth::UserTable::decode(*bytes) : auth::UserTable();
  if (table) return std::move(*table);
  return Error{ErrorCode::Damaged,
               "the stored users are damaged, or from a later version; with an empty --data-dir "
               "the node gets all from the others"};
}

UserService::UserService(World world, const crypto::Secrets& secrets, auth::UserTable stored)
    : world_(std::move(world)),
      seal_(secrets, kUsersKey),
      table_(std::move(stored)),
      encoded_(table_.encode()),
      digest_(sha256(encoded_)),
      saved_digest_(digest_),
      peers_(world_.loop, world_.rpc),
      timer_(world_.loop) {
  set_secrets(secrets);
  peers_.handlers().serve(kPeerUsers, std::bind_front(&UserService::serve, this));
  timer_.after(kCompareInterval, [this] { tick(); });
}

UserService::~UserService() { world_.authenticator.set_users(nullptr); }

void UserService::set_secrets(const crypto::Secrets& secrets) {
  seal_ = crypto::Seal(secrets, kUsersKey);
  fingerprints_.clear();
  for (const auto& secret : secrets) fingerprints_.push_back(secret.fingerprint());
}

UserMessage UserService::own_message(bool with_table) const {
  return {digest_, with_table ? encoded_ : Bytes(), fingerprints_, world_.insecure,
          !is_ready_ && world_.rebuilds()};
}

Result<UserMessage> UserService::take(const Result<Bytes>& sealed) {
  if (!sealed) return sealed.error();
  const auto opened = seal_.open(*sealed);
  auto message = opened ? UserMessage::decode(*opened) : std::nullopt;
  if (!message)
    return Error{ErrorCode::Refused, "the message is not sealed with this node's secret"};
  if (message->table.empty() || message->digest == digest_) return std::move(*message);
  const auto table = auth::UserTable::decode(message->table);
  if (!table) return invalid("this version cannot read the users of that node");
  merge(*table);
  return std::move(*message);
}

void UserService::merge(const auth::UserTable& table) {
  if (!table_.merge(table)) return;
  encoded_ = table_.encode();
  digest_ = sha256(encoded_);
  if (saves_ == 0) save([](bool) {});
}

// The store writes in order, so an older table never comes last. tick() tries again.
void UserService::save(std::function<void(bool)> done) {
  if (digest_ == saved_digest_) return done(true);
  ++saves_;
  world_.store.put_named(
      Bytes(kStoredName), encoded_,
      lifetime_.guard([this, digest = digest_, done = std::move(done)](const Status& saved) {
        --saves_;
        if (saved) saved_digest_ = digest;
        if (!saved && unsaved_.count(world_.loop.now())) {
          world_.log.warn("users.not_saved", {{"reason", saved.error().message}});
        }
        done(saved.ok());
      }));
}

void UserService::serve(const Bytes& sealed, const runtime::Responder& respond) {
  const auto asked = take(sealed);
  if (!asked) return respond(asked.error());
  const auto answer = [this, respond, theirs = asked->digest](bool is_saved) {
    UserMessage own = own_message(theirs != digest_);
    own.is_saved = is_saved;
    respond(seal_.seal(own.encode()));
  };
  asked->table.empty() ? answer(false) : save(answer);
}

void UserService::ask(const membership::View& view, bool with_table, Duration timeout, Then done) {
  peers_.ask_all(
      view, kPeerUsers, seal_.seal(own_message(with_table).encode()), {.timeout = timeout},
      [this, self = view.self, done = std::move(done)](const membership::Answers<Bytes>& sealed) {
        Answers answers;
        for (const auto& [node, one] : sealed) answers.emplace(node, take(one));
        answers.emplace(self, own_message(false));
        done(std::move(answers));
      });
}

void UserService::pull(const membership::View& view, Duration timeout, Then done) {
  ask(view, false, timeout, std::move(done));
}

void UserService::push(const membership::View& view, const auth::UserTable& table, Duration timeout,
                       Then done) {
  merge(table);
  ask(view, true, timeout, [this, self = view.self, done = std::move(done)](Answers answers) {
    save([self, done, answers = std::move(answers)](bool is_saved) mutable {
      answers.at(self)->is_saved = is_saved;
      done(std::move(answers));
    });
  });
}

void UserService::catch_up() {
  const auto view = world_.view();
  if (is_ready_ || !view || std::exchange(is_catching_up_, true)) return;
  // The other nodes of this machine have missed the same as this one.
  const auto is_elsewhere =
      [own = view->find(view->self)->record.ring.machine_id()](const membership::Member& member) {
        return member.record.ring.machine_id() != own;
      };
  pull(*view, kCompareInterval,
       [this, view, is_elsewhere, rebuilt = !world_.rebuilds()](const Answers& answers) {
         is_catching_up_ = false;
         const bool is_alone = std::ranges::none_of(view->members, is_elsewhere);
         const auto knows = [&](const auto& one) {
           const bool counts =
               is_alone ? one.first != view->self : is_elsewhere(*view->find(one.first));
           return counts && one.second && !one.second->rebuilds;
         };
         if (std::ranges::none_of(answers, knows)) {
           if (!rebuilt) return;
           if (!is_alone)
             world_.log.warn(
                 "users.not_compared",
                 {{"now", "revocations that this node has missed apply once it reaches another"}});
         }
         is_ready_ = true;
         world_.authenticator.set_users(&table_);
         world_.on_ready();
       });
}

void UserService::tick() {
  timer_.after(kCompareInterval, [this] { tick(); });
  if (saves_ == 0) save([](bool) {});
  const auto view = world_.view();
  if (!is_ready_ || !view) return catch_up();
  // Each node begins behind itself, so that not all ask the same one.
  const auto own = static_cast<std::size_t>(view->find(view->self) - view->members.data());
  for (std::size_t tried = 0; tried < view->members.size() && !is_comparing_; ++tried) {
    const membership::Member& other = view->members[(own + ++turn_) % view->members.size()];
    if (other.record.node != view->self && other.is_up()) compare_with(other.record);
  }
}

void UserService::compare_with(const membership::NodeRecord& other) {
  is_comparing_ = true;
  peers_.calls().call(kPeerUsers, {other.peer(), other.node, 3 * kCompareInterval},
                      seal_.seal(own_message(false).encode()), [this](const Result<Bytes>& answer) {
                        is_comparing_ = false;
                        (void)take(answer);  // the next one is asked in a second anyway
                      });
}

}  // namespace parley::api
