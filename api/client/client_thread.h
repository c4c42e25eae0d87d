// The thread of one Client, and the door to it: Client::Thread. Apart from locks and streams, the
// only place of the library where threads meet.
#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include "api/client/admin_call.h"
#include "api/client/client.h"
#include "api/client/client_batch_sender.h"
#include "api/client/client_requests.h"
#include "api/client/client_update_limiter.h"
#include "api/client/fork_detector.h"
#include "api/client/fork_pause.h"
#include "api/client/replacer.h"
#include "base/log.h"
#include "base/metric.h"
#include "runtime/asio/asio_loop.h"
#include "runtime/kj/kj_port.h"
#include "runtime/naming_network.h"

namespace parley::client {

// Waits on the caller's thread for what the client's thread calls back with.
template <typename T>
class Answer {
 public:
  Then<T> slot() {
    return [promise = promise_](T value) { promise->set_value(std::move(value)); };
  }
  T wait() { return promise_->get_future().get(); }

 private:
  std::shared_ptr<std::promise<T>> promise_ = std::make_shared<std::promise<T>>();
};

class Client::Thread {
 public:
  Thread(ClientOptions options, std::vector<Endpoint> endpoints, LoginSource login,
         KnownCluster cluster)
      : options_(std::move(options)),
        endpoints_(std::move(endpoints)),
        login_(std::move(login)),
        cluster_(std::move(cluster)),
        world_(runtime::make_asio_world(Logger{}, metrics_)),
        thread_([this] { run(); }) {}
  ~Thread() {
    world_->loop().post([this] {
      batches_->close();
      core_.reset();
      replacer_.reset();
      batches_.reset();
      world_->stop();
    });
    thread_.join();
  }

  bool is_inherited() const { return fork_.has_forked(); }
  std::unique_ptr<Thread> start_another() const {
    return std::make_unique<Thread>(options_, endpoints_, login_, cluster_);
  }

  // Calls back the user's code. An exception must not unwind the loop, which serves other calls.
  template <typename Callback, typename T>
  void call_back(const Callback& callback, T value) const {
    try {
      if (callback) callback(std::move(value));
    } catch (...) {
      report(std::current_exception());
    }
  }

  const ClientOptions& options() const { return options_; }
  UpdateLimiter& updates() { return updates_; }
  Duration timeout(const std::optional<Duration>& wanted) const {
    return std::max<Duration>(wanted.value_or(options_.timeout), 1ms);
  }

  // Runs `task` on the client's thread with the ClientCore.
  void on_thread(std::function<void(ClientCore&)> task) {
    world_->loop().post([this, task = std::move(task)] {
      if (core_ != nullptr) task(*core_);
    });
  }

  // False: too many calls are under way, and `calls` more were not counted in.
  bool enter(std::size_t calls) {
    if (under_way_.fetch_add(calls) + calls <= options_.in_flight_most) return true;
    under_way_.fetch_sub(calls);
    return false;
  }
  static Error too_many() { return {ErrorCode::Overloaded, "too many calls under way", 10}; }
  void leave(std::size_t calls) { under_way_.fetch_sub(calls); }

  // `done`, and the call is no longer under way.
  template <typename T>
  Then<T> leaving(std::size_t calls, Then<T> done) {
    return [this, calls, done = std::move(done)](T value) {
      leave(calls);
      call_back(done, std::move(value));
    };
  }

