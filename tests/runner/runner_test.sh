#!/usr/bin/env bash
# runner_test.sh SAMPLES BUILD: neither a skip nor an empty selection nor a failed phase looks like a
# pass, each test can be built and has its turn, and ./dev and CI say what they leave undone.
set -u
samples=$1 build=$2
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# expect CODE COMMAND...
expect() {
  "${@:2}" >"$scratch/out" 2>&1
  local code=$?
  [ $code -eq "$1" ] || { cat "$scratch/out"; echo "${*:2}: ended with $code, not $1"; exit 1; }
}

expect 0 "$samples" passes
expect 1 "$samples" '[no_such_tag]'
expect 1 "$samples" --filenames-as-tags '[#no_such_file]~[.]'
expect 1 "$samples" fails,skips
expect 77 "$samples" passes,skips

mv "$scratch/out" "$scratch/log"
printf '# a sample\n\n' >"$scratch/expected"
expect 0 env CI= tools/dev/skips.sh "$scratch/log" "$scratch/expected"
expect 1 env CI=true tools/dev/skips.sh "$scratch/log" "$scratch/expected"
echo 'a sample' >>"$scratch/expected"
expect 0 env CI=true tools/dev/skips.sh "$scratch/log" "$scratch/expected"

phases='. tools/dev/tests.sh; first() { "$0"; true; }; phase a first; phase b true; end_phases'
expect 0 bash -c "$phases" true
expect 1 bash -c "$phases" false

# Each test asks for targets that the build has.
asked=$(tr ';' '\n' <"$build/test_names.txt" | bash -c '. tools/dev/tests.sh; targets_of_tests')
expect 0 test -n "$asked"
expect 1 grep -vxFf <(tr ';' '\n' <"$build/target_names.txt") <<<"${asked// /$'\n'}"

# The shares come in turn, and one that failed comes again.
export XDG_CACHE_HOME=$scratch/cache
stubs='. tools/dev/tests.sh; . tools/dev/shares.sh; upgrade_from_release() { "$0"; }; suite() { phase a "$0"; }
  test_installation() { :; }; git() { echo 7; }'
turn() { bash -c "$stubs; share=\$(next_share); run_share \$share; echo \$share" "$1"; }
all=$(bash -c "$stubs; shares")
first_round=$(for _ in $all; do turn true; done)
expect 0 test "$(sort <<<"$first_round")" = "$(sort <<<"$all")"
failed=$(turn false)
expect 0 test "$(turn true)" = "$failed"
expect 1 test "$(turn true)" = "$failed"
# The last release has the only upgrade, and its data is kept.
upgrades=$(grep ^upgrade <<<"$all")
expect 0 test -f "tests/released/${upgrades#upgrade-}/cluster.tar.gz"
# Two shares have no turn, and --all runs them after the others.
expect 1 grep -x 'arm64\|containers' <<<"$first_round"
everything='suite() { :; }; phase() { :; }; end_phases() { :; }; run_share() { echo "$1"; }; dev_test --all'
expect 0 test "$(bash -c "$stubs; $everything")" = "$all"$'\narm64\ncontainers'
# A change of a library makes its share due once.
stubs+='; git() { echo 8; }'
expect 0 test "$(turn true)" = libraries
expect 1 test "$(turn true)" = libraries

# A toolchain that is missing or too old is refused, with both versions.
tool='. tools/dev/toolchain.sh; . tools/dev/libraries.sh
  say() { echo "$1"; }; go() { echo "go version go$0 x"; }; need_toolchain go'
expect 0 bash -c "$tool" 1.27
expect 0 bash -c "$tool" 1.100.2
expect 1 bash -c "$tool" ''
expect 1 bash -c "$tool" 1.9
expect 0 grep 'go 1.27 or newer .* 1.9$' <<<"$(<"$scratch/out")"

