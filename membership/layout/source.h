// What a finished comparison with another node is worth to a change (change_progress.h).
#pragma once

namespace parley::membership {

struct Source {
  bool is_whole = true;      // it was not rebuilding itself, and no damaged record was met there
  bool gained_only = false;  // a full disk here took only the slots that this node gains
  bool operator==(const Source&) const = default;
};

}  // namespace parley::membership
