# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# What the commands of ./dev need, and how it is installed.

# package : why. The compiler, CMake and Python are in toolchain.sh.
packages=(
  "libc6-dev:the C library"
  "binutils:makes archives, and strips programs"
  "ninja-build:runs the build"
  "pkg-config:finds xxhash, Lua and libedit"
  "libasio-dev:event loop, sockets and timers"
  "libcapnp-dev:client RPC, messages between nodes, HTTP"
  "capnproto:compiles the schemas"
  "libsqlite3-dev:each node's disk (3.37 or later)"
  "libspdlog-dev:logs (with fmt)"
  "libxxhash-dev:ring placement, checksums, digests"
  "libcli11-dev:command lines"
  "libtomlplusplus-dev:parleyd's configuration file"
  "nlohmann-json3-dev:parley's JSON"
  "liblz4-dev:compression of stored data"
  "zlib1g-dev:gzip in exports and imports"
  "liblua5.1-0-dev:scripts on a key (EVAL)"
  "libssl-dev:TLS and all other cryptography"
  "libedit-dev:parley shell's line: editing, history, Tab"
  "ccache:rebuilds in seconds"
)
core_packages=(
  "catch2:the tests"
  "python3-venv:holds the packages for Python"
)
bench_packages=(
  "libbenchmark-dev:parley-bench"
  "libnghttp2-dev:parley-bench talks to etcd"
)
deb_packages=(
  "dpkg-dev:finds what Debian packages depend on"
  "file:tells it which files are programs"
)
dist_packages=(
  "python3-wheel:packs the wheel parley-server"
  "libzstd-dev:the archives of newer versions of OpenSSL need it"
)
test_packages=(
  "${core_packages[@]}"
  "${bench_packages[@]}"
  "nftables:tests cut the network between loopback addresses"
  "zsh:tests run the completion script"
  "git:a test fetches the client library from a repository"
  "${deb_packages[@]}"
  "${dist_packages[@]}"
  "lintian:tests look for mistakes in Debian packages"
  "iproute2:tests make network namespaces"
  "curl:tests ask the HTTP API as its page shows"
  "redis-tools:tests speak to the Redis port with them"
  "python3-redis:the same"
  "python3-yaml:a test reads the files for Compose and Kubernetes"
  "openssl:tests make certificates and speak TLS with it"
  "valgrind:a test counts the instructions of a put and a get"
)

# The build, parleyd and the simulator are slower without them, and the same.
speed_packages=(
  "mold:links in seconds"
  "libgoogle-perftools-dev:tcmalloc for parleyd and the simulator"
  "liburing-dev:parleyd serves several sockets with one system call"
)

docs_packages=(
  "python3-venv:holds the packages for Python"
  "doxygen:reads the comments of the C++ client"
)

# Large, so not for a build or a demo; without it the tests that want it say that they are skipped.
browser_packages=(
  "chromium:tests look at the console as people do"
)

# program=package : why. Each is installed only if the program is missing.
client_packages=(
  "npm=npm:tests run the Redis clients for Node.js"
  "systemd-analyze=systemd:a test has it read the service unit"
)
npm_packages=(ioredis@6.2.0 redis@6.4.0)
biome=@biomejs/biome@2.6.13

# package_of ENTRY: its name, with the architecture if it has one.
package_of() { if [[ $1 == *:arm64:* ]]; then echo "${1%%:*}:arm64"; else echo "${1%%:*}"; fi; }

# missing_packages ENTRY...: prints those that are not installed.
missing_packages() {
  command -v dpkg-query >/dev/null || return 0  # not Debian: CMake says what is missing
  local entry
  for entry in "$@"; do
    [[ $(dpkg-query -W -f='${Status}' "$(package_of "$entry")" 2>/dev/null) == *'ok installed'* ]] ||
      echo "$entry"
  done
}

as_root() { if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi; }

