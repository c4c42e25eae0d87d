# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# `./dev check` and `./dev test`: which tests run, what they need, and how long each phase took.

phases=()
failures=0

# phase NAME COMMAND...: a failure is counted, and the next phase runs all the same. Never call it
# in a condition, where bash would ignore the errors inside COMMAND.
phase() {
  local name=$1 begun=$SECONDS code verdict=ok
  shift
  set +e
  (set -e; "$@")
  code=$?
  set -e
  [ $code -eq 0 ] || verdict=FAILED failures=$((failures + 1))
  phases+=("$(printf '%6d s  %-6s  %s' $((SECONDS - begun)) $verdict "$name")")
}

end_phases() {
  printf '%s\n' '' "${phases[@]}"
  printf '%6d s  in all\n' $SECONDS
  exit $((failures > 0))
}

# The targets that the tests named on standard input need.
targets_of_tests() {
  local name
  while read -r name; do
    case $name in
      unit.cli) echo test_cli parley ;;
      bench.large) echo test_runner ;;  # it needs none, but no target would mean all
      unit.daemon) echo test_daemon parleyd ;;
      unit.wan_fill) echo test_repair ;;
      cost.machines) echo test_cost ;;
      tidy | heap | cost | runner | unit.*) echo "test_${name#unit.}" ;;
      process.demo_broken) echo test_process parleyd-mutants ;;
      process.*) echo test_process ;;
      python.*) echo parleyd parley cpp_client ;;
      sim.plant) echo planted_sources ;;
      sim.*mutants*) echo planted_programs ;;
      sim.seeds* | sim.linked-whole.*) echo parley-sim ;;
      sim.*) echo test_sim parley-sim ;;
      *) echo all ;;
    esac
  done
}

# Where one of these cannot be installed, its tests are skipped.
need_clients() {
  need_packages "${browser_packages[@]}" || true
  need_etcd || true
  local entry
  for entry in "${client_packages[@]}"; do
    command -v "${entry%%=*}" >/dev/null || need_packages "${entry#*=}" || true
  done
  [ -d build/npm/node_modules/redis ] ||
    npm install --silent --ignore-scripts --prefix build/npm "${npm_packages[@]}" || true
}

need_redis_clients() {
  command -v mvn >/dev/null || need_packages "maven:fetches Jedis and Lettuce"
  tests/python/redis_clients/build.sh
}

# build_tests CTEST-OPTION...
build_tests() {
  need_packages "${test_packages[@]}"  # first, since CMake looks for some of them
  prepare
  local names targets
  names=$(ctest --test-dir "$build_dir" -N "$@" | sed -n 's/^ *Test *#[0-9]*: //p')
  [ -n "$names" ] || die "no test matches: $*"
  targets=$(targets_of_tests <<<"$names")
  case $names in *python.*) need_python || true ;; esac
  case $names in *python.balancer*) need_haproxy || true ;; esac
  case $targets$names in *test_process* | *python.redis*) need_clients ;; esac
  case $names in *python.redis_clients*) need_redis_clients || true ;; esac
  # shellcheck disable=SC2086  # names without spaces
  compile $targets
}

run_tests() {
  local code=0
  NODE_PATH=${NODE_PATH:+$NODE_PATH:}$PWD/build/npm/node_modules \
    ctest --test-dir "$build_dir" --output-on-failure --no-tests=error -j 2 "$@" || code=$?
  tools/dev/skips.sh "$build_dir/Testing/Temporary/LastTest.log" tests/expected_skips.txt
  return $code
}

# suite NAME CTEST-OPTION...: builds what the selected tests need, and runs them.
suite() {
  local name=$1 before=$failures
  shift
  phase "$name: build" build_tests "$@"
  if [ $failures -eq "$before" ]; then phase "$name: run" run_tests "$@"; fi
}

asan_suite() {
  local build_dir=build/asan build_type=Debug extra=(-DPARLEY_ASAN=ON)
  suite "address sanitizer" "$@"
}

# Where there are threads: the store's, the client's, and whole daemons under load.
tsan_suite() {
  local build_dir=build/tsan extra=(-DPARLEY_TSAN=ON)
  suite "thread sanitizer" -R '^(unit\.(runtime|storage|api)|process\.(crash|levels|cli))$' "$@"
}

upgrade_from() {
  build_tests -R '^process\.beside$'
  PARLEY_RELEASED=$(tools/dev/released.sh "$1")
  export PARLEY_RELEASED
  run_tests -R '^process\.beside$'
}

# Last, so that the end of a log shows their findings.
style_phases() {
  phase format check_format
  phase lint lint
}

