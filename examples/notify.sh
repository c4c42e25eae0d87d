#!/bin/sh
# Tries three times to deliver each key of the keyspace `notices`, and then sets it aside:
#   notify.sh work PROGRAM    runs PROGRAM ID, with the notice as its input
set -eu
case ${1-}:$# in
  work:2)
    export DELIVER="$2"
    exec parley watch -k notices --from start --only put --attempts 10 --exec-timeout 20s \
      --exec "sh '$0' handle" ;;
  handle:1)
    if [ "$PARLEY_ATTEMPT" -le 3 ]; then
      "$DELIVER" "$PARLEY_KEY"
    else
      parley put -k undelivered -c quorum --replace -- "$PARLEY_KEY" -
    fi
    # With the context, a notice that has replaced this one in the meantime stays.
    [ -z "$PARLEY_CONTEXT" ] ||  # it is empty until the last sibling
      parley del -k notices -c quorum --context "$PARLEY_CONTEXT" -- "$PARLEY_KEY" ;;
  *) sed -n 2,3p "$0" >&2; exit 2 ;;
esac
