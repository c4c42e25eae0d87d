// Access::watch: a follower, with the rules of the request path around each of its pages.
#include <utility>

#include "api/kv/access.h"
#include "api/kv/keyspace_editor.h"
#include "base/alternative.h"
#include "replication/feed/feed.h"

namespace parley::api::kv {
namespace {

using replication::FeedPage;

std::size_t feed_page_bytes(const FeedPage& page) {
  std::size_t bytes = 0;
  for (const replication::FeedEvent& event : page.events) {
    bytes += event.key.size();
    for (const replication::ReadValue& value : event.values) bytes += value.value.size();
  }
  return bytes;
}

class CheckedFollower final : public replication::Follower {
 public:
  using Then = std::function<void(Result<FeedPage>)>;

  CheckedFollower(Access& access, CallerPtr caller, std::string keyspace,
                  std::unique_ptr<Follower> inner)
      : access_(access),
        caller_(std::move(caller)),
        keyspace_(std::move(keyspace)),
        inner_(std::move(inner)) {}

  void next(Duration max_wait, Then done) override {
    if (const Status allowed = admit(); !allowed) {
      return access_.loop().post(
          alive_.guard([done = std::move(done), allowed] { done(allowed.error()); }));
    }
    is_waiting_ = true;
    if (has_page_)
      return access_.loop().post(alive_.guard([this, done = std::move(done)] { give(done); }));
    inner_->next(access_.timeout(max_wait), [this, done = std::move(done)](Result<FeedPage> page) {
      is_waiting_ = false;
      if (!page) {
        // The doctor quotes what is counted, and the page's own message may name a key.
        access_.refuse({page.error().code, "a watch found this node or the replicas too busy"});
        return done(with_alternative(page.error(), Alternative::Polling));
      }
      page_ = std::move(*page);
      has_page_ = true;
      give(done);
    });
  }

 private:
  // The ticket is not kept: a node that stops would wait for an idle follower.
  Status admit() {
    if (is_waiting_) return invalid("a watch takes one call at a time");
    const auto ticket = access_.admit(caller_, 1, 0);
    return ticket ? access_.authorize(*caller_, Right::Read, keyspace_) : ticket.error();
  }

  // A page that is refused stays for the next call.
  void give(const Then& done) {
    is_waiting_ = false;
    Status allowed = access_.authorize(*caller_, Right::Read, keyspace_);
    if (allowed) allowed = access_.admit_answer(*caller_, feed_page_bytes(page_));
    if (!allowed) return done(allowed.error());
    has_page_ = false;
    done(std::exchange(page_, {}));
  }

  Access& access_;
  const CallerPtr caller_;
  const std::string keyspace_;
  const std::unique_ptr<Follower> inner_;
  FeedPage page_;
  bool has_page_ = false, is_waiting_ = false;
  Lifetime alive_;
};

}  // namespace

Result<std::unique_ptr<replication::Follower>> Access::watch(const CallerPtr& caller,
                                                             const Plan& plan,
                                                             replication::WatchRequest wanted) {
  PARLEY_CHECK(plan.operation == Operation::Export);
  const auto serving = view();
  if (!serving) return serving.error();
  const auto* keyspace = (*serving)->keyspace(plan.keyspace);
  if (keyspace == nullptr) return Error{ErrorCode::NotFound, "the keyspace was dropped"};
  if (const Status here = check_dc(**serving, plan.options.dc); !here) return here.error();
  if (world_.feed.followers() >= world_.options.max_followers()) {
    return refuse(
        {ErrorCode::Overloaded,
         "this node has too many followers: try another one, or raise serve.max_followers", 1000});
  }
  const auto enable = [this, caller, name = keyspace->name](Then<Status> done) {
    audit(*caller, "turn on the feed of " + name);
    world_.editor.enable_feed(name, std::move(done));
  };
  auto follower = world_.feed.follow(
      {std::move(wanted), keyspace->name, plan.timeout, enable, &budget().pages});
  if (!follower) return follower;
  return std::unique_ptr<replication::Follower>(
      std::make_unique<CheckedFollower>(*this, caller, keyspace->name, std::move(*follower)));
}

}  // namespace parley::api::kv
