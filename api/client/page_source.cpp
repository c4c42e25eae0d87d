// A stream is opened by a call of the ClientCore, which finds a node and brings the first page.
// Further pages are pulled from that node. When it fails, the stream is opened anew.
#include "api/client/page_source.h"

#include <algorithm>

#include "api/client/client_requests.h"
#include "api/schema/client_codec.h"
#include "base/final_error.h"

namespace parley::client {
namespace {

struct FeedProtocol {
  using Options = WatchOptions;
  using Page = FeedPage;
  using Remote = schema::Feed::Client;

  static auto request(ClientConnection& to, const Options& options) {
    auto out = to.key_value().watchRequest();
    out.setPrefix(data_of(options.prefix));
    out.setPosition(text_for(options.from));
    return out;
  }
  static bool survives(ErrorCode code) {
    return code == ErrorCode::Unavailable || code == ErrorCode::Overloaded;
  }
  // True: the reader has to get this page.
  static bool take(Page& page, Options& options, bool) {
    options.from = page.position;
    return !page.events.empty();
  }
};

struct SubscriptionProtocol {
  using Options = SubscribeOptions;
  using Page = MessagePage;
  using Remote = schema::Subscription::Client;

  static auto request(ClientConnection& to, const Options& options) {
    const auto write = [](const std::vector<Bytes>& names, capnp::List<capnp::Data>::Builder list) {
      for (unsigned i = 0; i < names.size(); ++i) list.set(i, data_of(names[i]));
    };
    auto out = to.key_value().subscribeRequest();
    write(options.channels, out.initChannels(count(options.channels.size())));
    write(options.patterns, out.initPatterns(count(options.patterns.size())));
    return out;
  }
  static bool survives(ErrorCode) { return false; }
  static bool take(Page& page, Options&, bool is_reopened) {
    page.has_gap = is_reopened;
    return page.has_gap || !page.messages.empty();
  }
};

template <typename Page, typename Remote>
kj::Promise<Result<Page>> pull_page(Remote& remote, Duration max_wait) {
  auto request = remote.nextRequest(capnp::MessageSize{4, 0});
  const auto millis = std::chrono::ceil<std::chrono::milliseconds>(max_wait);
  request.setMaxWaitMs(static_cast<std::uint32_t>(millis.count()));
  return request.send().then([](auto&& response) -> Result<Page> {
    if (auto failure = read_failure(response.getFailure())) return std::move(*failure);
    return read_page(response.getPage());
  });
}

template <typename Protocol>
class OpenStreamCall final : public ClientCall {
 public:
  using Options = typename Protocol::Options;
  using Page = typename Protocol::Page;
  using Remote = typename Protocol::Remote;
  struct Opened {
    Endpoint node;
    std::shared_ptr<Remote> remote;
    Page page;
  };

  OpenStreamCall(const Terms& terms, Options options, std::vector<Endpoint> failed,
                 Then<Result<Opened>> done)
      : ClientCall(terms),
        options_(std::move(options)),
        failed_(std::move(failed)),
        done_(std::move(done)) {}

  void reorder(std::vector<Endpoint>& order) const override {
    for (const Endpoint& node : failed_) {
      if (std::erase(order, node) > 0) order.push_back(node);
    }
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    auto request = Protocol::request(to, options_);
    auto options = request.initOptions();
    options.setKeyspace(text_for(options_.keyspace));
    options.setTimeoutMs(timeout_ms);
    name_dc(options);
    Opened& opened = attempts_[attempt];
    opened.node = to.endpoint();
    return request.send().then([&opened](auto&& response) -> kj::Promise<Verdict> {
      if (auto failure = read_failure(response.getFailure())) {
        return Verdict{Outcome::NotWritten, std::move(failure)};
      }
      opened.remote = std::make_shared<Remote>(response.getPages());
      return pull_page<Page>(*opened.remote, {}).then([&opened](Result<Page>&& page) -> Verdict {
        if (!page) return {Outcome::NotWritten, page.error()};
        opened.page = std::move(*page);
        return {Outcome::Ok, std::nullopt};
      });
    });
  }
  void finish(const CallPlan::Ending& ending) override {
    if (ending.error) return done_(*ending.error);
    done_(std::move(attempts_.at(ending.attempt.value_or(0))));
  }

 private:
  const Options options_;
  const std::vector<Endpoint> failed_;
  const Then<Result<Opened>> done_;
  std::map<std::size_t, Opened> attempts_;
};

template <typename Protocol>
class ResumingStream final : public PageSource<typename Protocol::Page> {
 public:
  using Options = typename Protocol::Options;
  using Page = typename Protocol::Page;

  ResumingStream(ClientCore& core, Options options, Duration timeout)
      : core_(core), options_(std::move(options)), timeout_(timeout), timer_(core.loop()) {}
  ~ResumingStream() noexcept override = default;

  void next(Duration max_wait, Then<Result<Page>> done) override {
    PARLEY_CHECK(!done_);
    done_ = std::move(done);
    wait_until_ = core_.now() + std::clamp<Duration>(max_wait, 0s, std::chrono::years(1));
    outage_.reset();
    if (remote_ != nullptr) return pull();
    outage_ = Outage{core_.now() + timeout_};
    open();
  }

