# shellcheck shell=sh
# Whatever a release newly stores or sends gets a feature in this file. The tests then try it
#   - through nodes of both versions, with the programs of both (beside_test.cpp),
#   - on the nodes of this tree, which then go back to the release (beside_rollback_test.cpp), and
#   - in the directories, snapshot, backup and export of each release (released_cluster_test.cpp).
#
# write_NAME KEY may use any keys that begin with KEY. check_NAME KEY changes nothing, and must not
# depend on the day. The caller works under `set -e`, defines `operator`, which runs `parley` at a
# node, and has read released_writes.sh.

features=

# feature MINOR NAME [exported]: it needs the formats of 0.MINOR. The last word says that an export
# of `default` holds all of it. Once a release is kept, a feature of its time must not change.
feature() { features="$features $1:$2:${3:-}"; }

# each_feature write|check MINOR PREFIX [exported]: those that the formats of 0.MINOR allow.
each_feature() {
  for entry in $features; do
    [ "${entry%%:*}" -le "$2" ] || continue
    [ -z "${4:-}" ] || [ "${entry##*:}" = "$4" ] || continue
    named=${entry#*:} && named=${named%:*}
    "$1_$named" "$3-$named" >/dev/null
  done
}

# expect OUTPUT COMMAND...
expect() {
  wanted=$1 && shift
  got=$("$@")
  [ "$got" = "$wanted" ] || { echo "$*: printed '$got', and not '$wanted'" >&2 && return 1; }
}

# call_cluster NAME: these calls leave nothing behind, so only clusters of two versions try them.
call_cluster() {
  await "operator snapshot $1"
  operator snapshot remove "$1"
  operator status
  operator info
  operator hints
}

feature 6 serial exported
write_serial() {
  operator put "$1" x --ttl 3650d --if-absent
  operator incr "$1-number" 2
  expect 5 operator incr "$1-number" 3
}
check_serial() {
  expect x operator get "$1" -c serial
  [ "$(operator apply "$1" TTL)" -gt 0 ]
  expect 5 operator get "$1-number"
}

feature 6 batch exported
write_batch() {
  printf '{"key":"%s","value":"y"}\n' "$1-a" "$1-b" | operator batch -
}
check_batch() {
  expect 2 operator count --prefix "$1"
  operator watch "$1-a" --from start --limit 2 | grep -F "$1-a"
}

# A delete of a CRDT removes only what it has seen.
feature 6 crdt_deletes exported
write_crdt_deletes() {
  operator counter add "$1-counter" 100
  operator crdt-set add "$1-set" seen
  of_counter=$(context_of "$1-counter") of_set=$(context_of "$1-set")
  operator counter add "$1-counter" 1
  operator crdt-set add "$1-set" unseen
  operator del "$1-counter" --context "$of_counter"
  operator del "$1-set" --context "$of_set"
}
check_crdt_deletes() {
  expect 1 operator counter get "$1-counter"
  expect unseen operator crdt-set get "$1-set"
}

feature 6 map exported
write_map() {
  printf '{"key":"%s","type":"crdt-map","value":{"name":["Ann","Anna"]}}\n' "$1" | operator import -
  operator crdt-map set "$1" city Oslo street Storgata
  operator crdt-map add "$1" logins 2
  operator crdt-map remove "$1" street
}
check_map() { expect '{"city":"Oslo","logins":"2","name":["Ann","Anna"]}' operator get "$1"; }

feature 6 session exported
write_session() {
  seen=$(operator put "$1" tea -c one -o raw)
  seen=$(operator put "$1" milk -c one -o raw --at-least "$seen")
  expect milk operator get "$1" -c one --at-least "$seen"
}
check_session() { expect milk operator get "$1" -c one --at-least "$(context_of "$1" -c all)"; }

# A delete absorbs the deletes beside it.
feature 6 deletes exported
write_deletes() {
  operator put "$1" kept
  for _ in 1 2 3; do operator del "$1" --blind; done
}
check_deletes() { expect kept operator get "$1"; }

# Below a majority, a longer life has a form of its own. 3944678400 is the beginning of 2095.
feature 6 longer_life exported
write_longer_life() {
  operator put "$1" value --expires-at 2090-01-01T00:00:00Z
  operator expire "$1" --expires-at 2100-01-01T00:00:00Z -c one
}
check_longer_life() {
  await "[ \$((\$(date +%s) + \$(operator apply $1 TTL))) -gt 3944678400 ]"
}
