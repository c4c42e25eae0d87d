# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# The libraries for Go, TypeScript and Java. Each has a script in tools/dev/libraries/.

languages=(go typescript java)
declare -A example_of=([go]=payment.go [typescript]=cart.mjs [java]=Note.java)

# need_tool MIN-VERSION PACKAGE COMMAND...: the command prints the version of the tool on the PATH.
# The package is installed only if that is missing or too old.
need_tool() {
  is_new_enough "$1" "${@:3}" && return
  need_packages "$2:builds and tests a library" && hash -r && is_new_enough "$1" "${@:3}" && return
  say "needs $3 $1 or newer, ahead of older ones on the PATH"
  return 1
}

# is_new_enough MIN-VERSION COMMAND...
is_new_enough() {
  local version
  version=$("${@:2}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p) || return 1
  [ -n "$version" ] && printf '%s\n' "$1" "$version" | sort -CV
}

# The versions are those of Debian 12.
need_toolchain() {
  case $1 in
    go) need_tool 1.19 golang-go go version ;;
    typescript) need_tool 18 nodejs node --version && need_tool 9 npm npm --version ;;
    java)
      need_tool 17 default-jdk-headless javac --version &&
        { command -v mvn >/dev/null || need_packages "maven:builds the library for Java"; } ;;
  esac
}

# build_libraries [adapter]: without its toolchain, the tests of a library are skipped.
build_libraries() {
  local language pids=() pid code=0
  for language in "${languages[@]}"; do
    need_toolchain "$language" || continue
    say "building the library in api/$language"
    "tools/dev/libraries/$language.sh" build "$@" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || code=1; done
  return $code
}

# check_libraries format|lint [COMMIT]: those that differ from the commit, or all.
check_libraries() {
  local language paths code=0
  for language in "${languages[@]}"; do
    paths=("api/$language" "tests/libraries/$language" "tools/dev/libraries/$language.sh"
      "examples/${example_of[$language]}")
    [ -z "${2:-}" ] || [ -n "$(changed_since "$2" "${paths[@]}")" ] || continue
    say "$1 of the library in api/$language"
    need_toolchain "$language" && "tools/dev/libraries/$language.sh" "$1" || code=1
  done
  return $code
}
