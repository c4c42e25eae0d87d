// What scripts can call. Each of these sets globals of a Sandbox's interpreter.
#pragma once

#include "values/script/sandbox.h"

namespace parley::values {

// Those parts of Lua's base, string, table and math libraries that budgets can hold.
void open_standard_libraries(lua_State* lua);
// string.find, match, gmatch and gsub.
void open_patterns(lua_State* lua);
void open_cjson(lua_State* lua);
void open_redis(lua_State* lua, bool may_write);

}  // namespace parley::values
