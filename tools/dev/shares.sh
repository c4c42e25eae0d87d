# shellcheck shell=bash disable=SC2154,SC2034  # ./dev reads this file, and has the variables
# The slow checks, divided into shares. `./dev test --all` runs all of them, and CI one in each run.

# The address sanitizer runs the tests of these tiers.
asan_tiers='^(core|full|long)$'

# These shares come in so many parts, since CI has about five minutes for one.
declare -A parts_of=([tsan]=2 [asan-unit]=5 [asan-sim]=11 [asan-process]=14)

shares() {
  awk '!/^#/ && NF && $2 !~ /^(core|full|upgrade)$/ && !seen[$2]++ { print $2 }' tests/tiers.txt
  local whole
  for whole in tsan asan-{unit,sim,process}; do seq -f "$whole-%g" "${parts_of[$whole]}"; done
  echo "upgrade-$last_release"
}

# The last two take too long for CI or need more than it has, so they never have a turn.
all_shares() { shares && printf '%s\n' arm64 containers; }

# Only the static programs are tried with large pages. The dynamic loader uses the rest of its last
# page, which the emulator would not map.
emulated_unit_tests() {
  local floor code
  for floor in "$@"; do
    say "the unit tests of $floor, under qemu-user"
    code=0
    in_root arm64 build/arm64 qemu-aarch64 "build/bin/test_$floor" || code=$?
    [ $code -eq 0 ] || [ $code -eq 77 ] || return $code  # 77: a case has said that it is skipped.
  done
}

build_arm64_tests() {
  cross_build dist "${@/#/test_}"
  need_packages "qemu-user:runs the programs for arm64"
  need_python
  build parleyd parley
}

arm64_share() {
  local before=$failures floors=(base ring storage replication)
  phase "arm64: build" build_arm64_tests "${floors[@]}"
  [ $failures -eq "$before" ] || return 0
  phase "arm64: unit tests" emulated_unit_tests "${floors[@]}"
  phase "arm64: beside other nodes" tests/python/run.sh "$build_dir/bin" arm64/mixed
}

# The image is built without a network, so its base gets the files that apt will ask for.
test_containers() {
  local release base
  release=$(. /etc/os-release && echo "$VERSION_CODENAME")
  base=image-$release
  need_root "$base" "$release"
  need_packages "podman:builds and runs the image" "runc:starts its containers" \
    "python3-yaml:reads compose.yaml" "iproute2:connects the containers"
  rm -rf "$build_dir/packages"
  ./dev deb
  in_root "$base" "$build_dir/packages" sh -c 'apt-get update -qq && apt-get install -qq \
    --download-only --no-install-recommends curl systemd-standalone-sysusers ./build/parley-*.deb'
  unshare --net --pid --mount-proc --kill-child /usr/bin/python3 -B tests/process/deploy/engine.py \
    "$roots/$base" "$build_dir/packages"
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

# sanitizer_share NAME[-PART]: without a part, the whole share.
sanitizer_share() {
  local whole=${1%-[0-9]*} part=()
  [ "$whole" = "$1" ] || part=(-I "${1##*-},,${parts_of[$whole]}")
  case $whole in
    tsan) tsan_suite "${part[@]}" ;;
    asan-unit) asan_suite -L "$asan_tiers" -E '^(process|sim)\.' "${part[@]}" ;;
    # The search for uses after a return makes some tests twice as slow, and these two kinds have
    # no time for it.
    *)
      ASAN_OPTIONS=detect_stack_use_after_return=0 \
        asan_suite -L "$asan_tiers" -R "^${whole#asan-}\\." "${part[@]}" ;;
  esac
}

run_share() {
  local before=$failures
  case $1 in
    ?san*) sanitizer_share "$1" ;;
    packages) suite packages -L '^packages$'; phase "packages: in a clean root" test_installation ;;
    arm64) arm64_share ;;
    containers) phase containers test_containers ;;
    upgrade-*) phase "upgrade from $last_release" upgrade_from_release ;;
    *) suite "$1" -L "^$1\$" ;;
  esac
  mkdir -p "$share_times"
  subject_of "$1" >"$share_times/$1"
  [ "$failures" -eq "$before" ] || touch -d @0 "$share_times/$1"
}