  void write(PutItem item, WriteOptions options, Then<WriteResult> done,
             decltype(&write_call) make_call = write_call);
  void read(Bytes key, ReadOptions options, Then<ReadResult> done);
  void read_for_update(Bytes key, WriteOptions options, Then<ReadResult> done);
  // `start` is run_apply or run_query.
  template <typename Options, typename Run>
  void apply(Bytes key, std::vector<Command> commands, Options options, Then<ApplyResult> done,
             Run start);
  void batch(std::vector<BatchWrite> writes, WriteOptions options, Then<BatchResult> done);
  void publish(Bytes channel, Bytes payload, WriteOptions options, Then<NumberResult> done);
  void scan(ScanOptions options, Then<ScanPage> done);
  // Waits for one page. `make_call` is range_call or delete_range_call.
  template <typename Page, typename Options, typename MakeCall>
  Page range_page(const Range& range, Options options, Duration limit, MakeCall make_call);
  void write_many(std::vector<PutItem> items, WriteOptions options,
                  Then<std::vector<WriteResult>> done);
  void read_many(std::vector<Bytes> keys, ReadOptions options, Then<std::vector<ReadResult>> done);
  template <typename T>
  Result<T> admin(AdminAsk<T> ask, Purpose purpose = Purpose::Admin, bool hedging = true,
                  std::optional<Duration> timeout = std::nullopt) {
    return answer_as<T>(
        run_admin(std::move(ask.request), purpose, hedging, this->timeout(timeout)));
  }

 private:
  void report(std::exception_ptr exception) const;
  AdminAnswer run_admin(AdminRequest request, Purpose purpose, bool hedging, Duration timeout);

  // Fills in the client's level if the call names none, and checks the levels.
  template <typename Options>
  Status resolve_levels(Options& call) const {
    if (call.level.empty())
      call.level =
          std::is_same_v<Options, WriteOptions> ? options_.write_level : options_.read_level;
    Status valid = normalise_level(call.level);
    if constexpr (requires { call.at_least; }) {
      if (valid && !call.or_level.empty()) valid = normalise_level(call.or_level);
      if (valid && !call.at_least.empty()) valid = check_at_least(call.at_least);
    }
    return valid;
  }

  void run() {
    runtime::KjPort port(world_->loop());
    const auto resolver = runtime::make_resolver(world_->loop());
    runtime::NamingNetwork network(world_->network(), *resolver, world_->loop());
    core_ = std::make_unique<ClientCore>(endpoints_, options_.learn_ring, world_->loop(), network,
                                         Random(runtime::os_entropy32()), login_, options_.dc,
                                         cluster_);
    batches_ = std::make_unique<BatchSender>(*core_, world_->loop());
    replacer_ = std::make_unique<Replacer>(*core_, *batches_);
    world_->run();
  }

  // As on_thread(), for a call of one key. `task` also gets the time that is left.
  template <typename Task>
  void in_order(Bytes key, Duration limit, Task task) {
    on_thread(
        [this, key = std::move(key), limit, task = std::move(task)](ClientCore& core) mutable {
          replacer_->after_unsent(key, limit, std::bind_front(std::move(task), std::ref(core)));
        });
  }

  // The same for a call of several keys. `task` also gets its items back.
  template <typename Item, typename KeyOf, typename Task>
  void in_order(std::vector<Item> items, KeyOf key_of, Duration limit, Task task) {
    on_thread([this, items = std::move(items), key_of, limit,
               task = std::move(task)](ClientCore& core) mutable {
      auto keys = replacer_->unsent_among(items, key_of);
      auto start = std::bind_front(std::move(task), std::ref(core), std::move(items));
      replacer_->after_unsent(std::move(keys), limit, std::move(start));
    });
  }

  // Errors come back on the client's thread like any answer.
  template <typename T>
  void answer_later(Then<T> done, T value) {
    on_thread([this, done = std::move(done), value = std::move(value)](ClientCore&) mutable {
      call_back(done, std::move(value));
    });
  }

  const ClientOptions options_;
  const std::vector<Endpoint> endpoints_;
  const LoginSource login_;
  const KnownCluster cluster_;
  const ForkDetector fork_;
  UpdateLimiter updates_;
  MetricRegistry metrics_;
  std::atomic<std::size_t> under_way_{0};
  std::unique_ptr<runtime::AsioWorld> world_;
  const ForkPause fork_pause_{world_->loop()};
  std::unique_ptr<BatchSender> batches_;  // the thread's, as are the next two
  std::unique_ptr<Replacer> replacer_;
  std::unique_ptr<ClientCore> core_;
  std::thread thread_;  // last: it uses all of the above
};

}  // namespace parley::client
