// PageSource: a Watch or a Subscription below the client's thread. A driver; loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "api/schema/requests.h"

namespace parley::client {

class ClientCore;

// It must be destroyed before its core, which may happen inside `done`.
template <typename Page>
class PageSource {
 public:
  virtual ~PageSource() = default;
  // As Watch::next. One call at a time. `done` comes in a later turn, unless this is destroyed
  // first.
  virtual void next(Duration max_wait, std::function<void(Result<Page>)> done) = 0;
};

// `timeout` counts in place of that of the options.
std::unique_ptr<PageSource<FeedPage>> open_stream(ClientCore& core, WatchOptions options,
                                                  Duration timeout);
std::unique_ptr<PageSource<MessagePage>> open_stream(ClientCore& core, SubscribeOptions options,
                                                     Duration timeout);

}  // namespace parley::client
