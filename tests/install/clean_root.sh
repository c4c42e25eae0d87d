#!/usr/bin/env bash
# Installs the packages in build/ and uses them. The share `packages` runs this in a root that has
# only Debian's own libraries: the machine that has built them would lend them those of its compiler.
set -euo pipefail
[ "$PWD" = /source-of-parley ] || { echo "this is a part of ./dev test --share packages" >&2; exit 2; }
export DEBIAN_FRONTEND=noninteractive

remove() { apt-get purge -qq --autoremove '?installed?name(^parley-)' >/dev/null; }
install() { apt-get install -qq --no-install-recommends "$@" >/dev/null; }

apt-get update -qq
remove
install ./build/parley-cli_*.deb
parley --version
parley-demo --help >/dev/null

remove
install systemd-standalone-sysusers ./build/parley-server_*.deb
parleyd --version
mkdir -p /var/lib/parley && touch /var/lib/parley/data
remove
rm /var/lib/parley/data  # This fails if the purge has deleted it.
install systemd-standalone-sysusers ./build/parley-server_*.deb

install ./build/parley-cli_*.deb
PARLEY_CLUSTER_DIR=$(mktemp -d)/cluster
export PARLEY_CLUSTER_DIR
trap 'parley cluster down --wipe --yes' EXIT
parley cluster up --nodes 3
eval "$(parley cluster env)"
parley put greeting hello -c all
[ "$(parley get greeting -o raw)" = hello ]
