#include "api/schema/client_codec.h"

namespace parley::client {

FeedPage read_page(schema::Feed::Page::Reader in) {
  FeedPage out{{}, text_of(in.getPosition())};
  out.events.reserve(in.getEvents().size());
  for (const auto one : in.getEvents()) {
    if (one.getKind() > schema::Feed::Kind::SYNCED) continue;
    FeedEvent& event = out.events.emplace_back();
    event.kind = static_cast<FeedEvent::Kind>(one.getKind());
    event.key = bytes_of(one.getKey());
    event.values.reserve(one.getValues().size());
    for (const auto value : one.getValues()) event.values.push_back(read_value(value));
    event.context = bytes_of(one.getContext());
  }
  return out;
}

MessagePage read_page(schema::Subscription::Page::Reader in) {
  MessagePage out;
  out.messages.reserve(in.getMessages().size());
  for (const auto one : in.getMessages()) {
    out.messages.push_back({bytes_of(one.getChannel()), bytes_of(one.getPayload())});
    if (one.hasPattern()) out.messages.back().pattern = bytes_of(one.getPattern());
  }
  return out;
}

}  // namespace parley::client
