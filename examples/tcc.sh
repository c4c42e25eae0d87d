#!/bin/sh
# Takes amounts from the field `free` of several hashes, or from none. Every step can be repeated:
#   tcc.sh try ID KEY AMOUNT
#   tcc.sh confirm|cancel ID KEY...
set -eu
parley() { command parley --timeout 10s "$@"; }
# The field tx:ID is absent, then holds the reserved amount, and at last the decision.
try='local key, tx, amount = KEYS[1], ARGV[1], ARGV[2]
  local state = redis.call("HGET", key, tx)
  if state then return (state == amount or state == "confirm") and "reserved" or "refused" end
  local free = tonumber(redis.call("HGET", key, "free") or 0)
  if not amount:match("^[1-9]%d*$") or free < tonumber(amount) then return "refused" end
  redis.call("HINCRBY", key, "free", "-" .. amount)
  redis.call("HSET", key, tx, amount)
  return "reserved"'
finish='local key, tx, decision = KEYS[1], ARGV[1], ARGV[2]
  local held = redis.call("HGET", key, tx)
  if decision == "cancel" and tonumber(held) then redis.call("HINCRBY", key, "free", held) end
  return redis.call("HSET", key, tx, decision)'
usage() { sed -n 2,4p "$0" >&2; exit 2; }
[ $# -ge 3 ] || usage
wanted=$1 tx=tx:$2
shift 2
case $wanted in
  try) wanted=reserved result=$(parley apply -- "$1" EVAL "$try" "$tx" "$2") ;;
  confirm | cancel)
    proposal=$wanted
    [ "$wanted" = cancel ] || for key; do  # only what every key has reserved can be confirmed
      has_tried=$(parley apply -c serial -- "$key" HEXISTS "$tx")
      [ "$has_tried" = 1 ] || proposal=cancel
    done
    # The first proposal is the decision, and everybody carries out that one.
    parley apply "$tx" SETNX "$proposal" >/dev/null
    result=$(parley apply -c serial "$tx" GET)
    code=0  # a key that fails must not keep the others reserved
    for key; do parley apply -- "$key" EVAL "$finish" "$tx" "$result" >/dev/null || code=$?; done
    [ $code = 0 ] || exit $code ;;
  *) usage ;;
esac
echo "$result"
[ "$result" = "$wanted" ]
