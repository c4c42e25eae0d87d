#!/usr/bin/env bash
# released.sh COMMIT, for `./dev test --beside`: builds the programs of a release out of this
# repository's own history, in a folder of their own, and prints where they are.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

say() { printf '\033[1m==>\033[0m %s\n' "$*" >&2; }
die() { printf 'dev test --beside: %s\n' "$*" >&2; exit 2; }

commit=$(git rev-parse --verify --quiet --short "$1^{commit}") ||
  die "this clone has no commit '$1' (if it is a shallow one: git fetch --unshallow)"
folder=$PWD/build/released/$commit
if [ ! -d "$folder" ]; then
  rm -rf "$folder.new"
  mkdir -p "$folder.new"
  git archive "$commit" | tar -x -C "$folder.new"
  mv "$folder.new" "$folder"
fi
say "building $commit in $folder"
{
  cmake -S "$folder" -B "$folder/build" -G Ninja -DCMAKE_BUILD_TYPE=Debug \
    -DCMAKE_PROJECT_parley_INCLUDE="$PWD/tools/dev/released.cmake" &&
    cmake --build "$folder/build" --target parleyd parley app
} >"$folder.txt" 2>&1 || { tail -n 40 "$folder.txt" >&2; die "$commit cannot be built"; }
echo "$folder/build/bin"