dev_test() {
  local share
  case "${1:-}" in
    '')
      suite tests -LE slow
      if [ -n "${CI:-}" ]; then style_phases; fi ;;
    --all)
      [ $# -eq 1 ] || die "--all takes no other options"
      suite tests -LE slow
      for share in $(shares); do run_share "$share"; done
      style_phases ;;
    --share)
      share=${2:-$(next_share)}
      shares | grep -xF -- "$share" >/dev/null || die "the shares are: $(shares | paste -sd ' ')"
      say "the share $share"
      run_share "$share" ;;
    --asan) asan_suite -E '^process\.beside$' "${@:2}" ;;
    --tsan) tsan_suite "${@:2}" ;;
    --on)
      need_packages "debootstrap:makes a folder with another release"
      exec tools/dev/on_release.sh "${@:2}" ;;
    --beside)
      [ $# -eq 2 ] || die "which released commit? ($(cd tests/released && echo *))"
      phase "upgrade from $2" upgrade_from "$2" ;;
    *)
      [ -n "${PARLEY_RELEASED:-}" ] || set -- -E '^process\.beside$' "$@"
      suite tests "$@" ;;
  esac
  end_phases
}

# The quickest tests that cover a folder or file, as a regular expression.
tests_of_path() {
  local second third
  IFS=/ read -r _ second third _ <<<"$1"
  case $1/ in
    tests/python/*_test.py/) echo "python.$(basename "$1" _test.py)" ;;
    api/python/* | tests/python/*) echo 'python.(core|calls|failures|security)' ;;
    docs/use/failover.md/) echo python.balancer ;;
    docs/use/python.md/ | examples/shop.py/) echo python.calls ;;
    base/* | ring/* | values/* | runtime/* | storage/* | membership/* | replication/* | repair/* | api/*)
      echo "unit.${1%%/*}" ;;
    tools/bench/large/* | tests/unit/bench/*.py/) echo bench.large ;;
    tools/bench/ | tests/unit/bench/) echo '(unit.bench|bench.large)' ;;
    tools/cli/* | tools/daemon/* | tools/bench/*) echo "unit.$second" ;;
    tools/ | tools/help/*) echo 'unit.(cli|daemon|bench)' ;;
    tools/local/*) echo process.cluster_verb ;;
    tools/demo/*) echo process.demo ;;
    tools/package/* | tests/install/*) echo process.install ;;
    examples/*) echo process.examples ;;
    tests/ | tests/unit/ | tests/fake/*) echo 'unit\..*' ;;
    tests/unit/*) echo "unit.$third" ;;
    tests/golden/messages/*) echo '(unit.api|process.reference)' ;;
    tests/golden/*) echo unit.membership ;;
    tests/sim/mutants/*.cpp/ | tests/sim/mutants/*.h/ | tests/mutants/*) echo 'sim.mutants\..*' ;;
    tests/sim/mutants/*) echo sim.plant ;;
    tests/process/*_test.cpp/ | tests/sim/*_test.cpp/) echo "$second.$(basename "$1" _test.cpp)" ;;
    tests/process/*) echo process.cli ;;
    tests/released/*) echo process.released ;;
    tests/sim/cases/* | tests/sim/history/*)
      basename -s _test.cpp "tests/sim/$third"/*_test.cpp | sed 's/^/sim./' ;;
    tests/sim/*) echo sim.seeds ;;
    CMakeLists.txt/ | *.cmake/) echo process.install ;;
    README.md/) echo 'process.(readme|pages)' ;;
    docs/start/* | docs/concepts/* | docs/use/* | docs/operate/*) echo process.pages ;;
    docs/*openapi.json/) echo '(unit.api|process.reference)' ;;
    docs/*monitoring/*) echo process.monitoring ;;
    docs/reference/* | tools/dev/reference.py/) echo process.reference ;;
    tests/cost/* | tests/heap/* | tests/tidy/*) echo "$second" ;;
    dev/ | .ci/* | tools/dev/* | tests/*) echo runner ;;
    *) echo tidy ;;
  esac
}

dev_check() {
  local path paths=() selected
  for path in "$@"; do
    [ -e "$path" ] || die "there is no $path: name a folder or file from the top of the tree"
    paths+=("$(realpath --relative-to=. "$path")")
    case ${paths[-1]} in . | ..*) die "$path is no folder inside the tree: try ./dev test" ;; esac
  done
  if [ $# -eq 0 ]; then
    mapfile -t paths < <(git diff --name-only HEAD; git ls-files --others --exclude-standard)
    [ ${#paths[@]} -gt 0 ] || mapfile -t paths < <(git show --first-parent --name-only --format=)
  fi
  selected=$({ echo tidy; for path in "${paths[@]}"; do tests_of_path "$path"; done; } | sort -u)
  suite tests -R "^(${selected//$'\n'/|})\$"
  end_phases
}
