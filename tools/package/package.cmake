# What `cmake --install` puts where, and the Debian packages that `cpack` makes of it
# (docs/operate/install.md).
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(PARLEY_STAGE_DIR ${PROJECT_BINARY_DIR}/package)

# --- dev: the client library --------------------------------------------------------------------

# One archive of the floors under parley_client, so that nobody has to know them.
set(objects)
foreach(floor base runtime ring api_schema api_client)
  list(APPEND objects $<TARGET_OBJECTS:parley_${floor}>)
endforeach()
add_library(parley_client_archive STATIC ${objects})
set_target_properties(parley_client_archive PROPERTIES
  OUTPUT_NAME parley-client
  LINKER_LANGUAGE CXX)
# Debian's own folder for libraries names the processor.
install(CODE "
  set(PARLEY_LIBDIR ${CMAKE_INSTALL_LIBDIR})
  if(CMAKE_INSTALL_PREFIX STREQUAL \"/usr\" AND EXISTS /etc/debian_version)
    set(PARLEY_LIBDIR lib/${CMAKE_LIBRARY_ARCHITECTURE})
  endif()" COMPONENT dev)
install(TARGETS parley_client_archive ARCHIVE DESTINATION \${PARLEY_LIBDIR} COMPONENT dev)
install(FILES api/parley.capnp DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/parley COMPONENT dev)
# A program that asks for an earlier version works with this one.
write_basic_package_version_file(${PARLEY_STAGE_DIR}/parley-config-version.cmake
                                 COMPATIBILITY AnyNewerVersion)
install(FILES ${PARLEY_STAGE_DIR}/parley-config-version.cmake
        DESTINATION \${PARLEY_LIBDIR}/cmake/parley COMPONENT dev)
install(CODE "
  set(PARLEY_SOURCE_DIR [[${PROJECT_SOURCE_DIR}]])
  set(PARLEY_STAGE_DIR [[${PARLEY_STAGE_DIR}]])
  set(PARLEY_VERSION ${PROJECT_VERSION})
  set(PARLEY_STRIP [[${CMAKE_STRIP}]])
  set(PARLEY_INCLUDEDIR ${CMAKE_INSTALL_INCLUDEDIR})
  # <parley/client.h> and all that it includes, and the stored form of hashes and sets.
  set(PARLEY_HEADERS api/client.h api/client/client.h api/schema/admin_rows.h api/schema/requests.h
                     api/schema/users.h api/client/credentials.h api/client/lock.h
                     api/client/sortable.h api/schema/health_rows.h api/schema/file_rows.h
                     api/client/crdt_map.h api/client/session.h api/client/streams.h
                     base/batch.h base/collection.h base/command.h base/final_error.h
                     base/bytes.h base/check.h base/expiry.h base/ids.h base/result.h
                     base/retry_age.h base/units.h)
  # What the archive needs, by pkg-config's names.
  set(PARLEY_NEEDS \"capnp-rpc libssl libcrypto libxxhash spdlog fmt\")
  include([[${CMAKE_CURRENT_LIST_DIR}/install_client.cmake]])" COMPONENT dev)

# --- server and cli: the programs -----------------------------------------------------------------

include(${CMAKE_CURRENT_LIST_DIR}/runtime.cmake)
parley_install_programs(server parleyd)
parley_install_programs(cli parley parley-demo)
install(CODE "
  set(PARLEY_STAGE_DIR [[${PARLEY_STAGE_DIR}]])
  set(PARLEY_BINDIR ${CMAKE_INSTALL_BINDIR})
  include([[${CMAKE_CURRENT_LIST_DIR}/install_service.cmake]])" COMPONENT server)
# The pages, and what they link to.
set(pages ${CMAKE_INSTALL_DATADIR}/doc/parley-server)
install(DIRECTORY docs examples DESTINATION ${pages} COMPONENT server)
install(FILES README.md ARCHITECTURE.md CHANGELOG.md DESTINATION ${pages} COMPONENT server)
install(FILES api/parley.capnp DESTINATION ${pages}/api COMPONENT server)
install(FILES api/client/client.h DESTINATION ${pages}/api/client COMPONENT server)
install(FILES api/schema/console.capnp DESTINATION ${pages}/api/schema COMPONENT server)
install(FILES tools/package/containers/Containerfile tools/package/containers/compose.yaml
              tools/package/containers/kubernetes.yaml
        DESTINATION ${pages}/tools/package/containers COMPONENT server)

# What the programs say of themselves, as files.
function(parley_words file component folder)
  cmake_path(GET file FILENAME name)
  cmake_path(GET file PARENT_PATH into)
  add_custom_command(
    OUTPUT ${PARLEY_STAGE_DIR}/${file}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PARLEY_STAGE_DIR}/${into}
    COMMAND ${ARGN} > ${PARLEY_STAGE_DIR}/${file}
    DEPENDS ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/man_page.sh parleyd parley VERBATIM)
  set_property(GLOBAL APPEND PROPERTY PARLEY_WORDS ${PARLEY_STAGE_DIR}/${file})
  install(FILES ${PARLEY_STAGE_DIR}/${file} DESTINATION ${folder} COMPONENT ${component})
endfunction()
set(man_page sh ${CMAKE_CURRENT_LIST_DIR}/man_page.sh)
parley_words(man/parleyd.8.gz server ${CMAKE_INSTALL_MANDIR}/man8 ${man_page} $<TARGET_FILE:parleyd> 8)
parley_words(man/parley.1.gz cli ${CMAKE_INSTALL_MANDIR}/man1 ${man_page} $<TARGET_FILE:parley> 1)
parley_words(bash/parley cli ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
             $<TARGET_FILE:parley> completion bash)
# Debian's zsh looks for those of packages elsewhere.
install(CODE "
  set(zsh_folder site-functions)
  if(CMAKE_INSTALL_PREFIX STREQUAL \"/usr\" AND EXISTS /etc/debian_version)
    set(zsh_folder vendor-completions)
  endif()" COMPONENT cli)
parley_words(zsh/_parley cli ${CMAKE_INSTALL_DATADIR}/zsh/\${zsh_folder}
             $<TARGET_FILE:parley> completion zsh)
get_property(words GLOBAL PROPERTY PARLEY_WORDS)
add_custom_target(parley_words ALL DEPENDS ${words})

# `ninja install-files` builds what is installed, and nothing else.
add_custom_target(install-files DEPENDS parleyd parley parley-demo parley_client_archive
                                        parley_words)
include(${CMAKE_CURRENT_LIST_DIR}/debian.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/dist.cmake)
