#include "base/line_writer.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

#include "base/thread_name.h"

namespace parley {
namespace {

// How often a descriptor that takes nothing (a full disk) is asked whether it takes the line that
// tells of the loss.
constexpr auto kRetry = std::chrono::seconds(1);

// The descriptor, and whether a line was cut off on it.
class Output {
 public:
  explicit Output(int descriptor) : descriptor_(fcntl(descriptor, F_DUPFD_CLOEXEC, 3)) {}
  ~Output() {
    if (descriptor_ >= 0) close(descriptor_);
  }
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  // One write a line, so that those of several processes do not mix. Waits for the reader.
  bool put(const std::string& line) {
    if (torn_ && !put_all("\n")) return false;
    torn_ = false;
    return put_all(line);
  }

 private:
  bool put_all(std::string_view text) {
    const std::size_t whole = text.size();
    while (!text.empty()) {
      const ssize_t count = write(descriptor_, text.data(), text.size());
      if (count >= 0) {
        text.remove_prefix(static_cast<std::size_t>(count));
      } else if (errno == EAGAIN) {
        pollfd room{descriptor_, POLLOUT, 0};
        poll(&room, 1, -1);
      } else if (errno != EINTR) {
        torn_ = torn_ || text.size() < whole;
        return false;
      }
    }
    return true;
  }

  const int descriptor_;
  bool torn_ = false;
};

}  // namespace

struct LineWriter::State {
  struct Entry {
    std::string line;
    std::uint64_t lost_before = 0;
  };
  State(int descriptor, Limits most, std::function<std::string(std::uint64_t)> tell)
      : output(descriptor), limits(most), lost_line(std::move(tell)) {}

  void work();
  void write_entry(const Entry& entry);

  // The thread's own.
  Output output;
  std::uint64_t unsaid = 0;  // lines lost, and no line says so yet

  const Limits limits;
  const std::function<std::string(std::uint64_t)> lost_line;
  Counter lost;

  std::mutex mutex;  // guards all below
  std::condition_variable wake, idle;
  std::deque<Entry> queue;
  std::size_t bytes = 0;        // of the queue and of the line that is being written
  std::uint64_t lost_last = 0;  // behind the last line of the queue
  bool busy = false, ending = false;
};

void LineWriter::State::write_entry(const Entry& entry) {
  unsaid += entry.lost_before;
  if (unsaid > 0 && (!lost_line || output.put(lost_line(unsaid)))) unsaid = 0;
  if (entry.line.empty() || (unsaid == 0 && output.put(entry.line))) return;
  ++unsaid;
  lost.add();
}

void LineWriter::State::work() {
  name_thread("log");
  std::unique_lock lock(mutex);
  for (;;) {
    const auto ready = [this] { return ending || lost_last > 0 || !queue.empty(); };
    if (unsaid > 0) {
      wake.wait_for(lock, kRetry, ready);
    } else {
      wake.wait(lock, ready);
    }
    if (ending && lost_last == 0 && queue.empty()) return;
    Entry next;
    if (queue.empty()) {
      next.lost_before = std::exchange(lost_last, 0);
    } else {
      next = std::move(queue.front());
      queue.pop_front();
    }
    busy = true;
    lock.unlock();
    write_entry(next);
    lock.lock();
    busy = false;
    bytes -= next.line.size();
    if (queue.empty() && lost_last == 0) idle.notify_all();
  }
}

LineWriter::LineWriter(int descriptor, Limits limits,
                       std::function<std::string(std::uint64_t)> lost_line)
    : state_(std::make_shared<State>(descriptor, limits, std::move(lost_line))) {
  // Signals are for the threads that expect them; SIGPIPE is an error code here.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  std::thread([state = state_] { state->work(); }).detach();
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

LineWriter::~LineWriter() {
  const std::lock_guard lock(state_->mutex);
  state_->ending = true;
  state_->wake.notify_one();
}

void LineWriter::add(std::string line, Room room) {
  const std::lock_guard lock(state_->mutex);
  const std::size_t reserved = room == Room::Reserved ? state_->limits.reserved_bytes : 0;
  // After a loss only once half of it is written: else every other line would tell of one.
  const bool behind = state_->lost_last > 0 && reserved == 0;
  const std::size_t most = state_->limits.bytes_most / (behind ? 2 : 1) + reserved;
  if (state_->bytes + line.size() > most) {
    ++state_->lost_last;
    state_->lost.add();
  } else {
    state_->bytes += line.size();
    state_->queue.push_back({std::move(line), std::exchange(state_->lost_last, 0)});
  }
  state_->wake.notify_one();
}

bool LineWriter::finish(Duration most) {
  std::unique_lock lock(state_->mutex);
  return state_->idle.wait_for(lock, most, [this] {
    return state_->queue.empty() && state_->lost_last == 0 && !state_->busy;
  });
}

const Counter& LineWriter::lost() const { return state_->lost; }

}  // namespace parley
