# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# The slow checks, divided into shares. `./dev test --all` runs all of them, and CI one in each run.

# The address sanitizer runs the tests of these tiers, each kind of them in so many parts.
asan_tiers='^(core|full|long)$'
declare -A asan_parts=([unit]=2 [sim]=4 [process]=6)

shares() {
  awk '!/^#/ && NF && $2 !~ /^(core|full|upgrade)$/ && !seen[$2]++ { print $2 }' tests/tiers.txt
  echo tsan
  local kind
  for kind in unit sim process; do seq -f "asan-$kind-%g" "${asan_parts[$kind]}"; done
  local release
  for release in tests/released/*; do echo "upgrade-${release##*/}"; done
}

# Each share that has run has a file here, with the time of its pass, or the time 0 if it failed.
# The file holds the share's subject.
share_times=${XDG_CACHE_HOME:-$HOME/.cache}/parley/shares

# subject_of SHARE: the ids of the files whose change makes this share due out of its turn.
subject_of() {
  [ "$1" != libraries ] || git ls-tree HEAD {api,tests/libraries}/{go,typescript,java} \
    tools/dev/libraries docs/use/{go,typescript,java}.md examples/{payment.go,cart.mjs,Note.java}
}

# The next share is one that failed, or else one whose subject has changed, or else one that never
# ran on this machine, or else the one that passed longest ago. The number of commits breaks ties,
# so new machines take turns too.
next_share() {
  local all index share time commits
  mapfile -t all < <(shares)
  commits=$(git rev-list --count HEAD)
  for ((index = commits; index < commits + ${#all[@]}; ++index)); do
    share=${all[index % ${#all[@]}]}
    time=$(date -r "$share_times/$share" +%s%N 2>/dev/null) || time=2
    [ "$time" -le 2 ] || [ "$(<"$share_times/$share")" = "$(subject_of "$share")" ] || time=1
    echo "$time $share"
  done | sort -sn -k 1,1 | sed -n '1s/.* //p'
}

# asan_share KIND [PART]: without a part, all of that kind.
asan_share() {
  local selection=(-R "^$1\\.")
  [ "$1" != unit ] || selection=(-E '^(process|sim)\.')
  [ -z "${2:-}" ] || selection+=(-I "$2,,${asan_parts[$1]}")
  asan_suite -L "$asan_tiers" "${selection[@]}"
}

run_share() {
  local before=$failures kind part
  case $1 in
    asan-*)
      IFS=- read -r _ kind part <<<"$1"
      asan_share "$kind" "$part" ;;
    tsan) tsan_suite ;;
    upgrade-*) phase "upgrade from ${1#*-}" upgrade_from "${1#*-}" ;;
    *) suite "$1" -L "^$1\$" ;;
  esac
  mkdir -p "$share_times"
  subject_of "$1" >"$share_times/$1"
  [ "$failures" -eq "$before" ] || touch -d @0 "$share_times/$1"
}
