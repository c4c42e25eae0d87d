# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# The slow checks, divided into shares. `./dev test --all` runs all of them, and CI one in each run.

asan_parts=3  # of the process tests

shares() {
  printf '%s\n' asan-unit planted-bugs tsan asan-sim packages datacentres
  seq -f 'asan-process-%g' "$asan_parts"
  local release
  for release in tests/released/*; do echo "upgrade-${release##*/}"; done
}

# Each share that has run has a file here, with the time of its pass, or the time 0 if it failed.
share_times=${XDG_CACHE_HOME:-$HOME/.cache}/parley/shares

# The next share is one that failed, or else one that never ran on this machine, or else the one
# that passed longest ago. The number of commits breaks ties, so new machines take turns too.
next_share() {
  local all index time commits
  mapfile -t all < <(shares)
  commits=$(git rev-list --count HEAD)
  for ((index = commits; index < commits + ${#all[@]}; ++index)); do
    time=$(date -r "$share_times/${all[index % ${#all[@]}]}" +%s%N 2>/dev/null) || time=1
    echo "$time ${all[index % ${#all[@]}]}"
  done | sort -sn -k 1,1 | sed -n '1s/.* //p'
}

# process_tests PART: every $asan_parts-th process test, as a regular expression.
process_tests() {
  basename -s _test.cpp tests/process/*_test.cpp |
    awk -v part="$1" -v parts="$asan_parts" 'NR % parts == part % parts' | paste -sd '|'
}

run_share() {
  local before=$failures planted='mutants|^process\.demo_broken$'
  local centres='[._](dcs?|wan|machines)(_|$)'
  case $1 in
    asan-unit) asan_suite -LE slow -E '^(process|sim)\.' ;;
    asan-sim) asan_suite -LE slow -R '^sim\.' ;;
    asan-process-*) asan_suite -LE slow -R "^process\.($(process_tests "${1##*-}"))\$" ;;
    tsan) tsan_suite ;;
    planted-bugs) suite "planted bugs" -L slow -R "$planted" ;;
    datacentres) suite "data centres and machines" -L slow -R "$centres" -E "$planted" ;;
    packages) suite "packages and long runs" -L slow -E "$planted|$centres|^process\.beside\$" ;;
    upgrade-*) phase "upgrade from ${1#*-}" upgrade_from "${1#*-}" ;;
  esac
  mkdir -p "$share_times"
  if [ "$failures" -eq "$before" ]; then touch "$share_times/$1"
  else touch -d @0 "$share_times/$1"; fi
}
