#!/bin/sh
# Writes an order with its message, and delivers each message at least once:
#   outbox.sh order ID ORDER MESSAGE
#   outbox.sh work PROGRAM            runs PROGRAM ID ORDER, with the message as its input
set -eu
encode() { printf %s "$1" | base64 -w0; }
row() { echo "{\"keyspace\":\"$1\",\"key_base64\":\"$(encode "$2")\",\"value_base64\":\"$(encode "$3")\"}"; }
case ${1-}:$# in
  order:4)
    # The op-id follows from the order's id, so that a repeat is the same batch.
    op=$(printf 'order %s' "$2" | sha256sum | sed -E 's/(.{8})(.{4})(.{3})(.{3})(.{12}).*/\1-\2-4\3-8\4-\5/')
    { row orders "$2" "$3"; row outbox "$2" "$4"; } | parley batch - --op-id "$op" ;;
  work:2)
    export DELIVER="$2"
    exec parley watch -k outbox --from start --only put --attempts 10 --exec "sh '$0' handle" ;;
  handle:1)
    # The message may be there before its order. Then this fails, and the watch tries again.
    order=$(parley get -k orders -c quorum -- "$PARLEY_KEY")
    "$DELIVER" "$PARLEY_KEY" "$order"
    [ -z "$PARLEY_CONTEXT" ] ||  # it is empty until the last sibling
      parley del -k outbox -c quorum --context "$PARLEY_CONTEXT" -- "$PARLEY_KEY" ;;
  *) sed -n 2,4p "$0" >&2; exit 2 ;;
esac
