// RESP, the protocol of Redis, in its versions 2 and 3: commands in, answers out. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/command.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api {

struct RedisCommand {
  std::vector<Bytes> words;  // the first one is its name
  // It cannot be carried out. Of its words only the first two are here, and long ones are cut.
  std::optional<Error> refusal = {};
};

// Takes bytes as they come, and keeps at most one command that is not whole.
class RespReader {
 public:
  static constexpr std::size_t kWordsMost = 16384;
  static constexpr std::size_t kCommandBytesMost = 16_MiB;
  static constexpr std::size_t kLineMost = 64_KiB;

  void add(ByteView bytes) { in_.append(bytes); }
  // What is here of a command that is not whole.
  std::size_t kept_bytes() const { return in_.size() - at_ + (left_ > 0 ? bytes_ : 0); }
  // Frees spare room, and returns the memory that it takes then.
  std::size_t trim();
  // Of the command that is not whole nothing more is kept. Once all of it has come, next() gives it
  // with this refusal. Only while kept_bytes() is above kLineMost.
  void refuse(Error error);
  // nullopt: more has to come first. InvalidArgument: what comes is not RESP, and nothing after it
  // can be understood.
  Result<std::optional<RedisCommand>> next();

 private:
  Result<std::optional<ByteView>> take_line();
  Status begin_command(ByteView line);
  Status begin_word(ByteView line);
  // False: more has to come first.
  Result<bool> take_word();
  void skip_bytes();
  void let_go();

  Bytes in_;
  std::size_t at_ = 0;               // what is before it was taken
  std::size_t seen_ = 0;             // no end of a line before it
  std::size_t left_ = 0;             // words of the command that are still to come
  std::size_t bytes_ = 0;            // of the words that it has so far
  std::optional<std::size_t> word_;  // bytes of the next word that are still to come
  bool skips_ = false;               // it is not kept
  RedisCommand command_;
};

class RespAnswer {
 public:
  explicit RespAnswer(int version) : version_(version) {}
  RespAnswer& text(std::string_view line);
  // Of any text: line ends become spaces.
  RespAnswer& error(std::string_view line);
  RespAnswer& number(std::int64_t value);
  RespAnswer& bytes(ByteView value);
  RespAnswer& nothing();
  RespAnswer& no_array();
  RespAnswer& reply(const CommandReply& value);
  // Followed by so many answers, or pairs of them.
  RespAnswer& array(std::size_t count);
  RespAnswer& map(std::size_t pairs);
  RespAnswer& push(std::size_t count);
  Bytes take() { return std::move(out_); }

 private:
  RespAnswer& line(char kind, std::string_view rest);
  const int version_;
  Bytes out_;
};

}  // namespace parley::api
