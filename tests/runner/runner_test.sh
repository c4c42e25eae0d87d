#!/usr/bin/env bash
# runner_test.sh SAMPLES: neither a skip nor an empty selection nor a failed phase looks like a pass.
set -u
samples=$1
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
