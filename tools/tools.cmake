# Programs: thin mains over the floors.

function(parley_program name folder)
  file(GLOB sources CONFIGURE_DEPENDS tools/${folder}/*.cpp)
  if(sources)
    add_executable(${name} ${sources})
    target_link_libraries(${name} PRIVATE ${ARGN})
  endif()
endfunction()

add_library(parley_help STATIC tools/help/help_format.cpp)
target_include_directories(parley_help PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(parley_help PRIVATE CLI11::CLI11)

# Real daemons on loopback: `parley cluster`, the demo and the process tests.
file(GLOB local_sources CONFIGURE_DEPENDS tools/local/*.cpp)
add_library(parley_local STATIC ${local_sources})
target_link_libraries(parley_local PUBLIC parley_api_client
                      PRIVATE parley_storage nlohmann_json::nlohmann_json)

# parleyd but for its main, for its tests too; and its main, for the parleyd with planted bugs too.
file(GLOB_RECURSE daemon_sources CONFIGURE_DEPENDS tools/daemon/*.cpp)
list(FILTER daemon_sources EXCLUDE REGEX "/(main|huge_heap)\\.cpp$")
add_library(parley_daemon STATIC ${daemon_sources})
target_link_libraries(parley_daemon PUBLIC parley_migration_database parley_migration_layout
                      PRIVATE parley_help CLI11::CLI11 tomlplusplus::tomlplusplus)
pkg_check_modules(URING QUIET IMPORTED_TARGET liburing>=2.3)
if(URING_FOUND)
  target_link_libraries(parley_daemon PRIVATE PkgConfig::URING)
  # Its header brings many of the kernel's macros, so it is compiled by itself.
  set_source_files_properties(tools/daemon/uring_calls.cpp PROPERTIES
                              COMPILE_DEFINITIONS PARLEY_HAS_URING SKIP_UNITY_BUILD_INCLUSION ON)
else()
  message(STATUS "parleyd makes more system calls, and is slower: no liburing 2.3 (liburing-dev)")
endif()
add_library(parley_daemon_main OBJECT tools/daemon/main.cpp)
target_link_libraries(parley_daemon_main PUBLIC parley_daemon)
add_executable(parleyd)
target_link_libraries(parleyd PRIVATE parley_daemon_main)
# Records that stay, between objects that live for one request, are hard on the system's allocator:
# with tcmalloc a node takes a quarter less CPU for each request.
find_library(PARLEY_ALLOCATOR tcmalloc_minimal)
if(PARLEY_ALLOCATOR AND NOT PARLEY_ASAN AND NOT PARLEY_TSAN)
  target_sources(parleyd PRIVATE tools/daemon/huge_heap.cpp)
  target_link_libraries(parleyd PRIVATE ${PARLEY_ALLOCATOR})
elseif(NOT PARLEY_ALLOCATOR)
  message(STATUS "parleyd uses the system's allocator, and is slower: no tcmalloc (libgoogle-perftools-dev)")
endif()
# The command line but for its main, for its tests too.
file(GLOB cli_sources CONFIGURE_DEPENDS tools/cli/*/*.cpp)
add_library(parley_cli STATIC ${cli_sources})
target_link_libraries(parley_cli PUBLIC parley_local parley_api_doctor parley_api_rows
                                        parley_migration_database
                      PRIVATE parley_help PkgConfig::LIBEDIT)
add_executable(parley tools/cli/main.cpp)
target_link_libraries(parley PRIVATE parley_cli)
parley_program(parley-demo demo parley_local parley_help CLI11::CLI11 nlohmann_json::nlohmann_json)
parley_compile_fast(parley_daemon parley_daemon_main parley_help parley_local parley_cli parley)
parley_compile_fastest(parley-demo)
parley_define_version(parley_daemon parley_cli)
# The load that parley-bench puts on servers, for tests too.
file(GLOB load_sources CONFIGURE_DEPENDS tools/bench/load/*.cpp)
add_library(parley_load STATIC ${load_sources})
target_link_libraries(parley_load PUBLIC parley_local parley_replication parley_api_client
                      PRIVATE parley_help CLI11::CLI11 nlohmann_json::nlohmann_json)
pkg_check_modules(NGHTTP2 QUIET IMPORTED_TARGET libnghttp2)
if(NGHTTP2_FOUND)
  target_link_libraries(parley_load PRIVATE PkgConfig::NGHTTP2)
  target_compile_definitions(parley_load PRIVATE PARLEY_HAS_NGHTTP2)
endif()
find_package(benchmark QUIET)
if(benchmark_FOUND)
  parley_program(parley-bench bench parley_load benchmark::benchmark)
endif()
