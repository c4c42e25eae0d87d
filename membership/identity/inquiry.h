// Inquiry: one question to several at once, and when enough of them have answered it.
#pragma once

#include <cstddef>

namespace parley::membership {

class Inquiry {
 public:
  enum class Needs : unsigned char {
    Most,  // of those asked: whoever is silent need not be waited for
    All,   // a failed call is an answer too
  };

  void begin(std::size_t asked, Needs needs) {
    asked_ = open_ = asked;
    needs_ = needs;
    heard_ = 0;
  }
  bool is_open() const { return open_ > 0; }
  // One of them answered, or (`ok` is false) the call to it failed. True: that ends the inquiry.
  // After its end answers count for nothing.
  bool answered(bool ok) {
    if (open_ == 0) return false;
    --open_;
    heard_ += ok ? 1 : 0;
    if (needs_ == Needs::Most && heard_ * 2 > asked_) open_ = 0;
    return open_ == 0;
  }
  void end() { open_ = 0; }

 private:
  std::size_t asked_ = 0, open_ = 0, heard_ = 0;
  Needs needs_ = Needs::All;
};

}  // namespace parley::membership
