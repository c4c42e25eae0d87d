#!/usr/bin/env bash
# keep_release.sh BIN FOLDER: lets the programs in BIN write one of everything, as listed in
# tests/process/released_writes.sh, and keeps it in FOLDER, which is tests/released/COMMIT.
# cluster.tar.gz is a secured cluster of three nodes, and centres.tar.gz one with two data centres
# and a machine of two nodes. tests/process/released_cluster_test.cpp opens them.
#
# BIN is build/bin in the release's tree, whose Python client makes the token of a session. That
# needs the Python of `./dev packages`, or another one with pycapnp in $PYTHON.
set -eu
root=$(realpath "$(dirname "$0")/../..")
# shellcheck source=tests/process/released_writes.sh
. "$root/tests/process/released_writes.sh"
# shellcheck source=tests/process/released_features.sh
. "$root/tests/process/released_features.sh"
python=${PYTHON:-$root/build/python/bin/python}
bin=$(realpath "$1")
folder=$(realpath -m "$2")
scratch=$(mktemp -d)
pids=()
trap 'jobs -p | xargs -r kill -9 2>/dev/null || true; wait; rm -rf "$scratch"' EXIT

net=127.$((RANDOM % 250 + 1)).$((RANDOM % 250))
N0=$net.1 N1=$net.2 N2=$net.3
export PARLEY_ENDPOINTS=$N0
operator() { ./parley --timeout 20s --secret-file secret "$@"; }

begin_archive() {
  mkdir "$scratch/$1"
  cd "$scratch/$1"
  ln -s "$bin/parley" .
  ./parley secret new >secret
  operator ca >ca.pem
}
keep_archive() {
  rm parley log
  mkdir -p "$folder"
  tar --sort=name --owner=0 --group=0 -czf "$folder/${PWD##*/}.tar.gz" -- *
}

# start NODE FLAGS
start() {
  # shellcheck disable=SC2086  # The flags are several words.
  "$bin/parleyd" --listen "$net.$(($1 + 1))" --seed "$N0" --cluster local --data-dir "data$1" \
    --secret-file secret $2 >>log 2>&1 &
  pids[$1]=$!
}
start_three() {
  for node in 0 1 2; do start $node "$(node_flags $node "$1")"; done
  await_members 3 "$N0" "$N1" "$N2"
}
stop() {
  for node; do
    kill "${pids[node]}"
    wait "${pids[node]}"
  done
}

# The token has the contexts of a write, of a stamped value and of a CRDT. The write stores its
# context, since it has the caller's op-id. `parley` cannot send such a write.
write_session_token() {
  PYTHONPATH=$bin/../../api/python "$python" -B - >session <<'END'
import os, uuid, parley
with open("app.pw") as password:
    login = {"password": password.read().strip(), "ca_file": "ca.pem"}
with parley.Client(os.environ["PARLEY_ENDPOINTS"], timeout=20, **login) as db:
    session = db.session()
    seen = session.put("zoe/1", "replaced", keyspace="chat").context
    session.put("zoe/1", "hello", keyspace="chat", context=seen, op_id=uuid.uuid4())
    session.get("plain", keyspace="latest")
    session.get("views")
    print(session.token())
END
}

begin_archive cluster
start_three runs
write_beginning
write_runs
stop 0 1 2
start_three journal
write_journal
write_session_token
stop 2
write_hints
# One node stops cleanly, and the other leaves its write-ahead log behind.
stop 1
kill -9 "${pids[0]}" && wait
keep_archive

begin_archive centres
start 0 "$(centre_flags 0)"
write_first_centre
start 1 "$(centre_flags 1)"
write_both_centres
stop 0 1
keep_archive
