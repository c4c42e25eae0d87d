#!/usr/bin/env bash
# Prints the commit with which the linters compare this tree: the newest one in its history that
# passed them on this machine, or else the newest release. Prints nothing if a shallow clone has
# neither. With --passed it records that HEAD has passed, unless the tree differs from it.
set -euo pipefail
passed=${XDG_CACHE_HOME:-$HOME/.cache}/parley/lint_passed

if [ "${1:-}" = --passed ]; then
  [ -z "$(git status --porcelain)" ] || exit 0
  mkdir -p "${passed%/*}"
  git rev-parse HEAD >>"$passed"
  exit 0
fi

# Each released commit has a folder of its name.
known=$(ls tests/released; cat "$passed" 2>/dev/null || true)
git rev-list --topo-order HEAD | grep "^${known//$'\n'/$'\n'^}" | sed -n 1p || true
