#!/usr/bin/env bash
# lint.sh BUILD_DIR JOBS [COMMIT]: clang-tidy over the sources that changed since COMMIT, or over
# all. Asks the build folder how each is compiled. Fails if it finds anything, and says it once.
# A source that was clean is not checked again, in any clone, until something that it reads changes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

build_dir=$1
jobs=$2
base=${3:-}

say() { printf '\033[1m==>\033[0m %s\n' "$*" >&2; }

# This build does not compile programs of other people, nor the plugin below.
sources=('*.cpp' ':!tests/install/' ':!tools/dev/')

# A file that was moved, or whose includes followed a move, has no new code.
changed() {
  git diff --find-renames --diff-filter=AMR --unified=0 --no-prefix --no-ext-diff --no-color \
    "$base" -- "$@" |
    awk '/^\+\+\+ / { file = $2; next } /^[-+]/ && !/^(--- |.#include ")/ && !seen[file]++ { print file }'
  git ls-files --others --exclude-standard -- "$@"
}

# A header is checked with a source that includes it, perhaps through other headers.
includers() {
  local header
  while read -r header; do
    git grep --untracked -lF "#include \"$header\"" -- "${sources[@]}" | sed -n 1p ||
      { git grep --untracked -lF "#include \"$header\"" -- '*.h' || true; } | sed -n 1p | includers
  done
}

if [ -z "$base" ]; then
  since="in the tree"
  files=$(git ls-files -- "${sources[@]}")
else
  since="changed since ${base:0:8}"
  files=$({ changed "${sources[@]}"; changed '*.h' | includers; } | sort -u)
fi

# A clean result is an empty file. Its name is a hash of the checker, the command that compiles the
# source, and all files that this reads.
export clean=${XDG_CACHE_HOME:-$HOME/.cache}/parley/lint
mkdir -p "$clean"
find "$clean" -type f -mtime +30 -delete
checker=$(clang-tidy --version | grep -i version; cat .clang-tidy tools/dev/{lint.sh,own_code.cpp})
read -ra lua <<<"$(pkg-config --cflags lua5.1-c++)"
key_of() {
  local command
  command=$(grep -F -- "-c $PWD/$1\"" "$build_dir/compile_commands.json") || true
  {
    echo "$checker" "${command//"$PWD"/}"
    c++ -std=c++23 -M -MT '' -I. -isystem "$build_dir/generated" "${lua[@]}" "$1" | tr -d ':\\' |
      sed "s|$PWD/||g" | xargs b2sum
  } | sha256sum | cut -d ' ' -f 1
}
declare -A key_for
all=$(wc -w <<<"$files")
for source in $files; do
  key=$(key_of "$source")
  if [ -e "$clean/$key" ]; then touch "$clean/$key"; else key_for[$source]=$key; fi
done
count=$(wc -w <<<"${!key_for[*]}")
files=$(printf '%s\n' "${!key_for[@]}" | sort)
say "clang-tidy over $count of the $all sources $since; the others were clean before"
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

# Half of the time goes into the headers of libraries, so these are read once.
declare -A precompiled_for  # by source: a file in the build folder, where clang-tidy works

# precompile NAME SOURCES HEADER...: clang-tidy is to read these sources after these headers.
precompile() {
  local name=$1 users=$2 source
  shift 2
  [ -n "$users" ] || return 0
  printf '#include <%s>\n' "$@" >"$build_dir/$name.h"
  if "$programs/clang++" -std=c++2b -O1 -DFMT_SHARED -fpch-instantiate-templates -I. \
    -x c++-header "$build_dir/$name.h" -o "$build_dir/$name.pch" 2>/dev/null; then
    for source in $users; do precompiled_for[$source]=$name.pch; done
  else
    say "some sources take twice as long, since $name.h could not be precompiled"
  fi
}

# having HEADER SOURCES: those of them that include it, perhaps through other headers.
having() {
  local known='' lines="#include <$1>"
  while [ "$lines" != "$known" ]; do
    known=$lines
    lines=$(echo "#include <$1>"
      git grep --untracked -lF "$known" -- '*.h' | sed 's/.*/#include "&"/') || true
  done
  git grep --untracked -lF "$known" -- '*.cpp' | grep -xF "$2" || true
}

precompile tests "$(grep '_test\.cpp$' <<<"$files")" \
  fmt/format.h nlohmann/json.hpp capnp/rpc-twoparty.h tests/precompiled.h

# Other sources get only headers that they include anyway: the last of these sets that fits.
common=(algorithm chrono functional optional string vector)
others=$(grep -v '_test\.cpp$' <<<"$files") || true
for header in "${common[@]}"; do others=$(having "$header" "$others"); done
precompile common "$others" "${common[@]}"
for header in memory fmt/format.h nlohmann/json.hpp CLI/CLI.hpp; do
  precompile "${header%/*}" "$(having $header "$others")" "${common[@]}" $header
done

# Prints nothing for a clean file: clang-tidy counts what it does not show. A source that fails with
# those headers is judged without them, as their names may be in its way.
# shellcheck disable=SC2016  # the inner shell's own words
one='
  [ "$3" != none ] &&
    clang-tidy -p "$0" $1 --extra-arg=-include-pch --extra-arg="$3" "$2" >/dev/null 2>&1 &&
    exec touch "$clean/$4"
  found=$(clang-tidy -p "$0" $1 "$2" 2>&1) && exec touch "$clean/$4"
  printf "%s\n" "$found" | grep -Ev "^[0-9]+ warnings? (and|generated|treated)|^Error while processing "
  exit 1'
# What is wrong in a header is found with each source that includes it.
for source in $files; do echo "$source" "${precompiled_for[$source]:-none}" "${key_for[$source]}"; done |
  xargs -P "$jobs" -n 3 sh -c "$one" "$build_dir" "$options" |
  awk 'BEGIN { new = 1 } /^[^ ].*: (warning|error): / { new = !seen[$0]++ } new { print; fflush() }'
