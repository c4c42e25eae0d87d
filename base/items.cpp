#include "base/items.h"

#include "base/codec.h"

namespace parley {
namespace {

// The tag of the first item, which is cut off; nullopt: there is none, or it is malformed.
std::optional<std::uint8_t> take_item(ByteReader& items) {
  const auto tag = items.number<std::uint8_t>();
  const auto length = items.number<std::uint16_t>();
  items.raw(length);
  return items.ok() ? std::optional(tag) : std::nullopt;
}

// The items from the first one on whose tag is at least `tag`.
ByteView items_from(ByteView items, unsigned tag) {
  for (ByteReader in(items); in.left() > 0;) {
    const ByteView rest = items.substr(items.size() - in.left());
    const auto next = take_item(in);
    if (!next) break;
    if (*next >= tag) return rest;
  }
  return items.substr(items.size());
}

}  // namespace

bool are_items(ByteView bytes) {
  ByteReader items(bytes);
  int last = -1;
  while (items.left() > 0) {
    const auto tag = take_item(items);
    if (!tag || *tag <= last) return false;
    last = *tag;
  }
  return true;
}

std::optional<std::uint8_t> first_tag(ByteView items) {
  ByteReader in(items);
  return take_item(in);
}

ByteView find_item(ByteView items, std::uint8_t tag) {
  ByteReader in(items_from(items, tag));
  if (in.left() == 0 || in.number<std::uint8_t>() != tag) return {};
  return in.raw(in.number<std::uint16_t>());
}

Bytes with_item(ByteView items, std::uint8_t tag, ByteView contents) {
  ByteWriter out;
  out.raw(items.substr(0, items.size() - items_from(items, tag).size()));
  if (!contents.empty()) {
    out.number(tag);
    out.number(static_cast<std::uint16_t>(contents.size()));
    out.raw(contents);
  }
  out.raw(items_from(items, tag + 1U));
  return out.take();
}

}  // namespace parley
