#include "storage/reclaimer.h"

#include <utility>

namespace parley::storage {
namespace {

constexpr Duration kReclaimPause = 1ms;

}  // namespace

Reclaimer::Reclaimer(runtime::Loop& loop, RecordMemory& memory,
                     std::function<void(ReadRequest)> read)
    : memory_(memory), read_(std::move(read)), timer_(loop) {}

void Reclaimer::begin_if_due() {
  if (is_stopped_ || !memory_.needs_reclaim()) return;
  memory_.begin_reclaim();
  timer_.after(kReclaimPause, [this] { walk_memory(); });
}

void Reclaimer::stop() {
  is_stopped_ = true;
  timer_.cancel();
}

void Reclaimer::walk_memory() {
  if (memory_.reclaim_some()) return read_table({kFirstHintKeyspace, 0, {}});
  timer_.after(kReclaimPause, [this] { walk_memory(); });
}

void Reclaimer::read_table(RecordKey after) {
  timer_.after(kReclaimPause, [this, after = std::move(after)] {
    const auto done = [this, from = after](const Result<TokenPage>& page) {
      const bool is_refused = !page && page.error().code == ErrorCode::Overloaded;
      is_refused && !is_stopped_ ? read_table(from) : take(page);
    };
    read_(ListTokens{after, done});
  });
}

// After an error the old filter stays, until further erasures bring the next reclaim pass.
void Reclaimer::take(const Result<TokenPage>& page) {
  if (is_stopped_) return;
  if (page) memory_.take_tokens(page->tokens);
  if (page && page->last) return read_table(*page->last);
  memory_.end_reclaim(page.ok());
  begin_if_due();
}

}  // namespace parley::storage
