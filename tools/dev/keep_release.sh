#!/usr/bin/env bash
# keep_release.sh BIN FOLDER: lets the programs in BIN write a secured cluster of three nodes with
# one of everything, and keeps it in FOLDER, which is tests/released/COMMIT.
# tests/process/released_cluster_test.cpp opens it. Nothing in it may depend on the day of that test.
set -euo pipefail
PATH=$(realpath "$1"):$PATH
archive=$(realpath -m "$2")/cluster.tar.gz
scratch=$(mktemp -d)
pids=()
trap 'jobs -p | xargs -r kill -9 2>/dev/null || true; wait; rm -rf "$scratch"' EXIT
cd "$scratch"

net=127.$((RANDOM % 250 + 1)).$((RANDOM % 250))
export PARLEY_ENDPOINTS=$net.1 PARLEY_SECRET_FILE=secret
parley() { command parley --timeout 20s "$@"; }
await() { timeout 120 sh -c "until $1; do sleep 0.2; done" >/dev/null 2>&1; }

start() {
  parleyd --listen "$net.$(($1 + 1))" --seed "$net.1,$net.2,$net.3" --cluster local --data-dir "data$1" \
    --secret-file secret --rack "rack$1" --set purge.after="$2" >>log 2>&1 &
  pids[$1]=$!
}
start_all() {
  for node in 0 1 2; do start $node "$1"; done
  await "[ \$(parley status | grep -c ^UN) = 3 ]"
}

parley secret new >secret
parley ca >ca.pem

# A purge, and then a restart after which the further tombstones stay.
start_all 1s
parley put purged value -c all && parley del purged -c all
await 'parley purge --wait && parley inspect purged | grep -q missing'
kill "${pids[@]}" && wait
start_all 87600h

parley keyspace create latest --conflicts lww --ttl 3650d --read one --write all
parley keyspace create single --rf 1
parley keyspace create emptied
parley keyspace create outbox --feed 1MiB
parley redis-compat on
parley user add app --write default --read latest >app.pw
parley user add gone --admin >gone.pw
parley user remove gone

parley put plain one
parley put siblings left --blind && parley put siblings right --blind
parley get siblings -c all -o json | sed 's/.*"context":"\([^"]*\)".*/\1/' >context || [ $? = 6 ]
head -c 100000 /dev/zero | tr '\0' x | parley put large -
parley put deleted value && parley del deleted
parley put expiring value --ttl 3650d
parley put expired value --ttl 1s
parley put plain older -k latest && parley put plain newer -k latest
parley put plain before -k emptied && parley keyspace truncate emptied
parley put name ann --if-absent
parley get name -c serial 2>&1 | sed -n 's/^version //p' >version
parley incr stock 41
parley apply hash HSET city Oslo
parley apply set SADD a b
parley counter add views 3 && parley counter add views 4 -e "$net.2"
parley crdt-set add cart apples pears && parley crdt-set remove cart apples
parley lock report -- printenv PARLEY_LOCK_TOKEN >token
parley put fenced value --fence "$(cat token)"
parley id >id
parley put mail:0 heard -k outbox -c all
env parley watch mail: -k outbox --from start --position-file position >>log &
pids[3]=$!
await 'grep -q synced log && test -s position'
kill "${pids[3]}" && { wait "${pids[3]}" || true; }
parley batch - <<'END'
{"key":"order","value":"apples"}
{"keyspace":"outbox","key":"mail:1","value":"thanks"}
END
await '! parley get expired'
parley backup backup
parley export export.jsonl

# The third node misses two writes. Of one of them a hint is the only copy.
kill "${pids[2]}" && wait "${pids[2]}"
await 'parley status | grep -q ^DN'
parley put missed value
for key in key{0..99}; do
  if parley endpoints "$key" -k single | grep -F "$net.3" >/dev/null; then break; fi
done
parley put "$key" hinted -k single -c any
echo "$key" >hinted_key

# One node stops cleanly. The last writes of the other are only in its journal.
kill "${pids[1]}" && wait "${pids[1]}"
kill -9 "${pids[0]}" && wait
rm log
mkdir -p "${archive%/*}"
tar --sort=name --owner=0 --group=0 -czf "$archive" -- *
