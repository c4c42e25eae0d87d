# Run by `cmake --install`: GCC's libraries for the programs of one component (runtime.cmake).
set(prefix $ENV{DESTDIR}${CMAKE_INSTALL_PREFIX})
file(MAKE_DIRECTORY ${prefix}/${PARLEY_RUNTIME_DIR})
foreach(library ${PARLEY_RUNTIME})
  cmake_path(GET library FILENAME name)
  set(copy ${prefix}/${PARLEY_RUNTIME_DIR}/${name})
  file(REMOVE ${copy})  # A running node keeps the old file.
  execute_process(COMMAND ${PARLEY_STRIP} --strip-unneeded --remove-section=.comment -o ${copy}
                          ${library} COMMAND_ERROR_IS_FATAL ANY)
  file(RPATH_REMOVE FILE ${copy})
  file(CHMOD ${copy} PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_PREFIX}/${PARLEY_RUNTIME_DIR}/${name})
endforeach()

# The compiler may have added a folder of its own.
foreach(program ${PARLEY_PROGRAMS})
  file(RPATH_SET FILE ${prefix}/${program} NEW_RPATH ${PARLEY_RUNPATH})
endforeach()
