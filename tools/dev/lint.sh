#!/usr/bin/env bash
# `./dev lint [--all]`: clang-tidy over the sources that changed since the newest release, or over
# all. Asks the build folder how each is compiled. Fails if it finds anything, and says it once.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

build_dir=$1
jobs=$2
which=${3:-}

say() { printf '\033[1m==>\033[0m %s\n' "$*" >&2; }

# This build does not compile programs of other people, nor the plugin below.
sources=('*.cpp' ':!tests/install/' ':!tools/dev/')

# Each released commit has a data directory of that name. A shallow clone may lack the commit.
newest_release() {
  # shellcheck disable=SC2046  # names without spaces
  git rev-list --no-walk --max-count=1 --abbrev-commit $(ls tests/released) -- 2>/dev/null
}

# R100 was only moved.
changed() {
  git diff --find-renames --diff-filter=AMR --name-status "$release" -- "$@" |
    awk '$1 != "R100" { print $NF }'
}

# A header is checked with a source that includes it, perhaps through other headers.
includers() {
  local header
  while read -r header; do
    git grep -lF "#include \"$header\"" -- "${sources[@]}" | sed -n 1p ||
      { git grep -lF "#include \"$header\"" -- '*.h' || true; } | sed -n 1p | includers
  done
}

if [ "$which" = --all ]; then
  since="in the tree"
elif release=$(newest_release); then
  since="changed since the release $release"
else
  since="in the tree, since this clone does not have the released commit"
  which=--all
fi
if [ "$which" = --all ]; then
  files=$(git ls-files -- "${sources[@]}")
else
  files=$({ changed "${sources[@]}"; changed '*.h' | includers; } | sort -u)
fi
count=$(printf '%s' "$files" | grep -c . || true)
say "clang-tidy over $count sources: those $since"
[ "$count" -gt 0 ] || exit 0

# The plugin needs the headers of this very clang-tidy. Without it the same is found.
options=--quiet
programs=$(dirname "$(readlink -f "$(command -v clang-tidy)")")
headers=$programs/../include
if [ -e "$headers/clang/AST/ASTConsumer.h" ] && [ -e "$headers/llvm/ADT/StringRef.h" ]; then
  options+=" --load=$build_dir/own_code.so"
  g++ -std=c++17 -O1 -fPIC -shared -fno-rtti -isystem "$headers" -o "$build_dir/own_code.so" \
    tools/dev/own_code.cpp
else
  say "this takes three times as long without libclang-dev and llvm-dev"
fi

# Half of the time for a test goes into the headers of libraries, so these are read once.
for_tests=
if "$programs/clang++" -std=c++20 -O1 -DFMT_SHARED -fpch-instantiate-templates -I. \
  -include fmt/format.h -include nlohmann/json.hpp -include capnp/rpc-twoparty.h \
  -x c++-header tests/precompiled.h -o "$build_dir/tests.pch" 2>/dev/null; then
  for_tests="--extra-arg=-include-pch --extra-arg=tests.pch"  # it works in the build folder
else
  say "tests take twice as long, since their headers could not be precompiled"
fi

# Prints nothing for a clean file: clang-tidy counts what it does not show. A test that fails with
# those headers is judged without them, as their names may be in its way.
# shellcheck disable=SC2016  # the inner shell's own words
one='
  case $2:$3 in ?*:*_test.cpp) clang-tidy -p "$0" $1 $2 "$3" >/dev/null 2>&1 && exit ;; esac
  found=$(clang-tidy -p "$0" $1 "$3" 2>&1) && exit
  printf "%s\n" "$found" | grep -Ev "^[0-9]+ warnings? (and|generated|treated)|^Error while processing "
  exit 1'
# What is wrong in a header is found with each source that includes it.
printf '%s\n' "$files" |
  xargs -P "$jobs" -n 1 sh -c "$one" "$build_dir" "$options" "$for_tests" |
  awk 'BEGIN { new = 1 } /^[^ ].*: (warning|error): / { new = !seen[$0]++ } new { print; fflush() }'