# ./dev says in one line which of the compiler, CMake and Python are too old, and does nothing.
mkdir -p "$scratch/old/bin" && cp -r dev .python-version "$scratch/old" || exit
mkdir "$scratch/old/tools" && cp -r tools/dev "$scratch/old/tools" || exit
fake() { printf '#!/bin/sh\n%s\n' "$2" >"$scratch/old/bin/$1" && chmod +x "$scratch/old/bin/$1"; }
old_dev() { env -u CXX XDG_DATA_HOME="$scratch" PATH="$scratch/old/bin:$PATH" "$scratch/old/dev" "$@"; }
needed() { sed 's/^dev: Parley needs \(.*\): put .* run ..dev toolchain .*/\1/' "$scratch/out"; }
fake c++ 'echo 12.2.0'; fake cmake 'echo cmake version 4.10.0'
fake "python$(<.python-version)" false; fake python3 'echo Python 3.9.2'
expect 2 old_dev test
expect 0 test "$(needed)" = 'GCC 16 (found 12.2.0), Python 3.14 (found 3.9.2)'
fake c++ 'echo 16.1.0'; fake cmake false
expect 2 old_dev demo
expect 0 test "$(needed)" = 'CMake 4.4 (found none)'
expect 0 old_dev help
expect 1 test -e "$scratch/old/build"

# Each test runs in exactly one of the core, the rest of the suite and the shares. ctest lists them
# from a copy, since it would replace the log of the run that is under way.
cp "$build/CTestTestfile.cmake" "$scratch"
lists='. tools/dev/tests.sh; . tools/dev/shares.sh; end_phases() { :; }; need_build_packages() { :; }
  test_installation() { :; }
  list() { build_dir=$0 selected_tests "$@"; }; suite() { list "${@:2}"; }; build_tests() { list "$@"; exit; }'
