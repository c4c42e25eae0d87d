cmake_minimum_required(VERSION 4.4)
project(parley VERSION 0.7.0 LANGUAGES C CXX)  # C: CapnProto's own package check needs it

set(min_gcc 16)
if(CMAKE_CROSSCOMPILING AND CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  set(min_gcc 15)  # conda-forge has no newer cross compiler.
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS min_gcc)
  message(FATAL_ERROR "Parley needs GCC ${min_gcc}, and ${CMAKE_CXX_COMPILER} is "
                      "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. ./dev toolchain "
                      "installs it; then configure in an empty build folder.")
endif()

set(CMAKE_CXX_STANDARD 23)  # The headers of the client ask only C++20 of those who include them.
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
# Without NDEBUG: checks are on in every build. Without line numbers, which only take the compiler's
# time unless you debug: -DCMAKE_CXX_FLAGS=-g1 adds them.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2")
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
# Another project may add this folder for parley_client: what it links against it must see too.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)

option(PARLEY_ASAN "Address and undefined-behaviour sanitizers" OFF)
option(PARLEY_TSAN "Thread sanitizer" OFF)
option(PARLEY_COVERAGE "gcov instrumentation" OFF)
option(PARLEY_WERROR "Warnings are errors: for CI, since each compiler has its own" OFF)
option(PARLEY_LINK_WHOLE "The simulator with archives and tcmalloc, where they are there" ON)

find_program(PARLEY_CCACHE ccache)
if(PARLEY_CCACHE)
  # These settings let all clones share their results. CCACHE_DEPEND would prevent that, since CMake
  # writes absolute paths into unity sources, and so would precompiled headers.
  # The compiler is known by its version, since its file may be a script or a new copy.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=locale
      "CCACHE_COMPILERCHECK=%compiler% --version"
      CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${PARLEY_CCACHE})
  if(NOT PROJECT_IS_TOP_LEVEL)  # The build folder is elsewhere, so the base is the user's choice.
    list(FILTER CMAKE_CXX_COMPILER_LAUNCHER EXCLUDE REGEX "^CCACHE_BASEDIR=")
  endif()
endif()
# __FILE__ is the same in every clone.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
# Where the processor can, g++ would round a * b + c only once. All nodes must get the same results.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-ffp-contract=off)
endif()
find_program(PARLEY_MOLD mold)
if(PARLEY_MOLD)
  add_link_options(-fuse-ld=mold)
endif()

add_compile_options(-Wall -Wextra -Wconversion -Wshadow)
# g++ collects its garbage from 512 MiB on, not from 128, and saves a tenth of its time.
add_compile_options(--param=ggc-min-heapsize=524288)
if(PARLEY_WERROR)
  add_compile_options(-Werror)
endif()
if(PARLEY_ASAN)
  add_compile_definitions(PARLEY_SANITIZED)
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=address,undefined)
  # The sanitizers' tables have millions of pointers, which each start would have to relocate.
  string(APPEND CMAKE_EXE_LINKER_FLAGS " -no-pie")
endif()
if(PARLEY_TSAN)
  # asio uses atomic_thread_fence, of which the sanitizer only warns that it does not model it.
  add_compile_definitions(PARLEY_SANITIZED)
  add_compile_options(-fsanitize=thread -Wno-tsan)
  add_link_options(-fsanitize=thread)
endif()
if(PARLEY_ASAN OR PARLEY_TSAN)
  # A report needs only line numbers, and a sanitizer's build takes longer than its tests.
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1")
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-Og -g1")
endif()
if(PARLEY_COVERAGE)
  add_compile_options(--coverage -fprofile-update=atomic)
  add_link_options(--coverage)
endif()

# Several sources of a room are compiled as one: what they include is read once, and a cold build
# takes half as long. So no two of them may use one name for two things. If you change one file
# again and again, you are faster with -DCMAKE_UNITY_BUILD=OFF.
if(PROJECT_IS_TOP_LEVEL AND NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 32)
endif()
if(CMAKE_UNITY_BUILD)
  # g++ takes the sources for headers then, and warns of what has no place in a header.
  add_compile_options(-Wno-subobject-linkage)
