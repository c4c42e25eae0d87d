# Without this program CPack goes on, and writes packages that do not name the libraries they need.
find_program(shlibdeps dpkg-shlibdeps)
if(NOT shlibdeps)
  message(FATAL_ERROR "dpkg-shlibdeps is missing: it finds what the packages depend on (dpkg-dev)")
endif()
# The packages would name the system's C++ library, but need that of the other compiler.
if(NOT CPACK_PARLEY_CXX_DIRS MATCHES "/usr/include/c[+][+]/")
  message(FATAL_ERROR "This build does not use the system's C++ library, so its programs would not "
                      "run where the packages are installed. ./dev deb makes a build that does.")
endif()