listed() { bash -c "$lists; $1" "$scratch" | sort; }
expect 0 diff <(tr ';' '\n' <"$build/test_names.txt" | sort) <(listed 'dev_test; dev_test --full --without-core
  for share in $(shares | grep -v "san\|^upgrade"); do run_share $share; done; upgrade_from_release')
expect 0 diff <(listed 'dev_test --full') <(listed 'dev_test; dev_test --full --without-core')
expect 0 diff <(listed 'dev_test --full --without-core') \
  <(listed 'for half in 1 2; do dev_test --full --without-core -I $half,,2; done')
expect 0 diff <(listed 'dev_test --full; run_share long') \
  <(listed 'for share in $(shares | grep ^asan); do run_share $share; done')
expect 0 diff <(listed 'run_share tsan') \
  <(listed 'for share in $(shares | grep ^tsan); do run_share $share; done')
# A renamed test does not leave the core unnoticed.
expect 0 diff <(listed dev_test | sed 's/\.part.$//' | uniq) <(listed 'tests_of_tier core')

# The core asks for no toolchain, and the rest of the suite for each one.
toolchains() {
  bash -c '. tools/dev/libraries.sh; . tools/dev/tests.sh; build_dir=$0
    for name in configure compile missing_packages need_{build_packages,python,proxy,clients}; do
      eval "$name() { :; }"
    done
    need_toolchain() { echo "$1"; false; }; build_tests -L "^$1\$"' "$scratch" "$1" | paste -sd ' '
}
expect 0 test "$(toolchains core), $(toolchains full)" = ', go typescript java'

# CI postpones its share after a cold build or late in a run, and only then.
mkdir -p "$scratch/ci/.ci" && cp .ci/run "$scratch/ci/.ci" || exit
cat >"$scratch/ci/dev" <<END
#!/usr/bin/env bash
. "$PWD/tools/dev/tests.sh"
phases=("\$(phase_line \$BUILD ok 'core: build')") failures=\${FAILURES:-0}
[[ \$* != *"\${FAILING:-nothing}"* ]] || failures=1
end_phases
END
chmod +x "$scratch/ci/dev"
expect 0 grep -q -- --share <<<"$(BUILD=20 "$scratch/ci/.ci/run")"
cold=$(BUILD=600 "$scratch/ci/.ci/run")
expect 1 grep -q -- --share <<<"$cold"
expect 0 grep -q postponed <<<"$cold"
expect 1 env BUILD=20 FAILURES=1 "$scratch/ci/.ci/run"
sed -i 's/max_before_share=1500/max_before_share=-1/' "$scratch/ci/.ci/run"
expect 0 grep -q postponed <<<"$(BUILD=20 "$scratch/ci/.ci/run")"
# It runs both halves of the rest of the suite, unless the build was cold and the time is short.
halves() { env "$@" "$scratch/ci/.ci/run" | sed -n 's/^--- .* -I \(.\),,2 .*/\1/p' | paste -sd ' '; }
expect 0 test "$(halves BUILD=20), $(halves BUILD=600)" = '1 2, 1 2'
expect 1 env BUILD=20 FAILING=2,,2 "$scratch/ci/.ci/run"
sed -i 's/max_cold_run=4500/max_cold_run=-1000/' "$scratch/ci/.ci/run"
expect 0 test "$(halves BUILD=20), $(halves BUILD=600)" = '1 2, 1'
expect 0 grep -q "no time for the other half" <<<"$(BUILD=600 "$scratch/ci/.ci/run")"
# The halves take turns by the number of commits.
commit() { git -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m a && git rev-parse HEAD; }
after_commit() (cd "$scratch/ci" && git init -q && commit >/dev/null && halves BUILD=600)
expect 0 test "$(after_commit), $(after_commit)" = '2, 1'

# A user without sudo gets one command for all that is missing, and can do without mold.
user='. tools/dev/packages.sh; say() { :; }; id() { echo 1000; }; sudo() { false; }
  dpkg-query() { [[ $0 == *"$3"* ]] || echo install ok installed; }; need_build_packages "$@"'
expect 0 bash -ec "$user" 'mold catch2 zsh libbenchmark-dev'
expect 2 bash -ec "$user" 'ccache mold catch2 zsh' 'catch2:the tests'
expect 0 test "$(sed 's/^apt-get .*recommends //' "$scratch/out")" = 'ccache catch2 mold'

# The linters compare with the release, until a later commit has passed.
lint_base=$PWD/tools/dev/lint_base.sh
mkdir -p "$scratch/clone/tests/released" && cd "$scratch/clone" && git init -q || exit
release=$(commit) && second=$(commit) && mkdir "tests/released/${release:0:8}" || exit
touch changed && "$lint_base" --passed HEAD && rm changed
expect 0 test "$("$lint_base")" = "$release"
"$lint_base" --passed HEAD && commit >/dev/null
expect 0 test "$("$lint_base")" = "$second"
git checkout -q "$release"
expect 0 test "$("$lint_base")" = "$release"

# After many changes the tree records a pass too, so that a new machine starts from there.
mkdir -p tools/dev && touch {1..101}.cpp && git add . && large=$(commit) || exit
CI=true "$lint_base" --passed HEAD
expect 0 test ! -e tools/dev/lint_passed
expect 0 env CI= "$lint_base" --passed HEAD
touch small.cpp && git add . && commit >/dev/null || exit
expect 0 env CI= "$lint_base" --passed HEAD
expect 0 test "$(XDG_CACHE_HOME=$scratch/new "$lint_base")" = "$large"

# Neither an empty line nor a commit that was made while the linters ran counts as a pass.
printf '\n' >>tools/dev/lint_passed && git add . && begun=$(commit) && commit >/dev/null || exit
XDG_CACHE_HOME=$scratch/new "$lint_base" --passed "$begun"
mkdir -p "$scratch/new/parley" && echo "$release" >>"$scratch/new/parley/lint_passed"
expect 0 test "$(XDG_CACHE_HOME=$scratch/new "$lint_base")" = "$large"
