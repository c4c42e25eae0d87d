# shellcheck shell=bash
# `. machines.sh NETWORK` stands in for the machines of a page for operators. Machine N has the
# address NETWORK followed by N, and a folder of its own.
network=$1
export PARLEY_ENDPOINTS=${network}1

# Runs the node in the background, on the machine that its --listen names.
parleyd() {
  local words=("$@") at folder
  for at in "${!words[@]}"; do
    [ "${words[at]}" != --listen ] || folder=$PWD/machine-${words[at + 1]}
    [ "${words[at]}" != --data-dir ] || words[at + 1]=$folder
  done
  (exec parleyd "${words[@]}" >"$folder.log" 2>&1) &
  echo $! >"$folder.pid"
}

# start_machines N... [-- FLAGS...]
start_machines() {
  local numbers=() n
  while [ $# -gt 0 ] && [ "$1" != -- ]; do numbers+=("$1") && shift; done
  for n in "${numbers[@]}"; do
    parleyd --listen "$network$n" --rack "r$(((n - 1) % 3 + 1))" --data-dir data \
      --seed "${network}1,${network}2,${network}3" "${@:2}"
  done
}

# await_normal COUNT: until so many nodes are up and normal, and no change is under way.
await_normal() {
  until [ "$(parley status 2>&1 | grep -c '^UN\|views agree')" = $(($1 + 1)) ]; do sleep 0.2; done
}

# stop_machine N [SIGNAL]
stop_machine() {
  local pid
  pid=$(cat "machine-$network$1.pid")
  kill "-${2:-TERM}" "$pid"
  wait "$pid" || true
}

# lose_machines N...: they crash and lose their disks. It returns when the others have noticed.
lose_machines() {
  local n
  for n in "$@"; do stop_machine "$n" KILL && rm -r "machine-$network$n"; done
  for n in "$@"; do
    until parley status | grep -q "^DN  $network$n "; do sleep 0.2; done
  done
}
