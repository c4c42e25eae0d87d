# Stops the build if a method of the file PARLEY_SCHEMA does not say which right it needs.
file(READ ${PARLEY_SCHEMA} text)
string(REGEX REPLACE "#[^\n]*" "" text "${text}")
string(REGEX REPLACE "[][\t\r\n]" " " text "${text}")
# An ordinal without a type behind it is that of an enumerant or, if more follows, of a method.
string(REGEX MATCHALL "[A-Za-z0-9]+ *@ *[0-9]+( *\\(| +[.A-Za-z])[^;]*" methods "${text}")
foreach(method ${methods})
  if(NOT method MATCHES "\\$right\\(")
    message(FATAL_ERROR "This method needs an annotation such as $right(admin): ${method}")
  endif()
endforeach()
