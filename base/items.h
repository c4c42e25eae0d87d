// Items: what later versions of Parley add to a form. Each is a tag (1 byte), a length (2) and so
// many bytes, and they stand in the order of their tags. Who does not know a tag keeps its item and
// passes it on as it is.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace parley {

bool are_items(ByteView bytes);
// The least tag; nullopt: there is no item.
std::optional<std::uint8_t> first_tag(ByteView items);
// The contents of that item. To these two, an empty item is the same as none.
ByteView find_item(ByteView items, std::uint8_t tag);
Bytes with_item(ByteView items, std::uint8_t tag, ByteView contents);

}  // namespace parley
