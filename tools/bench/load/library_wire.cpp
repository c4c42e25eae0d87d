#include "tools/bench/load/library_wire.h"

#include <sys/socket.h>
#include <unistd.h>

#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <tuple>
#include <utility>

#include "api/client.h"
#include "base/check.h"

namespace parley::bench {
namespace {

constexpr std::size_t kGroupWrites = 10;
constexpr Duration kFirstCallTimeout = 10s;  // it may have to change the layout

struct Ending {
  std::optional<Error> error = {};
  client::Outcome outcome = client::Outcome::Ok;
  Bytes context = {};
  std::vector<client::Value> values = {};
};
using OnEnding = std::function<void(Ending)>;

Ending ending_of(const client::WriteResult& result) {
  return {result.error, result.outcome, result.context};
}

std::unique_ptr<client::Client> client_of(const std::vector<Endpoint>& nodes) {
  client::ClientOptions options{.endpoints = {}};
  for (const Endpoint& node : nodes) options.endpoints.push_back(to_text(node));
  return std::move(*client::Client::make(std::move(options)));
}

// Makes the calls of one load. They end on the library's thread, or on the follower's.
class LibraryCalls {
 public:
  LibraryCalls(const std::vector<Endpoint>& nodes, const Work& work, bool memory_durability)
      : kind_(work.kind),
        options_{.level = work.level, .memory_durability = memory_durability},
        client_(client_of(nodes)) {
    // The first batch creates the log. If that or the first page fails, so will the load.
    if (kind_ == Work::Kind::Batch)
      client_->batch({{.key = "first", .value = ""}}, {.timeout = kFirstCallTimeout});
    if (kind_ != Work::Kind::WatchedPut && kind_ != Work::Kind::Watch) return;
    reader_ = client_of(nodes);
    watch_ = std::make_unique<client::Watch>(*reader_,
                                             client::WatchOptions{.timeout = kFirstCallTimeout});
    if (watch_->next()) follower_ = std::jthread([this] { follow(); });
  }
  ~LibraryCalls() {
    if (watch_) watch_->stop();
  }

  void begin(const Request& request, OnEnding done) {
    const Bytes key(request.key), value(request.value);
    if (!request.write) {
      return client_->get_async(key, {.level = options_.level}, [done](client::ReadResult read) {
        done({read.error, read.outcome, {}, std::move(read.values)});
      });
    }
    if (kind_ == Work::Kind::TenPuts) return put_ten(key, value, done);
    if (kind_ == Work::Kind::Watch) return put_until_heard(key, value, std::move(done));
    const auto written = [done](const client::WriteResult& result) { done(ending_of(result)); };
    if (kind_ == Work::Kind::Batch)
      return client_->batch_async(group_of(key, value), options_, written);
    client::WriteOptions options = options_;
    if (!request.context.empty()) options.context = Bytes(request.context);
    client_->put_async(key, value, std::move(options), written);
  }

 private:
  // No other key of a load begins with a capital letter.
  static std::vector<client::BatchWrite> group_of(Bytes key, const Bytes& value) {
    std::vector<client::BatchWrite> writes;
    for (key[0] = 'A'; writes.size() < kGroupWrites; ++key[0])
      writes.push_back({.key = key, .value = value});
    return writes;
  }

  // The group ends with its last put, and fails if any does.
  void put_ten(const Bytes& key, const Bytes& value, const OnEnding& done) {
    struct Group {
      std::size_t left = kGroupWrites;
      Ending ending;
    };
    const auto written = [this, done, group = std::make_shared<Group>()](const auto& result) {
      const std::lock_guard lock(mutex_);
      if (result.error) group->ending = ending_of(result);
      if (--group->left == 0) done(group->ending);
    };
    for (client::BatchWrite& write : group_of(key, value))
      client_->put_async(std::move(write.key), value, options_, written);
  }

  void put_until_heard(const Bytes& key, const Bytes& value, OnEnding done) {
    {
      const std::lock_guard lock(mutex_);
      unheard_.emplace(key, std::move(done));
    }
    client_->put_async(key, value, options_, [this, key](const client::WriteResult& result) {
      if (result.error) end_wait(key, ending_of(result));
    });
  }

  void follow() {
    while (const auto page = watch_->next()) {
      for (const client::FeedEvent& event : page->events) end_wait(event.key, {});
    }
  }

  void end_wait(const Bytes& key, Ending ending) {
    const std::lock_guard lock(mutex_);
    if (const auto waiting = unheard_.extract(key)) waiting.mapped()(std::move(ending));
  }

  const Work::Kind kind_;
  const client::WriteOptions options_;
  std::mutex mutex_;
  std::map<Bytes, OnEnding> unheard_;  // by key
  std::unique_ptr<client::Client> client_, reader_;
  std::unique_ptr<client::Watch> watch_;
  std::jthread follower_;
};

// Carries endings to the driver's thread. The first of them sends a byte, which wakes the driver.
class Inbox {
 public:
  using Endings = std::deque<std::pair<std::uint32_t, Ending>>;  // with their slots

  Inbox() {
    PARLEY_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends_) == 0);
  }
  ~Inbox() { close(ends_[1]); }

  int drivers_end() const { return ends_[0]; }
  void add(std::uint32_t slot, Ending ending) {
    const std::lock_guard lock(mutex_);
    if (endings_.empty()) send(ends_[1], "!", 1, MSG_NOSIGNAL);
    endings_.emplace_back(slot, std::move(ending));
  }
  Endings take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(endings_, {});
  }

 private:
  int ends_[2] = {-1, -1};
  std::mutex mutex_;
  Endings endings_;
};

class LibraryWire final : public Wire {
 public:
  explicit LibraryWire(std::shared_ptr<LibraryCalls> calls) : calls_(std::move(calls)) {}

  int own_socket() override { return inbox_->drivers_end(); }
  void open(Bytes&) override {}
  bool is_open() const override { return true; }
  void ask(const Request& request, Bytes&) override {
    calls_->begin(request, [inbox = inbox_, slot = request.slot](Ending ending) {
      inbox->add(slot, std::move(ending));
    });
  }
  void end_batch(Bytes&) override {}

  // What ends meanwhile waits for the next byte, so that the driver gets back to its loop.
  Heard hear(ByteView& in, Reply& reply) override {
    if (!std::exchange(in, {}).empty()) taken_ = inbox_->take();
    if (taken_.empty()) return Heard::Part;
    reply = {};
    std::tie(reply.slot, last_) = std::move(taken_.front());
    taken_.pop_front();
    values_.clear();
    for (const client::Value& value : last_.values) values_.emplace_back(value.value);
    reply.values = values_;
    reply.context = last_.context;
    if (!last_.error) return Heard::Answer;
    reply.verdict = last_.outcome == client::Outcome::Unknown ? Verdict::Unknown : Verdict::Refused;
    reply.why = to_text(last_.error->code);
    reply.wait = std::chrono::milliseconds(last_.error->retry_after_ms);
    return Heard::Answer;
  }

 private:
  const std::shared_ptr<LibraryCalls> calls_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
  Inbox::Endings taken_;
  Ending last_;  // that the last reply is about
  std::vector<ByteView> values_;
};

}  // namespace

std::function<std::unique_ptr<Wire>()> library_wires(const std::vector<Endpoint>& nodes,
                                                     const Work& work, bool memory_durability) {
  return [calls = std::make_shared<LibraryCalls>(nodes, work, memory_durability)] {
    return std::make_unique<LibraryWire>(calls);
  };
}

}  // namespace parley::bench
