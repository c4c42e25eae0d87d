#!/usr/bin/env bash
# Prints the commit with which the linters compare this tree: the newest one in its history that is
# known to have passed them, or else the newest release. Prints nothing if a shallow clone has
# neither. With --passed COMMIT it records that this one has passed, unless the tree differs from it.
set -euo pipefail
passed=${XDG_CACHE_HOME:-$HOME/.cache}/parley/lint_passed

# The tree has such a list too, or a new machine would check all that is newer than the release.
passed_in_tree=tools/dev/lint_passed
max_changed_files=100

# newest_in LIST...: each released commit has a folder of its name.
newest_in() {
  local known
  known=$(ls tests/released; grep -hsxE '[0-9a-f]{40}' "$@" || true)
  git rev-list --topo-order HEAD | grep "^${known//$'\n'/$'\n'^}" | sed -n 1p || true
}

if [ "${1:-}" != --passed ]; then
  newest_in "$passed_in_tree" "$passed"
  exit 0
fi

[ -z "$(git status --porcelain)" ] && [ "$(git rev-parse "$2")" = "$(git rev-parse HEAD)" ] || exit 0
mkdir -p "${passed%/*}"
git rev-parse HEAD >>"$passed"

base=$(newest_in "$passed_in_tree")
[ -z "${CI:-}" ] && [ -n "$base" ] || exit 0
changed=$(git diff --name-only "$base" -- '*.h' '*.cpp' | wc -l)
[ "$changed" -gt $max_changed_files ] || exit 0
git rev-parse HEAD >>"$passed_in_tree"
echo "Commit $passed_in_tree, so that new machines need not check $changed files again." >&2