# need_packages ENTRY...: where it cannot become root, it prints the command and returns 2.
need_packages() {
  local missing entry name
  mapfile -t missing < <(missing_packages "$@")
  [ ${#missing[@]} -gt 0 ] || return 0
  for entry in "${!missing[@]}"; do
    name=$(package_of "${missing[entry]}")
    say "needs $name: ${missing[entry]#"$name":}"
    missing[entry]=$name
  done
  if ! as_root true 2>/dev/null; then
    say "this user cannot install packages; run this as root, and then ./dev again:"
    echo "apt-get update && apt-get install -y --no-install-recommends ${missing[*]}" >&2
    return 2
  fi
  say "installing ${missing[*]}"
  as_root env DEBIAN_FRONTEND=noninteractive sh -c \
    'apt-get update -qq && apt-get install -y -qq --no-install-recommends --no-remove "$@"' sh \
    "${missing[@]}" >&2
}

# need_build_packages ENTRY...: those of every build and these, with one command.
need_build_packages() {
  need_packages "${packages[@]}" "$@" "${speed_packages[@]}" && return
  # apt installs nothing if it lacks one of them.
  [ $? -eq 2 ] || need_packages "${packages[@]}" "$@"
  [ -z "$(missing_packages "${packages[@]}" "$@")" ] || exit 2
  say "going on without them, since they only make things faster"
}

# unpack_program PACKAGE PATH: installing the package would start a service for the whole machine.
unpack_program() {
  local name=${2##*/} scratch code=0
  if [ -x "$build_dir/bin/$name" ] || command -v "$name" >/dev/null; then return 0; fi
  command -v apt-get >/dev/null || return 0  # not Debian: what needs it says that it is missing
  say "unpacking $name from the package $1 into $build_dir/bin/"
  scratch=$(mktemp -d)
  (cd "$scratch" && { apt-get download -qq "$1" 2>/dev/null ||
    { as_root apt-get update -qq && apt-get download -qq "$1"; }; }) >&2 &&
    dpkg-deb -x "$scratch"/*.deb "$scratch/files" &&
    install -D "$scratch/files/$2" "$build_dir/bin/$name" || code=$?
  rm -rf "$scratch"
  return $code
}

need_etcd() { unpack_program etcd-server usr/bin/etcd; }

# Newer releases have it in a package of its own.
need_promtool() {
  local package=prometheus
  if apt-cache show promtool 2>/dev/null | grep '^Package:' >/dev/null; then package=promtool; fi
  unpack_program $package usr/bin/promtool
}

# need_proxy haproxy|nginx
need_proxy() {
  unpack_program "$1" "usr/sbin/$1" || return
  [ -x "$build_dir/bin/$1" ] || return 0
  local libraries  # They differ from release to release.
  mapfile -t libraries < <(LC_ALL=C apt-cache depends "$1" |
    sed -n "s/^ *Depends: \(lib.*\)/\1:a test runs $1/p")
  need_packages "${libraries[@]}"
}

# need_python [PACKAGE...]: these in their pinned versions, or else all that the linters and tests
# need. The wheels are kept, so that the test of the package asks no registry.
need_python() {
  local pins=tools/dev/requirements.txt
  if [ $# -eq 0 ]; then install_python_packages $pins requirements.txt -r $pins
  else install_python_packages $pins constraints.txt -c $pins "$@"; fi
}

# What builds the manual's site. mypy needs it too.
need_docs_python() {
  local pins=tools/docs/requirements.txt
  install_python_packages $pins docs.txt -c tools/dev/requirements.txt -r $pins ruff
}

# install_python_packages PINS MARK PIP-ARGUMENT...: unless the file MARK has the same pins.
install_python_packages() {
  local venv=build/python pins=$1 mark=build/python/$2 wanted=("${@:3}") python version made
  local named=python$min_python tell='import sys; print(*sys.version_info[:2], sep=".")'
  check_toolchain python
  python=$(chosen_python)
  version=$("$python" -c "$tell")
  if ! made=$($venv/bin/python -c "import pip; $tell" 2>/dev/null) || [ "$made" != "$version" ]; then
    need_packages "python3-venv:holds the packages for Python" &&
      "$python" -m venv --clear $venv || return
  fi
  if cmp -s "$pins" "$mark"; then return 0; fi
  say "installing ${wanted[*]} into $venv/"
  local pip=("$venv/bin/pip" --quiet --disable-pip-version-check)
  "${pip[@]}" download --only-binary :all: --dest $venv/wheels "${wanted[@]}" || {
    [ "$python" = "$named" ] || say "if a package has no wheel for this python3, put $named on PATH"
    return 1
  }
  "${pip[@]}" install --no-index --find-links $venv/wheels "${wanted[@]}" && cp "$pins" "$mark"
}

# An environment with the newest Python that the package names.
need_newest_python() {
  local venv=build/python-newest pins=tools/dev/requirements.txt version python
  version=$(grep -oP 'Python :: \K3\.\d+' api/python/pyproject.toml | sort -V | tail -n 1)
  python=python$version
  if [ -x "$venv/bin/$python" ] && cmp -s $pins "$venv/requirements.txt"; then return 0; fi
  rm -rf "$venv"
  say "installing Python $version and the packages of the tests into $venv/"
  "$python" -m venv "$venv" >/dev/null 2>&1 || {
    rm -rf "$venv"
    command -v micromamba >/dev/null || { say "needs $python or micromamba on PATH"; return 1; }
    micromamba create -qy -p "$PWD/$venv" --override-channels -c conda-forge "python=$version" pip
  } || return
  # pip compiles what has no wheel yet. Optimising would take minutes, and without it the result
  # must stay out of the user's cache.
  CFLAGS=-O0 CXXFLAGS=-O0 "$venv/bin/python" -m pip --quiet --disable-pip-version-check install \
    --no-cache-dir --root-user-action=ignore \
    -r <(grep -Ev '^(mypy|ast_serialize|librt|ruff)' $pins) &&
    cp $pins "$venv/requirements.txt"
}

# Cassandra 5 runs on no newer Java. Where the packages lack it, the benchmark says what to do.
need_cassandra() {
  grep -qs '^JAVA_VERSION="17' "${JAVA_HOME:-}/release" && [ -x "${JAVA_HOME:-}/bin/javac" ] ||
    need_packages "openjdk-17-jdk-headless:runs Cassandra and YCSB" || true
  command -v mvn >/dev/null || need_packages "maven:fetches Cassandra and YCSB"
  need_packages "libjemalloc2:the allocator that Cassandra asks for"
}

# Where one of these cannot be installed, its tests are skipped.
need_clients() {
  need_etcd || true
  need_promtool || true
  local entry
  for entry in "${client_packages[@]}"; do
    command -v "${entry%%=*}" >/dev/null || need_packages "${entry#*=}" || true
  done
  grep -qsxF "${npm_packages[*]}" build/npm/pins || {
    npm install --silent --ignore-scripts --prefix build/npm "${npm_packages[@]}" &&
      echo "${npm_packages[*]}" >build/npm/pins
  } || true
}

need_redis_clients() {
  need_toolchain go
  need_toolchain java
  need_packages "php-cli:a test runs Predis" "php-predis:the same" \
    "ruby:a test runs redis-rb" "ruby-redis:the same"
  tests/python/redis_clients/build.sh
}
