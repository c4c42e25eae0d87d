# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# `./dev check` and `./dev test`: which tests run, what they need, and how long each phase took.

# Only nodes of this commit serve beside those of the tree.
last_release=98e31955

phases=()
failures=0

# phase_line SECONDS VERDICT NAME: .ci/run reads the times of the builds from these lines.
phase_line() { printf '%6d s  %-6s  %s' "$@"; }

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
  phases+=("$(phase_line $((SECONDS - begun)) $verdict "$name")")
}

# end_phases [LINE...]: the lines come last, if all phases have passed.
end_phases() {
  printf '%s\n' '' "${phases[@]}"
  printf '%6d s  in all\n' $SECONDS
  [ $# -eq 0 ] || [ $failures -gt 0 ] || printf '%s\n' '' "$@"
  exit $((failures > 0))
}

# tests_of_tier TIER: those that tests/tiers.txt puts there.
tests_of_tier() { awk -v tier="$1" '!/^#/ && $2 == tier { print $1 }' tests/tiers.txt; }

# The targets that the tests named on standard input need.
targets_of_tests() {
  local name core suffix
  core=" $(tests_of_tier core | paste -sd ' ') "
  while read -r name; do
    name=${name%.part?}
    [[ $core == *" $name "* ]] && suffix=_core || suffix=
    case $name in
      unit.cli) echo test_cli parley ;;
      bench.large) echo test_runner ;;  # it needs none, but no target would mean all
      unit.daemon) echo test_daemon parleyd ;;
      unit.wan_fill) echo test_repair ;;
      cost.machines) echo test_cost ;;
      tidy | heap | cost | runner | unit.*) echo "test_${name#unit.}" ;;
      process.demo_broken) echo test_process parleyd-mutants ;;
      process.*) echo "test_process$suffix" ;;
      python.core | python.calls | python.fixture | python.librar* | python.http_examples | python.console*)
        echo parleyd parley ;;
      python.dist) echo dist ;;
      python.*) echo parleyd parley cpp_client ;;
      sim.plant) echo planted_sources ;;
      sim.*mutants*) echo planted_programs ;;
      sim.seeds* | sim.linked-whole.*) echo parley-sim ;;
      sim.*) echo "test_sim$suffix" parley-sim ;;
      *) echo all ;;
    esac
  done
}

# selected_tests CTEST-OPTION...
selected_tests() { ctest --test-dir "$build_dir" -N "$@" | sed -n 's/^ *Test *#[0-9]*: //p'; }

# What the tests beyond the core need, of which $1 has the names.
need_test_programs() {
  [[ $1 =~ process\.|python\.|bench|cost ]] || return 0
  if [ -n "$(missing_packages "${test_packages[@]}")" ]; then
    need_packages "${test_packages[@]}"
    configure  # CMake looks for some of them
  fi
  case $1 in *python.*) need_python || true ;; esac
  case $1 in *python.newest*) need_newest_python || true ;; esac
  case $1 in *python.balancer*) need_proxy haproxy || true ;; esac
  case $1 in *python.webshop* | *python.console_access*) need_proxy nginx || true ;; esac
  case $1 in *python.console*) need_packages "${browser_packages[@]}" || true ;; esac
  case $1 in *process.* | *python.redis*) need_clients ;; esac
  case $1 in *python.redis_clients*) need_redis_clients || true ;; esac
  case $1 in *python.libraries*) need_proxy nginx || true ;; esac
  case $1 in
    *python.libraries* | *python.http_examples*) build_libraries ;;
    *python.conformance* | *python.library_units* | *python.beside*) build_libraries adapter ;;
  esac
}

# build_tests CTEST-OPTION...
build_tests() {
  need_build_packages "${core_packages[@]}"
  configure
  local names
  names=$(selected_tests "$@")
  [ -n "$names" ] || die "no test matches: $*"
  case $names in *python.*) need_python pytest pycapnp xxhash ;; esac
  need_test_programs "$(grep -vxFf <(tests_of_tier core) <<<"$names")"
  # shellcheck disable=SC2046  # names without spaces
  compile $(selected_tests "$@" | targets_of_tests)
}

# print_slowest LOG: of the tests in a log of ctest.
print_slowest() {
  printf '\nThe slowest tests:\n'
  awk '/^[0-9]+\/[0-9]+ Test: / { name = $3 } /^Test time = / { printf "%6d s  %s\n", $4, name }' "$1" |
    sort -rn | sed -n 1,10p
}

# A core has four slots (tests/tiers.txt). Beyond eight cores, the disk would be the limit.
run_tests() {
  local code=0 log=$build_dir/Testing/Temporary/LastTest.log
  NODE_PATH=${NODE_PATH:+$NODE_PATH:}$PWD/build/npm/node_modules \
    ctest --test-dir "$build_dir" --output-on-failure --no-tests=error --no-label-summary \
    -j $((jobs < 8 ? 4 * jobs : 32)) "$@" || code=$?
  print_slowest "$log"
  tools/dev/skips.sh "$log" tests/expected_skips.txt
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
  suite "thread sanitizer" -R \
    '^(unit\.(runtime|storage|api|node)(\.part.)?|process\.(crash|levels|cli))$' "$@"
}

