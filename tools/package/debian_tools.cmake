# Without this program CPack goes on, and writes packages that do not name the libraries they need.
find_program(shlibdeps dpkg-shlibdeps)
if(NOT shlibdeps)
  message(FATAL_ERROR "dpkg-shlibdeps is missing: it finds what the packages depend on (dpkg-dev)")
endif()
