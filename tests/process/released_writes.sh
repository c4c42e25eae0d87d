# shellcheck shell=sh
# These functions write one of everything that a release stores, and released_checks.h reads it.
# tools/dev/keep_release.sh and beside_rollback_test.cpp call them in this order, and run the nodes.
#
# The caller works under `set -e` in a folder that has `parley` and `secret`. It sets $N0, $N1 and
# $N2 to the addresses, and defines `operator`, which runs `parley` with the secret at $N0.
#
# A new kind of data goes into released_features.sh, which the caller reads too. Nothing may depend
# on the day on which it is read.

await() {
  deadline=$(($(date +%s) + 50))
  until eval "$1" >/dev/null 2>&1; do
    [ "$(date +%s)" -lt $deadline ] || { echo "this did not come true: $1" >&2 && return 1; }
    sleep 0.1
  done
}

# context_of KEY [FLAG...]
context_of() { operator get "$@" -o json | sed 's/.*"context":"\([^"]*\)".*/\1/'; }

# await_members COUNT ADDRESS...: each of these machines sees so many nodes as up and normal.
await_members() {
  count=$1 && shift
  for address; do
    await "[ \$(operator status -e $address -o json | sed 's/\"machines\":.*//' |
      grep -o '\"UN\"' | wc -l) = $count ]"
  done
}

# --- A cluster of three nodes ---

# The released programs write this, also in the rollback test.
write_beginning() {
  ./parley --version >release
  operator put plain first -c all
  operator backup backup
}

# node_flags NODE STAGE: the flags for write_runs or write_journal. Node 1 has no memory for records
# in the latter, so it has in runs what the others have in their journals.
node_flags() {
  echo "--rack rack$1 --name db$1"
  if [ "$2" = runs ]; then echo --set purge.after=1s; else echo --set purge.after=87600h; fi
  if [ "$1 $2" = "1 journal" ]; then echo --set storage.memory_bytes=0; fi
}

# A purge also makes every node flush its journal to runs.
purge_a_key() {
  operator put purged value -c all
  operator del purged -c all
  await 'operator purge --wait && [ $(operator inspect purged | grep -c missing) = 3 ]'
}

# The second flush replaces records of the first, so its runs have key files. The partitions have
# one replica, for which no other node can stand in.
write_runs() {
  operator keyspace create chat --separator / --rf 1
  for row in ann/3 ann/1 ann/5 ann/2 bob/1; do operator put $row first -k chat; done
  purge_a_key
  operator put ann/2 second -k chat
  operator put plain second -c all
  purge_a_key
  operator backup backup --keep 9
}

write_settings() {
  operator keyspace create latest --conflicts lww --ttl 3650d --read one --write all
  operator keyspace create single --rf 1
  operator keyspace create emptied
  operator keyspace create outbox --feed 1MiB
  operator redis-compat on
  operator user add app --write default --read latest --read single >app.pw
  operator user grant app --write chat
  operator user revoke app --read single
  operator user add reader --read-all >reader.pw
  operator user add gone --admin >gone.pw
  operator user remove gone
}

write_values() {
  operator put expired value --ttl 1s
  operator put plain one
  operator put siblings left --blind
  operator put siblings right --blind
  context_of siblings -c all >context
  head -c 100000 /dev/zero | tr '\0' x | operator put large -
  operator put deleted value
  operator del deleted
  operator put expiring value --ttl 3650d
  operator put plain older -k latest
  operator put plain newer -k latest
  operator put plain before -k emptied
  operator keyspace truncate emptied
  operator put name ann --if-absent
  operator get name -c serial 2>&1 | sed -n 's/^version //p' >version
  operator incr stock 41
  operator apply hash HSET city Oslo
  operator apply set SADD a b
  operator counter add views 3
  operator counter add views 4 -e "$N1"
  operator crdt-set add cart apples pears
  operator crdt-set remove cart apples
  operator expire cart 3650d
  operator lock report -- printenv PARLEY_LOCK_TOKEN >token
  operator put fenced value --fence "$(cat token)"
  operator id >id
  operator put ann/4 third -k chat
  operator del ann/5 -k chat
}

write_feed() {
  operator put mail:0 heard -k outbox -c all
  (
    ./parley --secret-file secret watch mail: -k outbox --from start \
      --position-file position >events &
    trap 'kill $!; wait' EXIT
    await 'grep -q synced events && test -s position'
  )
  rm events
  operator batch - <<'END'
{"key":"order","value":"apples"}
{"keyspace":"outbox","key":"mail:1","value":"thanks"}
END
}

# The receipt of a write beside a foreign value has a form of its own.
write_receipt() {
  operator put chained foreign --blind -c all
  operator put chained own --blind -c all -o json | sed 's/.*"context":"\([^"]*\)".*/\1/' >receipt
}

# So has the context of a CRDT, which tells what a later delete removes.
write_crdt_context() {
  operator counter add drained 100 -c all
  context_of drained -c all >drained
  operator counter add drained 1 -c all
}

write_journal() {
  write_settings
  write_values
  write_receipt
  write_crdt_context
  each_feature write "$(cut -d . -f 2 release)" kept
  write_feed
  await '! operator get expired'
  operator repair --wait
  operator backup backup --keep 9 --users
  await 'operator snapshot saved'
  operator export export.jsonl
}

# Node 2 is down, and misses these writes. Hints are the only copies of those in `single`.
write_hints() {
  number=0
  for address in "$N0" "$N1"; do
    await "operator status -e $address | grep -q ^DN"
    await 'number=$((number + 1)); operator endpoints key$number -k single | grep -qF $N2'
    operator put key$number hinted -k single -c any -e "$address"
    echo key$number >>hinted_key
  done
  operator put missed value -e "$N1"
}

# --- Two data centres: a machine of two nodes in east, and one node in west ---

# centre_flags MACHINE
centre_flags() {
  if [ "$1" = 0 ]; then echo --name db --dc east --nodes 2; else echo --name db --dc west; fi
}

# Only the machine in east runs.
write_first_centre() {
  await_members 2 "$N0"
  operator dc add west --first east
}

# Both machines run. Each node in east gets the only copy of a key in `near`.
write_both_centres() {
  await_members 3 "$N0" "$N1"
  operator keyspace create carts --rf east=1,west=1 --home west \
    --read local_quorum --write each_quorum
  operator keyspace create near --rf east=1 --home east
  operator put ann milk -k carts
  operator incr stock 41 -k carts
  number=0
  for port in 7405 7410; do
    owner=$(operator info -e "$N0:$port" -o json | sed 's/.*"node":"\([^"]*\)".*/\1/')
    await "number=\$((number + 1))
      operator endpoints key\$number -k near -o json | grep -qF $owner"
    operator put key$number $port -k near
    echo key$number >>near_keys
  done
  operator backup backup
}
