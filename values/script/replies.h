// Between the replies of commands and the values of Lua, by the rules of Redis for RESP2.
#pragma once

#include "values/script/sandbox.h"

namespace parley::values {

void push_reply(lua_State* lua, const CommandReply& reply);
// Stops the script if the value is too large or too deep. Calls no metamethods.
CommandReply pop_reply(lua_State* lua);

// If the value on top is a table with this field of this type, pushes the field.
bool push_field(lua_State* lua, const char* name, int type);
// With all the digits that tell it from other numbers.
Bytes exact_text(double number);

}  // namespace parley::values
