# shellcheck shell=bash
# `. cluster.sh FLAGS...` starts the local cluster on which a page's examples run.
parley cluster up "$@"
eval "$(parley cluster env)"

# kill_node N: kills it, and waits until all others know.
kill_node() {
  local node
  parley cluster kill "$1"
  for node in ${PARLEY_ENDPOINTS//,/ }; do
    [[ $node == *."$1":* ]] || until parley -e "$node" status | grep -q ^DN; do sleep 0.2; done
  done
}