upgrade_from_release() {
  build_tests -L '^upgrade$'
  PARLEY_RELEASED=$(tools/dev/released.sh $last_release)
  export PARLEY_RELEASED
  run_tests -L '^upgrade$'
}

dev_test() {
  local share
  case "${1:-}" in
    '')
      suite core -L '^core$'
      end_phases \
        "That was the core. ./dev test --full adds the other unit tests, real processes for every feature" \
        "(such as backups, security, Redis and the console), and many more seeds. It needs root." ;;
    --full)
      need_build_packages "${test_packages[@]}"
      if [ "${2:-}" = --without-core ]; then suite "rest of the suite" -L '^full$' "${@:3}"
      else suite "full suite" -LE slow "${@:2}"; fi ;;
    --all)
      [ $# -eq 1 ] || die "--all takes no other options"
      suite "full suite" -LE slow
      for share in $(all_shares); do run_share "$share"; done
      phase format check_format
      phase lint lint ;;
    --share)
      share=${2:-$(next_share)}
      all_shares | sed '/^.san/ { p; s/-[0-9]*$//; }' | grep -xF -- "$share" >/dev/null ||
        die "the shares are: $(all_shares | paste -sd ' ')"
      say "the share $share"
      run_share "$share" ;;
    --asan) asan_suite -E '^(process|python)\.beside' "${@:2}" ;;
    --tsan) tsan_suite "${@:2}" ;;
    --on) test_on_release "${@:2}"; exit ;;
    --beside)
      [[ $# -le 2 && ${2:-$last_release} == "$last_release"* ]] ||
        die "only the last release, $last_release, runs beside this tree"
      phase "upgrade from $last_release" upgrade_from_release ;;
    *)
      [ -n "${PARLEY_RELEASED:-}" ] || set -- -E '^(process|python)\.beside' "$@"
      suite tests "$@" ;;
  esac
  end_phases
}

# The quickest tests that cover a folder or file, as a regular expression.
tests_of_path() {
  local second third
  IFS=/ read -r _ second third _ <<<"$1"
  case $1/ in
    tests/python/arm64/*) echo runner ;;  # Only its share runs it.
    tests/python/*_test.py/) echo "python.$(basename "$1" _test.py)" ;;
    api/console/page/* | tests/python/browser.py/ | tests/python/console_page.py/) echo 'python.console.*' ;;
    examples/webshop/* | docs/use/webshop.md/) echo python.webshop ;;
    tests/python/webshop_* | tests/python/hosts/careless_shop.py/) echo python.webshop ;;
    tests/python/hosts/*) echo 'python.(hosts|suites)' ;;
    api/python/pyproject.toml/) echo python.package ;;
    tests/python/adapters.py/ | tests/python/failure_table.py/) echo 'python.conformance_.*' ;;
    api/python/* | tests/python/*) echo 'python.(core|calls|failures|security)' ;;
    api/go/* | api/typescript/* | api/java/* | tests/libraries/* | tools/dev/libraries/*)
      echo 'python.(conformance_.*|library_units)' ;;
    docs/use/go.md/ | docs/use/typescript.md/ | docs/use/java.md/) echo python.libraries ;;
    tools/package/pytest_parley/* | docs/use/testing.md/) echo python.fixture ;;
    tools/package/static/* | tools/package/dist.*) echo python.dist ;;
    examples/chat.py/) echo python.chat ;;
    tools/bench/python_client.py/) echo python.bench ;;
    docs/use/failover.md/) echo python.balancer ;;
    docs/use/python.md/ | examples/shop.py/) echo python.calls ;;
    base/* | ring/* | values/* | runtime/* | storage/* | membership/* | replication/* | repair/* | api/* | node/* | migration/*)
      echo "unit.${1%%/*}" ;;
    tools/bench/large/* | tests/unit/bench/*.py/) echo bench.large ;;
    tools/bench/ | tests/unit/bench/) echo '(unit.bench|bench.large)' ;;
    tools/cli/* | tools/daemon/* | tools/bench/*) echo "unit.$second" ;;
    tools/ | tools/help/*) echo 'unit.(cli|daemon|bench)' ;;
    tools/local/*) echo process.cluster_verb ;;
    tools/demo/*) echo process.demo ;;
    tools/package/* | tests/install/*) echo process.install ;;
    examples/*.go/ | examples/*.java/ | examples/*.mjs/) echo python.http_examples ;;
    examples/*) echo process.examples ;;
    tests/ | tests/unit/ | tests/fake/*) echo 'unit\..*' ;;
    tests/unit/*) echo "unit.$third" ;;
    tests/golden/messages/*) echo '(unit.api|process.reference)' ;;
    tests/golden/options/*) echo tidy ;;
    tests/golden/*) echo unit.membership ;;
    tests/sim/mutants/*.cpp/ | tests/sim/mutants/*.h/ | tests/mutants/*) echo 'sim.mutants\..*' ;;
    tests/sim/mutants/*) echo sim.plant ;;
    tests/process/*_test.cpp/ | tests/sim/*_test.cpp/) echo "$second.$(basename "$1" _test.cpp)" ;;
    tests/released/* | tests/process/released_*) echo 'process.released(_.*)?' ;;
    tests/process/*) echo process.cli ;;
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
