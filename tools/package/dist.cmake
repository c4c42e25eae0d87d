# `ninja dist` links the objects of parleyd and parley a second time, into static programs in
# static/, and packs these into dist/ (docs/operate/install.md#on-any-linux).
pkg_check_modules(PARLEY_DIST QUIET capnp-json capnp-rpc kj-http sqlite3 liblz4 lua5.1-c++ libxxhash
                  libssl zlib libedit libbsd)
set(archives ${PARLEY_DIST_STATIC_LIBRARIES} ${URING_STATIC_LIBRARIES})

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/static/*.cpp)
add_library(parley_static_support OBJECT EXCLUDE_FROM_ALL ${sources})
target_link_libraries(parley_static_support PRIVATE spdlog::spdlog tomlplusplus::tomlplusplus)
set_target_properties(parley_static_support PROPERTIES UNITY_BUILD OFF)

# The objects and archives that this build makes for a target, without the shared libraries that
# they would bring along.
function(parley_own_files out target)
  get_target_property(pending ${target} LINK_LIBRARIES)
  set(files $<TARGET_OBJECTS:${target}>)
  set(seen)
  while(pending)
    list(POP_FRONT pending one)
    if(NOT one MATCHES "^parley_" OR one IN_LIST seen)
      continue()
    endif()
    list(APPEND seen ${one})
    get_target_property(type ${one} TYPE)
    if(type STREQUAL OBJECT_LIBRARY)
      list(APPEND files $<TARGET_OBJECTS:${one}>)
    else()
      list(APPEND files $<TARGET_FILE:${one}>)
    endif()
    get_property(below TARGET ${one} PROPERTY LINK_LIBRARIES)
    list(APPEND pending ${below})
  endwhile()
  set(${out} ${files} PARENT_SCOPE)
endfunction()

# A GCC that was built for an older glibc refers to these only weakly, so the linker would leave
# them out, and a call of one would crash.
set(threads cond_broadcast cond_destroy cond_signal cond_wait create detach getspecific join
            key_create key_delete mutex_lock mutex_unlock once rwlock_rdlock rwlock_unlock
            rwlock_wrlock setspecific)
list(TRANSFORM threads PREPEND LINKER:--undefined=pthread_)

set(static_dir ${PROJECT_BINARY_DIR}/static)
foreach(program parleyd parley)
  parley_own_files(files ${program})
  add_executable(${program}-static EXCLUDE_FROM_ALL $<TARGET_OBJECTS:parley_static_support>)
  add_dependencies(${program}-static ${program})
  set_target_properties(${program}-static PROPERTIES OUTPUT_NAME ${program} LINKER_LANGUAGE CXX
                        RUNTIME_OUTPUT_DIRECTORY ${static_dir})
  target_link_libraries(${program}-static PRIVATE
                        -Wl,--start-group ${files} ${archives} -Wl,--end-group)
  # PROGRAM.map lists what the linker has taken in, from which dist.sh takes the notices.
  target_link_options(${program}-static PRIVATE -static-pie -s ${threads} LINKER:--undefined=sched_yield
                      LINKER:--wrap=X509_get_default_cert_file
                      LINKER:--wrap=ossl_config_int,--wrap=__libc_dlopen_mode
                      LINKER:-Map=${static_dir}/${program}.map)
endforeach()
if(PARLEY_ALLOCATOR)
  target_link_libraries(parleyd-static PRIVATE
                        -Wl,--whole-archive tcmalloc_minimal -Wl,--no-whole-archive)
endif()

add_custom_target(dist COMMAND ${CMAKE_CURRENT_LIST_DIR}/dist.sh ${PROJECT_VERSION} ${static_dir}
                               ${PROJECT_BINARY_DIR}/dist ${CMAKE_SYSTEM_PROCESSOR}
                  DEPENDS parleyd-static parley-static VERBATIM)
