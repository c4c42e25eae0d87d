// Keys and values as JSON. What is no UTF-8 stands as base64 under a name of its own, so that any
// bytes survive. Pure.
#pragma once

#include <optional>
#include <string>

#include "api/json/result_json.h"
#include "api/schema/requests.h"

namespace parley::api {

// Under `name`, or under `name`_base64.
void put_bytes(Json& object, const std::string& name, const Bytes& bytes);
// What is under either; nullopt: neither is there. InvalidArgument: both are, or it is no string.
Result<std::optional<Bytes>> take_bytes(const Json& object, const std::string& name);
// With either alphabet, padded or not.
std::optional<Bytes> from_base64(std::string text);

// Under expires_at, unless the time is 0, which means never.
void put_expiry(Json& object, WallTime expires);
// What is under ttl or expires_at; nullopt: neither is there, or they are null.
Result<std::optional<Expiry>> take_expiry(const Json& object);
// The text of either, wherever it stood. InvalidArgument also if `out` is set already.
Status read_expiry_field(const std::string& name, std::string_view text,
                         std::optional<Expiry>& out);

// {"key":..,"value":..}, with several values {"key":..,"values":[{"value":..},..]}, and without any
// (a scan that was for keys only) {"key":..}.
Json row_json(const client::ScannedKey& row, bool forces_base64 = false);

}  // namespace parley::api
