# Joins the files in page/ into one page, and compiles that in. A browser then gets it with a single
# request, and a node needs no file beside it. ccache 4.7 would not notice a change behind #embed.

function(parley_console_files out)
  set(joined "")
  foreach(name ${ARGN})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS api/console/page/${name})
    file(READ api/console/page/${name} text)
    string(APPEND joined "${text}")
  endforeach()
  set(${out} "${joined}" PARENT_SCOPE)
endfunction()

block()
  file(GLOB styles CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_LIST_DIR}/page api/console/page/*.css)
  file(GLOB modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_LIST_DIR}/page api/console/page/*.js)
  list(REMOVE_ITEM modules main.js)
  parley_console_files(style ${styles})
  # The modules become one, so no two may declare the same name. Only the last one runs any code.
  parley_console_files(script ${modules} main.js)
  string(REGEX REPLACE "\nimport [^;]*;" "" script "${script}")
  parley_console_files(page index.html)
  string(REPLACE "<!-- The build puts the style and the script here. -->"
                 "<style>${style}</style><script type=\"module\">${script}</script>"
                 PARLEY_CONSOLE_PAGE "${page}")
  set(source ${PROJECT_BINARY_DIR}/generated/console_page.cpp)
  configure_file(api/console/console_page.cpp.in ${source} @ONLY)
  target_sources(parley_api_console PRIVATE ${source})
  set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endblock()
