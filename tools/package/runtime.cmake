# The system's C++ library may be older than the compiler's, so the programs bring that along, and
# libgcc too. The system's shared libraries then use these as well: a program that had them linked
# in would run with two of each. Each component has a copy, so that it can be installed alone.
set(PARLEY_RUNTIME)
foreach(name libstdc++.so.6 libgcc_s.so.1)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${name}
                  OUTPUT_VARIABLE library OUTPUT_STRIP_TRAILING_WHITESPACE)
  list(APPEND PARLEY_RUNTIME ${library})
endforeach()

function(parley_install_programs component)
  set(folder lib/parley/${component})
  file(RELATIVE_PATH path /${CMAKE_INSTALL_BINDIR} /${folder})
  set_target_properties(${ARGN} PROPERTIES INSTALL_RPATH $ORIGIN/${path} BUILD_WITH_INSTALL_RPATH ON)
  install(TARGETS ${ARGN} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${component})
  install(FILES ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/gcc-runtime.txt
          DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/parley-${component} COMPONENT ${component})
  list(TRANSFORM ARGN PREPEND ${CMAKE_INSTALL_BINDIR}/ OUTPUT_VARIABLE programs)
  install(CODE "
    set(PARLEY_PROGRAMS [[${programs}]])
    set(PARLEY_RUNPATH [[$ORIGIN/${path}]])
    set(PARLEY_RUNTIME [[${PARLEY_RUNTIME}]])
    set(PARLEY_RUNTIME_DIR ${folder})
    set(PARLEY_STRIP [[${CMAKE_STRIP}]])
    include([[${CMAKE_CURRENT_FUNCTION_LIST_DIR}/install_runtime.cmake]])" COMPONENT ${component})
endfunction()
