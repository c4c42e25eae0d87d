#include "runtime/resolver.h"

#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "base/address.h"
#include "base/lifetime.h"
#include "base/thread_name.h"

namespace parley::runtime {
namespace {

// Nothing ends a getaddrinfo() whose servers are silent: it may hold its thread for half a minute.
constexpr std::size_t kThreadsMost = 16;
constexpr std::size_t kNamesMost = 256;

// The way back to the loop, for threads that may outlive it.
class WayBack {
 public:
  explicit WayBack(Loop& loop) : loop_(&loop) {}
  void post(Task task) {
    const std::lock_guard lock(mutex_);
    if (loop_ != nullptr) loop_->post(std::move(task));
  }
  void close() {
    const std::lock_guard lock(mutex_);
    loop_ = nullptr;
  }

 private:
  std::mutex mutex_;
  Loop* loop_;
};

// Signals are for the threads that wait for them.
Status start_thread(Task work) {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  Status started = Done{};
  try {
    std::thread([work = std::move(work)] {
      name_thread("resolve");
      work();
    }).detach();
  } catch (const std::system_error& error) {
    started = Error{ErrorCode::Overloaded, std::string("no thread for it: ") + error.what()};
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return started;
}

class ThreadResolver final : public Resolver {
 public:
  ThreadResolver(Loop& loop, LookUp look_up)
      : loop_(loop), look_up_(std::move(look_up)), way_back_(std::make_shared<WayBack>(loop)) {}
  ~ThreadResolver() override {
    way_back_->close();
    for (const auto& [name, askers] : lookups_) {
      for (const Asker& asker : askers) loop_.cancel_timer(asker.timer);
    }
  }

  void resolve(const std::string& name, Duration timeout,
               std::function<void(Result<Addresses>)> then) override {
    std::function<void(Result<Addresses>)> done = lifetime_.guard(std::move(then));
    if (lookups_.size() >= kNamesMost && !lookups_.contains(name)) {
      loop_.post([done = std::move(done)] {
        done(Error{ErrorCode::Overloaded, "too many names are being looked up"});
      });
      return;
    }
    const auto [at, is_new] = lookups_.try_emplace(name);
    if (is_new) waiting_.push_back(name);
    const std::uint64_t id = ++next_id_;
    const TimerId timer =
        loop_.start_timer(loop_.now() + timeout, [this, name, id] { give_up(name, id); });
    at->second.push_back({id, timer, std::move(done)});
    begin_next();
  }

 private:
  struct Asker {
    std::uint64_t id;
    TimerId timer;
    std::function<void(Result<Addresses>)> done;
  };

  void begin_next() {
    while (threads_ < kThreadsMost && !waiting_.empty()) {
      const std::string name = waiting_.front();
      waiting_.pop_front();
      if (lookups_.at(name).empty()) {  // all gave up before it was begun
        lookups_.erase(name);
        continue;
      }
      ++threads_;
      Task work = [name, look_up = look_up_, way_back = way_back_,
                   report = std::function<void(Result<Addresses>)>(lifetime_.guard(
                       [this, name](const Result<Addresses>& said) { ended(name, said); }))] {
        way_back->post([report, said = look_up(name)] { report(said); });
      };
      if (const Status started = start_thread(std::move(work)); !started) {
        loop_.post(lifetime_.guard([this, name, error = started.error()] { ended(name, error); }));
      }
    }
  }

  void ended(const std::string& name, const Result<Addresses>& said) {
    --threads_;
    const auto lookup = lookups_.extract(name);
    for (const Asker& asker : lookup.mapped()) loop_.cancel_timer(asker.timer);
    begin_next();
    // Any of them may destroy this resolver.
    for (const Asker& asker : lookup.mapped()) asker.done(said);
  }

  void give_up(const std::string& name, std::uint64_t id) {
    auto& askers = lookups_.at(name);
    const auto at =
        std::find_if(askers.begin(), askers.end(), [id](const Asker& one) { return one.id == id; });
    const auto done = std::move(at->done);
    askers.erase(at);
    done(Error{ErrorCode::Unreachable, "no answer to who '" + name + "' is"});
  }

  Loop& loop_;
  const LookUp look_up_;
  const std::shared_ptr<WayBack> way_back_;
  // Whoever asks for a name that is being looked up gets the same answer.
  std::map<std::string, std::vector<Asker>> lookups_;
  std::deque<std::string> waiting_;  // for a thread
  std::size_t threads_ = 0;
  std::uint64_t next_id_ = 0;
  Lifetime lifetime_;
};

}  // namespace

Result<Addresses> ask_system(const std::string& name) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failed = getaddrinfo(name.c_str(), nullptr, &hints, &found);
  if (failed != 0) {
    const bool absent = failed == EAI_NONAME || failed == EAI_NODATA;
    const std::string why = failed == EAI_SYSTEM ? std::strerror(errno) : gai_strerror(failed);
    return Error{absent ? ErrorCode::NotFound : ErrorCode::Unreachable,
                 absent ? "there is no host '" + name + "'"
                        : "it cannot be said who '" + name + "' is: " + why};
  }
  Addresses out;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                    NI_NUMERICHOST) != 0) {
      continue;
    }
    // None for a link-local one, which has a zone.
    const auto address = canonical_address(text.data());
    if (address && std::find(out.begin(), out.end(), *address) == out.end()) {
      out.push_back(*address);
    }
  }
  freeaddrinfo(found);
  if (out.empty()) return Error{ErrorCode::NotFound, "'" + name + "' has no address of use"};
  return out;
}

std::unique_ptr<Resolver> make_resolver(Loop& loop, LookUp look_up) {
  return std::make_unique<ThreadResolver>(loop, std::move(look_up));
}

}  // namespace parley::runtime
