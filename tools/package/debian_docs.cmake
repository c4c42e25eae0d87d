# Run by cpack on what it is about to pack: what Debian wants beside the files that `cmake --install`
# puts everywhere.
set(sources ${CMAKE_CURRENT_LIST_DIR}/debian)
string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)  # SOURCE_DATE_EPOCH, if it is set
foreach(component ${CPACK_COMPONENTS_ALL})
  string(TOUPPER ${component} key)
  set(package ${CPACK_DEBIAN_${key}_PACKAGE_NAME})
  set(share ${CPACK_TEMPORARY_DIRECTORY}/${component}${CPACK_INSTALL_PREFIX}/share)
  set(docs ${share}/doc/${package})
  configure_file(${sources}/copyright ${docs}/copyright COPYONLY)
  if(EXISTS ${docs}/gcc-runtime.txt)
    file(READ ${sources}/copyright.runtime runtime)
    file(APPEND ${docs}/copyright "\n${runtime}")
  endif()
  configure_file(${sources}/lintian-overrides ${share}/lintian/overrides/${package} COPYONLY)
  configure_file(${sources}/../../../CHANGELOG.md ${docs}/changelog COPYONLY)
  configure_file(${sources}/changelog.in ${docs}/changelog.Debian @ONLY)
  execute_process(COMMAND gzip -9nf ${docs}/changelog ${docs}/changelog.Debian
                  COMMAND_ERROR_IS_FATAL ANY)
endforeach()
# parley(1) describes what `parley demo` runs.
file(CREATE_LINK parley.1.gz
     ${CPACK_TEMPORARY_DIRECTORY}/cli${CPACK_INSTALL_PREFIX}/share/man/man1/parley-demo.1.gz SYMBOLIC)