endif()

find_package(Threads REQUIRED)
find_package(CapnProto REQUIRED)
if(CapnProto_VERSION VERSION_LESS 1.0)
  set_property(TARGET CapnProto::capnp APPEND PROPERTY INTERFACE_COMPILE_OPTIONS
               "SHELL:-include \"${PROJECT_SOURCE_DIR}/runtime/kj_string_equality.h\"")
endif()
find_package(spdlog REQUIRED)
find_package(fmt REQUIRED)
find_package(OpenSSL 3.0.3 REQUIRED)  # before, a MAC does not begin anew with its old key
find_package(PkgConfig REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET GLOBAL libxxhash)

# Where no speed is asked for: a third of the compiler's time on such files is the step to -O2.
function(parley_compile_fast)
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
  endforeach()
endfunction()

# A floor, or a room of one (api/client), is one static library of everything in its folder:
# parley_base, parley_api_client. What it links against is what it may include (the table in
# ARCHITECTURE.md, checked by tests/tidy): a forbidden arrow does not link.
function(parley_floor folder)
  string(REPLACE "/" "_" name ${folder})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.cpp)
  file(GLOB schemas CONFIGURE_DEPENDS ${folder}/*.capnp)
  set(generated)
  foreach(schema ${schemas})
    get_filename_component(stem ${schema} NAME)
    set(out ${PROJECT_BINARY_DIR}/generated/${folder}/${stem})
    add_custom_command(
      OUTPUT ${out}.c++ ${out}.h
      COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/generated
      COMMAND ${CAPNP_EXECUTABLE} compile -o${CAPNPC_CXX_EXECUTABLE}:${PROJECT_BINARY_DIR}/generated
              --src-prefix=${PROJECT_SOURCE_DIR} -I${CAPNP_INCLUDE_DIRECTORY} ${schema}
      DEPENDS ${schema})
    list(APPEND generated ${out}.c++)
    set_property(GLOBAL APPEND PROPERTY parley_schemas ${out}.h)
    # Generated code is not ours to keep warning-free.
    set_source_files_properties(${out}.c++ PROPERTIES COMPILE_OPTIONS "-w")
  endforeach()
  # No request, repair or compaction spends its time in these folders.
  set(cold ${sources})
  list(FILTER cold INCLUDE REGEX
       "/(membership/(driver|identity|layout|topology)|storage/(salvage|snapshot))/[^/]*$")
  if(cold AND PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE STREQUAL RelWithDebInfo)
    list(REMOVE_ITEM sources ${cold})
    list(APPEND sources $<TARGET_OBJECTS:parley_${name}_cold>)
    add_library(parley_${name}_cold OBJECT ${cold})
    target_link_libraries(parley_${name}_cold PRIVATE ${ARGN})
    add_dependencies(parley_${name}_cold schemas)
    parley_compile_fast(parley_${name}_cold)
  endif()
  add_library(parley_${name} STATIC ${sources} ${generated})
  target_include_directories(parley_${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_include_directories(parley_${name} SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
  target_link_libraries(parley_${name} PUBLIC ${ARGN})
  target_compile_features(parley_${name} PUBLIC cxx_std_20)
  if(CMAKE_UNITY_BUILD AND NOT folder MATCHES "^(api/|node|migration)")
    # g++ inlines less in a large unit: requests would take 5 % more instructions.
    target_compile_options(parley_${name} PRIVATE
                           --param=large-unit-insns=1000000)
  endif()
  if(folder MATCHES "^api/(client|capnp|http)")
    # g++ at -O2 takes the value inside kj's ExceptionOr for uninitialised where it is not.
    target_compile_options(parley_${name} PRIVATE -Wno-maybe-uninitialized)
  endif()
  if(NOT PROJECT_IS_TOP_LEVEL)  # another project builds what it links
    set_target_properties(parley_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

add_library(capnp_words INTERFACE)
target_link_libraries(capnp_words INTERFACE CapnProto::capnp)
add_library(asio_words INTERFACE)
target_compile_definitions(asio_words INTERFACE ASIO_STANDALONE ASIO_NO_DEPRECATED)
target_link_libraries(asio_words INTERFACE Threads::Threads)

parley_floor(base PkgConfig::XXHASH OpenSSL::SSL fmt::fmt spdlog::spdlog)
target_compile_definitions(parley_base PRIVATE SPDLOG_COMPILED_LIB SPDLOG_FMT_EXTERNAL)
parley_floor(runtime parley_base asio_words CapnProto::capnp-rpc)
parley_floor(ring parley_base)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS api/parley.capnp)
set(PARLEY_SCHEMA ${PROJECT_SOURCE_DIR}/api/parley.capnp)
include(api/schema/check_rights.cmake)
parley_floor(api/schema parley_base CapnProto::capnp-rpc)
parley_floor(api/client parley_base parley_runtime parley_ring parley_api_schema)

# What other people's programs link against: no server, no database.
add_library(parley_client INTERFACE)
target_link_libraries(parley_client INTERFACE parley_api_client)
add_library(parley::client ALIAS parley_client)  # as find_package(parley) calls it
# <parley/client.h>, as installed: the same header by its other name.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/generated/parley/client.h
     CONTENT "#pragma once\n#include \"api/client.h\"\n" @ONLY)

# The rest is a node. The client needs none of these four libraries.
find_package(SQLite3 3.37)  # for STRICT tables
find_package(nlohmann_json)
find_package(ZLIB)
pkg_check_modules(PARLEY_LZ4 IMPORTED_TARGET GLOBAL liblz4)
# Built as C++, so that its errors run destructors.
pkg_check_modules(PARLEY_LUA IMPORTED_TARGET GLOBAL lua5.1-c++)
if(NOT SQLite3_FOUND OR NOT nlohmann_json_FOUND OR NOT ZLIB_FOUND OR NOT PARLEY_LUA_FOUND
   OR NOT PARLEY_LZ4_FOUND)
  if(PROJECT_IS_TOP_LEVEL)
    message(FATAL_ERROR "Missing: SQLite 3.37 or later, "
                        "in which each node keeps its data (libsqlite3-dev), "
                        "LZ4, which compresses that data (liblz4-dev), "
                        "Lua 5.1, which runs scripts (liblua5.1-0-dev), "
                        "zlib, which reads and writes gzip (zlib1g-dev), or "
                        "nlohmann/json, which writes its answers over HTTP (nlohmann-json3-dev)")
  endif()
  return()
endif()
parley_floor(api/json parley_api_schema nlohmann_json::nlohmann_json)
parley_floor(api/rows parley_api_json ZLIB::ZLIB)
parley_floor(storage parley_base parley_runtime SQLite3::SQLite3 PkgConfig::PARLEY_LZ4
             Threads::Threads)
parley_floor(membership parley_base parley_runtime parley_ring capnp_words)
parley_floor(values parley_base)
target_link_libraries(parley_values PRIVATE PkgConfig::PARLEY_LUA)
parley_floor(replication parley_values parley_membership parley_storage capnp_words)
parley_floor(repair parley_replication capnp_words)
parley_floor(api/auth parley_runtime)
parley_floor(api/pubsub parley_replication)
parley_floor(api/kv parley_api_auth parley_api_pubsub)
parley_floor(api/doctor parley_replication parley_api_schema)
parley_floor(api/admin parley_api_kv parley_repair parley_api_doctor)
parley_floor(api/capnp parley_api_admin)
parley_floor(api/http parley_api_rows parley_api_admin CapnProto::kj-http)
parley_floor(api/console parley_api_http parley_api_client CapnProto::capnp-json)
parley_floor(api/redis parley_api_http)
parley_floor(node parley_api_capnp parley_api_console parley_api_redis)
parley_floor(migration/database parley_storage)
parley_floor(migration/layout parley_node)

# Only for those that print it, so that a new version does not compile everything again.
function(parley_define_version)
  set_property(TARGET ${ARGN} APPEND PROPERTY COMPILE_DEFINITIONS PARLEY_VERSION="${PROJECT_VERSION}")
endfunction()
parley_define_version(parley_api_redis parley_node)

include(api/console/console_page.cmake)

# Programs and tests are for those who work on Parley itself.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()
# All headers that the build makes: clang-tidy reads them, and needs nothing else that is built.
get_property(schemas GLOBAL PROPERTY parley_schemas)
add_custom_target(schemas DEPENDS ${schemas})
find_package(CLI11 REQUIRED)
find_package(tomlplusplus REQUIRED)
pkg_check_modules(LIBEDIT IMPORTED_TARGET libedit)
if(NOT LIBEDIT_FOUND)
  message(FATAL_ERROR "libedit is missing: parley shell edits its lines with it (libedit-dev)")
endif()

# For code that mostly waits for other programs or for a person: -Og saves another quarter.
function(parley_compile_fastest)
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-Og>)
  endforeach()
endfunction()
parley_compile_fast(parley_node parley_migration_database)
parley_compile_fastest(parley_api_admin parley_api_doctor parley_api_console parley_migration_layout)

# Test files are compiled in groups of ten to twenty (tests/group.awk). A hash of its name chooses a
# file's group, so a new file leaves the other groups in ccache. Sets `out` to what is compiled, and
# the property COMPILED_IN of each test file to the name of its group's source.
function(parley_group_tests out program)
  set(tests ${ARGN})
  list(FILTER tests INCLUDE REGEX "_test\\.cpp$")
  list(LENGTH tests count)
  set(sources ${ARGN})
  if(CMAKE_UNITY_BUILD AND count GREATER 1)
    list(REMOVE_ITEM sources ${tests})
    set(groups 1)
    while(count GREATER 20)
      math(EXPR groups "${groups} * 2")
      math(EXPR count "${count} / 2")
    endwhile()
    set(names)
    foreach(test ${tests})
      cmake_path(ABSOLUTE_PATH test)
      cmake_path(RELATIVE_PATH test)
      string(MD5 hash ${test})
      string(SUBSTRING ${hash} 0 4 hash)
      math(EXPR group "0x${hash} % ${groups}")
      list(APPEND group${group} ${test})
      list(APPEND names group${group})
      set_source_files_properties(${test} PROPERTIES COMPILED_IN ${program}_group${group}.cpp)
    endforeach()
    list(REMOVE_DUPLICATES names)
    foreach(name ${names})
      set(joined ${PROJECT_BINARY_DIR}/groups/${program}_${name}.cpp)
      add_custom_command(OUTPUT ${joined} COMMAND awk -v out=${joined} -f tests/group.awk ${${name}}
        DEPENDS tests/group.awk ${${name}} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} VERBATIM)
      list(APPEND sources ${joined})
    endforeach()
  endif()
  set(${out} ${sources} PARENT_SCOPE)
endfunction()

function(parley_test_program name)
  parley_group_tests(sources ${name} ${ARGN})
  set_source_files_properties(${ARGN} PROPERTIES TEST_PROGRAM ${name})
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE parley_catch)
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  parley_compile_fast(${name})
endfunction()

# Version 2 of Catch2 is a header, version 3 a library.
find_package(Catch2 QUIET)
add_library(parley_catch OBJECT tests/catch_main.cpp tests/paths.cpp)
set_target_properties(parley_catch PROPERTIES UNITY_BUILD OFF)
target_include_directories(parley_catch PUBLIC ${PROJECT_SOURCE_DIR})
set_source_files_properties(tests/paths.cpp PROPERTIES COMPILE_DEFINITIONS
  "PARLEY_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\";PARLEY_BINARY_DIR=\"${PROJECT_BINARY_DIR}\"")
if(TARGET Catch2::Catch2)
  target_link_libraries(parley_catch PUBLIC Catch2::Catch2)
endif()
parley_compile_fast(parley_catch)

# The virtual world under the unit tests and the simulator, and stores on it.
add_library(parley_fake_world STATIC tests/fake/event_queue.cpp tests/fake/fake_network.cpp
            tests/fake/fake_time.cpp tests/fake/fake_world.cpp tests/fake/link_table.cpp)
target_link_libraries(parley_fake_world PUBLIC parley_runtime)
add_library(parley_fake_store STATIC tests/fake/fault_vfs.cpp tests/fake/temp_store.cpp)
target_link_libraries(parley_fake_store PUBLIC parley_storage)
parley_compile_fast(parley_fake_store)

# Under the address sanitizer, code that is not optimised runs about 25 times slower than usual. So
# the libraries in which tests spend their time are optimised, and the rest compiles quickly.
if(PARLEY_ASAN)
  foreach(name base runtime ring storage membership replication repair fake_world)
    target_compile_options(parley_${name} PRIVATE -O1)
  endforeach()
endif()

# Under a sanitizer, the tests of a large floor would take longer than CI has for a share. So they
# run as unit.FLOOR.part1 to part4, and each part leaves out the test files of the others.
function(parley_tests_in_parts floor)
  foreach(part RANGE 1 4)
    set(filter "~[.]")
    set(owner 0)
    foreach(source ${ARGN})
      math(EXPR owner "${owner} % 4 + 1")
      if(NOT owner EQUAL part)
        cmake_path(GET source STEM stem)
        string(APPEND filter "~[#${stem}]")
      endif()
    endforeach()
    add_test(NAME unit.${floor}.part${part} COMMAND test_${floor} --filenames-as-tags "${filter}")
    set_tests_properties(unit.${floor}.part${part} PROPERTIES TIMEOUT 600)
  endforeach()
endfunction()

# The tests of a floor, and beside them what they set up: parley_FLOOR_harness, for others as well.
function(parley_tests floor)
  file(GLOB tests CONFIGURE_DEPENDS tests/unit/${floor}/*_test.cpp)
  file(GLOB harness CONFIGURE_DEPENDS tests/unit/${floor}/*.cpp)
  list(FILTER harness EXCLUDE REGEX "_test\\.cpp$")
  parley_test_program(test_${floor} ${tests})
  if(harness)
    add_library(parley_${floor}_harness STATIC ${harness})
    target_link_libraries(parley_${floor}_harness PUBLIC ${ARGN}
                          $<TARGET_NAME_IF_EXISTS:Catch2::Catch2>)
    parley_compile_fast(parley_${floor}_harness)
    target_link_libraries(test_${floor} PRIVATE parley_${floor}_harness)
  endif()
  target_link_libraries(test_${floor} PRIVATE ${ARGN})
  list(LENGTH tests count)
  if(count GREATER 40 AND (PARLEY_ASAN OR PARLEY_TSAN))
    parley_tests_in_parts(${floor} ${tests})
  else()
    add_test(NAME unit.${floor} COMMAND test_${floor})
    set_tests_properties(unit.${floor} PROPERTIES TIMEOUT 600)
  endif()
endfunction()

enable_testing()
parley_tests(base parley_base)
parley_tests(ring parley_ring)
parley_tests(values parley_values)
parley_tests(runtime parley_fake_world parley_runtime)
parley_tests(membership parley_fake_world parley_membership)
# A join ends only with the driver of changes, which needs nothing else of node/.
target_sources(parley_membership_harness PRIVATE
               node/changes/change_driver.cpp node/changes/own_part.cpp
               node/changes/join_witnesses.cpp)
parley_tests(storage parley_fake_world parley_fake_store parley_storage)
parley_tests(migration parley_fake_world parley_fake_store parley_migration_database
             parley_migration_layout)
# Power cuts need the simulator's disk, which needs nothing else of the simulator.
target_sources(parley_migration_harness PRIVATE tests/sim/world/sim_disk.cpp
               tests/sim/world/sim_file_system.cpp tests/sim/world/sim_vfs.cpp)
parley_tests(replication parley_fake_world parley_fake_store parley_replication)
parley_tests(repair parley_replication_harness parley_storage_harness parley_repair)
parley_tests(api parley_runtime_harness parley_repair_harness parley_api_capnp parley_api_console
             parley_api_redis)
parley_tests(node parley_api_harness parley_node)
parley_compile_fastest(test_values test_runtime test_membership test_repair test_api test_node
                       test_migration)

include(tools/tools.cmake OPTIONAL)
include(tools/package/package.cmake)
include(tests/tests.cmake OPTIONAL)
