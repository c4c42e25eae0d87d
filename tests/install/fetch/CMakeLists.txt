# A project that brings Parley's sources along.
cmake_minimum_required(VERSION 4.4)
project(app LANGUAGES CXX)
include(FetchContent)
FetchContent_Declare(parley GIT_REPOSITORY ${PARLEY_REPOSITORY} GIT_TAG main GIT_SHALLOW ON)
FetchContent_MakeAvailable(parley)
add_executable(app ../client/program.cpp)
target_link_libraries(app PRIVATE parley::client)
add_executable(both_names both_names.cpp)
target_link_libraries(both_names PRIVATE parley_client)
# A target of its own that uses Cap'n Proto keeps its older standard.
add_library(own_schema OBJECT own_schema.cpp)
set_target_properties(own_schema PROPERTIES CXX_STANDARD 17)
target_link_libraries(own_schema PRIVATE CapnProto::capnp)
