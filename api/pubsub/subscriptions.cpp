#include "api/pubsub/subscriptions.h"

#include <algorithm>
#include <deque>
#include <set>

#include "base/lifetime.h"

namespace parley::api::pubsub {
namespace {

constexpr Duration kCheckInterval = 1s;
constexpr std::int64_t kSubscribeRetryMs = 1000;
constexpr std::size_t kNameOverhead = 256;
constexpr std::size_t kMailboxWork = 256, kPatternByteWork = 8;

std::size_t delivery_bytes(const Delivery& delivery) {
  return delivery.message->size() + (delivery.pattern ? delivery.pattern->size() : 0);
}

}  // namespace

class Subscriptions::Mailbox final : public Subscriber {
 public:
  Mailbox(Subscriptions& all, Permit permit, SubscribeRequest wanted)
      : all_(all), id_(++all.last_id_), permit_(std::move(permit)), wanted_(std::move(wanted)) {
    all_.mailboxes_[id_] = this;
  }
  ~Mailbox() override { leave(); }

  Status add(Match match, std::span<const Bytes> added) override {
    if (Status room = check_room(match, added); !room) return room;
    for (const Bytes& name : added) {
      if (!names_.emplace(match, name).second) continue;
      name_bytes_ += kNameOverhead + name.size();
      all_.name_bytes_ += kNameOverhead + name.size();
      if (match == Match::Shard) ++shards_;
      Topic& topic = all_.topics(match)[name];
      topic.mailboxes[id_] = this;
      if (match != Match::Pattern || topic.glob) continue;
      topic.pattern = std::make_shared<Bytes>(name);
      topic.glob = std::make_unique<Glob>(name);
    }
    return Done{};
  }
  void remove(Match match, const Bytes& name) override {
    if (names_.erase({match, name}) > 0) leave_topic(match, name);
  }
  bool has(Match match, const Bytes& name) const override { return names_.contains({match, name}); }
  std::vector<Bytes> names(Match match) const override {
    std::vector<Bytes> out;
    for (const auto& [kind, name] : names_) {
      if (kind == match) out.push_back(name);
    }
    return out;
  }
  std::size_t subscriptions() const override { return names_.size(); }
  std::size_t shard_subscriptions() const override { return shards_; }

  std::vector<Delivery> take(std::size_t max_bytes) override {
    std::vector<Delivery> out;
    const std::size_t before = bytes_;
    while (!queue_.empty() && (out.empty() || before - bytes_ + next_bytes() <= max_bytes)) {
      bytes_ -= next_bytes();
      out.push_back(std::move(queue_.front()));
      queue_.pop_front();
    }
    *all_.backlog_ -= out.size() * sizeof(Delivery);
    return out;
  }
  std::size_t next_bytes() const override {
    return queue_.empty() ? 0 : delivery_bytes(queue_.front());
  }
  std::size_t waiting() const override { return queue_.size(); }
  const std::optional<Error>& failure() const override { return failure_; }

  const Permit& permit() const { return permit_; }
  std::size_t bytes() const { return bytes_; }
  bool hears(const Scope& scope) const {
    return (scope.rights_id == permit_.scope.rights_id ||
            (wanted_.hears_all_databases && scope.is_database)) &&
           permit_.may_read(scope.rights_id);
  }
  void push(Delivery delivery) {
    if (queue_.empty()) wake();
    bytes_ += delivery_bytes(delivery);
    *all_.backlog_ += sizeof(Delivery);
    queue_.push_back(std::move(delivery));
  }
  void fail(Error error) {
    failure_ = std::move(error);
    leave();
    wake();
  }

 private:
  Status check_room(Match match, std::span<const Bytes> added) const {
    if (failure_) return *failure_;
    std::set<ByteView> seen;
    std::size_t more = 0, patterns = all_.patterns_.size();
    for (const Bytes& name : added) {
      if (name.size() > (match == Match::Pattern ? Glob::kBytesMost : kMaxChannelBytes)) {
        return Error{ErrorCode::TooLarge,
                     "the name of a channel has at most 1 KiB, and a pattern 256 bytes"};
      }
      if (has(match, name) || !seen.insert(name).second) continue;
      more += kNameOverhead + name.size();
      if (match == Match::Pattern && !all_.patterns_.contains(name)) ++patterns;
    }
    if (name_bytes_ + more > kMaxOwnNameBytes) {
      return Error{ErrorCode::TooLarge, "this client has too many subscriptions; end some of them"};
    }
    if (all_.name_bytes_ + more <= all_.max_backlog_ / 2 && patterns <= kMaxPatterns) return Done{};
    return Error{ErrorCode::Overloaded,
                 std::string("this node has too many ") +
                     (patterns > kMaxPatterns ? "different patterns" : "subscriptions") +
                     "; use fewer, or another node",
                 kSubscribeRetryMs};
  }
  void leave_topic(Match match, const Bytes& name) {
    name_bytes_ -= kNameOverhead + name.size();
    all_.name_bytes_ -= kNameOverhead + name.size();
    if (match == Match::Shard) --shards_;
    const auto topic = all_.topics(match).find(name);
    topic->second.mailboxes.erase(id_);
    if (topic->second.mailboxes.empty()) all_.topics(match).erase(topic);
  }
  void leave() {
    for (const auto& [match, name] : names_) leave_topic(match, name);
    names_.clear();
    *all_.backlog_ -= queue_.size() * sizeof(Delivery);
    queue_.clear();
    bytes_ = 0;
    all_.mailboxes_.erase(id_);
  }
  void wake() { all_.loop_.post(alive_.guard(wanted_.wake)); }

