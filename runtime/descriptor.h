// Descriptor: an open file or socket with one owner, and messages that carry descriptors to another
// process.
#pragma once

#include <initializer_list>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace parley::runtime {

class Descriptor {
 public:
  explicit Descriptor(int number = -1) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(other.release()) {}
  Descriptor& operator=(Descriptor other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor();

  explicit operator bool() const { return number_ >= 0; }
  int get() const { return number_; }
  int release() { return std::exchange(number_, -1); }

 private:
  int number_;
};

// Two connected Unix sockets that keep messages apart. Of several readers, one gets each message.
struct SocketPair {
  static Result<SocketPair> create();
  Descriptor sender, receiver;
};

struct LocalMessage {
  static constexpr std::size_t kMaxBytes = 512, kMaxDescriptors = 3;
  Bytes bytes;                          // empty: the other end is closed
  std::vector<Descriptor> descriptors;  // fewer than were sent, if this process may open no more
};

// `flags` are those of send(2) and recv(2). Descriptors that are sent also stay open here.
bool send_local(int socket, Bytes bytes, std::initializer_list<int> descriptors, int flags = 0);
std::optional<LocalMessage> receive_local(int socket, int flags = 0);

}  // namespace parley::runtime
