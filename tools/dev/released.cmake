# Goes into the build of a released commit (released.sh): a program of somebody who uses its client
# library, which is the one that installations of later versions are tried with.
set(app ${CMAKE_CURRENT_LIST_DIR}/../../tests/install/client/program.cpp)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/app/parley/client.h
     CONTENT "#pragma once\n#include \"api/client.h\"\n" @ONLY)
cmake_language(DEFER CALL add_executable app ${app})
cmake_language(DEFER CALL target_include_directories app PRIVATE ${CMAKE_BINARY_DIR}/app)
cmake_language(DEFER CALL target_link_libraries app PRIVATE parley_client)
# The test asks for no speed, and optimising would take most of the build's time. Warnings, which are
# errors in some releases, are off.
cmake_language(DEFER CALL set CMAKE_CXX_FLAGS_DEBUG "-O0 -w")
