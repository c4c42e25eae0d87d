#!/usr/bin/env bash
# `./dev test --on RELEASE`: the suite on another Debian or Ubuntu, which lives in a folder of its
# own with its packages, its build and its ccache. Everything is mounted in a namespace that ends
# with this script, however it ends.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

release=${1:-}
[ $# -eq 0 ] || shift
[ $# -gt 0 ] || set -- -L '^(core|full|long)$'
folder=${PARLEY_RELEASES:-/var/cache/parley}/$release

say() { printf '\033[1m==>\033[0m %s\n' "$*" >&2; }
die() { printf 'dev test --on: %s\n' "$*" >&2; exit 2; }

# What debootstrap is told besides, and whose archive it needs.
case "$release" in
  bookworm | trixie) maker=Debian components=main ;;
  noble) maker=Ubuntu components=main,universe ;;
  *) die "RELEASE is bookworm, trixie or noble, not '$release'" ;;
esac
[ "$(id -u)" -eq 0 ] || die "only root can mount and chroot: sudo ./dev test --on $release"

# The archive that this machine's own packages come from, if it is of the same maker.
archive() {
  # shellcheck disable=SC2016  # apt-get fills these in
  apt-get indextargets --format '$(ORIGIN) $(LABEL) $(REPO_URI)' 'Created-By: Packages' |
    awk -v maker="$maker" '$1 == maker && $2 == maker { print $3; exit }'
}

make_folder() {
  command -v debootstrap >/dev/null || die "debootstrap is missing; it makes $folder"
  local uri=${PARLEY_ARCHIVE:-}
  if [ -z "$uri" ] && command -v apt-get >/dev/null; then
    apt-get update -qq
    uri=$(archive)
  fi
  [ -n "$uri" ] || die "apt knows no archive of $maker here; PARLEY_ARCHIVE=URI names one"
  say "making $release in $folder, once"
  rm -rf --one-file-system "$folder.new"
  mkdir -p "$folder.new"
  unshare --mount debootstrap --variant=minbase --components="$components" \
    --include=ca-certificates,git "$release" "$folder.new" "$uri" >&2
  # How this machine reaches archives.
  apt-config dump | grep -E '^Acquire::(Check|Retries|https?::)' \
    >"$folder.new/etc/apt/apt.conf.d/50parley" || true
  mv "$folder.new" "$folder"
}

[ -e "$folder/usr/bin/apt-get" ] || make_folder
cp -L /etc/hosts /etc/resolv.conf "$folder/etc/"
# The source is seen there as it is here, but for its build. Each checkout has one of its own: by the
# age of files alone, Ninja would take the objects of another one for up to date.
built=$folder/var/lib/parley-build$(pwd -P | tr / -)
mkdir -p build "$folder/source-of-parley" "$built"
say "testing on $release"
# shellcheck disable=SC2016  # the inner shell's own words
exec unshare --mount sh -euc '
  here=$PWD
  mount --bind "$0" "$0"  # tests that make namespaces of their own need a root that is a mount
  for system in proc sys dev; do mount --rbind "/$system" "$0/$system"; done
  mount --bind -o ro "$here" "$0/source-of-parley"
  mount --bind "$1" "$0/source-of-parley/build"
  shift
  exec chroot "$0" /usr/bin/env -i HOME=/root TERM="${TERM:-dumb}" LC_ALL=C.UTF-8 \
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin /source-of-parley/dev test "$@"
' "$folder" "$built" "$@"
