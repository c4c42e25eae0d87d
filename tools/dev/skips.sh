#!/usr/bin/env bash
# skips.sh LOG EXPECTED: prints what the tests in a log of ctest have skipped. In CI it fails if the
# reason for one of them is no line of the file EXPECTED.
set -euo pipefail
skips=$(sed -n '/^SKIPPED: /p' "$1" | sort -u)
[ -n "$skips" ] || exit 0
printf '\n%s\n' "$skips"
[ -n "${CI:-}" ] || exit 0
if unexpected=$(grep -vFf <(grep -v '^#\|^$' "$2") <<<"$skips"); then
  printf '\nCI does not expect these skips. Install what is missing, or add the reason to %s:\n%s\n' \
    "$2" "$unexpected"
  exit 1
fi