  Subscriptions& all_;
  const std::uint64_t id_;
  const Permit permit_;
  const SubscribeRequest wanted_;
  std::set<std::pair<Match, Bytes>> names_;
  std::deque<Delivery> queue_;
  std::size_t name_bytes_ = 0, bytes_ = 0, shards_ = 0;
  std::optional<Error> failure_;
  Lifetime alive_;
};

Subscriptions::Subscriptions(runtime::Loop& loop, MetricRegistry& metrics, std::size_t max_backlog)
    : loop_(loop),
      max_backlog_(max_backlog),
      dropped_(metrics, "pubsub_subscribers_dropped_total",
               "Subscribers dropped because too many messages waited for them."),
      open_(metrics, "pubsub_subscribers", "Subscribers of this node now.",
            [this] { return static_cast<double>(mailboxes_.size()); }),
      timer_(loop) {}

Result<std::unique_ptr<Subscriber>> Subscriptions::subscribe(Permit permit,
                                                             SubscribeRequest wanted) {
  if (mailboxes_.size() >= kMaxSubscribers) {
    return Error{ErrorCode::Overloaded, "this node has too many subscribers; use another node",
                 kSubscribeRetryMs};
  }
  if (!timer_.pending()) timer_.after(kCheckInterval, [this] { check_permits(); });
  return std::unique_ptr<Subscriber>(
      std::make_unique<Mailbox>(*this, std::move(permit), std::move(wanted)));
}

void Subscriptions::check_permits() {
  for (auto next = mailboxes_.begin(); next != mailboxes_.end();) {
    Mailbox& mailbox = *(next++)->second;
    if (const Status valid = mailbox.permit().check(); !valid) mailbox.fail(valid.error());
  }
  if (!mailboxes_.empty()) timer_.after(kCheckInterval, [this] { check_permits(); });
}

MessagePtr Subscriptions::counted(const MessagePtr& message) {
  *backlog_ += message->size();
  return {message.get(),
          [message, backlog = backlog_](const Message*) { *backlog -= message->size(); }};
}

void Subscriptions::drop_slow(Mailbox& mailbox) {
  if (mailbox.failure()) return;
  dropped_.add();
  mailbox.fail({ErrorCode::Overloaded,
                "this subscriber read too slowly, and has lost messages; subscribe again"});
}

Subscriptions::Delivered Subscriptions::deliver(const MessagePtr& message) {
  Delivered out{.work = patterns_.size() * (message->channel.size() + 1) * kPatternByteWork};
  MessagePtr shared;
  std::vector<Mailbox*> slow;
  const auto deliver_to = [&](const Topic& topic) {
    out.work += topic.mailboxes.size() * kMailboxWork;
    for (const auto& [id, mailbox] : topic.mailboxes) {
      if (!mailbox->hears(message->scope)) continue;
      if (!shared) shared = counted(message);
      mailbox->push({shared, topic.pattern});
      ++out.matches;
      if (mailbox->bytes() > kMaxOwnBacklog) slow.push_back(mailbox);
    }
  };
  const auto& channels = message->is_sharded ? shards_ : channels_;
  if (const auto found = channels.find(message->channel); found != channels.end()) {
    deliver_to(found->second);
  }
  for (const auto& [name, topic] : patterns_) {
    if (!message->is_sharded && topic.glob->matches(message->channel)) deliver_to(topic);
  }
  for (Mailbox* mailbox : slow) drop_slow(*mailbox);
  while (*backlog_ > max_backlog_) {
    const auto slowest = std::ranges::max_element(
        mailboxes_, {}, [](const auto& one) { return one.second->bytes(); });
    if (slowest == mailboxes_.end() || slowest->second->bytes() == 0) break;
    drop_slow(*slowest->second);
  }
  return out;
}

Subscriptions::Counted Subscriptions::count(const Query& query) {
  Counted out;
  const auto add = [&](const Bytes& name, const Topic& topic) {
    out.work += topic.mailboxes.size() * kMailboxWork;
    const auto count = std::ranges::count_if(topic.mailboxes, [&query](const auto& one) {
      return query.scopes.contains(one.second->permit().scope.rights_id);
    });
    if (count > 0) out.counts.emplace_hint(out.counts.end(), name, static_cast<std::size_t>(count));
  };
  const auto& all = topics(query.match);
  for (const Bytes& name : query.names) {
    if (const auto found = all.find(name); found != all.end()) add(name, found->second);
  }
  if (!query.names.empty()) return out;
  const Glob pattern(query.pattern);
  for (const auto& [name, topic] : all) {
    out.work += (name.size() + 1) * kPatternByteWork;
    if (pattern.matches(name)) add(name, topic);
  }
  return out;
}

}  // namespace parley::api::pubsub
