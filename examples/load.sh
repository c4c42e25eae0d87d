#!/bin/sh
# Writes saved keys in place of their present values, and can be repeated:
#   load.sh http://127.0.0.1:7404/v1/default < FILE
set -e
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# A request has at most 1,000 lines and 8 MiB.
LC_ALL=C awk -v folder="$folder" '
  NR % 1000 == 1 || bytes + length($0) >= 8388608 { close(part); part = folder "/part" NR; bytes = 0 }
  { bytes += length($0) + 1; print > part }'
for part in "$folder"/part*; do
  [ -e "$part" ] || break
  curl -sS --fail --max-time 90 -H Expect: --data-binary "@$part" -o "$folder/answers" \
    "$1?format=jsonl&replace&timeout=10s"
  # Each line has an answer of its own.
  if grep -o '"error":{[^}]*}' "$folder/answers" >&2; then exit 1; fi
done
