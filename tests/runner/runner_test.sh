#!/usr/bin/env bash
# runner_test.sh SAMPLES BUILD: neither a skip nor an empty selection nor a failed phase looks like a
# pass, and each test can be built and has its turn.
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
stubs='. tools/dev/tests.sh; . tools/dev/shares.sh; upgrade_from() { "$0"; }; suite() { phase a "$0"; }
  git() { echo 7; }'
turn() { bash -c "$stubs; share=\$(next_share); run_share \$share; echo \$share" "$1"; }
all=$(bash -c "$stubs; shares")
first_round=$(for _ in $all; do turn true; done)
expect 0 test "$(sort <<<"$first_round")" = "$(sort <<<"$all")"
failed=$(turn false)
expect 0 test "$(turn true)" = "$failed"
expect 1 test "$(turn true)" = "$failed"
parts=$(bash -c "$stubs"'; for part in $(seq $asan_parts); do process_tests $part; done' | tr '|' '\n')
expect 0 test "$(sort <<<"$parts")" = "$(basename -s _test.cpp tests/process/*_test.cpp | sort)"

# The linters compare with the release, until a later commit has passed.
lint_base=$PWD/tools/dev/lint_base.sh
mkdir -p "$scratch/clone/tests/released" && cd "$scratch/clone" && git init -q || exit
commit() { git -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m a && git rev-parse HEAD; }
release=$(commit) && second=$(commit) && mkdir "tests/released/${release:0:8}" || exit
touch changed && "$lint_base" --passed && rm changed
expect 0 test "$("$lint_base")" = "$release"
"$lint_base" --passed && commit >/dev/null
expect 0 test "$("$lint_base")" = "$second"
git checkout -q "$release"
expect 0 test "$("$lint_base")" = "$release"
