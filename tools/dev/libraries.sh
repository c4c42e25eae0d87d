# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# The libraries for Go, TypeScript and Java. Each has a script in tools/dev/libraries/.

languages=(go typescript java)
declare -A example_of=([go]=payment.go [typescript]=cart.mjs [java]=Note.java)

# need_tool MIN-VERSION COMMAND...: the command prints the version of the tool on the PATH.
need_tool() {
  local version
  version=$(version_of "${@:2}")
  is_at_least "$1" "$version" && return
  say "needs $2 $1 or newer on the PATH, and found ${version:-none}"
  return 1
}

# Debian's packages of these are too old, so they are not installed.
need_toolchain() {
  case $1 in
    go) need_tool 1.27 go version ;;
    typescript) need_tool 26 node --version && need_tool 11 npm --version ;;
    java) need_tool 25 javac --version && need_tool 3.10 mvn --batch-mode --version ;;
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
