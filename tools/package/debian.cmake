# `cpack` in the build folder writes three Debian packages: parley-server, parley-cli, libparley-dev.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME parley)
set(CPACK_PACKAGE_VENDOR Parley)
set(PARLEY_PACKAGE_CONTACT "Parley <root@localhost>" CACHE STRING
    "Who answers for the packages: NAME <ADDRESS>")
set(CPACK_PACKAGE_CONTACT ${PARLEY_PACKAGE_CONTACT})
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_COMPONENTS_ALL server cli dev)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
# What is installed names its prefix, and the configuration lies outside of it.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_RELEASE 1)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/debian_tools.cmake
                            ${CMAKE_CURRENT_LIST_DIR}/debian_docs.cmake)

set(CPACK_DEBIAN_SERVER_PACKAGE_NAME parley-server)
set(CPACK_DEBIAN_SERVER_PACKAGE_SECTION database)
set(CPACK_DEBIAN_SERVER_DESCRIPTION "Distributed key-value store without a leader: the server
parleyd is one node of a Parley cluster. Every node takes every read and write,
each request chooses how many replicas must agree, and replicas that have
drifted apart repair themselves.
.
The service is not started before you have looked at /etc/parley/parley.toml.")
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS
    "systemd | systemd-standalone-sysusers | systemd-sysusers")
set(CPACK_DEBIAN_SERVER_PACKAGE_RECOMMENDS parley-cli)
set(control ${CMAKE_CURRENT_LIST_DIR}/debian)
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA
    "${control}/conffiles;${control}/postinst;${control}/prerm;${control}/postrm")

set(CPACK_DEBIAN_CLI_PACKAGE_NAME parley-cli)
set(CPACK_DEBIAN_CLI_PACKAGE_SECTION database)
set(CPACK_DEBIAN_CLI_DESCRIPTION "Distributed key-value store without a leader: the command line
parley reads and writes keys, shows what each node of a Parley cluster holds,
and changes settings. With parley-server it also runs clusters on this machine,
for trying things out.")
set(CPACK_DEBIAN_CLI_PACKAGE_SUGGESTS parley-server)
# KDE's vocabulary trainer is /usr/bin/parley too.
set(CPACK_DEBIAN_CLI_PACKAGE_CONFLICTS parley)

set(CPACK_DEBIAN_DEV_PACKAGE_NAME libparley-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEV_DESCRIPTION "Distributed key-value store without a leader: the C++ client
Headers and a static library for programs that read and write keys of a Parley
cluster. CMake finds it as parley::client, and pkg-config as parley-client.
Programs that use it need GCC 16.")
# The archive was compiled for this version of Cap'n Proto, and links with no other.
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "libcapnp-dev (>= ${CapnProto_VERSION}), \
libcapnp-dev (<< ${CapnProto_VERSION}.99), libfmt-dev, libspdlog-dev, libssl-dev, libxxhash-dev, \
pkgconf | pkg-config")

include(CPack)