 private:
  using Opened = typename OpenStreamCall<Protocol>::Opened;
  struct Outage {
    Instant give_up_at;
    Duration pause = {};
  };
  // A node answers at least this often, so that its silence is noticed.
  static constexpr Duration kMaxPull = 1s;
  static constexpr Duration kMinPause = 50ms, kMaxPause = 1s, kMinStay = 500ms, kMaxStay = 30s;
  static constexpr std::size_t kMaxFailed = 16;

  void open() {
    // A random slot spreads streams over the nodes.
    const ClientCall::Terms terms{.slot = slot_of(hash64(core_.mint_op().view())),
                                  .timeout = timeout_};
    core_.run(std::make_unique<OpenStreamCall<Protocol>>(
        terms, options_, failed_,
        lifetime_.guard([this](Result<Opened> result) { opened(std::move(result)); })));
  }

  void opened(Result<Opened> result) {
    if (!result) {
      failed_.clear();
      const ErrorCode code = result.error().code;
      const bool is_setup = code == ErrorCode::Unauthenticated || code == ErrorCode::Unsupported;
      if (is_final(code) || (is_setup && !has_opened_) || core_.is_closing()) {
        return answer(result.error());
      }
      return retry(result.error());
    }
    node_ = std::move(result->node);
    remote_ = std::move(result->remote);
    const bool is_reopened = std::exchange(has_opened_, true);
    const bool has_news = Protocol::take(result->page, options_, is_reopened);
    if (has_news || !is_reopened) return answer(std::move(result->page));
    pull();
  }

  void pull() {
    const Duration wait = std::clamp<Duration>(wait_until_ - core_.now(), 0s, kMaxPull);
    timer_.after(wait + timeout_, [this] { lost("it has stopped answering"); });
    auto answered = [this](Result<Page>&& page) {
      hand_over([this, page = std::move(page)]() mutable { pulled(std::move(page)); });
    };
    auto broke = [this](kj::Exception&& exception) {
      hand_over([this, why = std::string(exception.getDescription().cStr())] { lost(why); });
    };
    pulling_ = pull_page<Page>(*remote_, wait)
                   .then(kj::mv(answered), kj::mv(broke))
                   .eagerlyEvaluate(nullptr);
  }

  // In a turn of its own, since a promise cannot destroy itself.
  void hand_over(std::function<void()> task) {
    timer_.cancel();
    core_.loop().post(lifetime_.guard(std::move(task)));
  }

  void pulled(Result<Page> page) {
    if (!page) {
      const Error& error = page.error();
      if (!Protocol::survives(error.code) || is_time_to_move()) leave_node();
      return is_final(error.code) ? answer(error) : retry(error);
    }
    outage_.reset();
    const bool has_news = Protocol::take(*page, options_, false);
    if (has_news || core_.now() >= wait_until_) return answer(std::move(page));
    pull();
  }

  void lost(const std::string& why) {
    leave_node();
    retry({ErrorCode::Unavailable, to_text(node_) + ": " + why});
  }

  void leave_node() {
    pulling_ = nullptr;
    remote_.reset();
    std::erase(failed_, node_);
    if (failed_.size() == kMaxFailed) failed_.erase(failed_.begin());
    failed_.push_back(node_);
  }

  // A key without a quorum fails at every node, and each new node repeats the events behind it. So
  // while failures last, the stream moves ever less often.
  bool is_time_to_move() {
    const Instant now = core_.now();
    if (now < stay_until_) return false;
    stay_ = now < stay_until_ + kMaxStay ? std::clamp(stay_ * 2, kMinStay, kMaxStay) : kMinStay;
    stay_until_ = now + stay_;
    return true;
  }

  void retry(const Error& error) {
    if (!outage_) outage_ = Outage{core_.now() + timeout_};
    const Duration left = outage_->give_up_at - core_.now();
    if (left <= Duration{}) return answer(error);
    const Duration pause = outage_->pause;
    const Duration told = std::chrono::milliseconds(error.retry_after_ms);
    outage_->pause = std::clamp(std::max(pause * 2, told), kMinPause, kMaxPause);
    timer_.after(std::min(pause, left), [this] { remote_ != nullptr ? pull() : open(); });
  }

  void answer(Result<Page> page) { std::exchange(done_, nullptr)(std::move(page)); }

  ClientCore& core_;
  Options options_;
  const Duration timeout_;
  Then<Result<Page>> done_;
  Instant wait_until_{}, stay_until_{};
  Duration stay_{};
  std::optional<Outage> outage_;
  std::vector<Endpoint> failed_;  // where it broke off, the latest last: they are asked last
  bool has_opened_ = false;
  Endpoint node_;
  std::shared_ptr<typename Protocol::Remote> remote_;  // null: it is not open
  kj::Promise<void> pulling_ = nullptr;
  runtime::Timer timer_;
  Lifetime lifetime_;
};

}  // namespace

std::unique_ptr<PageSource<FeedPage>> open_stream(ClientCore& core, WatchOptions options,
                                                  Duration timeout) {
  return std::make_unique<ResumingStream<FeedProtocol>>(core, std::move(options), timeout);
}

std::unique_ptr<PageSource<MessagePage>> open_stream(ClientCore& core, SubscribeOptions options,
                                                     Duration timeout) {
  return std::make_unique<ResumingStream<SubscriptionProtocol>>(core, std::move(options), timeout);
}

}  // namespace parley::client
