// How far the fold has come. The ring is cut into stretches, and each has a mark: the last commit
// up to which the table has all that the journal holds of this stretch. The marks are stored,
// perhaps late, so that a start leaves out what is folded, and the fold goes on where it was.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/ids.h"

namespace parley::storage {

struct FoldMarks {
  static constexpr const char* kName = "fold";  // of the named value
  static constexpr std::size_t kStretches = 64;
  static constexpr std::size_t stretch_of(Token token) { return token >> kShift; }
  static constexpr Token first_of(std::size_t stretch) { return Token{stretch} << kShift; }

  std::size_t next = 0;  // the stretch that the fold is in
  std::array<std::uint64_t, kStretches> commits{};

  bool covers(Token token, std::uint64_t commit) const {
    return commit <= commits[stretch_of(token)];
  }

  Bytes encode() const {
    ByteWriter out;
    out.number(static_cast<std::uint8_t>(next));
    for (const std::uint64_t commit : commits) out.number(commit);
    return out.take();
  }
  // Of anything else: no marks, which is always safe.
  static FoldMarks decode(ByteView bytes) {
    ByteReader in(bytes);
    FoldMarks out;
    out.next = in.number<std::uint8_t>();
    for (std::uint64_t& commit : out.commits) commit = in.number<std::uint64_t>();
    return in.complete() && out.next < kStretches ? out : FoldMarks{};
  }

 private:
  static constexpr int kShift = 58;
};

}  // namespace parley::storage
